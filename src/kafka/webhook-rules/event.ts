import { hexFromBytes, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import type { KafkaRecord, NewRecord, RecordHeader } from '../codec/index.ts'

/** A record on its way to an endpoint. */
export interface WebhookEvent {
  /**
   * The id is the same for each attempt, on each node, and in a replay of dead letters. So a receiver recognises what it has
   * already.
   */
  readonly id: string
  /** The position of the record in the topic of the webhook, also if it comes from the dead letters. */
  readonly source: RecordPlace
  readonly record: KafkaRecord
}

export interface RecordPlace {
  readonly topic: string
  readonly partition: number
  readonly offset: number
}

/** A longer key gets no header: servers refuse requests with long headers, and the event would never be delivered. */
const keyBytesMax = 1_024

/** The last headers of a dead letter, in this order. */
const deadLetterHeaders = [
  'webhook-id',
  'webhook-topic',
  'webhook-partition',
  'webhook-offset',
  'webhook-attempts',
  'webhook-problem',
]

/** Returns the event of a record. `topicId` distinguishes the topic from a later one with the same name. */
export function eventFromRecord(record: KafkaRecord, source: RecordPlace, topicId: string): WebhookEvent {
  return { id: `${topicId}-${source.partition}-${source.offset}`, source, record }
}

/** A record for the dead letters: the original one with headers that say where it is from, and what went wrong. */
export function deadLetterFromEvent(event: WebhookEvent, attempts: number, problem: string): NewRecord {
  const { id, source, record } = event
  const values = [id, source.topic, source.partition, source.offset, attempts, problem]
  const added = deadLetterHeaders.map((key, i) => ({ key, value: utf8Encode(String(values[i])) }))
  const { key, value, timestamp, headers } = record
  return { key, value, timestamp, headers: [...headers, ...added] }
}

/** The event that `deadLetterFromEvent` had. Undefined for a record that somebody else has written there. */
export function eventFromDeadLetter(record: KafkaRecord): WebhookEvent | undefined {
  const first = record.headers.length - deadLetterHeaders.length
  const added = record.headers.slice(Math.max(0, first))
  if (!deadLetterHeaders.every((key, i) => added[i]?.key === key)) return undefined
  const [id = '', topic = '', partition, offset] = added.map(textOf)
  const source = { topic, partition: Number(partition), offset: Number(offset) }
  return { id, source, record: { ...record, headers: record.headers.slice(0, first) } }
}

function textOf({ value }: RecordHeader): string {
  return (value && utf8Decode(value)) ?? ''
}

/**
 * The headers of a request besides those of the signature. The body is the value of the record. Without a value there is no
 * content type; so a receiver can distinguish it from an empty one.
 */
export function eventHeaders(event: WebhookEvent, contentType: string): Readonly<Record<string, string>> {
  const { topic, partition, offset } = event.source
  const { key, value, timestamp } = event.record
  return {
    ...(value === undefined ? {} : { 'content-type': contentType }),
    'quorate-topic': topic,
    'quorate-partition': String(partition),
    'quorate-offset': String(offset),
    'quorate-timestamp': String(timestamp),
    ...(key === undefined || key.length > keyBytesMax ? {} : { 'quorate-key': percentEncoded(key) }),
  }
}

/** Like `encodeURIComponent`, also for bytes that are not UTF-8. */
function percentEncoded(bytes: Uint8Array): string {
  let text = ''
  for (const byte of bytes) {
    const character = String.fromCharCode(byte)
    text += /[\w.~-]/.test(character) ? character : `%${hexFromBytes(Uint8Array.of(byte)).toUpperCase()}`
  }
  return text
}
