import { commandBytesLimit } from '../../../replication/groups/index.ts'
import type { Append as EventAppend } from '../../state/index.ts'
import { type Append, partitionName, type Topic } from '../contract/index.ts'
import { segmentMsOf } from '../metadata/index.ts'

/** A batch is one entry of the log, together with the name of its partition. */
export const storedBatchBytesMax: number = commandBytesLimit - 1024
/** A larger batch has a command of its own. */
const commandBytes = 2 * 1024 * 1024
/** Kafka's default for `segment.bytes`. */
const defaultSegmentBytes = 1024 * 1024 * 1024

/** Divides the batches among commands of limited size. Their order stays the same. */
export function commandsOf(appends: readonly Append[]): EventAppend[][] {
  const commands: EventAppend[][] = []
  let bytes = Number.POSITIVE_INFINITY
  for (const { topic, partition: number, batch, transaction, anySequence } of appends) {
    if (bytes + batch.length > commandBytes) {
      commands.push([])
      bytes = 0
    }
    bytes += batch.length
    const partition = partitionName(topic, number)
    const { segmentBytesMax, segmentMsMax } = segmentsOf(topic)
    commands.at(-1)?.push({ partition, batch, segmentBytesMax, segmentMsMax, transaction, anySequence })
  }
  return commands
}

export function segmentsOf({ configuration }: Topic): Pick<EventAppend, 'segmentBytesMax' | 'segmentMsMax'> {
  return {
    segmentBytesMax: Number(configuration['segment.bytes'] ?? defaultSegmentBytes),
    segmentMsMax: segmentMsOf(configuration),
  }
}
