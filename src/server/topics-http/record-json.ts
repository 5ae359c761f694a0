import { isUtf8 } from 'node:buffer'
import { isJsonText } from '../../base/text/index.ts'
import { emptyBytes } from '../../base/util/index.ts'
import type { OutgoingRecord, ReceivedRecord } from '../../kafka/client/index.ts'
import type { RecordHeader } from '../../kafka/codec/index.ts'
import type { Fields } from './fields.ts'
import type { Format, JsonPieces } from './json-pieces.ts'

/** The formats in order. A value is sent in the first one that fits it, beginning with the one that the reader asks for. */
export const formats: readonly Format[] = ['json', 'text', 'base64']

const valueFields = ['value', 'valueText', 'valueBase64'] as const
export const recordFields: readonly string[] = [
  ...['key', 'keyBase64', ...valueFields],
  ...['headers', 'partition', 'timestamp'],
]

const base64Growth = 4 / 3
/** A control character becomes `\u0000`. */
const escapeGrowth = 5
const headerSyntaxSize = '{"key":"","value":null},'.length

/** Throws a JsonError. */
export function recordOf(fields: Fields): OutgoingRecord {
  const form = fields.oneOf(valueFields)
  // A tombstone deletes its key, so it must not come from a forgotten field.
  if (form === undefined && fields.kindOf('value') !== 'null')
    throw fields.error('value', 'is missing; null makes a tombstone')
  return {
    key: bytesOf(fields, 'key'),
    value: form === 'valueBase64' ? fields.base64(form) : (fields.json('value') ?? fields.text('valueText')),
    headers: headersOf(fields),
    partition: fields.whole('partition', 0, 2 ** 31 - 1),
    timestamp: fields.time('timestamp'),
  }
}

function headersOf(fields: Fields): readonly RecordHeader[] | undefined {
  if (fields.kindOf('headers') === 'object') {
    const headers = fields.object('headers')
    return headers.names.map((key) => ({ key, value: headers.bytes(key) }))
  }
  return fields.objects('headers')?.map((header) => {
    header.allowOnly(['key', 'value', 'valueBase64'])
    const key = header.text('key')
    if (key === undefined) throw header.error('key', 'is missing')
    return { key, value: bytesOf(header, 'value') }
  })
}

function bytesOf(fields: Fields, name: string): Uint8Array | undefined {
  const base64 = `${name}Base64`
  return fields.oneOf([name, base64]) === base64 ? fields.base64(base64) : fields.bytes(name)
}

/** Adds a record as JSON. Without the field `offset`, `recordOf` would read that as the same record. */
export function addRecord(json: JsonPieces, record: ReceivedRecord, format: Format): void {
  const { partition, offset, timestamp, key, value, headers } = record
  json.add(`{"partition":${partition},"offset":${offset},"timestamp":${timestamp}`)
  addField(json, 'key', key)
  addValue(json, value, format)
  for (const [i, header] of headers.entries()) {
    json.add(`${i === 0 ? ',"headers":[' : '},'}{"key":${JSON.stringify(header.key)}`)
    addField(json, 'value', header.value)
  }
  json.add(headers.length === 0 ? '}' : '}]}')
}

/** About the length of the record's JSON, without creating it. */
export function jsonSizeOf({ key, value, headers }: ReceivedRecord, format: Format): number {
  const own =
    textSizeOf(key) + (format === 'base64' ? base64Growth * (value?.length ?? 0) : textSizeOf(value))
  return headers.reduce(
    (sum, each) => sum + headerSyntaxSize + (1 + escapeGrowth) * each.key.length + textSizeOf(each.value),
    own,
  )
}

function textSizeOf(bytes: Uint8Array = emptyBytes): number {
  let size = base64Growth * bytes.length
  for (let i = 0; i < bytes.length; i++) if ((bytes[i] as number) < 0x20) size += escapeGrowth
  return size
}

function addValue(json: JsonPieces, bytes: Uint8Array | undefined, format: Format): void {
  if (bytes === undefined) json.add(',"value":null')
  else if (format === 'base64' || !isUtf8(bytes)) addString(json, 'valueBase64', bytes, 'base64')
  else if (format === 'json' && isJsonText(bytes) && !isNull(bytes)) {
    json.add(',"value":')
    json.addBytes(bytes, 'json')
  } else addString(json, 'valueText', bytes, 'text')
}

/** Whether a valid JSON text is `null`. As a value, that would look like a tombstone. */
function isNull(text: Uint8Array): boolean {
  return text.find((byte) => byte > 0x20) === 'n'.charCodeAt(0)
}

function addField(json: JsonPieces, name: string, bytes: Uint8Array | undefined): void {
  if (bytes === undefined) json.add(`,"${name}":null`)
  else if (isUtf8(bytes)) addString(json, name, bytes, 'text')
  else addString(json, `${name}Base64`, bytes, 'base64')
}

function addString(json: JsonPieces, name: string, bytes: Uint8Array, format: Format): void {
  json.add(`,"${name}":"`)
  json.addBytes(bytes, format)
  json.add('"')
}
