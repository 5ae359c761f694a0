import { QuorateError, readDurationMs, readTime, readZonedTime } from '../../base/util/index.ts'
import { type KafkaClient, offsetAt, type Start, type TopicPartition } from '../../kafka/client/index.ts'

/** Reads "start", "end", an offset, a date such as 2026-12-24T08:00Z, or a time ago such as 10m. Error: `flag-invalid`. */
export function parseStart(text: string, nowMs: number): Start {
  if (text === 'start' || text === 'end') return { timestamp: offsetAt[text] }
  if (/^\d+$/.test(text)) return { offset: Number(text) }
  const agoMs = readDurationMs(text)
  const timestamp = agoMs === undefined ? timeMsOf(text) : Math.floor(nowMs - Math.abs(agoMs))
  if (timestamp >= 0) return { timestamp }
  const forms = 'start, end, an offset, a date such as 2026-12-24T08:00Z, or a time ago such as 10m'
  throw new QuorateError('flag-invalid', `"${text}" is none of these: ${forms}`)
}

/** Parses a date. `Date` also knows forms such as "March 1, 2026", but accepts February 30, so the day is checked first. */
function timeMsOf(text: string): number {
  const [day] = /^\d{4}-\d\d-\d\d/.exec(text) ?? []
  if (day !== undefined && readZonedTime(day) === '') return Number.NaN
  return Date.parse(readTime(text)?.iso ?? text)
}

/** All partitions of a topic, or only one. Error: `topic-not-found`. */
export async function partitionsOf(
  client: KafkaClient,
  topic: string,
  only?: number,
): Promise<readonly TopicPartition[]> {
  const [found] = await client.topics([topic])
  const partitions = (found?.partitions ?? []).map((_, partition) => ({ topic, partition }))
  if (only === undefined) return partitions
  const one = partitions[only]
  if (one === undefined)
    throw new QuorateError(
      'topic-not-found',
      `topic ${topic} has ${partitions.length} partitions, and none is ${only}`,
    )
  return [one]
}
