/** Clocks and timers. Measure durations with `monotonicMs`; `wallMs` is for dates, timestamps and Redis TTLs. */
export interface Time {
  /** Milliseconds since an arbitrary start, as a float. Never goes back. */
  monotonicMs(): number
  /** Milliseconds since 1970-01-01 UTC. May jump in either direction. */
  wallMs(): number
  /** Runs `callback` once, after at least `delayMs`. */
  startTimer(delayMs: number, callback: () => void): Timer
  /** Resolves after pending input and output was processed. Call it between slices of long work. */
  yieldTurn(): Promise<void>
  /**
   * Like `yieldTurn`, for bulk work that must not delay other work. Only one bulk caller runs in a turn; callers run in
   * the order of their calls.
   */
  yieldBulkTurn(): Promise<void>
  /**
   * The least time that the scheduler counts for a piece of work. A simulated clock needs it, because it stands still during
   * work.
   */
  readonly workMsMin?: number
  /** Set only in a test cluster and its clients. */
  readonly testClock?: TestClock
}

/** Moves the wall clock of a test cluster and its clients forward in steps. The monotonic clock stays as it is. */
export interface TestClock {
  /** How far the wall clock is ahead of the real one. */
  readonly offsetMs: number
  /** Aborted after the next step. */
  readonly moved: AbortSignal
  /**
   * Registers a follower: the clock makes no step before the follower has done its due work. Returns the function that
   * unregisters it.
   */
  follow(follower: ClockFollower): () => void
}

/** A part of a program that has work at certain times of the wall clock. */
export interface ClockFollower {
  /** How many pieces of work the follower has begun. Each of them may make work for another follower. */
  readonly begunCount: number
  /**
   * Resolves with a description of the due work that is unfinished, or else with the time of the next work, which may be
   * infinite.
   */
  look(): Promise<{ readonly busy: string } | { readonly nextMs: number }>
}

export interface Timer {
  cancel(): void
}

/** Resolves after at least `delayMs`, or as soon as one of the signals is aborted. */
export function sleep(time: Time, delayMs: number, ...signals: readonly AbortSignal[]): Promise<void> {
  if (signals.some(({ aborted }) => aborted)) return Promise.resolve()
  return new Promise((resolve) => {
    const end = (): void => {
      timer.cancel()
      for (const signal of signals) signal.removeEventListener('abort', end)
      resolve()
    }
    const timer = time.startTimer(delayMs, signals.length === 0 ? resolve : end)
    for (const signal of signals) signal.addEventListener('abort', end)
  })
}

/** The wall clock may jump, so a wait for it ends after this time, and the caller reads the clock again. */
const wallWaitMsMax = 60_000

/** Like `sleep`, until a time of the wall clock. It can also resolve earlier, so the caller has to look at the clock again. */
export function sleepUntil(time: Time, wallMs: number, ...signals: readonly AbortSignal[]): Promise<void> {
  const delayMs = Math.min(Math.max(0, Math.ceil(wallMs - time.wallMs())), wallWaitMsMax)
  return sleep(time, delayMs, ...signals, ...(time.testClock === undefined ? [] : [time.testClock.moved]))
}
