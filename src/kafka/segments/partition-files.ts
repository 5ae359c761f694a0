/**
 * The record batches of a partition group on disk: a second copy of what the log made durable, in the form that consumers
 * get.
 *
 *   DIRECTORY/<partition name>/<base offset, 20 digits>.log               a segment: whole batches, one after the other
 *   DIRECTORY/<partition name>/<base offset>-<number, 10 digits>.log      the same after compaction: only what is left
 *   DIRECTORY/<partition name>/<name of a segment without .log>.index     finds batches in it; can be built again
 *
 * Invariants
 * 1. The state machine decides what belongs into the files, and how long each segment is. Later bytes have no meaning: a crash
 *    left them there. The first commit after a start cuts them off.
 * 2. `commit` resolves when everything is durable: bytes by durable writes, new and removed names by a sync of their directory.
 * 3. Every write has an explicit position, so changes can be committed again after a full disk or a crash.
 * 4. Readers see only bytes whose write has ended. Later ones are in the memory of the state machine.
 * 5. Commits and reads occupy a fixed number of threads, and leave the others to the log, for which clients wait.
 * 6. A segment that gets no more batches may have a compacted file instead of the original one. Each is replaced only after its
 *    successor is complete and durable, so a crash at any point leaves one of them. The state machine does not know of it.
 *
 * Readers get only batches with the right checksum. If one is damaged, they wait until it is repaired from another member.
 */

import type { Disk, Logger } from '../../base/io/index.ts'
import { Semaphore } from '../../base/queues/index.ts'
import { assert, emptyBytes, isQuorateError, present, QuorateError } from '../../base/util/index.ts'
import type { FileChanges, PartitionName, Segment } from '../state/index.ts'
import { replaceCompacted } from './compacted-repair.ts'
import { compactionBytes, type StoredSegment } from './compacted-segment.ts'
import type { CompactedFile, CompactedWriter } from './compacted-writer.ts'
import { movePartitions } from './partition-moves.ts'
import { PartitionOpenFiles } from './partition-open-files.ts'
import { PartitionThreads } from './partition-parallel.ts'
import { indexPath, partitionPath } from './partition-paths.ts'
import { outOfRange, PartitionReads, type RunningRead } from './partition-reads.ts'
import { restorePartitions } from './partition-restore.ts'
import type { FilePart, OtherFile, PresentSegment } from './partition-transfer.ts'
import { PartitionWrites } from './partition-writes.ts'
import { readUpTo, type StoredBatch } from './segment-batches.ts'
import { blockBytesMin } from './segment-index.ts'
import { SegmentIndexes } from './segment-indexes.ts'
import { findTimestamp, readBatches } from './segment-reads.ts'
import { type DamagedSegment, type FindReplicas, SegmentRepairs } from './segment-repair.ts'
import { SegmentRewrites } from './segment-rewrites.ts'
import { type SegmentFile, StoredSegments } from './stored-segments.ts'

const openFilesMax = 200
/** A read returns no more than this. So it blocks the event loop only briefly, also if the batches are tiny. */
const readBytesMax = 4 * 1024 * 1024
/** Compaction reads this much at a time. */
const rewriteBytes = 1024 * 1024

export interface PartitionFilesOptions {
  readonly disk: Disk
  readonly logger: Logger
  readonly directory: string
  /** The concurrency limits, shared with the files of other partition groups. Default: limits of their own. */
  readonly threads?: PartitionThreads
  /** Finds the copies of a segment on other members, for repairs. Default: there are none. */
  readonly replicas?: FindReplicas
  /**
   * Resolves to whether the state still has this segment once all committed entries are applied. Error `no-leader`. Default:
   * always true.
   */
  readonly isKept?: (partition: PartitionName, baseOffset: number) => Promise<boolean>
}

export class PartitionFiles {
  readonly #disk: Disk
  readonly #logger: Logger
  readonly #directory: string
  readonly #files: PartitionOpenFiles
  readonly #indexes: SegmentIndexes
  readonly #repairs: SegmentRepairs
  readonly #isKept: NonNullable<PartitionFilesOptions['isKept']>
  readonly #stored: StoredSegments
  readonly #writes: PartitionWrites
  readonly #rewrites: SegmentRewrites
  /** Serializes everything that creates, renames or removes files. */
  readonly #changes = new Semaphore(1)
  readonly #threads: PartitionThreads
  readonly #reads: PartitionReads
  #committing: Promise<void> | undefined
  /**
   * The changes whose appends are written and whose partitions are being moved to a child. A retry of the commit must not append
   * to these partitions again.
   */
  #moving: FileChanges | undefined
  #isRestored = false
  /** Callers of `ready`. */
  #waiting: { resolve(): void; reject(error: unknown): void }[] = []
  /** Called when the last read and rewrite have ended. */
  #onIdle: (() => void) | undefined
  #isClosed = false

