import { copyBytes, utf8Decode } from '../../base/util/index.ts'
import type { ReceivedRecord } from '../../kafka/client/index.ts'
import type { RecordHeader } from '../../kafka/codec/index.ts'
import type { ConsumedRecord } from './consumer-contract.ts'

const noHeaders: ConsumedRecord<unknown>['headers'] = Object.freeze({})
const replacing = new TextDecoder('utf-8', { ignoreBOM: true })

/** The record for the program. It shares no memory with the response that it came in. */
export function consumedRecord<Value>(received: ReceivedRecord, value: Value): ConsumedRecord<Value> {
  const { topic, partition, offset, timestamp: timeMs, key: keyBytes } = received
  const key = keyBytes && utf8Decode(keyBytes)
  const headers = received.headers.length === 0 ? noHeaders : headersOf(received.headers)
  const record = { topic, partition, offset, timeMs, key, value, headers }
  if (keyBytes === undefined || key !== undefined) return record
  return { ...record, key: replacing.decode(keyBytes), keyBytes: copyBytes(keyBytes) }
}

function headersOf(headers: readonly RecordHeader[]): ConsumedRecord<unknown>['headers'] {
  return Object.fromEntries(
    headers.map(({ key, value }) => [key, value && (utf8Decode(value) ?? copyBytes(value))]),
  )
}
