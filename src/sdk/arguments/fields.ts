import { copyBytes, emptyBytes, type LeaseId, QuorateError, utf8Encode } from '../../base/util/index.ts'
import { optionHint } from '../api/index.ts'

/**
 * Checks an argument at run time, because callers may use plain JavaScript. Returns a value that shares no memory with the
 * argument, or the default for `undefined`. Error `invalid-argument` contains `name`.
 */
export type Reader<T> = (given: unknown, name: string) => T

type Readers = Readonly<Record<string, Reader<unknown>>>

/** Reads an object that has only the fields of `readers`. `what` is its name in errors. Error `invalid-argument`. */
export function readFields<Given extends Readers>(
  what: string,
  given: unknown,
  readers: Given,
): { [Name in keyof Given]: ReturnType<Given[Name]> } {
  const fields = given === undefined ? nothing : asObject(what, given)
  for (const name of Object.keys(fields)) {
    if (!Object.hasOwn(readers, name)) throw unknownField(what, name, Object.keys(readers))
  }
  const read: Record<string, unknown> = {}
  for (const name in readers) read[name] = readers[name]?.(fields[name], `${what}: ${name}`)
  return read as { [Name in keyof Given]: ReturnType<Given[Name]> }
}

const nothing: Record<string, unknown> = {}

function unknownField(what: string, name: string, known: readonly string[]): QuorateError {
  return invalid(`${what} has no field "${name}"; ${optionHint(name, known)}`)
}

function asObject(what: string, given: unknown): Record<string, unknown> {
  if (typeof given === 'object' && given !== null && !Array.isArray(given) && !isUint8Array(given)) {
    return given as Record<string, unknown>
  }
  throw invalid(`${what} needs an object with named fields, not ${describe(given)}`)
}

/** Avoids `instanceof`, because test runners give a program its own `Uint8Array`. */
function isUint8Array(given: unknown): given is Uint8Array {
  return ArrayBuffer.isView(given) && (given as Uint8Array)[Symbol.toStringTag] === 'Uint8Array'
}

// ---- readers -----------------------------------------------------------------------------------------------------

/** Turns a reader without a default into one that returns undefined for undefined. */
export function optional<T>(read: Reader<T>): Reader<T | undefined> {
  return (given, name) => (given === undefined ? undefined : read(given, name))
}

/** Reads a string or bytes, and copies them. */
export function bytes(given: unknown, name: string): Uint8Array {
  if (isUint8Array(given)) return copyBytes(given)
  if (typeof given !== 'string')
    throw invalid(`${name} must be a string or a Uint8Array, not ${describe(given)}`)
  // Half of a surrogate pair has no UTF-8 encoding. Different keys would get the same bytes.
  if (!given.isWellFormed()) throw invalid(`${name} contains half of a surrogate pair; use a Uint8Array`)
  return utf8Encode(given)
}

export function optionalBytes(given: unknown, name: string): Uint8Array {
  return given === undefined ? emptyBytes : bytes(given, name)
}

/** Reads a whole number. The default is 0, which means "not set". */
export function wholeNumber(given: unknown, name: string): number {
  if (given === undefined) return 0
  if (typeof given === 'number' && Number.isSafeInteger(given) && given >= 0) return given
  throw invalid(`${name} must be a whole number, 0 or above, not ${describe(given)}`)
}

/** Reads a whole number that may be negative. The default is 0. */
export function integer(given: unknown, name: string): number {
  if (given === undefined || given === 0) return 0
  if (typeof given === 'number' && Number.isSafeInteger(given)) return given
  throw invalid(`${name} must be a whole number, not ${describe(given)}`)
}

/** Reads a limit or a revision of a range. As in etcd, 0 and below mean "not set". Here `Infinity` does, too. */
export function bound(given: unknown, name: string): number {
  return given === Infinity ? 0 : Math.max(integer(given, name), 0)
}

export function booleanValue(given: unknown, name: string): boolean {
  if (given === undefined || typeof given === 'boolean') return given ?? false
  throw invalid(`${name} must be true or false, not ${describe(given)}`)
}

/** Reads a lease id. The default is 0n, which means no lease. */
export function optionalLease(given: unknown, name: string): LeaseId {
  return given === undefined ? 0n : leaseId(given, name)
}

/**
 * Reads a bigint, a safe integer above 0, or an object with one of these as `id`. Clients of etcd have the ids from 2^63 on as
 * negative numbers.
 */
export function leaseId(given: unknown, name: string): LeaseId {
  const id = typeof given === 'object' && given !== null && 'id' in given ? given.id : given
  const exact = typeof id === 'number' && Number.isSafeInteger(id) && id > 0 ? BigInt(id) : id
  if (typeof exact === 'bigint' && exact >= -(2n ** 63n) && exact < 2n ** 64n)
    return BigInt.asUintN(64, exact)
  throw invalid(`${name} must be a lease or the id of one, not ${describe(given)}`)
}

/** Returns a reader that accepts one of the choices. The first choice is the default. */
export function oneOf<const Choice extends string>(choices: readonly [Choice, ...Choice[]]): Reader<Choice> {
  return (given, name) => {
    const found = given === undefined ? choices[0] : choices.find((choice) => choice === given)
    if (found !== undefined) return found
    const list = choices.map((choice) => `"${choice}"`).join(', ')
    const other = typeof given === 'string' && /^\w{1,40}$/.test(given) ? `"${given}"` : describe(given)
    throw invalid(`${name} must be one of ${list}, not ${other}`)
  }
}

export function listOf<Item>(read: Reader<Item>): Reader<readonly Item[]> {
  return (given, name) => {
    if (given === undefined) return []
    if (!Array.isArray(given)) throw invalid(`${name} must be an array, not ${describe(given)}`)
    return Array.from(given, (item: unknown, index) => read(item, `${name}[${index}]`))
  }
}

export function abortSignal(given: unknown, name: string): AbortSignal {
  // Check the shape, not the class: test environments such as jsdom have their own AbortSignal.
  const isSignal =
    typeof given === 'object' && given !== null && 'aborted' in given && 'addEventListener' in given
  if (isSignal) return given as AbortSignal
  throw invalid(`${name} must be an AbortSignal, not ${describe(given)}`)
}

const timeoutMsDefault = 7_000

export function timeout(given: unknown, name: string): number {
  if (given === undefined) return timeoutMsDefault
  if (typeof given === 'number' && given > 0 && given < Infinity) return given
  throw invalid(`${name} must be a number of milliseconds above 0, not ${describe(given)}`)
}

/** The fields of `CallOptions`. */
export const callFields: {
  readonly signal: Reader<AbortSignal | undefined>
  readonly timeoutMs: Reader<number>
} = { signal: optional(abortSignal), timeoutMs: timeout }

// ---- errors ------------------------------------------------------------------------------------------------------

export function invalid(text: string): QuorateError {
  return new QuorateError('invalid-argument', text)
}

/** Describes a value for an error. Omits the content of strings and bytes, which may be secret. */
export function describe(given: unknown): string {
  if (given === null || given === undefined || typeof given === 'boolean') return String(given)
  if (typeof given === 'number') return `the number ${given}`
  if (typeof given === 'bigint') return `${given}n`
  if (typeof given === 'string') return given === '' ? 'an empty string' : 'a string'
  if (Array.isArray(given)) return 'an array'
  return typeof given === 'object'
    ? `an object (${given.constructor?.name ?? 'without prototype'})`
    : `a ${typeof given}`
}
