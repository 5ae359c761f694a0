// The functions of expressions that take the values of their arguments. An argument of the wrong type gives null.
import { metersBetween } from '../commands/index.ts'
import { secondsPerDay, type Time, timeAt } from './calendar.ts'
import type { Value } from './contract.ts'
import { type Budget, bytesPerUnit, refused, stringBytesMax } from './limits.ts'
import { defaultTimeFormat, formatTime, parseTime } from './time-formats.ts'
import { formatNumber, formatUnits, numberOf } from './values.ts'

export interface Builtin {
  readonly arity: readonly [min: number, max: number]
  readonly call: (args: readonly Value[], budget: Budget) => Value
}

/** The work for each byte of a time format, in the units of `Budget`. One conversion may stand for seven. */
const timeFormatUnits = 16
const positionBytesMax = 128

export const builtins: ReadonlyMap<string, Builtin> = new Map(
  Object.entries<Builtin>({
    abs: onNumber(Math.abs),
    ceil: onNumber(Math.ceil),
    exp: onNumber(Math.exp),
    floor: onNumber(Math.floor),
    log: onNumber(Math.log),
    log2: onNumber(Math.log2),
    sqrt: onNumber(Math.sqrt),
    to_number: onNumber((number) => number),

    to_str: { arity: [1, 1], call: ([value = null], budget) => textOf(value, budget) },
    upper: onStrings([1, 1], ([text = ''], budget) =>
      changeCase(text, /[a-z]+/g, (run) => run.toUpperCase(), budget),
    ),
    lower: onStrings([1, 1], ([text = ''], budget) =>
      changeCase(text, /[A-Z]+/g, (run) => run.toLowerCase(), budget),
    ),
    strlen: onStrings([1, 1], ([text = '']) => text.length),
    startswith: onStrings([2, 2], ([text = '', prefix = ''], budget) => {
      budget.spend(prefix.length / bytesPerUnit)
      return Number(text.slice(0, prefix.length) === prefix)
    }),
    contains: onStrings([2, 2], ([text = '', part = ''], budget) => countOccurrences(text, part, budget)),
    split: onStrings([1, 3], ([text = '', separators = ',', stripped = ' '], budget) =>
      split(text, separators, stripped, budget),
    ),
    substr: {
      arity: [3, 3],
      call: ([text, offset, count]) => substring(text, numberOf(offset), numberOf(count)),
    },
    format: { arity: [1, Number.POSITIVE_INFINITY], call: format },

    timefmt: {
      arity: [1, 2],
      call: ([timestamp, format = defaultTimeFormat], budget) => {
        const time = timeAt(numberOf(timestamp) ?? Number.NaN)
        if (time === undefined || typeof format !== 'string' || format === '') return null
        budget.spend(format.length * timeFormatUnits)
        return formatTime(time, format)
      },
    },
    parsetime: onStrings([1, 2], ([text = '', format = defaultTimeFormat], budget) => {
      budget.spend(format.length * timeFormatUnits + text.length / 16)
      return parseTime(text, format) ?? null
    }),
    minute: onTime(({ timestamp }) => timestamp - (timestamp % 60)),
    hour: onTime(({ timestamp }) => timestamp - (timestamp % 3_600)),
    day: onTime(({ timestamp }) => timestamp - (timestamp % secondsPerDay)),
    month: onTime(
      ({ timestamp, day }) => timestamp - (timestamp % secondsPerDay) - (day - 1) * secondsPerDay,
    ),
    dayofweek: onTime(({ weekday }) => weekday),
    dayofmonth: onTime(({ day }) => day),
    dayofyear: onTime(({ dayOfYear }) => dayOfYear),
    monthofyear: onTime(({ month }) => month),
    year: onTime(({ year }) => year),

    geodistance: { arity: [2, 4], call: geodistance },
  }),
)

function onNumber(compute: (number: number) => number): Builtin {
  return {
    arity: [1, 1],
    call: (args) => {
      const number = numberOf(args[0])
      return number === undefined ? null : compute(number)
    },
  }
}

function onStrings(
  arity: Builtin['arity'],
  call: (args: readonly string[], budget: Budget) => Value,
): Builtin {
  return {
    arity,
    call: (args, budget) => (args.every((arg) => typeof arg === 'string') ? call(args, budget) : null),
  }
}

