import { monitorEventLoopDelay } from 'node:perf_hooks'
import type { Time, Timer } from '../../base/io/index.ts'

/** `read` covers at least this period and at most twice as much. */
const lagWindowMs = 30_000
const resolutionMs = 10

type DelayHistogram = Pick<
  ReturnType<typeof monitorEventLoopDelay>,
  'max' | 'percentile' | 'reset' | 'disable'
>

export interface LoopLag {
  readonly p50: number
  readonly p99: number
  readonly max: number
}

/**
 * Measures the recent lag of the event loop. Reading does not reset it, so all readers see the same values. Two histograms
 * record in parallel. After each window the older one, which `read` uses, starts again, and the two change roles.
 */
export class LoopLagWindow {
  readonly #time: Time
  #older: DelayHistogram
  #newer: DelayHistogram
  #timer: Timer

  constructor(time: Time, create: () => DelayHistogram = startHistogram) {
    this.#time = time
    this.#older = create()
    this.#newer = create()
    this.#timer = this.#startTimer()
  }

  /** In milliseconds. */
  read(): LoopLag {
    const lag = this.#older
    // A sample is the time between two runs of a timer. Subtract its interval to get the lag.
    const lagOf = (nanoseconds: number): number => Math.max(0, nanoseconds / 1e6 - resolutionMs)
    return { p50: lagOf(lag.percentile(50)), p99: lagOf(lag.percentile(99)), max: lagOf(lag.max) }
  }

  stop(): void {
    this.#timer.cancel()
    this.#older.disable()
    this.#newer.disable()
  }

  #startTimer(): Timer {
    return this.#time.startTimer(lagWindowMs, () => {
      this.#older.reset()
      ;[this.#older, this.#newer] = [this.#newer, this.#older]
      this.#timer = this.#startTimer()
    })
  }
}

function startHistogram(): DelayHistogram {
  const histogram = monitorEventLoopDelay({ resolution: resolutionMs })
  histogram.enable()
  return histogram
}
