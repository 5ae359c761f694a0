import type { PartitionName, Segment } from '../state/index.ts'
import { CompactedFiles } from './compacted-files.ts'
import type { StoredSegment } from './compacted-segment.ts'
import type { CompactedFile } from './compacted-writer.ts'
import { compactedPath, segmentPath } from './partition-paths.ts'
import { outOfRange } from './partition-reads.ts'

/** The end of the files of a partition. */
interface FilesEnd {
  /** Base offset of the last segment. */
  readonly segment: number
  /** Size of the last segment. */
  readonly position: number
  /** The offset of the next batch. */
  readonly offset: number
}

export interface SegmentFile {
  readonly path: string
  /** The end of the readable bytes. */
  readonly end: number
  /** Size of the batches when all are written. */
  readonly bytes: number
  /** The compacted file. Undefined: the segment has everything that was appended. */
  readonly compacted: CompactedFile | undefined
}

/** What the files of a partition group contain now: which file has a segment, and how much of it is written. */
export class StoredSegments {
  readonly #directory: string
  readonly ends: Map<PartitionName, FilesEnd> = new Map()
  compacted: CompactedFiles = new CompactedFiles()
  /** By partition: the segments up to this base offset get no more bytes, because the leader has deleted them. */
  readonly discarded: Map<PartitionName, number> = new Map()
  /** How often the files were restored. After each time, a file of the same name may have another content. */
  restores = 0

  constructor(directory: string) {
    this.#directory = directory
  }

  endOffset(partition: PartitionName): number {
    return this.ends.get(partition)?.offset ?? 0
  }

  /**
   * Whether appends to the segment are written. They are skipped for a discarded segment, and, while the log is applied again,
   * for one that was compacted after the snapshot.
   */
  takesAppends(partition: PartitionName, baseOffset: number): boolean {
    const isDiscarded = baseOffset <= (this.discarded.get(partition) ?? -1)
    return !isDiscarded && this.compacted.get(partition, baseOffset) === undefined
  }

  fileOf(partition: PartitionName, segment: Segment): SegmentFile {
    const path = segmentPath(this.#directory, partition, segment.baseOffset)
    const compacted = this.compacted.get(partition, segment.baseOffset)
    if (compacted !== undefined) {
      const { bytes } = compacted.compaction
      return { path: compactedPath(path, compacted.number), end: bytes, bytes, compacted }
    }
    const last = this.ends.get(partition)
    const { baseOffset, bytes } = segment
    let end = bytes
    if (last === undefined || baseOffset > last.segment) end = 0
    else if (baseOffset === last.segment) end = Math.min(bytes, last.position)
    return { path, end, bytes, compacted }
  }

  closedSegment(partition: PartitionName, segment: Segment): StoredSegment | undefined {
    const end = this.ends.get(partition)
    if (end === undefined || segment.baseOffset >= end.segment) return undefined
    const { bytes, compacted } = this.fileOf(partition, segment)
    const file = compacted?.number ?? 0
    return { file, restores: this.restores, bytes, compaction: compacted?.compaction }
  }

  /** Throws `offset-out-of-range` if the segment was removed, or may have another content since a restore. */
  checkUnchanged(partition: PartitionName, segment: Segment, stored: StoredSegment): void {
    const now = this.closedSegment(partition, segment)
    if (now?.file !== stored.file || now.restores !== stored.restores)
      throw outOfRange(partition, 'its segment was removed or replaced')
  }
}
