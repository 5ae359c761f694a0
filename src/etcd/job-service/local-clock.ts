const dayMs = 86_400_000

/**
 * The clocks of a time zone. A local time is the number of milliseconds that the same date and time would be in UTC. It assumes
 * that the clocks change at most once in two days.
 */
export class LocalClock {
  readonly #timeZone: string

  /** Throws a `RangeError` for an unknown zone. */
  constructor(timeZone: string) {
    // Intl also knows aliases that Temporal refuses, such as JST.
    const { timeZone: name } = new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions()
    this.#timeZone = new Temporal.ZonedDateTime(0n, name).timeZoneId
  }

  /** The latest local time that the clocks have shown by `timeMs`. It stands still while they repeat an hour. */
  reachedBy(timeMs: number): number {
    const [earlierMs, offsetMs] = [this.#offsetAt(timeMs - dayMs), this.#offsetAt(timeMs)]
    if (earlierMs <= offsetMs) return timeMs + offsetMs
    return Math.max(timeMs + offsetMs, this.#changeAfter(timeMs - dayMs) - 1 + earlierMs)
  }

  /** When the clocks first show a local time, or jump over it. */
  firstReaching(localMs: number): number {
    const [earlierMs, laterMs] = [this.#offsetAt(localMs - dayMs), this.#offsetAt(localMs + dayMs)]
    if (earlierMs === laterMs) return localMs - earlierMs
    const changeMs = this.#changeAfter(localMs - dayMs)
    return localMs - earlierMs < changeMs ? localMs - earlierMs : Math.max(changeMs, localMs - laterMs)
  }

  /** Returns when the clocks next change, or infinity if they never do. */
  #changeAfter(timeMs: number): number {
    return this.#at(timeMs).getTimeZoneTransition('next')?.epochMilliseconds ?? Number.POSITIVE_INFINITY
  }

  #offsetAt(timeMs: number): number {
    return this.#at(timeMs).offsetNanoseconds / 1e6
  }

  #at(timeMs: number): Temporal.ZonedDateTime {
    return Temporal.Instant.fromEpochMilliseconds(Math.floor(timeMs)).toZonedDateTimeISO(this.#timeZone)
  }
}
