import type { Time } from '../../base/io/index.ts'
import { type Timestamp, wallTimeOf } from '../../redis/clocks/index.ts'

export interface CommitWaitOptions {
  readonly store: {
    readonly lastWrite: Timestamp
    readonly isAlone: boolean
    readonly isDurable: boolean
    whenDurable(callback: () => void): void
  }
  readonly time: Time
  /** How far the clocks of two nodes may differ. */
  readonly errorMs: number
}

interface Waiting {
  readonly callback: () => void
  /** On the monotonic clock. */
  readonly dueMs: number
  isDurable: boolean
}

/** Holds replies until their writes are durable and in the past of every clock. The two waits overlap. */
export class CommitWait {
  readonly #options: CommitWaitOptions
  /** The replies that wait, in the order of arrival. A connection or forwarded batch adds at most one for each turn. */
  readonly #waiting: Waiting[] = []
  #hasTimer = false
  /** The timestamp of the last write that was seen, and the monotonic time by which it has passed on every clock. */
  #last = { timestamp: 0, dueMs: 0 }

  constructor(options: CommitWaitOptions) {
    this.#options = options
  }

  /** Whether a reply may be sent now. */
  get isOver(): boolean {
    const { store, time } = this.#options
    return this.#waiting.length === 0 && store.isDurable && this.#dueMs() <= time.monotonicMs()
  }

  /** Calls back when a reply that is computed by now may leave, in the order of the calls. */
  whenOver(callback: () => void): void {
    const { store } = this.#options
    const waiting = { callback, dueMs: this.#dueMs(), isDurable: store.isDurable }
    this.#waiting.push(waiting)
    this.#startTimer()
    if (waiting.isDurable) return
    store.whenDurable(() => {
      waiting.isDurable = true
      this.#release()
    })
  }

  #dueMs(): number {
    const { store, time, errorMs } = this.#options
    const timestamp = store.lastWrite
    if (timestamp !== this.#last.timestamp) {
      // The slowest clock must reach the next millisecond.
      const leftMs = store.isAlone ? 0 : wallTimeOf(timestamp) + 1 + errorMs - time.wallMs()
      this.#last = { timestamp, dueMs: time.monotonicMs() + leftMs }
    }
    return this.#last.dueMs
  }

  #release(): void {
    const nowMs = this.#options.time.monotonicMs()
    const end = this.#waiting.findIndex(({ isDurable, dueMs }) => !isDurable || dueMs > nowMs)
    for (const { callback } of this.#waiting.splice(0, end < 0 ? this.#waiting.length : end)) callback()
    this.#startTimer()
  }

  #startTimer(): void {
    const { time } = this.#options
    const [first] = this.#waiting
    if (first === undefined || this.#hasTimer) return
    const leftMs = first.dueMs - time.monotonicMs()
    if (leftMs <= 0 && !first.isDurable) return
    this.#hasTimer = true
    time.startTimer(Math.max(0, leftMs), () => {
      this.#hasTimer = false
      this.#release()
    })
  }
}
