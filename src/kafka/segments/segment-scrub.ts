import { isQuorateError } from '../../base/util/index.ts'
import type { StoredPart } from '../../replication/wal/index.ts'
import { readBatchHeader } from '../codec/index.ts'
import type { PartitionName, Segment } from '../state/index.ts'
import type { PartitionFiles } from './partition-files.ts'
import { segmentPath } from './partition-paths.ts'

export interface ScrubbedPartitions {
  readonly directory: string
  readonly files: Pick<PartitionFiles, 'read' | 'damagedSegments'>
  partitions(): Iterable<PartitionName>
  /** Returns the segments of a partition, or none if it is gone. */
  segments(partition: PartitionName): readonly Segment[]
}

const readBytes = 256 * 1024

/** The segments of all partitions, for the scrub. It reads them like a consumer, so each read verifies and repairs. */
export function segmentParts(source: ScrubbedPartitions): StoredPart[] {
  return [...source.partitions()].flatMap((partition) =>
    source.segments(partition).map((segment) => ({
      name: segmentPath(source.directory, partition, segment.baseOffset),
      check: checkOf(source, partition, segment),
    })),
  )
}

function checkOf(
  { files, segments }: ScrubbedPartitions,
  partition: PartitionName,
  { baseOffset, endOffset }: Segment,
): StoredPart['check'] {
  return async (pace) => {
    let isRepaired = false
    try {
      for (let offset = baseOffset; offset < endOffset;) {
        const damagedBefore = files.damagedSegments
        const batches = await files.read(partition, segments(partition), offset, readBytes)
        isRepaired ||= files.damagedSegments > damagedBefore
        const last = batches.at(-1)
        // The rest is not in the files yet.
        if (last === undefined) break
        offset = readBatchHeader(last).lastOffset + 1
        await pace(batches.reduce((sum, batch) => sum + batch.length, 0))
      }
    } catch (error) {
      if (isQuorateError(error, 'data-damaged')) return 'damaged'
      // Retention has removed the segment, or a split has taken its partition.
      // Without a leader, nobody can tell whether that is why its file is missing. The next pass asks again.
      if (!isQuorateError(error, 'offset-out-of-range', 'no-leader')) throw error
    }
    return isRepaired ? 'repaired' : 'intact'
  }
}
