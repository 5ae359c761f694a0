// The formats of POSIX's `strftime` and `strptime`, in UTC and the C locale, with the common extensions of GNU.
import { daysBefore, isoWeekOf, modulo, secondsPerDay, type Time } from './calendar.ts'

export const defaultTimeFormat = '%FT%TZ'

const weekdays = 'Sunday Monday Tuesday Wednesday Thursday Friday Saturday'.split(' ')
const months = 'January February March April May June July August September October November December'.split(
  ' ',
)
/** A conversion has a flag for its padding or case, a modifier that the C locale ignores, and a letter. */
const conversion = /%([-_0^]?)[EO]?(.)/gs
const conversionOrByte = /%[-_0^]?[EO]?(.)|./gs

/** The conversions that stand for several others. */
const abbreviations: Readonly<Record<string, string>> = {
  c: '%a %b %e %H:%M:%S %Y',
  D: '%m/%d/%y',
  F: '%Y-%m-%d',
  h: '%b',
  r: '%I:%M:%S %p',
  R: '%H:%M',
  T: '%H:%M:%S',
  x: '%m/%d/%y',
  X: '%H:%M:%S',
}

type Padded = readonly [number: number, width: number, padding?: string]

const printers: Readonly<Record<string, (time: Time) => string | Padded>> = {
  a: ({ weekday }) => (weekdays[weekday] as string).slice(0, 3),
  A: ({ weekday }) => weekdays[weekday] as string,
  b: ({ month }) => (months[month] as string).slice(0, 3),
  B: ({ month }) => months[month] as string,
  C: ({ year }) => [Math.floor(year / 100), 2],
  d: ({ day }) => [day, 2],
  e: ({ day }) => [day, 2, ' '],
  g: (time) => [modulo(isoWeekOf(time).year, 100), 2],
  G: (time) => [isoWeekOf(time).year, 1],
  H: ({ hour }) => [hour, 2],
  I: ({ hour }) => [hour % 12 || 12, 2],
  j: ({ dayOfYear }) => [dayOfYear + 1, 3],
  k: ({ hour }) => [hour, 2, ' '],
  l: ({ hour }) => [hour % 12 || 12, 2, ' '],
  m: ({ month }) => [month + 1, 2],
  M: ({ minute }) => [minute, 2],
  n: () => '\n',
  p: ({ hour }) => (hour < 12 ? 'AM' : 'PM'),
  P: ({ hour }) => (hour < 12 ? 'am' : 'pm'),
  s: ({ timestamp }) => [timestamp, 1],
  S: ({ second }) => [second, 2],
  t: () => '\t',
  u: ({ weekday }) => [weekday || 7, 1],
  U: ({ dayOfYear, weekday }) => [Math.floor((dayOfYear + 7 - weekday) / 7), 2],
  V: (time) => [isoWeekOf(time).week, 2],
  w: ({ weekday }) => [weekday, 1],
  W: ({ dayOfYear, weekday }) => [Math.floor((dayOfYear + 7 - modulo(weekday - 1, 7)) / 7), 2],
  y: ({ year }) => [modulo(year, 100), 2],
  Y: ({ year }) => [year, 1],
  z: () => '+0000',
  Z: () => 'GMT',
  '%': () => '%',
}

/** Returns the text of a time. An unknown conversion stays as it is. */
export function formatTime(time: Time, format: string): string {
  return expand(format).replace(conversion, (whole, flag: string, letter: string) => {
    const printed = printers[letter]?.(time)
    if (printed === undefined) return whole
    if (typeof printed === 'string') return flag === '^' ? printed.toUpperCase() : printed
    const [number, width, padding = '0'] = printed
    return `${number}`.padStart(flag === '-' ? 0 : width, flag === '_' ? ' ' : flag === '0' ? '0' : padding)
  })
}

function expand(format: string): string {
  return format.replace(conversion, (whole, _, letter: string) => abbreviations[letter] ?? whole)
}

/** A scanner has a sticky pattern, and returns the number that a match stands for, or undefined if it is out of range. */
type Scanner = readonly [pattern: RegExp, read: (text: string) => number | undefined]

