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
  /** For a clock that stands still during work: what the scheduler counts for each piece of it. */
  readonly workMsMin?: number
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
