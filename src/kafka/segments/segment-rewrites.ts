import type { Disk } from '../../base/io/index.ts'
import type { Semaphore } from '../../base/queues/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import type { PartitionName, Segment } from '../state/index.ts'
import type { StoredSegment } from './compacted-segment.ts'
import { type CompactedFile, CompactedWriter } from './compacted-writer.ts'
import type { PartitionOpenFiles } from './partition-open-files.ts'
import { compactedPath, indexPath, partitionPath, segmentPath, unfinishedPath } from './partition-paths.ts'
import { outOfRange, type PartitionReads } from './partition-reads.ts'
import type { SegmentIndexes } from './segment-indexes.ts'
import type { StoredSegments } from './stored-segments.ts'

interface RewriteParts {
  readonly disk: Disk
  readonly directory: string
  readonly files: PartitionOpenFiles
  readonly indexes: SegmentIndexes
  readonly stored: StoredSegments
  readonly reads: PartitionReads
  /** Serializes changes of file names. Commits and repairs use it, too. */
  readonly changes: Semaphore
  readonly ended: () => void
}

interface RunningRewrite {
  readonly partition: PartitionName
  readonly baseOffset: number
  /** The segment was removed meanwhile, or all files were restored. */
  isObsolete: boolean
}

/** Replaces the files of closed segments, one at a time and beside the commits. Keeps invariant 6 of `partition-files`. */
export class SegmentRewrites {
  readonly #parts: RewriteParts
  #running: RunningRewrite | undefined

  constructor(parts: RewriteParts) {
    this.#parts = parts
  }

  get isIdle(): boolean {
    return this.#running === undefined
  }

  /** Notes that the segments with these base offsets are being removed; with undefined, the whole partition. */
  removed(partition: PartitionName, segments: readonly number[] | undefined): void {
    const rewrite = this.#running
    if (rewrite?.partition === partition)
      rewrite.isObsolete ||= segments?.includes(rewrite.baseOffset) !== false
  }

  /** Notes that all files are being restored. */
  restored(): void {
    if (this.#running !== undefined) this.#running.isObsolete = true
  }

  /** See `PartitionFiles.rewrite`. */
  async run(
    partition: PartitionName,
    segment: Segment,
    expected: StoredSegment,
    write: (writer: CompactedWriter) => Promise<CompactedFile>,
  ): Promise<void> {
    const { stored, directory, disk, changes, ended } = this.#parts
    if (this.#running !== undefined)
      throw new QuorateError('change-in-progress', 'another segment is being rewritten')
    stored.checkUnchanged(partition, segment, expected)
    const rewrite = { partition, baseOffset: segment.baseOffset, isObsolete: false }
    const unfinished = unfinishedPath(directory, partition)
    this.#running = rewrite
    try {
      const file = await this.#change(rewrite, async () => {
        await disk.remove(unfinished)
        return await disk.open(unfinished, { create: true, durableWrites: true })
      })
      try {
        const writer = new CompactedWriter(file)
        const compacted = await write(writer).finally(() => file.close())
        await this.#change(rewrite, () => this.#replace(partition, segment, writer, compacted))
      } catch (error) {
        // The unfinished file is removed at once, because it may be large and the disk full.
        await changes.run(() => disk.remove(unfinished)).catch(() => undefined)
        throw error
      }
    } finally {
      this.#running = undefined
      ended()
    }
  }

  /** Runs a step that changes names, unless the segment is gone. */
  #change<T>(rewrite: RunningRewrite, action: () => Promise<T>): Promise<T> {
    return this.#parts.changes.run(async () => {
      // This is checked inside the semaphore: a commit that was ahead in its queue may have removed the segment.
      if (rewrite.isObsolete) throw outOfRange(rewrite.partition, 'its segment was removed')
      return await action()
    })
  }

  async #replace(
    partition: PartitionName,
    segment: Segment,
    { index }: CompactedWriter,
    compacted: CompactedFile,
  ): Promise<void> {
    const { directory, stored, disk, indexes, reads, files } = this.#parts
    const original = segmentPath(directory, partition, segment.baseOffset)
    const { path: before } = stored.fileOf(partition, segment)
    const path = compactedPath(original, compacted.number)
    await disk.rename(unfinishedPath(directory, partition), path)
    await disk.syncDirectory(partitionPath(directory, partition))
    // The new name is durable now. Only then may readers use it, and the old file be removed.
    stored.compacted.set(partition, compacted)
    indexes.replace(before, path, index)
    reads.movedSegment(partition)
    await files.release(before)
    // The rename has already replaced a file of the same name.
    if (path === before) return
    await disk.remove(before)
    await disk.remove(indexPath(before))
  }
}
