import { QuorateError } from '../../base/util/index.ts'
import { type KafkaClient, offsetAt, type Start, type TopicPartition } from '../../kafka/client/index.ts'

const unitMs: Readonly<Record<string, number>> = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 }

/** Reads "start", "end", an offset, a date such as 2026-12-24T08:00Z, or a time ago such as 10m. Error: `flag-invalid`. */
export function parseStart(text: string, nowMs: number): Start {
  if (text === 'start' || text === 'end') return { timestamp: offsetAt[text] }
  if (/^\d+$/.test(text)) return { offset: Number(text) }
  const [, count, unit = ''] = /^(\d+)([smhd])$/.exec(text) ?? []
  const timestamp = count === undefined ? Date.parse(text) : nowMs - Number(count) * (unitMs[unit] ?? 0)
  if (timestamp >= 0) return { timestamp }
  const forms = 'start, end, an offset, a date such as 2026-12-24T08:00Z, or a time ago such as 10m'
  throw new QuorateError('flag-invalid', `"${text}" is none of these: ${forms}`)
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
