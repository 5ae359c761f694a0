import type { PartitionState, Segment } from '../state/index.ts'
import type { StoredSegment } from './compacted-segment.ts'

/** Settings of a topic with `cleanup.policy=compact`. Times are compared with the group clock, which does not jump. */
export interface CompactionSettings {
  /** `min.cleanable.dirty.ratio` */
  readonly dirtyRatioMin: number
  /** `min.compaction.lag.ms` */
  readonly lagMsMin: number
  /** `max.compaction.lag.ms` */
  readonly lagMsMax: number
  /** `delete.retention.ms` */
  readonly deleteRetentionMs: number
}

export interface PlannedSegment extends StoredSegment {
  readonly segment: Segment
  /** Tombstones before this offset are older than `delete.retention.ms`, and may be removed. */
  readonly tombstonesEnd: number
}

export interface CompactionPlan {
  /** All segments that may be compacted. */
  readonly segments: readonly PlannedSegment[]
  /** Before this offset, no two records have the same key. */
  readonly cleanEnd: number
  /** Share of the bytes in segments that have records after `cleanEnd`. */
  readonly dirtyRatio: number
  readonly isDue: boolean
}

/**
 * Returns which segments can be compacted, and whether it is worth it. The list ends before the first segment that can still
 * grow, has records of open transactions, or is younger than `lagMsMin`. `stored` returns undefined for a segment that is not
 * completely in its file.
 */
export function planCompaction(
  state: PartitionState,
  stored: (segment: Segment) => StoredSegment | undefined,
  settings: CompactionSettings,
  nowMs: number,
): CompactionPlan {
  const { stableOffset, clockMs = 0 } = state
  const found: (StoredSegment & { readonly segment: Segment })[] = []
  for (const segment of state.segments.slice(0, -1)) {
    const file = stored(segment)
    if (file === undefined || segment.endOffset > stableOffset) break
    if (isYoung(segment, settings.lagMsMin, { clockMs, nowMs })) break
    found.push({ segment, ...file })
  }
  let cleanEnd = found.at(-1)?.segment.endOffset ?? 0
  for (const { segment, compaction } of found)
    cleanEnd = Math.min(cleanEnd, compaction?.cleanEnd ?? segment.baseOffset)

  const segments = found.map((one): PlannedSegment => {
    const { compaction, segment } = one
    const isOver =
      compaction !== undefined &&
      compaction.cleanedMs >= 0 &&
      clockMs - compaction.cleanedMs >= settings.deleteRetentionMs
    return { ...one, tombstonesEnd: isOver ? Math.min(cleanEnd, segment.endOffset) : 0 }
  })
  let bytes = 0
  let dirtyBytes = 0
  for (const one of segments) {
    bytes += one.bytes
    if (one.segment.endOffset > cleanEnd) dirtyBytes += one.bytes
  }
  const dirtyRatio = bytes === 0 ? 0 : dirtyBytes / bytes
  const firstDirty = segments.findIndex(({ segment }) => segment.endOffset > cleanEnd)
  // The first record of a segment has waited at most since the last append to the segment before it.
  const waitsSinceMs = segments[firstDirty - 1]?.segment.appendedMs ?? Number.NEGATIVE_INFINITY
  const isLate = firstDirty >= 0 && clockMs - waitsSinceMs > settings.lagMsMax
  const isDue = dirtyRatio > settings.dirtyRatioMin || isLate || segments.some(hasOldTombstones)
  return { segments, cleanEnd, dirtyRatio, isDue }
}

export function hasOldTombstones({ compaction, segment, tombstonesEnd }: PlannedSegment): boolean {
  return tombstonesEnd === segment.endOffset && compaction !== undefined && compaction.tombstones > 0
}

/**
 * Whether a segment is too young for compaction. As with retention, a client's timestamp in the future does not make it young.
 */
function isYoung(
  { appendedMs, maxTimestamp }: Segment,
  lagMsMin: number,
  { clockMs, nowMs }: { readonly clockMs: number; readonly nowMs: number },
): boolean {
  return clockMs - appendedMs < lagMsMin || (maxTimestamp > nowMs - lagMsMin && maxTimestamp <= nowMs)
}