const scanners: Readonly<Record<string, Scanner>> = {
  a: nameAmong(weekdays),
  b: nameAmong(months),
  C: numberBetween(0, 99),
  d: numberBetween(1, 31),
  g: numberBetween(0, 99),
  G: numberBetween(0, 9999),
  H: numberBetween(0, 23),
  I: numberBetween(1, 12),
  j: numberBetween(1, 366),
  m: numberBetween(1, 12),
  M: numberBetween(0, 59),
  p: nameAmong(['AM', 'PM']),
  s: [/[0-9]{1,14}/y, Number],
  S: numberBetween(0, 61),
  u: numberBetween(1, 7),
  U: numberBetween(0, 53),
  V: numberBetween(0, 53),
  w: numberBetween(0, 6),
  W: numberBetween(0, 53),
  y: numberBetween(0, 99),
  Y: numberBetween(0, 9999),
  z: [/ *(?:Z|[-+][0-9]{2}(?::?[0-5][0-9])?)/y, offsetSecondsOf],
  Z: [/[A-Za-z]*/y, () => 0],
  n: [/[ \t-\r]*/y, () => 0],
  '%': [/%/y, () => 0],
}
const synonyms: Readonly<Record<string, string>> = { A: 'a', B: 'b', e: 'd', k: 'H', l: 'I', P: 'p', t: 'n' }

/** Returns the timestamp that the start of a text spells, or undefined. Parts that the format lacks are those of 1900-01-01. */
export function parseTime(text: string, format: string): number | undefined {
  const parts: Record<string, number> = {}
  let at = 0
  for (const [whole, written = /[ \t-\r]/.test(whole) ? 'n' : undefined] of expand(format).matchAll(
    conversionOrByte,
  )) {
    if (written === undefined) {
      if (text[at++] !== whole) return undefined
      continue
    }
    const letter = synonyms[written] ?? written
    const scanner = scanners[letter]
    if (scanner === undefined) return undefined
    const [pattern, read] = scanner
    pattern.lastIndex = at
    const match = pattern.exec(text)
    const number = match === null ? undefined : read(match[0])
    if (number === undefined) return undefined
    parts[letter] = number
    at = pattern.lastIndex
  }
  return parts.s ?? timestampOf(parts)
}

/** Returns the timestamp of the parts of a time, which are named by their conversions. */
function timestampOf(parts: Readonly<Record<string, number>>): number {
  const century = parts.C ?? (parts.y !== undefined && parts.y < 69 ? 20 : 19)
  const year = parts.Y ?? century * 100 + (parts.y ?? 0)
  const month = parts.b ?? (parts.m ?? 1) - 1
  const days =
    parts.d === undefined ? daysWithoutDay(year, month, parts) : daysBefore(year, month) + parts.d - 1
  const hour = parts.I === undefined ? (parts.H ?? 0) : (parts.I % 12) + 12 * (parts.p ?? 0)
  return days * secondsPerDay + hour * 3_600 + (parts.M ?? 0) * 60 + (parts.S ?? 0) - (parts.z ?? 0)
}

/** Returns the days since 1970 by the day of the year, or by a week and a weekday, or else those of the month's first day. */
function daysWithoutDay(year: number, month: number, parts: Readonly<Record<string, number>>): number {
  const newYear = daysBefore(year, 0)
  if (parts.j !== undefined) return newYear + parts.j - 1
  const [week, weekday] = [parts.U ?? parts.W, parts.a ?? parts.w ?? parts.u]
  if (week === undefined || weekday === undefined) return daysBefore(year, month)
  const firstWeekday = parts.U === undefined ? 1 : 0
  // Day 3 after the start of 1970 was a Sunday.
  const firstWeek = newYear + modulo(3 + firstWeekday - newYear, 7)
  return firstWeek + 7 * (week - 1) + modulo(weekday - firstWeekday, 7)
}

function numberBetween(min: number, max: number): Scanner {
  const pattern = new RegExp(` *[0-9]{1,${`${max}`.length}}`, 'y')
  return [pattern, (text) => (Number(text) >= min && Number(text) <= max ? Number(text) : undefined)]
}

/** Returns a scanner for the position of a name, which may be cut to three letters. */
function nameAmong(names: readonly string[]): Scanner {
  const short = names.map((name) => name.slice(0, 3).toLowerCase())
  return [
    new RegExp([...names, ...short].join('|'), 'iy'),
    (text) => short.indexOf(text.slice(0, 3).toLowerCase()),
  ]
}

function offsetSecondsOf(text: string): number {
  const digits = text.replace(/[^0-9]/g, '')
  return (text.includes('-') ? -60 : 60) * (60 * Number(digits.slice(0, 2)) + Number(digits.slice(2)))
}
