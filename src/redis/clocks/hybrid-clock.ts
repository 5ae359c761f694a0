import { assert } from '../../base/util/index.ts'

/**
 * A point in time that orders writes: milliseconds since 1970, times 2,048, plus a count of the stamps within the millisecond.
 * It is a safe integer until the year 2109.
 */
export type Stamp = number

const stampsPerMs = 2_048

/** The first stamp of a millisecond. */
export function stampAt(wallMs: number): Stamp {
  return Math.floor(wallMs) * stampsPerMs
}

/** Milliseconds since 1970. */
export function wallTimeOf(stamp: Stamp): number {
  return Math.floor(stamp / stampsPerMs)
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
  #last: Stamp
  #reservedEnd: Stamp

  /** `reservedEnd` is the durable one of the last run, or 0. Stamps of other actors may be `aheadMsMax` ahead of this machine. */
  constructor(reservedEnd: Stamp, aheadMsMax: number) {
    assert(aheadMsMax >= 0, 'a clock accepts stamps from the present')
    this.#last = reservedEnd
    this.#reservedEnd = reservedEnd
    this.#aheadMsMax = aheadMsMax
  }

  /** The latest stamp that this clock has issued or accepted. */
  get last(): Stamp {
    return this.#last
  }

  /** A new stamp, or undefined if the reserved ones are used up: `reserve` must come first. */
  next(wallMs: number): Stamp | undefined {
    const stamp = Math.max(this.#last + 1, stampAt(wallMs))
    if (stamp >= this.#reservedEnd) return undefined
    this.#last = stamp
    return stamp
  }

  /**
   * The end of a reservation that lasts for `durationMs`, or undefined if at least half of that is left. The owner makes it
   * durable, and then calls `reserve`.
   */
  reservationFor(wallMs: number, durationMs: number): Stamp | undefined {
    const present = Math.max(this.#last, stampAt(wallMs))
    if (this.#reservedEnd - present >= stampAt(durationMs / 2)) return undefined
    return present + stampAt(durationMs)
  }

  /** Call it when `end` is durable. */
  reserve(end: Stamp): void {
    this.#reservedEnd = Math.max(this.#reservedEnd, end)
  }

  /**
   * Learns a stamp of another actor, so that later ones of this clock are higher. Returns false, and learns nothing, if it is too
   * far ahead of this machine.
   */
  accept(stamp: Stamp, wallMs: number): boolean {
    if (!Number.isSafeInteger(stamp) || stamp < 0) return false
    if (stamp > this.#last && wallTimeOf(stamp) > wallMs + this.#aheadMsMax) return false
    this.#last = Math.max(this.#last, stamp)
    return true
  }
}
