import { emptyBytes, utf8Decode } from '../../base/util/index.ts'
import type { OutgoingRecord, ReceivedRecord } from '../../kafka/client/index.ts'
import type { RecordHeader } from '../../kafka/codec/index.ts'
import type { Fields } from './fields.ts'
import { isJsonText } from './json-syntax.ts'

/** A value comes in the first form that fits it, from the one that the reader asks for on. */
export const formats = ['json', 'text', 'base64'] as const
export type Format = (typeof formats)[number]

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

/** Without its offset, `recordOf` reads the result as the same record. */
export function recordJson(record: ReceivedRecord, format: Format): string {
  const { partition, offset, timestamp, key, value, headers } = record
  const fields = [
    `"partition":${partition},"offset":${offset},"timestamp":${timestamp}`,
    bytesField('key', key),
    valueField(value, format),
  ]
  const named = headers.map(
    (each) => `{"key":${JSON.stringify(each.key)},${bytesField('value', each.value)}}`,
  )
  if (named.length > 0) fields.push(`"headers":[${named.join()}]`)
  return `{${fields.join()}}`
}

/** About the length of `recordJson`, without creating it. */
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

function valueField(bytes: Uint8Array | undefined, format: Format): string {
  if (bytes === undefined) return '"value":null'
  const text = format === 'base64' ? undefined : utf8Decode(bytes)
  if (text === undefined) return base64Field('value', bytes)
  // The text `null` would look like a tombstone.
  const isJson = format === 'json' && isJsonText(bytes) && text.trim() !== 'null'
  return isJson ? `"value":${text}` : `"valueText":${JSON.stringify(text)}`
}

function bytesField(name: string, bytes: Uint8Array | undefined): string {
  if (bytes === undefined) return `"${name}":null`
  const text = utf8Decode(bytes)
  return text === undefined ? base64Field(name, bytes) : `"${name}":${JSON.stringify(text)}`
}

function base64Field(name: string, { buffer, byteOffset, length }: Uint8Array): string {
  return `"${name}Base64":"${Buffer.from(buffer, byteOffset, length).toString('base64')}"`
}
