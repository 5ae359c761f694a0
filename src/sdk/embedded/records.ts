import type { TopicRecord } from '../../kafka/broker/index.ts'
import { bytes, describe, invalid, optional, readFields, wholeNumber } from '../arguments/index.ts'

/** Reads a record for a topic. */
export function topicRecord(given: unknown, what: string): TopicRecord {
  const { timeMs, ...record } = readFields(what, given, {
    topic: (topic, name) => {
      if (typeof topic === 'string') return topic
      throw invalid(`${name} must be a string, not ${describe(topic)}`)
    },
    partition: optional(wholeNumber),
    key: optional(bytes),
    value: optional(bytes),
    headers,
    timeMs: optional(wholeNumber),
  })
  return timeMs === undefined ? record : { ...record, timestamp: timeMs }
}

function headers(given: unknown, what: string): { readonly key: string; readonly value: Uint8Array }[] {
  if (given === undefined) return []
  if (typeof given !== 'object' || given === null || Array.isArray(given))
    throw invalid(`${what} must be an object with a value for each name, not ${describe(given)}`)
  return Object.entries(given).map(([key, value]) => {
    if (!key.isWellFormed()) throw invalid(`${what} has a name with half of a surrogate pair`)
    return { key, value: bytes(value, `${what}: ${key}`) }
  })
}
