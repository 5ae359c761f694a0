import { assert } from '../../base/util/index.ts'

/**
 * A hybrid logical clock (HLC) timestamp: Unix milliseconds times 2,048, plus a logical counter. It is a safe integer until the
 * year 2109.
 */
export type Timestamp = number

const timestampsPerMs = 2_048

/** The first timestamp of a millisecond. */
export function timestampAt(wallMs: number): Timestamp {
  return Math.floor(wallMs) * timestampsPerMs
}

/** Returns the wall-clock part of a timestamp, in Unix milliseconds. */
export function wallTimeOf(timestamp: Timestamp): number {
  return Math.floor(timestamp / timestampsPerMs)
}

/**
 * A hybrid logical clock: its timestamps only grow, and stay close to the wall clock. While the wall clock stands still or goes
 * back, the logical counter advances.
 *
 * No timestamp may be used twice, even after a crash. So after a restart, the owner passes every timestamp that it has stored to
 * `accept`.
 */
export class HybridClock {
  readonly #aheadMsMax: number
  #last: Timestamp = 0

  /** `aheadMsMax` is the clock skew that `accept` tolerates. */
  constructor(aheadMsMax: number) {
    assert(aheadMsMax >= 0, 'a clock accepts timestamps from the present')
    this.#aheadMsMax = aheadMsMax
  }

  /** The latest timestamp that this clock has issued or accepted. */
  get last(): Timestamp {
    return this.#last
  }

  next(wallMs: number): Timestamp {
    const timestamp = Math.max(this.#last + 1, timestampAt(wallMs))
    this.#last = timestamp
    return timestamp
  }

  /**
   * Advances the clock to a timestamp of another actor. Returns false, and changes nothing, if that is too far ahead of `wallMs`.
   */
  accept(timestamp: Timestamp, wallMs: number): boolean {
    if (!Number.isSafeInteger(timestamp) || timestamp < 0) return false
    if (timestamp > this.#last && wallTimeOf(timestamp) > wallMs + this.#aheadMsMax) return false
    this.#last = Math.max(this.#last, timestamp)
    return true
  }
}
