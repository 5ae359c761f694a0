import {
  bytesFromLatin1,
  latin1FromBytes,
  QuorateError,
  readZonedTime,
  utf8Encode,
} from '../../base/util/index.ts'

/** The largest value. With its key, it fits into the largest record that Kafka takes by default. */
const valueBytesMax = 900_000
const keyBytesMax = 1_000
/** The limit for the output of one record. That cannot be split between commits, so it has to fit into memory. */
const causedBytesMax = 32 * 1024 * 1024
/** The deepest nesting of a value. The limit also ends the walk through a value that contains itself. */
const depthMax = 200
const bare = 'Object without prototype'
/** The end of the year 9999. */
export const timeMsMax = 253_402_300_799_999

/**
 * Serializes a value to its text in state and shuffle records. It has no tab and no line break.
 *
 *     text   = '' (undefined) | JSON | '!' tagged
 *     tagged = JSON in which each array begins with a tag: [a, item...] [m, [a, key, value]...] (Map) [s, item...] (Set)
 *              [d, ms] (Date) [i, digits] (bigint) [n, text] (NaN and infinities) [b, Latin-1] (bytes) [B, Latin-1] (Buffer)
 *              [o, fields] (an object without prototype) [u] (undefined)
 *
 * Error `invalid-argument` for any other type, which would lose its methods and private fields.
 */
export function freeze(value: unknown): string {
  if (value === undefined) return ''
  if (Number.isFinite(value)) return String(value)
  const text = isJson(value, 0) ? JSON.stringify(value) : `!${JSON.stringify(tag(value, 0))}`
  checkStoredSize(text, 'a value to shuffle or store has')
  return text
}

/** Whether `freeze` would give both values the same text, apart from the order of fields. */
export function isSameFrozen(a: unknown, b: unknown): boolean {
  const sorted = (_: string, field: unknown): unknown =>
    classOf(field) === 'Object'
      ? Object.fromEntries(Object.entries(field as object).sort(([x], [y]) => (x < y ? -1 : 1)))
      : field
  return JSON.stringify(tag(a, 0), sorted) === JSON.stringify(tag(b, 0), sorted)
}

export function checkStoredSize(text: string, subject: string): void {
  if (exceeds(text, valueBytesMax)) throw invalid(`${subject} more than ${valueBytesMax} bytes`)
}

export function checkCausedSize(bytes: number, what: string): void {
  if (bytes > causedBytesMax) throw invalid(`it causes more than ${causedBytesMax / 2 ** 20} MiB of ${what}`)
}

/** A deep copy of the types that `freeze` takes. Instances of other classes are shared. */
export function copyOf(value: unknown, depth = 0): unknown {
  if (typeof value !== 'object' || value === null) return value
  checkDepth(depth)
  const inner = (item: unknown): unknown => copyOf(item, depth + 1)
  switch (classOf(value)) {
    case 'Object': {
      const copy: Record<string, unknown> = { ...value }
      for (const name in copy) if (typeof copy[name] === 'object') copy[name] = inner(copy[name])
      return copy
    }
    case bare:
      return Object.setPrototypeOf(mapFields(value, inner), null)
    case 'Array':
      return (value as unknown[]).map(inner)
    case 'Set':
      return new Set(Array.from(value as Set<unknown>, inner))
    case 'Map':
      return new Map(Array.from(value as Map<unknown, unknown>, ([key, item]) => [inner(key), inner(item)]))
    case 'Date':
      return new Date(value as Date)
    case 'Uint8Array':
    case 'Buffer':
      return Uint8Array.prototype.slice.call(value)
    default:
      return value
  }
}

export function thaw(text: string): unknown {
  if (text === '') return undefined
  return text[0] === '!' ? untag(JSON.parse(text.slice(1))) : JSON.parse(text)
}

/** Returns the key of a record that is about to be shuffled, and throws if it is missing or too long. */
export function checkedKey(key: string | undefined): string {
  if (key === undefined) throw invalid('the record has no key')
  if (exceeds(key, keyBytesMax)) throw invalid(`the key has more than ${keyBytesMax} bytes`)
  return key
}

/** Converts the result of a key function to a key. */
export function keyOf(given: unknown): string {
  if (typeof given === 'string' && given.isWellFormed()) return given
  if (typeof given === 'bigint' || (typeof given === 'number' && Math.abs(given) <= Number.MAX_SAFE_INTEGER))
    return String(given)
  // Such a number is refused, because different ids may have been rounded to it.
  if (Number.isFinite(given)) throw invalid(`the key ${given} is too large to be exact; use text or a bigint`)
  const what = typeof given === 'string' ? 'half of a surrogate pair' : kindOf(given)
  throw invalid(`a key must be text or a number, not ${what}`)
}

