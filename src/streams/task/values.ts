import { bytesFromLatin1, latin1FromBytes, QuorateError, utf8Encode } from '../../base/util/index.ts'

/** With its key, a value fits into the largest record that Kafka takes by default. */
const valueBytesMax = 900_000
const keyBytesMax = 1_000
/** It also ends the walk through a value that contains itself. */
const depthMax = 200
/** The end of the year 9999. */
export const timeMsMax = 253_402_300_799_999

/**
 * The text of a value in state and shuffle records. It has no tab and no line break.
 *
 *     text   = '' (undefined) | JSON | '!' tagged
 *     tagged = JSON in which each array begins with a tag: [a, item...] [m, [a, key, value]...] (Map) [s, item...] (Set)
 *              [d, ms] (Date) [i, digits] (bigint) [n, text] (NaN and infinities) [b, Latin-1] (bytes) [u] (undefined)
 *
 * An instance of a class becomes a plain object. Error `invalid-argument` for a value that would lose more.
 */
export function freeze(value: unknown): string {
  if (value === undefined) return ''
  if (Number.isFinite(value)) return String(value)
  const text = isJson(value, 0) ? JSON.stringify(value) : `!${JSON.stringify(tag(value, 0))}`
  if (exceeds(text, valueBytesMax))
    throw invalid(`a value to shuffle or store has more than ${valueBytesMax} bytes`)
  return text
}

export function thaw(text: string): unknown {
  if (text === '') return undefined
  return text[0] === '!' ? untag(JSON.parse(text.slice(1))) : JSON.parse(text)
}

/** Returns the key of a record that is about to be shuffled. */
export function checkedKey(key: string | undefined): string {
  if (key === undefined) throw invalid('the record has no key')
  if (exceeds(key, keyBytesMax)) throw invalid(`the key has more than ${keyBytesMax} bytes`)
  return key
}

/** Reads what a key function has returned. */
export function keyOf(given: unknown): string {
  if (typeof given === 'string' && given.isWellFormed()) return given
  if (Number.isFinite(given) || typeof given === 'bigint') return String(given)
  const what = typeof given === 'string' ? 'half of a surrogate pair' : kindOf(given)
  throw invalid(`a key must be text or a number, not ${what}`)
}

/** Reads an event time. A text needs a zone, because workers may differ in theirs. */
export function timeOf(given: unknown): number {
  let timeMs = Number.NaN
  if (typeof given === 'number' || typeof given === 'bigint' || classOf(given) === 'Date')
    timeMs = Number(given)
  else if (
    typeof given === 'string' &&
    /^\d{4}-\d\d-\d\d$|:\d\d(\.\d+)? ?(Z|GMT|UTC|[+-]\d\d:?\d\d)$/i.test(given)
  )
    timeMs = Date.parse(given)
  if (timeMs >= 0 && timeMs <= timeMsMax) return Math.floor(timeMs)
  const rule = 'milliseconds since 1970 up to the year 9999, a Date, or an ISO text with a zone'
  throw invalid(`a time must be ${rule}, not ${typeof given === 'string' ? 'another text' : kindOf(given)}`)
}

export function invalid(text: string): QuorateError {
  return new QuorateError('invalid-argument', text)
}

/** Leaves out contents, which may be secret. */
export function kindOf(given: unknown): string {
  return given === undefined || given === null || typeof given === 'number'
    ? String(given)
    : `a value of type ${classOf(given)}`
}

function exceeds(text: string, bytesMax: number): boolean {
  return text.length * 3 > bytesMax && utf8Encode(text).length > bytesMax
}

/** Not by `instanceof`: test runners give a program its own globals. */
function classOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice(8, -1)
}

function isJson(value: unknown, depth: number): boolean {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return true
  if (typeof value !== 'object') return Number.isFinite(value)
  if (depth > depthMax) return false
  if (Array.isArray(value)) {
    for (const item of value) if (!isJson(item, depth + 1)) return false
    return true
  }
  const isPlain =
    Object.getPrototypeOf(value) === Object.prototype || (classOf(value) === 'Object' && !('toJSON' in value))
  if (!isPlain) return false
  for (const field of Object.values(value)) if (field !== undefined && !isJson(field, depth + 1)) return false
  return true
}

function tag(value: unknown, depth: number): unknown {
  if (depth > depthMax) throw invalid(`a value contains itself, or has more than ${depthMax} levels`)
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
