// The Gregorian calendar in UTC, by arithmetic: a pure module may not use `Date`.

export const secondsPerDay = 86_400
/** Timestamps up to this size, about three million years, have a date. */
const timestampMax = 1e14
const daysBeforeMonth = [0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334]
/** The leap days from the year 1 to 1969. */
const leapDaysBeforeEpoch = 477
/** January 1, 1970 was a Thursday. */
const weekdayOfEpoch = 4

export interface Time {
  /** Whole seconds since 1970. */
  readonly timestamp: number
  readonly year: number
  /** January is 0. */
  readonly month: number
  /** The first day of a month is 1. */
  readonly day: number
  /** January 1 is 0. */
  readonly dayOfYear: number
  /** Sunday is 0. */
  readonly weekday: number
  readonly hour: number
  readonly minute: number
  readonly second: number
}

/** Returns the date and time of a Unix timestamp, or undefined if it is out of range. */
export function timeAt(seconds: number): Time | undefined {
  if (!(Math.abs(seconds) <= timestampMax)) return undefined
  const timestamp = Math.trunc(seconds)
  const days = Math.floor(timestamp / secondsPerDay)
  let year = 1971 + Math.floor(days / 365.2425)
  while (daysBefore(year, 0) > days) year--
  const dayOfYear = days - daysBefore(year, 0)
  let month = Math.min(11, Math.floor(dayOfYear / 28))
  while (daysBefore(year, month) > days) month--
  const secondOfDay = timestamp - days * secondsPerDay
  return {
    timestamp,
    year,
    month,
    day: days - daysBefore(year, month) + 1,
    dayOfYear,
    weekday: modulo(days + weekdayOfEpoch, 7),
    hour: Math.floor(secondOfDay / 3_600),
    minute: Math.floor(secondOfDay / 60) % 60,
    second: secondOfDay % 60,
  }
}

/** Returns the days from 1970 to the first day of a month. */
export function daysBefore(year: number, month: number): number {
  const last = month < 2 ? year - 1 : year
  const leapDays = Math.floor(last / 4) - Math.floor(last / 100) + Math.floor(last / 400)
  return 365 * (year - 1970) + leapDays - leapDaysBeforeEpoch + (daysBeforeMonth[month] as number)
}

/** Returns the week of ISO 8601, which belongs to the year of its Thursday. */
export function isoWeekOf(time: Time): { readonly year: number; readonly week: number } {
  const thursday = timeAt(time.timestamp + (3 - modulo(time.weekday - 1, 7)) * secondsPerDay) ?? time
  return { year: thursday.year, week: Math.floor(thursday.dayOfYear / 7) + 1 }
}

/** Returns a remainder that is never negative. */
export function modulo(number: number, divisor: number): number {
  return ((number % divisor) + divisor) % divisor
}
