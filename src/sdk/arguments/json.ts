import {
  isUnsafeInteger,
  looksLikeBigint,
  messageOf,
  printExactJson,
  QuorateError,
} from '../../base/util/index.ts'
import { describe, invalid } from './fields.ts'

/** `isPlain` gives up at this depth, so that it also ends for a value that contains itself. */
const plainDepthMax = 32
/** Types whose content JSON loses. They are refused even if a program has added fields, which JSON would write. */
const containers: ReadonlySet<string> = new Set([
  'Map',
  'Set',
  'WeakMap',
  'WeakSet',
  'Error',
  'RegExp',
  'Promise',
])

/**
 * Returns a value as JSON. Error `invalid-argument`, which contains `name`: JSON cannot write the value, or would silently lose
 * a part of it, such as a `Map` or `NaN`.
 */
export function jsonText(given: unknown, name: string): string {
  let text: string | undefined
  try {
    // `checkedText` takes several times as long as `JSON.stringify`, and plain data needs no check.
    text = isPlain(given, 0) ? JSON.stringify(given) : checkedText(given)
  } catch (cause) {
    throw new QuorateError('invalid-argument', `${name} has no form in JSON: ${messageOf(cause)}`, { cause })
  }
  if (text === undefined) throw invalid(`${name} has no form in JSON: it is ${describe(given)}`)
  return text
}

function isPlain(value: unknown, depth: number): boolean {
  if (typeof value === 'number') return Math.abs(value) <= Number.MAX_SAFE_INTEGER
  if (typeof value !== 'object' || value === null) return typeof value !== 'bigint'
  if (depth > plainDepthMax) return false
  if (Array.isArray(value)) return value.every((item) => isPlain(item, depth + 1))
  if (Object.getPrototypeOf(value) !== Object.prototype || 'toJSON' in value) return false
  return Object.values(value).every((field) => isPlain(field, depth + 1))
}

function checkedText(given: unknown): string | undefined {
  let hasLongInteger = false
  const text = JSON.stringify(given, function (this: Record<string, unknown>, name: string, field: unknown) {
    const lost = lossIn(field, this[name])
    if (lost !== undefined)
      throw new TypeError(name === '' ? `it is ${lost}` : `its field "${name}" is ${lost}`)
    hasLongInteger ||= typeof field === 'bigint' || (typeof field === 'number' && looksLikeBigint(field))
    return typeof field === 'bigint' ? 0 : field
  })
  return hasLongInteger ? printExactJson(given) : text
}

/** Describes a field that JSON would lose. `field` is the result of the `toJSON` of `original`, if that has one. */
function lossIn(field: unknown, original: unknown): string | undefined {
  if (typeof field === 'number') return Number.isFinite(field) ? undefined : String(field)
  if (typeof field === 'bigint' && !isUnsafeInteger(`${field}`))
    return 'a bigint that would come back as a number; convert it to a number or a text'
  if (typeof field !== 'object') return undefined
  const type = Object.prototype.toString.call(field ?? original).slice(8, -1)
  if (field === null) return type === 'Date' ? 'an invalid Date' : undefined
  if (type === 'Object' && hidesState(field))
    return `${describe(field)} without public fields; give it a toJSON`
  const hasOnlyFields = !containers.has(type) && !ArrayBuffer.isView(field) && Object.keys(field).length > 0
  const isKept = type === 'Object' || type === 'Array' || hasOnlyFields
  return isKept ? undefined : `of type ${type}; convert it to an array, an object or a text`
}

/** True for an instance that has methods or getters, but no field that JSON writes, such as one with only private fields. */
function hidesState(value: object): boolean {
  const prototype: object | null = Object.getPrototypeOf(value)
  if (prototype === null || Object.getPrototypeOf(prototype) === null) return false
  return Object.keys(value).length === 0 && Reflect.ownKeys(prototype).some((name) => name !== 'constructor')
}
