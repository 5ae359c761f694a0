import { QuorateError } from '../../base/util/index.ts'
import {
  committedOffsets,
  findOffsets,
  type KafkaClient,
  offsetAt,
  type Position,
  type TopicPartition,
} from '../../kafka/client/index.ts'

/** A position in a topic: an offset, or a timestamp in milliseconds since 1970 with the two special values of `offsetAt`. */
export type Start = { readonly offset: number } | { readonly timestamp: number }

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

/** The first record to read in each partition. Error: `offset-out-of-range`. */
export async function positionsAt(
  client: KafkaClient,
  partitions: readonly TopicPartition[],
  start: Start,
): Promise<readonly Position[]> {
  if ('timestamp' in start) {
    const offsets = await findOffsets(client, partitions, start.timestamp)
    return partitions.map((each, i) => ({ ...each, offset: offsets[i] ?? 0 }))
  }
  const { offset } = start
  const [starts, ends] = await Promise.all([
    findOffsets(client, partitions, offsetAt.start),
    findOffsets(client, partitions, offsetAt.end),
  ])
  return partitions.map((each, i) => {
    const [first = 0, end = 0] = [starts[i], ends[i]]
    if (offset >= first && offset <= end) return { ...each, offset }
    const text = `partition ${each.partition} of ${each.topic} has the offsets ${first} to ${end}, and not ${offset}`
    throw new QuorateError('offset-out-of-range', text)
  })
}

/** Returns the committed offsets of a consumer group. Partitions without one begin at `start`. */
export async function groupPositions(
  client: KafkaClient,
  group: string,
  partitions: readonly TopicPartition[],
  start: Start,
): Promise<readonly Position[]> {
  const [committed, firsts, starts] = await Promise.all([
    committedOffsets(client, group),
    findOffsets(client, partitions, offsetAt.start),
    positionsAt(client, partitions, start),
  ])
  return starts.map((position, i) => {
    const { topic, partition } = position
    const known = committed.find((each) => each.topic === topic && each.partition === partition)
    // Records that the group had not read may have expired.
    return known === undefined ? position : { ...known, offset: Math.max(known.offset, firsts[i] ?? 0) }
  })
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
