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

/** Unix milliseconds. */
export function wallTimeOf(timestamp: Timestamp): number {
  return Math.floor(timestamp / timestampsPerMs)
}

/**
 * A hybrid logical clock: its timestamps only grow, and stay close to the wall clock. While the wall clock stands still or goes
 * back, the logical counter advances.
 *
 * No timestamp may be used twice, even after a crash. So the clock issues only timestamps below `reservedEnd`, which its owner
 * has made durable. A restart begins there, and the owner passes the stored timestamps to `accept`.
 */
export class HybridClock {
  readonly #aheadMsMax: number
  #last: Timestamp
  #reservedEnd: Timestamp

  /** `reservedEnd` is the durable one of the last run, or 0. `aheadMsMax` is the clock skew that `accept` tolerates. */
  constructor(reservedEnd: Timestamp, aheadMsMax: number) {
    assert(aheadMsMax >= 0, 'a clock accepts stamps from the present')
    this.#last = reservedEnd
    this.#reservedEnd = reservedEnd
    this.#aheadMsMax = aheadMsMax
  }

  /** The latest timestamp that this clock has issued or accepted. */
  get last(): Timestamp {
    return this.#last
  }

  /** A new timestamp, or undefined if the reserved ones are used up: `reserve` must come first. */
  next(wallMs: number): Timestamp | undefined {
    const timestamp = Math.max(this.#last + 1, timestampAt(wallMs))
    if (timestamp >= this.#reservedEnd) return undefined
    this.#last = timestamp
    return timestamp
  }

  /**
   * The end of a reservation that lasts for `durationMs`, or undefined if at least half of that is left. The owner makes it
   * durable, and then calls `reserve`.
   */
  reservationFor(wallMs: number, durationMs: number): Timestamp | undefined {
    const present = Math.max(this.#last, timestampAt(wallMs))
    if (this.#reservedEnd - present >= timestampAt(durationMs / 2)) return undefined
    return present + timestampAt(durationMs)
  }

  /** Call it when `end` is durable. */
  reserve(end: Timestamp): void {
    this.#reservedEnd = Math.max(this.#reservedEnd, end)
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
