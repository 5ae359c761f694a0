import { QuorateError } from '../../base/util/index.ts'
import type { KafkaClient, TopicPartition } from './client.ts'
import type { Position } from './record-reader.ts'
import { findOffsets, offsetAt } from './topics.ts'

/** A position in a topic: an offset, or a timestamp in milliseconds since 1970 with the two special values of `offsetAt`. */
export type Start = { readonly offset: number } | { readonly timestamp: number }

/** The first record to read in each partition. `isCommittedOnly` is as for `findOffsets`. Error: `offset-out-of-range`. */
export async function positionsAt(
  client: KafkaClient,
  partitions: readonly TopicPartition[],
  start: Start,
  isCommittedOnly = false,
): Promise<readonly Position[]> {
  if ('timestamp' in start) {
    const offsets = await findOffsets(client, partitions, start.timestamp, isCommittedOnly)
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
