import { assert } from '../../base/util/index.ts'

const gapsMax = 64
/** While fewer gaps than this are known, the expected gap is used for each missing one. */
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
  readonly #periodMs: number
  #next = 0
  #lastMs: number

  constructor(periodMs: number, nowMs: number) {
    assert(periodMs > 0, 'the period is positive')
    this.#periodMs = periodMs
    this.#lastMs = nowMs
  }

  /** The member showed that it is alive. */
  heard(nowMs: number): void {
    const gap = nowMs - this.#lastMs
    this.#lastMs = nowMs
    // Several messages of one exchange are one sign of life.
    if (gap < this.#periodMs / 100) return
    this.#gaps[this.#next] = gap
    this.#next = (this.#next + 1) % gapsMax
  }

  /** Excuses `pausedMs` of silence, because this member itself was paused for that long. */
  excuse(pausedMs: number): void {
    this.#lastMs += pausedMs
  }

  /** Returns phi for the present silence. `expectedMs` is the mean gap of the pings alone, which grows with the cluster. */
  phi(nowMs: number, expectedMs: number): number {
    const { mean, deviation } = this.#distribution(expectedMs)
    const y = (nowMs - this.#lastMs - mean) / deviation
    // The tail of the normal distribution is close to 1 / (1 + e^z), with an error below 0.0002.
    const z = y * (1.5976 + 0.070566 * y * y)
    // For a large z, e^z overflows, and log10(1 + e^z) is z / ln 10.
    return z > 30 ? z / Math.LN10 : Math.log10(1 + Math.exp(z))
  }

  #distribution(expectedMs: number): { mean: number; deviation: number } {
    const missing = Math.max(0, gapsTrusted - this.#gaps.length)
    const count = this.#gaps.length + missing
    let sum = missing * expectedMs
    for (const gap of this.#gaps) sum += gap
    // The mean is at least that of the pings. Bursts of other messages, above all while members start, shorten the gaps only for
    // a while.
    const mean = Math.max(sum / count, expectedMs)
    let squares = missing * (mean - expectedMs) ** 2
    for (const gap of this.#gaps) squares += (gap - mean) ** 2
    // Pings come in a random order, so gaps that were regular so far do not stay so.
    return { mean, deviation: Math.max(Math.sqrt(squares / count), mean / 2) }
  }
}
