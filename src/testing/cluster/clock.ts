import type { TestClock, Time, Timer } from '../../base/io/index.ts'
import { createNodeTime } from '../../base/platform/index.ts'
import type { Life } from './life.ts'

/**
 * The clock advances by at most this between two readings. A timer reads it more often, so a longer gap means
 * that the process stood still: at a breakpoint, in a long computation, or because the machine was busy. All nodes stood still
 * with it, and must not conclude that the others are dead.
 */
const gapMsMax = 100
/** While timers hurry, each turn of the event loop brings them this much closer. */
const hurryStepMs = 1
/** The longest delay of `setTimeout`. */
const delayMsMax = 2 ** 31 - 1

/**
 * The monotonic clock of all nodes of a cluster. It stands still while the process does.
 *
 * Its timers can hurry: they fire early, while the clock itself does not change. In a cluster without disks, everything happens
 * within a few turns of the event loop. So an election, which counts ticks, need not wait for real time, and leases, which read
 * the clock, lose no time.
 */
export class ClusterClock {
  #lookedMs = performance.now()
  #nowMs = 0
  /** How much earlier than planned the timers fire. */
  #aheadMs = 0
  #hurriers = 0
  readonly #timers = new Set<ClusterTimer>()
  readonly #looks: NodeJS.Timeout = setInterval(() => this.nowMs(), gapMsMax / 2).unref()

  nowMs(): number {
    const lookedMs = performance.now()
    this.#nowMs += Math.min(lookedMs - this.#lookedMs, gapMsMax)
    this.#lookedMs = lookedMs
    return this.#nowMs
  }

  stop(): void {
    clearInterval(this.#looks)
  }

  startTimer(delayMs: number, callback: () => void): Timer {
    const timer = new ClusterTimer(
      () => this.nowMs() + this.#aheadMs,
      delayMs,
      () => {
        this.#timers.delete(timer)
        callback()
      },
    )
    this.#timers.add(timer)
    return {
      cancel: () => {
        this.#timers.delete(timer)
        timer.cancel()
      },
    }
  }

  /** Timers hurry until `work` has settled, but by no more than `msMax`. */
  async hurry<T>(work: Promise<T>, msMax: number): Promise<T> {
    let leftMs = msMax
    const step = (): void => {
      leftMs -= hurryStepMs
      // Concurrent calls share the step, so that timers hurry no faster with several.
      this.#aheadMs += hurryStepMs / this.#hurriers
      for (const timer of [...this.#timers]) timer.check()
      if (leftMs > 0) next = setImmediate(step)
    }
    let next = setImmediate(step)
    this.#hurriers++
    try {
      return await work
    } finally {
      clearImmediate(next)
      this.#hurriers--
    }
  }
}

class ClusterTimer {
  readonly #nowMs: () => number
  readonly #dueMs: number
  readonly #callback: () => void
  #timeout: NodeJS.Timeout

  constructor(nowMs: () => number, delayMs: number, callback: () => void) {
    this.#nowMs = nowMs
    this.#dueMs = nowMs() + delayMs
    this.#callback = callback
    this.#timeout = this.#arm(delayMs)
  }

  cancel(): void {
    clearTimeout(this.#timeout)
  }

  /** Fires if it is due. */
  check(): void {
    if (this.#nowMs() < this.#dueMs) return
    clearTimeout(this.#timeout)
    this.#callback()
  }

  #arm(delayMs: number): NodeJS.Timeout {
    const wake = (): void => {
      const leftMs = this.#dueMs - this.#nowMs()
      if (leftMs <= 0) this.#callback()
      else this.#timeout = this.#arm(leftMs)
    }
    return setTimeout(wake, Math.min(Math.max(0, Math.ceil(delayMs)), delayMsMax)).unref()
  }
}

/** The clock of a crashed node jumps ahead by this time, so that its remaining code gives up its waits. */
const afterlifeMs = 3_600_000

/** The time of one node. `skewMs` returns how far its wall clock is ahead of the cluster's. */
export function createMemberTime(
  clock: ClusterClock,
  life: Life,
  skewMs: () => number,
  testClock?: TestClock,
): Time {
  const { wallMs } = createNodeTime()
  return createNodeTime({
    monotonicMs: () => clock.nowMs() + (life.isOver ? afterlifeMs : 0),
    wallMs: () => wallMs() + (testClock?.offsetMs ?? 0) + skewMs(),
    ...(testClock !== undefined && { testClock }),
    startTimer(delayMs, callback) {
      // During a pause, a timer can be cancelled after it has fired and before its callback runs.
      let isCancelled = false
      const run = (): void => {
        if (!isCancelled) callback()
      }
      const timer = clock.startTimer(delayMs, () => life.deliver(run))
      return {
        cancel() {
          isCancelled = true
          timer.cancel()
        },
      }
    },
    yieldTurn: () => new Promise((resolve) => setImmediate(() => life.deliver(resolve))),
  })
}
