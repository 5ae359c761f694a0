import type { Time, Timer } from './time.ts'

/** The slice of a protocol while the clients of the others are idle. It ends only to let timers and peer messages run. */
export const wholeSliceMs = 2
/** The slice while another protocol is active. That protocol's clients wait one turn for a read and about four for a write. */
const contendedSliceMs = 1
/**
 * The fraction of a contended slice in which committed entries may be applied. Requests get the rest, so slow applying holds back
 * new writes.
 */
const applyPart = 0.75
/** A protocol counts as active for this long after a request. */
const activeMs = 20
/** The most time that is deducted from the next slice when work has overrun its slice. */
const debtMsMax = 25
const restMsMax = 400

/** Work that waits for a slice. It reports its time with `Share.spend`, and must not throw. */
export type Task = () => void

interface ShareOptions {
  readonly time: Time
  /** Asks for a call of `beginTurn`. */
  requestTurn(): void
  /** Tells the other shares that this protocol has received a request. */
  requested(nowMs: number): void
}

/** The time of one protocol: a slice in each turn, by deficit round robin. */
export class Share {
  /** Another protocol is active. */
  isContended = false
  readonly #options: ShareOptions
  readonly #waiting = new Set<Task>()
  #contendedUntilMs: number = Number.NEGATIVE_INFINITY
  #sliceMsMin = 0
  /**
   * The time used of the current slice. A slice lasts over several turns until it is used up, so light work never has to yield.
   */
  #spentMs = 0
  #appliedMs = 0
  #rest: Timer | undefined

  constructor(options: ShareOptions) {
    this.#options = options
  }

  get sliceMs(): number {
    return Math.max(this.isContended ? contendedSliceMs : wholeSliceMs, this.#sliceMsMin)
  }

  /** The time that requests may still take in this turn. */
  get leftMs(): number {
    return this.#rest === undefined ? this.sliceMs - this.#spentMs : 0
  }

  /** The time that applying committed entries may still take in this turn. Requests do not lower it. */
  get applyLeftMs(): number {
    return this.sliceMs * (this.isContended ? applyPart : 1) - this.#appliedMs
  }

  /** Whether a new request has to `wait`, so that another protocol gets its time. */
  get isHoldingBack(): boolean {
    return this.isContended && (this.#waiting.size > 0 || this.leftMs <= 0)
  }

  /** Records that a client of this protocol has sent a request. */
  noteRequest(nowMs: number): void {
    this.isContended = nowMs < this.#contendedUntilMs
    this.#options.requested(nowMs)
  }

  spend(ms: number): void {
    this.#spentMs += this.#costOf(ms)
    if (this.needsTurn) this.#options.requestTurn()
  }

  /**
   * Like `spend`, for work that may be unable to pause, such as a script. After long work, the protocol rests for half as long as
   * the work took. Yielding a few turns would be too short: a heartbeat or a lease needs the responses of other members.
   */
  spendOrRest(ms: number): void {
    if (ms > debtMsMax) this.restFor(Math.min(ms / 2, restMsMax))
    else this.spend(ms)
  }

  /** Runs no task of this protocol for `ms`. */
  restFor(ms: number): void {
    this.#rest?.cancel()
    this.#rest = this.#options.time.startTimer(ms, () => {
      this.#rest = undefined
      this.#spentMs = 0
      this.#runWaiting()
    })
  }

  spendOnApplying(ms: number): void {
    const costMs = this.#costOf(ms)
    // Reads keep their part of the slice, however long an entry takes.
    if (this.isContended) this.#spentMs += Math.max(0, Math.min(costMs, this.applyLeftMs))
    this.#appliedMs += costMs
    if (this.needsTurn) this.#options.requestTurn()
  }

  /** Runs the task in a later turn that has time left, after the tasks that wait. A task that waits already keeps its place. */
  wait(task: Task): void {
    this.#waiting.add(task)
    if (this.needsTurn) this.#options.requestTurn()
  }

  // ---- for the scheduler --------------------------------------------------------------------------------------

  /** Records that a client of another protocol has sent a request. */
  contend(nowMs: number): void {
    this.isContended = true
    this.#contendedUntilMs = Math.max(this.#contendedUntilMs, nowMs + activeMs)
  }

  beginTurn(nowMs: number, sliceMsMin: number): void {
    const debtMs = Math.min(Math.max(0, this.#spentMs - this.sliceMs), debtMsMax)
    this.isContended = nowMs < this.#contendedUntilMs
    this.#sliceMsMin = sliceMsMin
    this.#spentMs = this.isContended ? debtMs : 0
    this.#appliedMs = 0
    this.#runWaiting()
  }

  get needsTurn(): boolean {
    if (this.applyLeftMs <= 0) return true
    return this.#rest === undefined && (this.#waiting.size > 0 || this.leftMs <= 0)
  }

  #costOf(ms: number): number {
    return Math.max(ms, this.#options.time.workMsMin ?? 0)
  }

  #runWaiting(): void {
    // A task that waits again runs in the next turn.
    let count = this.#waiting.size
    for (const task of this.#waiting) {
      if (count-- === 0 || this.leftMs <= 0) break
      this.#waiting.delete(task)
      task()
    }
    if (this.needsTurn) this.#options.requestTurn()
  }
}
