import { isQuorateError } from '../../../base/util/index.ts'
import type { PartitionName } from '../../state/index.ts'
import type { GroupAccess } from '../partitions/index.ts'

/** A scrape of the metrics waits this long for a group without a leader. */
const timeoutMs = 500

/** Returns the function that reads the ends of partitions on any node, for the metrics. Those that it cannot get are left out. */
export function endOffsetsOver(
  groups: GroupAccess,
): (partitions: Iterable<PartitionName>) => Promise<ReadonlyMap<PartitionName, number>> {
  const ask = groups.defineForPartitions(
    'ends',
    (replica, { partitions }) => partitions.map((name) => [name, replica.partition(name).endOffset] as const),
    'readable',
  )
  return async (partitions) => {
    const asked = Array.from(Map.groupBy(partitions, (name) => groups.groupOf(name)).values(), (ofGroup) =>
      ask(ofGroup, {}, timeoutMs).catch((error: unknown) => {
        if (!isQuorateError(error)) throw error
        return []
      }),
    )
    return new Map((await Promise.all(asked)).flat(2))
  }
}
