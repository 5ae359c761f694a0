import { assert } from '../../base/util/index.ts'

const gapsMax = 64
/** The estimate stands in for gaps that are missing to this number. */
const gapsTrusted = 8

/**
 * The phi-accrual failure detector for one member: how unlikely is its present silence, judged by the gaps between earlier
 * signs of life? phi = -log10(P(a gap is longer than the silence)), with gaps taken as normally distributed.
 * It only informs. Whether a member has failed is decided by pings.
 *
 * Source: Hayashibara et al., "The phi accrual failure detector" (2004), section 4.
 */
export class GapHistory {
  readonly #gaps: number[] = []
  readonly #estimateMs: number
  #next = 0
  #lastMs: number

  /** `estimateMs` stands for the gaps that were not observed yet. */
  constructor(estimateMs: number, nowMs: number) {
    assert(estimateMs > 0, 'the estimated gap is positive')
    this.#estimateMs = estimateMs
    this.#lastMs = nowMs
  }

  /** The member showed that it is alive. */
  heard(nowMs: number): void {
    const gap = nowMs - this.#lastMs
    this.#lastMs = nowMs
    // Several messages of one exchange are one sign of life.
    if (gap < this.#estimateMs / 100) return
    this.#gaps[this.#next] = gap
    this.#next = (this.#next + 1) % gapsMax
  }

  /** This member itself was paused for so long: that silence was not the other's. */
  excuse(pausedMs: number): void {
    this.#lastMs += pausedMs
  }

  phi(nowMs: number): number {
    const { mean, deviation } = this.#distribution()
    const y = (nowMs - this.#lastMs - mean) / deviation
    // The tail of the normal distribution is close to 1 / (1 + e^z), with an error below 0.0002.
    const z = y * (1.5976 + 0.070566 * y * y)
    // For a large z, e^z overflows, and log10(1 + e^z) is z / ln 10.
    return z > 30 ? z / Math.LN10 : Math.log10(1 + Math.exp(z))
  }

  #distribution(): { mean: number; deviation: number } {
    const missing = Math.max(0, gapsTrusted - this.#gaps.length)
    const count = this.#gaps.length + missing
    let sum = missing * this.#estimateMs
    for (const gap of this.#gaps) sum += gap
    const mean = sum / count
    let squares = missing * (mean - this.#estimateMs) ** 2
    for (const gap of this.#gaps) squares += (gap - mean) ** 2
    // Very regular gaps would make the smallest delay look like a failure.
    return { mean, deviation: Math.max(Math.sqrt(squares / count), mean / 4) }
  }
}
