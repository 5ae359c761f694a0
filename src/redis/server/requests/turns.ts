import { type Share, schedulerOf, type Task, type Time } from '../../../base/io/index.ts'
import { isSteps, RingQueue, type Steps } from '../../../base/util/index.ts'

/** Reading the clock costs a tenth of a GET, so this many quick requests share one reading. */
export const quickPerClockRead = 16

/**
 * Divides the data, and Redis's share of the event loop, between clients.
 *
 * Tasks run in the order of their arrival. Work in steps pauses when the slice is over, and no other task runs until it has
 * ended: it is as atomic for Redis clients as a command of Redis is.
 */
export class Turns {
  /** The number of tasks that have begun. */
  taskCount = 0
  /** When the last task began, on the monotonic clock. */
  beganMs = 0
  /** The reason for which the running work has paused. See `pauseFor`. */
  pausedFor: object | undefined
  readonly #time: Time
  readonly #share: Share
  readonly #hold: () => () => void
  /** The waiting tasks of requests that have begun. They run before `#waiting`, because these requests hold memory. */
  readonly #begun = new RingQueue<Task>(Number.MAX_SAFE_INTEGER)
  readonly #waiting = new Set<Task>()
  /** Continues the paused steps. */
  #resume: Task | undefined
  #isInTask = false
  #isInSteps = false
  /** Whether a time slice was used up, so that tasks wait for `#drain`. */
  #isDraining = false
  /** When the slice of the running task ends. */
  #endMs = 0

  /** `hold` opens the transaction in which steps run, and returns the function that commits it. */
  constructor(time: Time, hold: () => () => void) {
    this.#time = time
    this.#share = schedulerOf(time).redis
    this.#hold = hold
  }

  /** Runs the task now, or after those that wait. A task that is already waiting keeps its place. */
  take(task: Task): void {
    if (this.#isBusy()) this.#waiting.add(task)
    else this.#runFirst(task)
    this.noteRequest()
  }

  /** Tells the scheduler that Redis clients are active, so that the other protocols get short time slices. */
  noteRequest(): void {
    this.#share.noteRequest(this.beganMs)
  }

  isWaiting(task: Task): boolean {
    return this.#waiting.has(task)
  }

  /** Whether the running task must end, and take another turn for the rest of its work. */
  get isOver(): boolean {
    return this.#isInSteps || this.isSliceOver
  }

  /** Whether the time slice has ended, so that steps would pause now. */
  get isSliceOver(): boolean {
    return this.#time.monotonicMs() >= this.#endMs
  }

  /** Runs `work`, which may use the data, and returns its result: a promise if the work has to wait or pause. */
  run<Result>(work: () => Result | Steps<Result>): Result | Promise<Awaited<Result>> {
    if (!this.#isInTask || this.#isInSteps) return this.#runInOwnTask(work, 'run')
    const begun = work()
    return isSteps(begun) ? this.#runSteps(begun) : begun
  }

  #runInOwnTask<Result>(
    work: () => Result | Steps<Result>,
    method: 'run' | 'runIsolated',
  ): Result | Promise<Awaited<Result>> {
    const task = (): Result | Promise<Awaited<Result>> => this[method](work)
    if (!this.#isBusy()) return this.#runFirst(task)
    return new Promise((resolve, reject) => this.#begun.push(() => settle(task, { resolve, reject })))
  }

  /**
   * Like `run`, for work that runs several commands before its first step. Anything that these commands pass to `run` waits until
   * `work` has returned. Otherwise it could pause, and the next command would run in the middle of it.
   */
  runIsolated<Result>(work: () => Result | Steps<Result>): Result | Promise<Awaited<Result>> {
    if (!this.#isInTask || this.#isInSteps) return this.#runInOwnTask(work, 'runIsolated')
    const begun = this.#isolate(work)
    return isSteps(begun) ? this.#runSteps(begun) : begun
  }

  #isolate<Work>(work: () => Work): Work {
    this.#isInSteps = true
    try {
      return work()
    } finally {
      this.#isInSteps = false
    }
  }

  /**
   * Ends a step, with a reason that waiting clients can see in `pausedFor`. The reason is also cleared if the steps are
   * abandoned. A simulated clock has stood still during the `workMs` of work before the pause, so that time passes now.
   */
  *pauseFor(reason: object, workMs: number): Steps<void> {
    this.pausedFor = reason
    if (this.#time.workMsMin !== undefined) {
      this.#endMs = Number.NEGATIVE_INFINITY
      this.#share.restFor(workMs)
    }
    yield
    this.pausedFor = undefined
  }

  #isBusy(): boolean {
    return this.#isInTask || this.#isDraining
  }

  /**
   * Runs a task at once, while none waits. Most tasks run here, and only one that ends a slice costs a turn of the event loop.
   */
  #runFirst<Result>(task: () => Result): Result {
    try {
      return this.#measure(task)
    } finally {
      this.#waitIfNeeded()
    }
  }

  #measure<Result>(task: () => Result): Result {
    const beganMs = this.#time.monotonicMs()
    this.beganMs = beganMs
    this.#endMs = beganMs + this.#share.leftMs
    this.#isInTask = true
    this.taskCount++
    try {
      return task()
    } finally {
      this.#isInTask = false
      this.#share.spendOrRest(this.#time.monotonicMs() - beganMs)
    }
  }

  #hasWork(): boolean {
    return this.#isInSteps || this.#begun.size > 0 || this.#waiting.size > 0
  }

  #waitIfNeeded(): void {
    this.#isDraining = this.#share.leftMs <= 0 || this.#hasWork()
    if (this.#isDraining) this.#share.wait(this.#drain)
  }

  readonly #drain = (): void => {
    // No task follows resumed steps in this turn, so that their caller first gets the result, and the disk their changes.
    if (this.#resume !== undefined) this.#measure(this.#resume)
    else while (this.#share.leftMs > 0 && !this.#isInSteps && this.#runNext());
    this.#waitIfNeeded()
  }

  /** Runs the next waiting task. Returns false if there is none. */
  #runNext(): boolean {
    const task = this.#begun.shift() ?? this.#waiting.values().next().value
    if (task === undefined) return false
    this.#waiting.delete(task)
    this.#measure(task)
    return true
  }

  #runSteps<Result>(steps: Steps<Result>): Result | Promise<Awaited<Result>> {
    const release = this.#hold()
    this.#isInSteps = true
    const first = this.#advance(steps, release)
    if (first.done === true) return first.value
    return new Promise((resolve, reject) => {
      this.#resume = () => {
        try {
          const step = this.#advance(steps, release)
          if (step.done === true) resolve(step.value as Awaited<Result>)
        } catch (error) {
          reject(error)
        }
      }
    })
  }

  /** Runs steps until they end or the slice does. */
  #advance<Result>(steps: Steps<Result>, release: () => void): IteratorResult<void, Result> {
    let isPaused = false
    try {
      let step = steps.next()
      while (step.done !== true && this.#time.monotonicMs() < this.#endMs) step = steps.next()
      isPaused = step.done !== true
      return step
    } finally {
      if (!isPaused) {
        this.#isInSteps = false
        this.#resume = undefined
        this.pausedFor = undefined
        release()
      }
    }
  }
}

function settle<Result>(
  run: () => Result | Promise<Awaited<Result>>,
  { resolve, reject }: { resolve(result: Awaited<Result>): void; reject(error: unknown): void },
): void {
  try {
    resolve(run() as Awaited<Result>)
  } catch (error) {
    reject(error)
  }
}