/** As in Redis, a time before 1970 gives null. */
function onTime(compute: (time: Time) => number): Builtin {
  return {
    arity: [1, 1],
    call: (args, budget) => {
      budget.spend(4)
      const seconds = numberOf(args[0]) ?? -1
      const time = seconds >= 0 ? timeAt(seconds) : undefined
      return time === undefined ? null : compute(time)
    },
  }
}

/** Returns a value as a string. Null and lists give the empty string. */
function textOf(value: Value, budget: Budget): string {
  if (typeof value !== 'number') return typeof value === 'string' ? value : ''
  budget.spend(formatUnits)
  return formatNumber(value)
}

function checkStringSize(bytes: number): void {
  if (bytes > stringBytesMax) throw refused('A function can make a string of at most 4 MiB')
}

/** Changes only the letters of ASCII, as Redis does. The other characters are bytes of UTF-8, which must stay as they are. */
function changeCase(text: string, letters: RegExp, change: (run: string) => string, budget: Budget): string {
  checkStringSize(text.length)
  budget.spend(text.length / bytesPerUnit)
  if (!/[\x80-\xff]/.test(text)) return change(text)
  budget.spend(text.length / 4)
  return text.replace(letters, change)
}

/** Occurrences may overlap. */
function countOccurrences(text: string, part: string, budget: Budget): number {
  if (part === '') return text.length + 1
  // V8 searches in linear time for a part of up to 250 bytes. A longer one may be compared at each position.
  budget.spend((text.length / bytesPerUnit) * Math.max(1, part.length - 250))
  let count = 0
  for (let at = text.indexOf(part); at >= 0; at = text.indexOf(part, at + 1)) {
    budget.spend(1 + part.length / 16)
    count++
  }
  return count
}

/** Returns the parts between the separators, without the stripped bytes at their ends. Empty parts are left out. */
function split(text: string, separators: string, stripped: string, budget: Budget): Value {
  budget.spend((text.length * (1 + (separators.length + stripped.length) / bytesPerUnit)) / 4)
  const parts: string[] = []
  for (let start = 0, at = 0; at <= text.length; at++) {
    if (at < text.length && !separators.includes(text[at] as string)) continue
    let end = at
    while (start < end && stripped.includes(text[start] as string)) start++
    while (start < end && stripped.includes(text[end - 1] as string)) end--
    if (start < end) parts.push(text.slice(start, end))
    start = at + 1
  }
  return parts
}

/** A negative offset counts from the end. A count of -1 takes the rest, and a lower one leaves out so many bytes at the end. */
function substring(text: Value | undefined, offset: number | undefined, count: number | undefined): Value {
  if (typeof text !== 'string' || offset === undefined || count === undefined) return null
  const [first, size] = [Math.trunc(offset), Math.trunc(count)]
  const rest = text.slice(first)
  return size === -1 ? rest : rest.slice(0, size)
}

function format(args: readonly Value[], budget: Budget): Value {
  const [pattern] = args
  if (typeof pattern !== 'string') return null
  let [text, start, next] = ['', 0, 1]
  for (let at = pattern.indexOf('%'); at >= 0; at = pattern.indexOf('%', start)) {
    budget.spend(1)
    const letter = pattern[at + 1]
    if (letter === undefined) throw refused('Bad format string!')
    if (letter !== '%' && letter !== 's') throw refused('Unknown format specifier passed')
    const value = letter === '%' ? '%' : args[next++]
    if (value === undefined) throw refused('Not enough arguments for format')
    const part = value === null ? '(null)' : textOf(value, budget)
    checkStringSize(text.length + at - start + part.length)
    text += pattern.slice(start, at) + part
    start = at + 2
  }
  checkStringSize(text.length + pattern.length - start)
  budget.spend((text.length + pattern.length - start) / bytesPerUnit)
  return text + pattern.slice(start)
}

/** Returns meters, to the centimeter. Each of the two positions is a string `lon,lat`, or two numbers. */
function geodistance(args: readonly Value[], budget: Budget): Value {
  budget.spend(formatUnits)
  const numbers = args
    .flatMap((arg): Value[] =>
      typeof arg === 'string' && arg.length <= positionBytesMax ? arg.split(/, *| /) : [arg],
    )
    .map((part) => numberOf(part) ?? Number.NaN)
  if (numbers.length !== 4 || !numbers.every(Number.isFinite)) return null
  const [longitude = 0, latitude = 0, toLongitude = 0, toLatitude = 0] = numbers
  const meters = metersBetween({ longitude, latitude }, { longitude: toLongitude, latitude: toLatitude })
  return Math.round(meters * 100) / 100
}
