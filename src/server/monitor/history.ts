import type { Time, Timer } from '../../base/io/index.ts'
import type { Counter, Gauge, Measure, NodeHistory } from '../console/index.ts'

export interface Reading {
  /** Totals since the start. A sample has an increase of 0 if the counter is undefined at either of its ends. */
  readonly counters: Readonly<Record<Counter, number | undefined>>
  readonly gauges: Readonly<Record<Gauge, number>>
}

const sampleMs = 5_000
const sampleCountMax = 720

/** The last hour of this node, for the charts of the web console. It reads existing counters, and is lost at a restart. */
export class History {
  readonly #time: Time
  readonly #read: () => Reading
  readonly #samples: (readonly [endedMs: number, durationMs: number, ...values: number[]])[] = []
  #last: Reading
  #lastMs: number
  #timer: Timer

  constructor(time: Time, read: () => Reading) {
    this.#time = time
    this.#read = read
    this.#last = read()
    this.#lastMs = time.monotonicMs()
    this.#timer = time.startTimer(sampleMs, () => this.#sample())
  }

  /** The samples that have ended within `spanMs`. */
  read(spanMs: number): NodeHistory {
    const nowMs = this.#time.monotonicMs()
    return {
      measures: Object.keys({ ...this.#last.counters, ...this.#last.gauges }) as Measure[],
      samples: this.#samples
        .filter(([endedMs]) => nowMs - endedMs <= spanMs)
        .map(([endedMs, ...rest]) => [Math.round(nowMs - endedMs), ...rest]),
    }
  }

  stop(): void {
    this.#timer.cancel()
  }

  #sample(): void {
    const [reading, nowMs] = [this.#read(), this.#time.monotonicMs()]
    const increases = Object.entries(reading.counters).map(([name, total]) => {
      const before = this.#last.counters[name as Counter]
      return total === undefined || before === undefined ? 0 : Math.round(100 * (total - before)) / 100
    })
    const durationMs = Math.round(nowMs - this.#lastMs)
    this.#samples.push([nowMs, durationMs, ...increases, ...Object.values(reading.gauges)])
    if (this.#samples.length > sampleCountMax) this.#samples.shift()
    this.#last = reading
    this.#lastMs = nowMs
    this.#timer = this.#time.startTimer(sampleMs, () => this.#sample())
  }
}
