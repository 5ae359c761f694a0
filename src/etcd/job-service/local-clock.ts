const dayMs = 86_400_000

/**
 * The clocks of a time zone. A local time is the number of milliseconds that the same date and time would be in UTC. It assumes
 * that the clocks change at most once in two days.
 */
export class LocalClock {
  readonly #format: Intl.DateTimeFormat

  /** Throws a `RangeError` for an unknown zone. */
  constructor(timeZone: string) {
    this.#format = new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' })
  }

  /** Returns the latest local time that the clocks have shown by `timeMs`. It stands still while they repeat an hour. */
  reachedBy(timeMs: number): number {
    const [earlierMs, offsetMs] = [this.#offsetAt(timeMs - dayMs), this.#offsetAt(timeMs)]
    if (earlierMs <= offsetMs) return timeMs + offsetMs
    return Math.max(timeMs + offsetMs, this.#changeAfter(timeMs - dayMs, timeMs) - 1 + earlierMs)
  }

  /** Returns when the clocks first show a local time, or jump over it. */
  firstReaching(localMs: number): number {
    const [earlierMs, laterMs] = [this.#offsetAt(localMs - dayMs), this.#offsetAt(localMs + dayMs)]
    if (earlierMs === laterMs) return localMs - earlierMs
    const changeMs = this.#changeAfter(localMs - dayMs, localMs + dayMs)
    return localMs - earlierMs < changeMs ? localMs - earlierMs : Math.max(changeMs, localMs - laterMs)
  }

  /** Returns the first time whose offset differs from that at `fromMs`. `untilMs` must have one. */
  #changeAfter(fromMs: number, untilMs: number): number {
    const offsetMs = this.#offsetAt(fromMs)
    let [sameMs, otherMs] = [Math.floor(fromMs), Math.floor(untilMs)]
    while (otherMs - sameMs > 1) {
      const middleMs = Math.floor((sameMs + otherMs) / 2)
      if (this.#offsetAt(middleMs) === offsetMs) sameMs = middleMs
      else otherMs = middleMs
    }
    return otherMs
  }

  #offsetAt(timeMs: number): number {
    const [, sign = '+', hours = 0, minutes = 0] =
      /GMT([+-])(\d\d):(\d\d)/.exec(this.#format.format(timeMs)) ?? []
    return (sign === '-' ? -60_000 : 60_000) * (60 * Number(hours) + Number(minutes))
  }
}
