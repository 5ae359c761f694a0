import { sleep, type Time } from '../../base/io/index.ts'
import { isSteps, type Steps } from '../../base/util/index.ts'

/** The time slice of all Redis clients together. After it, the rest of the node gets a turn of the event loop. */
const sliceMs = 2
/**
 * Work that could not pause for so long, such as a script, is followed by a pause of half its time. One turn would not do: a
 * heartbeat or a lease needs several, and the replies of other members.
 */
const overrunMs = 25
const restMsMax = 400
/** Reading the clock costs a tenth of a GET, so quick requests share one reading. */
export const quickPerClockRead = 16

/** It must not throw. */
type Task = () => void

/**
 * Shares the event loop between Redis clients and the rest of the node, and the data between Redis clients.
 *
 * Tasks run in the order of their arrival. Work in steps pauses when the slice is over, and no other task runs until it has
 * ended: it is as atomic for Redis clients as a command of Redis is.
 */
export class Turns {
  /** The number of tasks that have begun. */
  taskCount = 0
  /** When the last of them began, on the monotonic clock. */
  beganMs = 0
  /** See `pauseFor`. */
  pausedFor: object | undefined
  readonly #time: Time
  readonly #hold: () => () => void
  /** Tasks of requests that have begun come first, because these requests hold memory. */
  readonly #begun = new Set<Task>()
  readonly #waiting = new Set<Task>()
  /** Continues the paused steps. */
  #resume: Task | undefined
  #isInTask = false
  #isInSteps = false
  /** A slice was used up, and tasks wait for `#drain`. */
  #isDraining = false
  #spentMs = 0
  /** When the slice of the running task ends. */
  #endMs = 0

  /** `hold` opens the transaction in which steps run, and returns the function that commits it. */
  constructor(time: Time, hold: () => () => void) {
    this.#time = time
    this.#hold = hold
  }

  /** Runs the task now, or after those that wait. A task that waits already keeps its place. */
  take(task: Task): void {
    this.#enter(task, this.#waiting)
  }

  isWaiting(task: Task): boolean {
    return this.#waiting.has(task)
  }

  /** The running task must end, and take another turn for the rest. */
  get isOver(): boolean {
    return this.#isInSteps || this.isSliceOver
  }

  /** Steps would pause now. */
  get isSliceOver(): boolean {
    return this.#time.monotonicMs() >= this.#endMs
  }

  /** The result of `work`, which may use the data. It is a promise if the work has to wait or pause. */
  run<Result>(work: () => Result | Steps<Result>): Result | Promise<Awaited<Result>> {
    if (this.#isInTask && !this.#isInSteps) {
      const begun = work()
      return isSteps(begun) ? this.#runSteps(begun) : begun
    }
    if (this.#isInTask || this.#isDraining) {
      return new Promise((resolve, reject) => {
        this.#enter(() => settle(() => this.run(work), { resolve, reject }), this.#begun)
      })
    }
    return this.#runFirst(() => this.run(work))
  }

  /**
   * Like `run`, for work that runs several commands before its first step. What these pass to `run` waits for its end, as it
   * does in steps. Otherwise that could pause, and the next command would run in the middle of it.
   */
  runIsolated<Result>(work: () => Result | Steps<Result>): Result | Promise<Awaited<Result>> {
    return this.run(() => {
      this.#isInSteps = true
      try {
        return work()
      } finally {
        this.#isInSteps = false
      }
    })
  }

  /** A step with a reason that waiting clients can see. The reason also ends if the steps are abandoned. */
  *pauseFor(reason: object): Steps<void> {
    this.pausedFor = reason
    yield
    this.pausedFor = undefined
  }

  #enter(task: Task, queue: Set<Task>): void {
    if (this.#isInTask || this.#isDraining) queue.add(task)
    else this.#runFirst(task)
  }

  /** The queues are empty. Most tasks run here, and only the one that ends a slice pays for a turn. */
  #runFirst<Result>(task: () => Result): Result {
    try {
      return this.#measure(task)
    } finally {
      if (this.#spentMs >= sliceMs || this.#hasWork()) void this.#drain()
    }
  }

  #measure<Result>(task: () => Result): Result {
    const beganMs = this.#time.monotonicMs()
    this.beganMs = beganMs
    this.#endMs = beganMs + sliceMs - this.#spentMs
    this.#isInTask = true
    this.taskCount++
    try {
      return task()
    } finally {
      this.#isInTask = false
      this.#spentMs += this.#time.monotonicMs() - beganMs
    }
  }

  #hasWork(): boolean {
    return this.#isInSteps || this.#begun.size > 0 || this.#waiting.size > 0
  }

  async #drain(): Promise<void> {
    this.#isDraining = true
    do {
      if (this.#spentMs > overrunMs) await sleep(this.#time, Math.min(this.#spentMs / 2, restMsMax))
      else await this.#time.yieldTurn()
      this.#spentMs = 0
      // Nothing follows in this turn: the caller of the work gets its result first, and the disk its changes.
      if (this.#resume !== undefined) this.#measure(this.#resume)
      else while (this.#spentMs < sliceMs && !this.#isInSteps && this.#runNext());
    } while (this.#spentMs >= sliceMs || this.#hasWork())
    this.#isDraining = false
  }

  /** Returns false if no task waits. */
  #runNext(): boolean {
    const queue = this.#begun.size > 0 ? this.#begun : this.#waiting
    const [task] = queue
    if (task === undefined) return false
    queue.delete(task)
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
