import { schedulerOf, type Time, type Timer } from '../../../base/io/index.ts'
import type { SeededRandom } from '../../../base/util/index.ts'
import type { SimulatedProcess } from './process.ts'
import type { Scheduler } from './scheduler.ts'

/** Timers of a real event loop fire up to this much late. */
const timerLatenessMsMax = 0.5
/** The virtual time that a unit of work counts as, although it takes none. So ten requests use up a contended slice. */
const workMsMin = 0.1

/** The clocks of one machine. They keep running across restarts, at a rate that differs between machines. */
export class MachineClock {
  readonly #scheduler: Scheduler
  /** Local and virtual time at the last change of the rate. */
  #localBaseMs: number
  #virtualBaseMs: number
  #rate = 1
  #wallOffsetMs: number

  constructor(scheduler: Scheduler, options: { monotonicStartMs: number; wallStartMs: number }) {
    this.#scheduler = scheduler
    this.#virtualBaseMs = scheduler.now
    this.#localBaseMs = options.monotonicStartMs
    this.#wallOffsetMs = options.wallStartMs - options.monotonicStartMs
  }

  get monotonicMs(): number {
    return this.#localBaseMs + (this.#scheduler.now - this.#virtualBaseMs) * this.#rate
  }

  get wallMs(): number {
    return Math.floor(this.monotonicMs + this.#wallOffsetMs)
  }

  /** Local milliseconds for each virtual millisecond. An exact clock has 1. */
  get rate(): number {
    return this.#rate
  }

  setRate(rate: number): void {
    this.#localBaseMs = this.monotonicMs
    this.#virtualBaseMs = this.#scheduler.now
    this.#rate = rate
  }

  /** Sets the wall clock. The monotonic clock does not change. */
  setWall(wallMs: number): void {
    this.#wallOffsetMs = wallMs - this.monotonicMs
  }

  /** Changes the wall clock. The monotonic clock does not change. */
  jumpWall(byMs: number): void {
    this.#wallOffsetMs += byMs
  }
}

/** Clock and timers of one process. Its timers end with the process. */
export function createSimulatedTime(options: {
  clock: MachineClock
  process: SimulatedProcess
  random: SeededRandom
}): Time {
  const { clock, process, random } = options
  const startTimer = (delayMs: number, callback: () => void): Timer => {
    const due = clock.monotonicMs + Math.max(0, delayMs)
    let isCancelled = false
    const wait = (): void => {
      const left = (due - clock.monotonicMs) / clock.rate
      process.after(Math.max(0, left) + timerLatenessMsMax * random.unit(), () => {
        if (isCancelled) return
        // The clock slowed down meanwhile, so the timer is not due yet.
        if (clock.monotonicMs < due) wait()
        else callback()
      })
    }
    wait()
    return {
      cancel: () => {
        isCancelled = true
      },
    }
  }
  const yieldTurn = (): Promise<void> =>
    new Promise((resolve) => {
      process.after(0, resolve)
    })
  const time: Time = {
    monotonicMs: () => clock.monotonicMs,
    wallMs: () => clock.wallMs,
    startTimer,
    yieldTurn,
    yieldBulkTurn: () => schedulerOf(time).bulkTurn(),
    workMsMin,
  }
  return time
}