/** Converts an event time to milliseconds. A text needs a time zone, because workers may differ in theirs. */
export function timeOf(given: unknown): number {
  let timeMs = Number.NaN
  if (typeof given === 'number' || typeof given === 'bigint' || builtInOf(given) === 'Date')
    timeMs = Number(given)
  else if (
    typeof given === 'string' &&
    /^\d{4}-\d\d-\d\d$|:\d\d(\.\d+)? ?(Z|GMT|UTC|[+-]\d\d:?\d\d)$/i.test(given)
  )
    timeMs = Date.parse(given)
  // The rarer forms of a time are tried last, because they take longer to parse.
  if (Number.isNaN(timeMs) && typeof given === 'string') timeMs = Date.parse(readZonedTime(given))
  if (timeMs >= 0 && timeMs <= timeMsMax) return Math.floor(timeMs)
  const rule = 'milliseconds since 1970 up to the year 9999, a Date, or an ISO text with a zone'
  throw invalid(`a time must be ${rule}, not ${typeof given === 'string' ? 'another text' : kindOf(given)}`)
}

export function invalid(text: string): QuorateError {
  return new QuorateError('invalid-argument', text)
}

/** Describes a value for an error message. It leaves out the contents, which may be secret. */
export function kindOf(given: unknown): string {
  return given === undefined || given === null || typeof given === 'number'
    ? String(given)
    : `a value of type ${classOf(given)}`
}

function exceeds(text: string, bytesMax: number): boolean {
  return text.length * 3 > bytesMax && utf8Encode(text).length > bytesMax
}

/** Returns the name of a value's class. It avoids `instanceof`, because test runners give a program its own globals. */
function classOf(value: unknown): string {
  if (typeof value !== 'object' || value === null) return builtInOf(value)
  const prototype = Object.getPrototypeOf(value)
  if (prototype === Object.prototype) return 'Object'
  if (prototype === Array.prototype) return 'Array'
  if (prototype === null) return bare
  const name = Object.hasOwn(prototype, 'constructor') ? prototype.constructor.name : ''
  return name === builtInOf(value) || name === 'Buffer' ? name : `class ${name}`
}

function builtInOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice(8, -1)
}

function checkDepth(depth: number): void {
  if (depth > depthMax) throw invalid(`a value contains itself, or has more than ${depthMax} levels`)
}

function isJson(value: unknown, depth: number): boolean {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return true
  if (typeof value !== 'object') return Number.isFinite(value)
  if (depth > depthMax) return false
  const type = classOf(value)
  if (type === 'Array') {
    for (const item of value as unknown[]) if (!isJson(item, depth + 1)) return false
    return true
  }
  if (type !== 'Object') return false
  for (const field of Object.values(value)) if (field !== undefined && !isJson(field, depth + 1)) return false
  return true
}

function tag(value: unknown, depth: number): unknown {
  checkDepth(depth)
  const inner = (item: unknown): unknown => tag(item, depth + 1)
  switch (classOf(value)) {
    case 'String':
    case 'Boolean':
    case 'Null':
      return value
    case 'Number':
      return Number.isFinite(value) ? value : ['n', String(value)]
    case 'Undefined':
      return ['u']
    case 'BigInt':
      return ['i', String(value)]
    case 'Date':
      return ['d', inner(Number(value))]
    case 'Uint8Array':
      return ['b', latin1FromBytes(value as Uint8Array)]
    case 'Buffer':
      return ['B', latin1FromBytes(value as Uint8Array)]
    case bare:
      return ['o', mapFields(value as object, inner)]
    case 'Array':
      return ['a', ...Array.from(value as unknown[], inner)]
    case 'Set':
      return ['s', ...Array.from(value as Set<unknown>, inner)]
    case 'Map':
      return ['m', ...Array.from(value as Map<unknown, unknown>, inner)]
    case 'Object':
      return mapFields(value as object, inner)
    default:
      throw invalid(`${kindOf(value)} cannot be shuffled or stored`)
  }
}

function untag(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (!Array.isArray(value)) return mapFields(value, untag)
  const items = value.slice(1).map(untag)
  switch (value[0]) {
    case 'n':
      return Number(items[0])
    case 'u':
      return undefined
    case 'i':
      return BigInt(items[0] as string)
    case 'd':
      return new Date(items[0] as number)
    case 'b':
      return bytesFromLatin1(items[0] as string)
    case 'B':
      return Buffer.from(items[0] as string, 'latin1')
    case 'o':
      return Object.setPrototypeOf(items[0], null)
    case 's':
      return new Set(items)
    case 'm':
      return new Map(items as [unknown, unknown][])
    default:
      return items
  }
}

function mapFields(value: object, change: (field: unknown) => unknown): object {
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, change(field)]))
}
