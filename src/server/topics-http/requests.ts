import { type OutgoingRecord, offsetAt, type Start } from '../../kafka/client/index.ts'
import { Fields } from './fields.ts'
import type { Format } from './json-pieces.ts'
import { formats, recordFields, recordOf } from './record-json.ts'

const recordsMax = 1_000
const limitDefault = 100
const waitMsMax = 30_000

export interface ProduceRequest {
  readonly topic: string
  readonly records: readonly OutgoingRecord[]
}

export interface ReadRequest {
  readonly topic: string
  /** Undefined: all. */
  readonly partition: number | undefined
  /** From an earlier response. It overrides `start`, so a loop can repeat its first request. */
  readonly next: string | undefined
  readonly start: Start
  readonly limit: number
  readonly waitMs: number
  readonly format: Format
}

/** Parses a body with `records`, or with the fields of one record. Throws a JsonError. */
export function produceRequestOf(text: string): ProduceRequest {
  const body = Fields.parse(text)
  const listed = body.objects('records')
  body.allowOnly(['topic', 'records', ...(listed === undefined ? recordFields : [])])
  if (listed !== undefined && listed.length > recordsMax)
    throw body.error('records', `has ${listed.length} elements, and ${recordsMax} is the limit`)
  for (const fields of listed ?? []) fields.allowOnly(recordFields)
  return { topic: topicOf(body), records: (listed ?? [body]).map(recordOf) }
}

/** Throws a JsonError. */
export function readRequestOf(text: string): ReadRequest {
  const body = Fields.parse(text)
  const starts = ['from', 'offset', 'timestamp']
  body.allowOnly(['topic', 'partition', ...starts, 'next', 'limit', 'waitMs', 'format'])
  body.oneOf(starts)
  const offset = body.whole('offset')
  const timestamp = body.time('timestamp') ?? offsetAt[body.choice('from', ['start', 'end']) ?? 'start']
  return {
    topic: topicOf(body),
    partition: body.whole('partition'),
    next: body.text('next') || undefined,
    start: offset === undefined ? { timestamp } : { offset },
    limit: body.whole('limit', 1, recordsMax) ?? limitDefault,
    waitMs: body.whole('waitMs', 0, waitMsMax) ?? 0,
    format: body.choice('format', formats) ?? 'json',
  }
}

function topicOf(body: Fields): string {
  const topic = body.text('topic')
  if (topic !== undefined && /^[\w.-]{1,249}$/.test(topic)) return topic
  throw body.error('topic', 'must be a name of 1 to 249 letters, digits, dots, underscores and hyphens')
}
