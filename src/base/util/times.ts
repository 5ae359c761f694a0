// Parses times as programs print them, for flags and requests. The results are texts in the one form that `Date.parse` must
// understand. For other forms `Date.parse` guesses: CST is always in America, and February 30 is a day of March.

interface Time {
  /** Such as 2026-12-24T14:05:30.123+01:00. Further digits of the fraction are cut off. */
  readonly iso: string
  readonly hasZone: boolean
}

const months = ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec']

/** Common names that have one meaning in the tz database. CST, CDT, IST and PST have several. */
const zoneNames: Readonly<Record<string, string>> = {
  '-10:00': 'HST',
  '-09:00': 'AKST',
  '-08:00': 'AKDT',
  '-07:00': 'MST PDT',
  '-06:00': 'MDT',
  '-05:00': 'EST',
  '-04:00': 'EDT',
  '+00:00': 'Z UTC GMT WET',
  '+01:00': 'BST CET WAT WEST',
  '+02:00': 'CAT CEST EET SAST',
  '+03:00': 'EAT EEST IDT MSK',
  '+05:00': 'PKT',
  '+07:00': 'WIB',
  '+08:00': 'AWST HKT',
  '+09:00': 'JST KST',
  '+09:30': 'ACST',
  '+10:00': 'AEST',
  '+10:30': 'ACDT',
  '+11:00': 'AEDT',
  '+12:00': 'NZST',
  '+13:00': 'NZDT',
}

const year = '(?<year>\\d{4})'
const weekday = '(?:(?:mon|tue|wed|thu|fri|sat|sun),? )?'
const month = '(?<month>[a-z]{3})'
const day = '(?<day>\\d\\d?)'
const seconds = '(?::(?<second>\\d\\d)(?:[.,](?<fraction>\\d+))?)?'
const clock = `(?<hour>\\d\\d):(?<minute>\\d\\d)${seconds}(?: (?<half>[ap]m))?`
const offset = '(?<offsetHours>[+-]\\d\\d)(?::?(?<offsetMinutes>\\d\\d))?'
/** After an offset, Java adds the region, and Go the name of the zone and its monotonic clock. */
const remark = '(?:\\[[\\w/+-]+\\]| (?:[a-z]{3,5}|[+-]\\d+)(?: m=[+-][\\d.]+)?)'
const zone = `(?: ?(?:${offset}${remark}?|(?<zoneName>[a-z]{1,4})(?:\\[[\\w/+-]+\\])?))?`

const forms = [
  // 2026-12-24T14:05:30.123456+01:00, 2026-12-24 14:05:30+01, 2026/12/24 14:05:30
  `${year}[-/](?<month>\\d\\d)[-/](?<day>\\d\\d)[T ]${clock}${zone}`,
  // Thu Dec 24 14:05:30 CET 2026
  `${weekday}${month} ${day} ${clock}${zone} ${year}`,
  `${weekday}${day} ${month} ${clock}${zone} ${year}`,
  // Thu, 24 Dec 2026 14:05:30 +0100
  `${weekday}${day} ${month} ${year} ${clock}${zone}`,
].map((form) => new RegExp(`^${form}$`, 'i'))

/**
 * Parses a date with a time of day. Undefined for any other text. Hours and minutes out of range are left for `Date.parse` to
 * refuse.
 */
export function readTime(text: string): Time | undefined {
  const words = text.trim().replace(/\s+/g, ' ')
  const fields = forms.map((form) => form.exec(words)?.groups).find((groups) => groups !== undefined)
  if (fields === undefined) return undefined
  const [date, time, zoneOffset] = [dateOf(fields), clockOf(fields), offsetOf(fields)]
  if (date === undefined || time === undefined || zoneOffset === undefined) return undefined
  return { iso: `${date}T${time}${zoneOffset}`, hasZone: zoneOffset !== '' }
}

/**
 * Returns the ISO form of a text that means the same on all machines: a time with its zone, or a date alone, which means midnight
 * in UTC. Empty for any other text.
 */
export function readZonedTime(text: string): string {
  const time = readTime(/^\d{4}-\d\d-\d\d$/.test(text) ? `${text}T00:00Z` : text)
  return time?.hasZone ? time.iso : ''
}

type Fields = Readonly<Record<string, string | undefined>>

function dateOf(fields: Fields): string | undefined {
  const [yearNumber, dayNumber] = [Number(fields.year), Number(fields.day)]
  const monthNumber = Number(fields.month) || months.indexOf(String(fields.month).toLowerCase()) + 1
  const isLeapYear = yearNumber % 4 === 0 && (yearNumber % 100 !== 0 || yearNumber % 400 === 0)
  const dayCount = [31, isLeapYear ? 29 : 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31][monthNumber - 1] ?? 0
  if (dayNumber < 1 || dayNumber > dayCount) return undefined
  return `${fields.year}-${twoDigits(monthNumber)}-${twoDigits(dayNumber)}`
}

function clockOf({ hour, minute, second = '00', fraction = '', half }: Fields): string | undefined {
  let hours = Number(hour)
  if (half !== undefined) {
    if (hours < 1 || hours > 12) return undefined
    hours = (hours % 12) + (half.toLowerCase() === 'pm' ? 12 : 0)
  }
  return `${twoDigits(hours)}:${minute}:${second}.${fraction.padEnd(3, '0').slice(0, 3)}`
}

/** Returns the offset of the zone, such as +01:00. Empty without a zone, and undefined for an unknown one. */
function offsetOf({ offsetHours, offsetMinutes = '00', zoneName }: Fields): string | undefined {
  if (offsetHours !== undefined) return `${offsetHours}:${offsetMinutes}`
  if (zoneName === undefined) return ''
  return Object.entries(zoneNames).find(([, names]) => names.split(' ').includes(zoneName.toUpperCase()))?.[0]
}

function twoDigits(value: number): string {
  return String(value).padStart(2, '0')
}
