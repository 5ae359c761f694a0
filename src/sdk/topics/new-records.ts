import { isUint8Array } from 'node:util/types'
import { utf8Encode } from '../../base/util/index.ts'
import type { OutgoingRecord } from '../../kafka/client/index.ts'
import type { RecordHeader } from '../../kafka/codec/index.ts'
import { describe, invalid, optional, type Reader, wholeNumber } from '../arguments/index.ts'
import type { Sending } from '../tracing/index.ts'

/** Up to this length, V8 keeps bytes on its heap, and a loop is several times faster than the native encoder. */
const shortTextMax = 64

/** The readers of `RecordOptions`, without and with the key. They copy nothing, because the publisher does. */
export const keylessFields: {
  readonly headers: Reader<RecordHeader[] | undefined>
  readonly partition: Reader<number | undefined>
  readonly timeMs: Reader<number | undefined>
} = {
  headers: optional(headersOf),
  partition: optional(wholeNumber),
  timeMs: optional(wholeNumber),
}
export const recordFields: typeof keylessFields & { readonly key: Reader<Uint8Array | undefined> } = {
  key: optional(bytesOf),
  ...keylessFields,
}

export type RecordFields = { [Name in keyof typeof recordFields]: ReturnType<(typeof recordFields)[Name]> }

/** Without a value it is a tombstone. */
export function recordOf(fields: RecordFields, value: OutgoingRecord['value']): OutgoingRecord {
  const { key, headers, partition, timeMs } = fields
  return { key, value, headers, partition, timestamp: timeMs }
}

/** With the context of a span in its headers. */
export function withContext<Record extends Pick<OutgoingRecord, 'headers'>>(
  record: Record,
  sending: Sending | undefined,
): Record {
  return sending === undefined ? record : { ...record, headers: sending.headersWith(record.headers) }
}

export function bytesOf(given: unknown, name: string): Uint8Array {
  if (typeof given !== 'string') {
    if (isUint8Array(given)) return given
    throw invalid(`${name} must be a string or a Uint8Array, not ${describe(given)}`)
  }
  if (given.length <= shortTextMax) {
    const bytes = new Uint8Array(given.length)
    let all = 0
    for (let i = 0; i < given.length; i++) {
      bytes[i] = given.charCodeAt(i)
      all |= given.charCodeAt(i)
    }
    if (all < 0x80) return bytes
  }
  return utf8Encode(wellFormed(given, name))
}

/** Half of a surrogate pair has no UTF-8 encoding, so the consumer would get another text. */
export function wellFormed(text: string, name: string): string {
  if (text.isWellFormed()) return text
  throw invalid(`${name} contains half of a surrogate pair; use a Uint8Array`)
}

function headersOf(given: unknown, name: string): RecordHeader[] {
  if (Object.prototype.toString.call(given) !== '[object Object]')
    throw invalid(`${name} must be an object with a value for each name, not ${describe(given)}`)
  return Object.entries(given as object).flatMap(([key, value]: [string, unknown]) =>
    value === undefined ? [] : { key: wellFormed(key, name), value: bytesOf(value, `${name}: ${key}`) },
  )
}
