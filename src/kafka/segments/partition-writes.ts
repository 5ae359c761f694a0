import type { Disk } from '../../base/io/index.ts'
import { concatBytes, present } from '../../base/util/index.ts'
import type { FileChanges, PartitionName, SegmentAppend } from '../state/index.ts'
import type { PartitionOpenFiles } from './partition-open-files.ts'
import { forEachWithin, type PartitionThreads } from './partition-parallel.ts'
import {
  baseOffsetOf,
  compactedPath,
  indexPath,
  parseCompactedName,
  partitionPath,
  segmentPath,
} from './partition-paths.ts'
import type { PartitionReads } from './partition-reads.ts'
import { splitWrites, storedBatchOf } from './segment-batches.ts'
import type { SegmentIndexes } from './segment-indexes.ts'
import type { SegmentRewrites } from './segment-rewrites.ts'
import type { StoredSegments } from './stored-segments.ts'

/** More buffers than this are joined before a write: the system takes 1,024 at a time, and makes each such step durable. */
const writePartsMax = 1_000

interface WriteParts {
  readonly disk: Disk
  readonly directory: string
  readonly files: PartitionOpenFiles
  readonly indexes: SegmentIndexes
  readonly stored: StoredSegments
  readonly reads: PartitionReads
  readonly rewrites: SegmentRewrites
  readonly threads: PartitionThreads
}

/** The steps of a commit that remove segments and append batches. Keeps invariants 2 to 4 of `partition-files`. */
export class PartitionWrites {
  readonly #parts: WriteParts

  constructor(parts: WriteParts) {
    this.#parts = parts
  }

  async remove(removed: FileChanges['removed']): Promise<void> {
    const { reads, threads, directory, rewrites, stored, disk } = this.#parts
    if (removed.length === 0) return
    // Running reads are told first, or they would take a missing file for damage.
    for (const { partition } of removed) reads.lostSegments(partition)
    await forEachWithin(threads.writes, removed, async ({ partition, segments }) => {
      const partitionDirectory = partitionPath(directory, partition)
      rewrites.removed(partition, segments)
      if (segments === undefined) {
        stored.ends.delete(partition)
        stored.discarded.delete(partition)
        await this.forget(`${partitionDirectory}/`)
        await disk.removeTree(partitionDirectory)
        stored.compacted.deletePartition(partition)
        return
      }
      for (const baseOffset of segments) {
        const original = segmentPath(directory, partition, baseOffset)
        const compacted = stored.compacted.get(partition, baseOffset)
        const path = compacted === undefined ? original : compactedPath(original, compacted.number)
        await this.forget(path)
        await disk.remove(path)
        await disk.remove(indexPath(path))
        stored.compacted.delete(partition, baseOffset)
      }
      // A partition that never reached the files has no directory.
      if (stored.ends.has(partition)) await disk.syncDirectory(partitionDirectory)
    })
    await disk.syncDirectory(directory)
  }

  /** Frees the space of a file whose segment the state still has. */
  async discard(partition: PartitionName, name: string): Promise<void> {
    const { reads, rewrites, stored, directory, disk, files } = this.#parts
    const baseOffset = present(baseOffsetOf(name), 'the file is a segment')
    const path = `${partitionPath(directory, partition)}/${name}`
    const compacted = parseCompactedName(name)
    reads.lostSegments(partition)
    rewrites.removed(partition, [baseOffset])
    // Files that were only fetched for a snapshot are no part of the state.
    if (stored.ends.has(partition)) stored.discarded.set(partition, baseOffset)
    await this.forget(path)
    if (compacted === undefined) {
      await files.use(path, false, (file) => file.truncate(0))
      return
    }
    if (stored.compacted.get(partition, baseOffset)?.number === compacted.number)
      stored.compacted.delete(partition, baseOffset)
    await disk.remove(path)
    await disk.syncDirectory(partitionPath(directory, partition))
  }

  /** Drops the indexes and releases the open files whose paths begin with `pathStart`. */
  async forget(pathStart: string): Promise<void> {
    const { indexes, files } = this.#parts
    indexes.forget(pathStart)
    await files.release(pathStart)
  }

  async append(appends: readonly SegmentAppend[]): Promise<void> {
    const { stored, threads, disk, directory } = this.#parts
    const partitions = new Map<PartitionName, SegmentAppend[]>()
    for (const append of appends) {
      const others = partitions.get(append.partition)
      if (others === undefined) partitions.set(append.partition, [append])
      else others.push(append)
    }
    const hasNewPartitions = [...partitions.keys()].some((partition) => !stored.ends.has(partition))
    await forEachWithin(threads.writes, partitions, ([partition, parts]) => this.#appendTo(partition, parts))
    // `makeDirectory` syncs a new directory, but not one that an earlier commit created before it found the disk full.
    if (hasNewPartitions) await disk.syncDirectory(directory)
  }

  async #appendTo(partition: PartitionName, appends: readonly SegmentAppend[]): Promise<void> {
    const { directory, stored, disk, files } = this.#parts
    const partitionDirectory = partitionPath(directory, partition)
    if (!stored.ends.has(partition)) await disk.makeDirectory(partitionDirectory)
    for (const { segment, position, batches } of appends) {
      const path = segmentPath(directory, partition, segment)
      if (!stored.takesAppends(partition, segment)) {
        this.#written(partition, { segment, position, batches })
        continue
      }
      await files.use(path, position === 0, async (file) => {
        let end = position
        for (const part of splitWrites(batches)) {
          await file.write(end, part.length > writePartsMax ? [concatBytes(part)] : part)
          // This shows the batches to readers, so it must follow the write.
          end = this.#written(partition, { segment, position: end, batches: part })
        }
      })
    }
    // A write at position 0 may have created its file, whose name is durable only after this sync.
    if (appends.some(({ position }) => position === 0)) await disk.syncDirectory(partitionDirectory)
  }

  /** Notes that the batches are written, which shows them to readers. Returns the position after them. */
  #written(partition: PartitionName, append: Omit<SegmentAppend, 'partition'>): number {
    const { stored, indexes, directory } = this.#parts
    const { segment, position, batches } = append
    const written = batches.map(storedBatchOf)
    let end = position
    for (const { size } of written) end += size
    if (stored.takesAppends(partition, segment))
      indexes.add(segmentPath(directory, partition, segment), position, written)
    const before = stored.ends.get(partition)
    if (before !== undefined && segment > before.segment) {
      indexes.sealed(segmentPath(directory, partition, before.segment))
    }
    const offset = (written.at(-1)?.lastOffset ?? segment - 1) + 1
    // The end never moves back, although a commit after a full disk repeats writes that had ended.
    if (offset > stored.endOffset(partition)) stored.ends.set(partition, { segment, position: end, offset })
    return end
  }
}
