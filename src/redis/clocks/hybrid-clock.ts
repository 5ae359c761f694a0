import { assert } from '../../base/util/index.ts'

/**
 * A point in time that orders writes: milliseconds since 1970, times 2,048, plus a count of the stamps within the millisecond.
 * It is a safe integer until the year 2109.
 */
export type Timestamp = number

const timestampsPerMs = 2_048

/** The first stamp of a millisecond. */
export function timestampAt(wallMs: number): Timestamp {
  return Math.floor(wallMs) * timestampsPerMs
}

/** Milliseconds since 1970. */
export function wallTimeOf(timestamp: Timestamp): number {
  return Math.floor(timestamp / timestampsPerMs)
}

/**
 * A clock whose stamps only grow, and stay close to the wall clock. Where the wall clock stands still or goes back, the stamps
 * count on from the last one.
 *
 * No stamp may be used twice, also not after a crash. So the clock only issues stamps below `reservedEnd`, which its owner has
 * made durable before. A restart begins there, and the owner lets the clock accept the stamps that it has stored.
 */
export class HybridClock {
  readonly #aheadMsMax: number
  #last: Timestamp
  #reservedEnd: Timestamp

  /** `reservedEnd` is the durable one of the last run, or 0. Stamps of other actors may be `aheadMsMax` ahead of this machine. */
  constructor(reservedEnd: Timestamp, aheadMsMax: number) {
    assert(aheadMsMax >= 0, 'a clock accepts stamps from the present')
    this.#last = reservedEnd
    this.#reservedEnd = reservedEnd
    this.#aheadMsMax = aheadMsMax
  }

  /** The latest stamp that this clock has issued or accepted. */
  get last(): Timestamp {
    return this.#last
  }

  /** A new stamp, or undefined if the reserved ones are used up: `reserve` must come first. */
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
   * Learns a stamp of another actor, so that later ones of this clock are higher. Returns false, and learns nothing, if it is too
   * far ahead of this machine.
   */
  accept(timestamp: Timestamp, wallMs: number): boolean {
    if (!Number.isSafeInteger(timestamp) || timestamp < 0) return false
    if (timestamp > this.#last && wallTimeOf(timestamp) > wallMs + this.#aheadMsMax) return false
    this.#last = Math.max(this.#last, timestamp)
    return true
  }
}
