import { commandBytesLimit } from '../../../replication/groups/index.ts'
import type { Append as EventAppend, EventLog } from '../../state/index.ts'
import { type Append, partitionName, type Topic } from '../contract/index.ts'
import { segmentMsOf } from '../metadata/index.ts'

/** The largest batch that can be stored: it must fit into one log entry, together with the name of its partition. */
export const storedBatchBytesMax: number = commandBytesLimit - 1024
/** Batches are packed into commands of up to this size. A larger batch has a command of its own. */
const commandBytes = 2 * 1024 * 1024
/** Kafka's default for `segment.bytes`. */
const defaultSegmentBytes = 1024 * 1024 * 1024

type SegmentCounts = Pick<EventLog, 'segmentCount'>

/** Divides the batches among commands of limited size. Their order stays the same. */
export function commandsOf(appends: readonly Append[], log: SegmentCounts | undefined): EventAppend[][] {
  const commands: EventAppend[][] = []
  let bytes = Number.POSITIVE_INFINITY
  for (const { topic, partition: number, batch, transaction, anySequence } of appends) {
    if (bytes + batch.length > commandBytes) {
      commands.push([])
      bytes = 0
    }
    bytes += batch.length
    const partition = partitionName(topic, number)
    const { segmentBytesMax, segmentMsMax } = segmentsOf(topic, number, log)
    commands.at(-1)?.push({ partition, batch, segmentBytesMax, segmentMsMax, transaction, anySequence })
  }
  return commands
}

/**
 * Returns the limits for the segments of a partition. `log` is that of the partition's group, if this node has a replica of it.
 */
export function segmentsOf(
  topic: Topic,
  partition: number,
  log?: SegmentCounts,
): Pick<EventAppend, 'segmentBytesMax' | 'segmentMsMax'> {
  const { configuration } = topic
  return {
    segmentBytesMax: Number(configuration['segment.bytes'] ?? defaultSegmentBytes),
    segmentMsMax: segmentMsOf(configuration, () => log?.segmentCount(partitionName(topic, partition)) ?? 0),
  }
}