  constructor({
    disk,
    logger,
    directory,
    threads,
    replicas = () => [],
    isKept = async () => true,
  }: PartitionFilesOptions) {
    this.#disk = disk
    this.#logger = logger
    this.#directory = directory
    this.#threads = threads ?? new PartitionThreads()
    this.#files = new PartitionOpenFiles(disk, () => openFilesMax * this.#threads.share)
    this.#indexes = new SegmentIndexes(disk, logger, () => this.#threads.share)
    this.#repairs = new SegmentRepairs(logger, replicas)
    this.#isKept = isKept
    this.#reads = new PartitionReads({
      gate: this.#threads.reads,
      repair: (read, segment, cause) => this.#repair(read, segment, cause),
      ended: () => this.#endIfIdle(),
    })
    this.#stored = new StoredSegments(directory)
    const parts = {
      disk,
      directory,
      files: this.#files,
      indexes: this.#indexes,
      stored: this.#stored,
      reads: this.#reads,
    }
    this.#rewrites = new SegmentRewrites({ ...parts, changes: this.#changes, ended: () => this.#endIfIdle() })
    this.#writes = new PartitionWrites({ ...parts, rewrites: this.#rewrites, threads: this.#threads })
  }

  /** The number of segments in which damage was found since the start. */
  get damagedSegments(): number {
    return this.#repairs.damaged
  }

  /** Counts and logs damage that a transfer has brought. The next read of the segment tries to repair it. */
  noteDamage(path: string, cause: string): void {
    this.#repairs.found(path, cause)
  }

  /**
   * Resolves when the changes are durable. Errors: `disk-full`, after which the caller commits the same changes again;
   * `data-damaged` if the files of restored segments do not fit together; those of the disk.
   */
  async commit(changes: FileChanges): Promise<void> {
    this.#checkOpen()
    assert(this.#committing === undefined, 'commits follow one another')
    assert(this.#isRestored || changes.restored !== undefined, 'the first commit restores the files')
    this.#committing = this.#changes.run(() => this.#commit(changes))
    try {
      await this.#committing
    } catch (error) {
      for (const { reject } of this.#waiting.splice(0)) reject(error)
      throw error
    } finally {
      this.#committing = undefined
    }
  }

  /**
   * Resolves when the files are restored, which the first commit does. Until then nobody knows what they contain, and reads wait
   * too. Errors: that of the commit; `stopped`.
   */
  async ready(): Promise<void> {
    this.#checkOpen()
    if (this.#isRestored) return
    await new Promise<void>((resolve, reject) => this.#waiting.push({ resolve, reject }))
  }

  /** Offset after the last batch that the files contain. Later batches are only in memory. Unknown, and 0, before `ready`. */
  endOffset(partition: PartitionName): number {
    return this.#stored.endOffset(partition)
  }

  /**
   * Returns the offset before which records may be compacted. Read those from the files, even if the originals are still in
   * memory.
   */
  compactedEnd(partition: PartitionName): number {
    return this.#stored.compacted.endOffset(partition)
  }

  /**
   * Returns whole batches, beginning with the one that contains `offset`: that one always, more while they have at most
   * `bytesMax` together. `segments` are those of the partition now. Empty if `offset` is not before `endOffset`.
   * Errors: `offset-out-of-range` if no segment contains it, or the segment is removed meanwhile; `data-damaged`;
   * that of `isKept`.
   */
  read(
    partition: PartitionName,
    segments: readonly Segment[],
    offset: number,
    bytesMax: number,
  ): Promise<readonly Uint8Array[]> {
    return this.#reading(partition, async (reading) => {
      const found: Uint8Array[] = []
      if (offset >= this.endOffset(partition)) return found
      const first = segments.findIndex(({ endOffset }) => endOffset > offset)
      if (first === -1 || offset < present(segments[first], 'it was found').baseOffset) {
        throw outOfRange(partition, `no segment contains offset ${offset}`)
      }
      let bytesLeft = Math.min(bytesMax, readBytesMax)
      for (const segment of segments.slice(first)) {
        const file = this.#stored.fileOf(partition, segment)
        if (file.end === 0 || (found.length > 0 && bytesLeft <= 0)) break
        reading.segment = segment
        reading.segments = segments
        try {
          const read = await this.#readSegment(segment, file, { offset, bytesMax: bytesLeft })
          for (const batch of read.batches) {
            found.push(batch)
            bytesLeft -= batch.length
          }
          if (read.end < file.bytes) break
        } catch (error) {
          // The batches that were read are good. The next read begins at the problem and reports it.
          if (found.length > 0 && isQuorateError(error)) break
          throw error
        }
      }
      return found
    })
  }

  /**
   * Returns the first batch in the files whose maxTimestamp is at least `timestamp`; undefined if there is none. Batches that end
   * before `startOffset` are deleted. Batches from `endOffset` on are only in memory: search them before the call, because a
   * commit may move them meanwhile. Errors: as for `read`.
   */
  find(
    partition: PartitionName,
    segments: readonly Segment[],
    timestamp: number,
    startOffset = 0,
  ): Promise<StoredBatch | undefined> {
    return this.#reading(partition, async (reading) => {
      for (const segment of segments) {
        const { path, end } = this.#stored.fileOf(partition, segment)
        if (segment.maxTimestamp < timestamp || segment.endOffset <= startOffset || end === 0) continue
        reading.segment = segment
        reading.segments = segments
        const found = await this.#files.use(path, false, async (file) => {
          const index = end <= blockBytesMin ? undefined : await this.#indexes.find(file, end)
          const first = index === undefined ? 0 : index.findTimestamp(timestamp, startOffset)
          if (first === undefined) return undefined
          return await findTimestamp(file, { first, end }, { timestamp, startOffset })
        })
        if (found !== undefined) return found
      }
      return undefined
    })
  }

  /** The part of a segment that the files contain. */
  present(partition: PartitionName, segment: Segment): PresentSegment {
    const { end, compacted } = this.#stored.fileOf(partition, segment)
    return compacted === undefined
      ? { bytes: end, cleanEnd: 0 }
      : { bytes: Number.POSITIVE_INFINITY, cleanEnd: compacted.compaction.cleanEnd }
  }

  /**
   * Returns bytes of the file of a segment, for another member. Empty if the file does not have this position yet. If the segment
   * has another file than `part.file`, returns its number and size instead. Error: `offset-out-of-range` if the segment was
   * removed.
   */
  readPart(partition: PartitionName, segment: Segment, part: FilePart): Promise<Uint8Array | OtherFile> {
    return this.#reading(partition, async () => {
      const { path, end, compacted } = this.#stored.fileOf(partition, segment)
      const fileEnd = end + (compacted === undefined ? 0 : compactionBytes)
      const number = compacted?.number ?? 0
      if (part.file !== number) return { file: number, size: fileEnd }
      const size = Math.min(part.bytes, fileEnd - part.position)
      if (size <= 0) return emptyBytes
      return await this.#files.use(path, false, (file) => readUpTo(file, part.position, size))
    })
  }

  // ---- compaction ----

  /** Returns the file of a closed segment. Undefined if the segment may still grow, or is not completely written. */
  closedSegment(partition: PartitionName, segment: Segment): StoredSegment | undefined {
    return this.#stored.closedSegment(partition, segment)
  }

  /** Returns whole batches from a position of the file of a closed segment on, and the position after them. */
  readFile(
    partition: PartitionName,
    segment: Segment,
    stored: StoredSegment,
    position: number,
  ): Promise<{ readonly batches: readonly Uint8Array[]; readonly end: number }> {
    return this.#reading(partition, async (reading) => {
      this.#stored.checkUnchanged(partition, segment, stored)
      reading.segment = segment
      const { path, end } = this.#stored.fileOf(partition, segment)
      const range = { first: position, end, nextOffset: segment.baseOffset, hasGaps: true }
      return await this.#files.use(path, false, (file) =>
        readBatches(file, range, { offset: 0, bytesMax: rewriteBytes }),
      )
    })
  }

  /**
   * Replaces the file of a closed segment by the one that `write` writes. After an error the segment has its old file. Errors:
   * `change-in-progress` during another call; `offset-out-of-range` if the segment is removed meanwhile; `stopped`; those of the
   * disk and of `write`.
   */
  rewrite(
    partition: PartitionName,
    segment: Segment,
    stored: StoredSegment,
    write: (writer: CompactedWriter) => Promise<CompactedFile>,
  ): Promise<void> {
    if (this.#isClosed) return Promise.reject(stoppedError())
    return this.#rewrites.run(partition, segment, stored, write)
  }

  /** Frees the space of a file that the leader has deleted, unless `isWanted` is false by then. Errors: those of the disk. */
  discard(partition: PartitionName, name: string, isWanted: () => boolean): Promise<void> {
    return this.#changes.run(async () => {
      if (isWanted()) await this.#writes.discard(partition, name)
    })
  }

  /** Waits for everything that runs. Later calls are rejected with `stopped`. */
  async close(): Promise<void> {
    this.#isClosed = true
    // The caller of `commit` gets its error.
    await this.#committing?.catch(() => undefined)
    for (const { reject } of this.#waiting.splice(0)) reject(stoppedError())
    if (!this.#reads.isIdle || !this.#rewrites.isIdle) {
      await new Promise<void>((resolve) => {
        this.#onIdle = resolve
      })
    }
    await this.#files.release(this.#directory)
  }

  #checkOpen(): void {
    if (this.#isClosed) throw stoppedError()
  }

  // ---- commits ----

  async #commit(changes: FileChanges): Promise<void> {
    if (this.#moving !== changes) {
      if (changes.restored !== undefined) await this.#restore(changes.restored)
      // Removals come first: a partition that was deleted and appended to again begins with new files.
      await this.#writes.remove(changes.removed)
      await this.#writes.append(changes.appends)
      await this.#indexes.save()
    }
    this.#moving = changes
    const place = { disk: this.#disk, directory: this.#directory, writes: this.#threads.writes }
    for (const part of changes.given ?? []) {
      for (const partition of part.partitions) this.#reads.lostSegments(partition)
      await movePartitions(place, part)
      await this.#writes.remove(part.partitions.map((partition) => ({ partition, segments: undefined })))
    }
    this.#moving = undefined
  }

  async #restore(restored: ReadonlyMap<PartitionName, readonly Segment[]>): Promise<void> {
    this.#isRestored = false
    this.#stored.restores++
    this.#reads.lostSegments()
    this.#rewrites.restored()
    this.#stored.ends.clear()
    this.#stored.discarded.clear()
    await this.#writes.forget(this.#directory)
    const { writes } = this.#threads
    const options = { disk: this.#disk, logger: this.#logger, directory: this.#directory, writes }
    const damaged = (path: string, cause: string): void => this.#repairs.found(path, cause)
    this.#stored.compacted = await restorePartitions({ ...options, damaged }, restored)
    for (const [partition, segments] of restored) {
      const last = segments.at(-1)
      if (last === undefined) continue
      const { baseOffset, bytes, endOffset } = last
      this.#stored.ends.set(partition, { segment: baseOffset, position: bytes, offset: endOffset })
    }
    this.#isRestored = true
    for (const { resolve } of this.#waiting.splice(0)) resolve()
  }

  // ---- reads ----

  #readSegment(
    { baseOffset }: Segment,
    { path, end, compacted }: SegmentFile,
    wanted: { offset: number; bytesMax: number },
  ): Promise<{ batches: Uint8Array[]; end: number }> {
    return this.#files.use(path, false, async (file) => {
      const isAtStart = wanted.offset <= baseOffset || end <= blockBytesMin
      const block = isAtStart
        ? { first: 0, nextOffset: baseOffset }
        : (await this.#indexes.find(file, end)).findOffset(wanted.offset)
      return await readBatches(file, { ...block, end, hasGaps: compacted !== undefined }, wanted)
    })
  }

  async #reading<T>(partition: PartitionName, action: (read: RunningRead) => Promise<T>): Promise<T> {
    if (!this.#isRestored) await this.ready()
    this.#checkOpen()
    return await this.#reads.run(partition, action)
  }

  /** Replaces damaged batches by those of other members. Errors: `data-damaged`, those of the disk. */
  async #repair(read: RunningRead, segment: Segment, cause: QuorateError): Promise<void> {
    const { partition } = read
    const { path, end, compacted } = this.#stored.fileOf(partition, segment)
    const isObsolete = (): boolean => read.hasLostSegments || read.hasMovedSegments
    const damaged: DamagedSegment = {
      partition,
      baseOffset: segment.baseOffset,
      path,
      end,
      replace:
        compacted &&
        ((replicas) =>
          replaceCompacted({ files: this, partition, segment, segments: read.segments }, replicas)),
      read: (position, bytes) =>
        this.#threads.reads.run(() =>
          this.#files.use(path, false, (file) => readUpTo(file, position, bytes)),
        ),
      requireKept: async () => {
        if (!(await this.#isKept(partition, segment.baseOffset)))
          throw outOfRange(partition, 'its segment was removed')
      },
      write: (position, batches) =>
        this.#changes.run(async () => {
          this.#checkOpen()
          if (isObsolete()) return false
          await this.#files.use(path, true, (file) => file.write(position, [batches]))
          return true
        }),
    }
    await this.#repairs.repair(damaged, cause)
    await this.#changes.run(async () => {
      if (isObsolete()) return
      // The index may have been built from the damaged file. The file itself may be new.
      this.#indexes.forget(path)
      await this.#disk.remove(indexPath(path))
      await this.#disk.syncDirectory(partitionPath(this.#directory, partition))
    })
  }

  #endIfIdle(): void {
    if (this.#reads.isIdle && this.#rewrites.isIdle) this.#onIdle?.()
  }
}

function stoppedError(): QuorateError {
  return new QuorateError('stopped', 'the partition files are closed')
}
