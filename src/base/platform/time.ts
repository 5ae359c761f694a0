import type { Time, Timer } from '../io/index.ts'
import { assert } from '../util/index.ts'

/** The longest delay of setTimeout. With a longer one it fires immediately. */
const delayMsMax = 2 ** 31 - 1

/** Runs at most one piece of bulk work in each turn of the event loop. */
class BulkTurns {
  readonly #waiting: (() => void)[] = []
  #isScheduled = false

  next(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve)
      this.#schedule()
    })
  }

  #schedule(): void {
    if (this.#isScheduled || this.#waiting.length === 0) return
    this.#isScheduled = true
    setImmediate(() => {
      this.#isScheduled = false
      this.#waiting.shift()?.()
      this.#schedule()
    })
  }
}

/** The real clocks. A running timer keeps the process alive. */
export function createNodeTime(): Time {
  const bulkTurns = new BulkTurns()
  return {
    monotonicMs: () => performance.now(),
    wallMs: () => Date.now(),
    startTimer: (delayMs, callback) => new NodeTimer(delayMs, callback),
    yieldTurn: () => new Promise((resolve) => setImmediate(resolve)),
    yieldBulkTurn: () => bulkTurns.next(),
  }
}

/**
 * setTimeout counts whole milliseconds on the clock of the event loop. It can fire up to 1 ms early, and fires immediately for
 * more than 24 days. So this timer compares the due time with the monotonic clock that callers use, and starts again if it fired
 * early.
 */
class NodeTimer implements Timer {
  readonly #dueMs: number
  readonly #callback: () => void
  #timeout: NodeJS.Timeout

  constructor(delayMs: number, callback: () => void) {
    assert(delayMs >= 0, 'a delay is a number and not negative')
    this.#dueMs = performance.now() + delayMs
    this.#callback = callback
    this.#timeout = this.#arm(delayMs)
  }

  cancel(): void {
    clearTimeout(this.#timeout)
  }

  #arm(delayMs: number): NodeJS.Timeout {
    return setTimeout(() => this.#fire(), Math.min(Math.ceil(delayMs), delayMsMax))
  }

  #fire(): void {
    const leftMs = this.#dueMs - performance.now()
    if (leftMs <= 0) this.#callback()
    else this.#timeout = this.#arm(leftMs)
  }
}
