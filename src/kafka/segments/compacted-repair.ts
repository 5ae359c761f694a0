import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import { splitBatches } from '../codec/index.ts'
import type { PartitionName, Segment } from '../state/index.ts'
import type { Compaction, StoredSegment } from './compacted-segment.ts'
import type { CompactedFile, CompactedWriter } from './compacted-writer.ts'
import { type CompactedCopy, readGood, type SegmentPlace, type SegmentReplica } from './segment-repair.ts'

export interface DamagedCompaction {
  readonly files: {
    closedSegment(partition: PartitionName, segment: Segment): StoredSegment | undefined
    rewrite(
      partition: PartitionName,
      segment: Segment,
      stored: StoredSegment,
      write: (writer: CompactedWriter) => Promise<CompactedFile>,
    ): Promise<void>
  }
  readonly partition: PartitionName
  readonly segment: Segment
  /** All segments of the partition. */
  readonly segments: readonly Segment[]
}

/**
 * Replaces the file of a compacted segment by that of another member. Each member compacts for itself, so their files differ, but
 * any one will do that fits to the other segments here. Returns false if no member has one.
 */
export async function replaceCompacted(
  damaged: DamagedCompaction,
  replicas: readonly SegmentReplica[],
): Promise<boolean> {
  const { files, partition, segment } = damaged
  for (const { openCompacted } of replicas) {
    try {
      const copy = await openCompacted()
      const stored = files.closedSegment(partition, segment)
      if (copy === undefined || stored === undefined) continue
      await files.rewrite(partition, segment, stored, async (writer) => {
        // The check is inside the rewrite, because no other segment is compacted while that runs.
        if (!fits(copy.compaction, damaged)) throw unusable('it does not fit')
        return await copyTo(writer, copy)
      })
      return true
    } catch (error) {
      if (!isQuorateError(error)) throw error
    }
  }
  return false
}

/**
 * Whether a compacted file is consistent with the other segments here. If tombstones may be missing in a file, all earlier
 * segments must be clean up to there, or a deleted value would return.
 */
function fits(compaction: Compaction, { files, partition, segment, segments }: DamagedCompaction): boolean {
  return segments.every((other) => {
    const { cleanEnd = 0, tombstonesEnd = 0 } = files.closedSegment(partition, other)?.compaction ?? {}
    if (other.baseOffset < segment.baseOffset) return cleanEnd >= compaction.tombstonesEnd
    return other.baseOffset === segment.baseOffset || tombstonesEnd <= compaction.cleanEnd
  })
}

async function copyTo(writer: CompactedWriter, { compaction, read }: CompactedCopy): Promise<CompactedFile> {
  let place: SegmentPlace = { position: 0, nextOffset: compaction.baseOffset }
  while (place.position < compaction.bytes) {
    const good = await readGood(read, place, { end: compaction.bytes, hasGaps: true })
    if (good === undefined) throw unusable('it is damaged, too')
    for (const batch of splitBatches(good.bytes)) await writer.add(batch)
    place = { position: place.position + good.bytes.length, nextOffset: good.nextOffset }
  }
  return await writer.finish(compaction)
}

function unusable(reason: string): QuorateError {
  return new QuorateError('data-damaged', `the compacted file of another member cannot be used: ${reason}`)
}
