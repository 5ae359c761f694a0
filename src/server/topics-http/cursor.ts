/**
 * The `next` of a read: `TOPIC.SCOPE.PARTITION-OFFSET_PARTITION-OFFSET…`. TOPIC is the end of the topic's id, and SCOPE is a
 * partition or "all". The partitions stand in the order of their turns, so a busy one cannot starve the others.
 */
import { QuorateError } from '../../base/util/index.ts'
import type { ClusterTopic } from '../../kafka/client/index.ts'

/** The next offset of each partition. */
export type Offsets = Map<number, number>

export function cursorOf(topic: ClusterTopic, only: number | undefined, offsets: Offsets): string {
  return prefixOf(topic, only) + Array.from(offsets, (place) => place.join('-')).join('_')
}

/** Error: `invalid-argument`. */
export function offsetsOf(topic: ClusterTopic, only: number | undefined, cursor: string): Offsets {
  const [, prefix, list = ''] = /^([\da-f]{8}\.\w+\.)(.*)$/.exec(cursor) ?? []
  if (prefix !== undefined && prefix !== prefixOf(topic, only)) {
    const text = 'next comes from a read of another partition or topic, or the topic was created again'
    throw new QuorateError('invalid-argument', text)
  }
  const offsets: Offsets = new Map()
  for (const place of list.split('_', topic.partitions.length + 1)) {
    const [, partition = -1, offset = 0] = /^(\d{1,9})-(\d{1,15})$/.exec(place)?.map(Number) ?? []
    if (partition < 0 || partition !== (only ?? partition) || offsets.has(partition))
      throw new QuorateError('invalid-argument', 'next comes from no response')
    offsets.set(partition, offset)
  }
  return offsets
}

function prefixOf({ id }: ClusterTopic, only: number | undefined): string {
  return `${id.slice(-8)}.${only ?? 'all'}.`
}
