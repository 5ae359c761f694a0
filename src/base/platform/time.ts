import { schedulerOf, type Time, type Timer } from '../io/index.ts'
import { assert } from '../util/index.ts'
import { endReads } from './flush-queue.ts'

/** The longest delay of setTimeout. With a longer one it fires immediately. */
const delayMsMax = 2 ** 31 - 1

/** The global `performance` is a getter, which V8 would otherwise call for each reading of the clock. */
const { performance } = globalThis

/** The real clocks. A running timer keeps the process alive, unless `replaced` has other timers. */
export function createNodeTime(replaced: Partial<Time> = {}): Time {
  const time: Time = {
    monotonicMs: () => performance.now(),
    wallMs: () => Date.now(),
    startTimer: (delayMs, callback) => new NodeTimer(delayMs, callback),
    yieldTurn: () => new Promise((resolve) => setImmediate(beginTurn, resolve)),
    yieldBulkTurn: () => schedulerOf(time).bulkTurn(),
    ...replaced,
  }
  return time
}

/**
 * Runs when all ready sockets were read. Their replies are sent before the next slice of work, so that their clients work
 * meanwhile.
 */
function beginTurn(resolve: () => void): void {
  endReads()
  resolve()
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
