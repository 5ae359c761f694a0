import { QuorateError, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import type { ReceivedRecord } from '../../kafka/client/index.ts'
import type { NewRecord } from '../../kafka/codec/index.ts'
import { parseJsonAsWritten, printJson } from '../../schemas/values/index.ts'

/**
 * A record as a JSON object, which `recordFromJson` reads again. Bytes that are no UTF-8 text are in base64, in a field with that
 * ending: `valueBase64` in place of `value`.
 */
export function recordJson(record: ReceivedRecord): object {
  const { topic, partition, offset, timestamp, key, value, headers } = record
  const bytes = { ...bytesJson('key', key), ...bytesJson('value', value) }
  const named = headers.map((header) => ({ key: header.key, ...bytesJson('value', header.value) }))
  return { topic, partition, offset, timestamp, ...bytes, ...(named.length === 0 ? {} : { headers: named }) }
}

/** The bytes as a field with this name. If they are no UTF-8 text, the field is base64 and its name says so. */
export function bytesJson(name: string, bytes: Uint8Array | undefined): object {
  if (bytes === undefined) return { [name]: null }
  const text = utf8Decode(bytes)
  return text === undefined ? { [`${name}Base64`]: Buffer.from(bytes).toString('base64') } : { [name]: text }
}

const fieldsWithoutValue = ['topic', 'partition', 'offset', 'timestamp', 'key', 'keyBase64', 'headers']

/** Parses a record. It uses the fields that a producer can set, and ignores all others. Error: `invalid-argument`. */
export function recordFromJson(line: string): NewRecord {
  let fields: unknown
  try {
    fields = JSON.parse(line)
  } catch {
    throw new QuorateError('invalid-argument', 'it is not JSON')
  }
  if (!isObject(fields)) throw new QuorateError('invalid-argument', 'it is not a JSON object')
  // A missing value is a tombstone, which deletes its key. Other JSON must not become one by mistake.
  const names = Object.keys(fields)
  const hasValue = 'value' in fields || 'valueBase64' in fields
  if (!hasValue && (names.length === 0 || !names.every((name) => fieldsWithoutValue.includes(name)))) {
    const text = 'it has no field "value"; to store each line as it is, leave out --json'
    throw new QuorateError('invalid-argument', text)
  }
  const { timestamp, headers = [] } = fields
  if (timestamp !== undefined && !Number.isSafeInteger(timestamp))
    throw new QuorateError('invalid-argument', 'its timestamp is not a whole number of milliseconds')
  if (!Array.isArray(headers) || !headers.every(isHeader))
    throw new QuorateError('invalid-argument', 'its headers are not a list of objects with a key')
  // `JSON.parse` is several times faster, but rounds numbers.
  const exact = [fields, ...headers].some(mayHaveNumbers)
    ? (parseJsonAsWritten(line) as typeof fields)
    : fields
  return {
    key: bytesFrom(exact, 'key'),
    value: bytesFrom(exact, 'value'),
    headers: ((exact.headers ?? []) as typeof headers).map((header) => ({
      key: header.key,
      value: bytesFrom(header, 'value'),
    })),
    ...(timestamp === undefined ? {} : { timestamp: Number(timestamp) }),
  }
}

function bytesFrom(fields: Record<string, unknown>, name: string): Uint8Array | undefined {
  const base64 = fields[`${name}Base64`] ?? undefined
  if (base64 !== undefined) {
    // The text is checked first, because `Buffer.from` silently skips what is not base64.
    if (typeof base64 === 'string' && /^[\w+/\s-]*(?:={1,2}\s*)?$/.test(base64))
      return Buffer.from(base64, 'base64')
    throw new QuorateError('invalid-argument', `its ${name}Base64 is not base64`)
  }
  const text = fields[name] ?? undefined
  if (text === undefined) return undefined
  // A key or value that is not a string is stored as its JSON text.
  const content = typeof text === 'string' ? text : printJson(text)
  if (content.isWellFormed()) return utf8Encode(content)
  throw new QuorateError('invalid-argument', `its ${name} has half of a surrogate pair`)
}

/** Whether the key or the value is JSON that can have numbers. */
function mayHaveNumbers({ key, value }: Record<string, unknown>): boolean {
  return [key, value].some((part) => typeof (part ?? '') !== 'string')
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

function isHeader(value: unknown): value is { key: string } & Record<string, unknown> {
  return isObject(value) && typeof value.key === 'string'
}
