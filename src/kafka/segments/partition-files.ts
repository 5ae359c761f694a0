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
import {
  assert,
  concatBytes,
  emptyBytes,
  isQuorateError,
  present,
  QuorateError,
} from '../../base/util/index.ts'
import type { FileChanges, PartitionName, Segment, SegmentAppend } from '../state/index.ts'
import { CompactedFiles } from './compacted-files.ts'
import { replaceCompacted } from './compacted-repair.ts'
import { compactionBytes, type StoredSegment } from './compacted-segment.ts'
import { type CompactedFile, CompactedWriter } from './compacted-writer.ts'
import { movePartitions } from './partition-moves.ts'
import { PartitionOpenFiles } from './partition-open-files.ts'
import { PartitionGate, PartitionThreads } from './partition-parallel.ts'
import { compactedPath, indexPath, partitionPath, segmentPath, unfinishedPath } from './partition-paths.ts'
import { outOfRange, PartitionReads, type RunningRead } from './partition-reads.ts'
import { restorePartitions } from './partition-restore.ts'
import type { FilePart, OtherFile, PresentSegment } from './partition-transfer.ts'
import { readUpTo, type StoredBatch, splitWrites, storedBatchOf } from './segment-batches.ts'
import { blockBytesMin } from './segment-index.ts'
import { SegmentIndexes } from './segment-indexes.ts'
import { findTimestamp, readBatches } from './segment-reads.ts'
import { type DamagedSegment, type FindReplicas, SegmentRepairs } from './segment-repair.ts'

const openFilesMax = 200
/** A read returns no more than this. So it blocks the event loop only briefly, also if the batches are tiny. */
const readBytesMax = 4 * 1024 * 1024
/** Compaction reads this much at a time. */
const rewriteBytes = 1024 * 1024
/** The system takes 1,024 parts at a time, and makes each time durable. */
const writePartsMax = 1_000

export interface PartitionFilesOptions {
  readonly disk: Disk
  readonly logger: Logger
  readonly directory: string
  /** Shared with the files of other partition groups. Default: threads of their own. */
  readonly threads?: PartitionThreads
  /** Default: there are none. */
  readonly replicas?: FindReplicas
  /** Whether the state has this segment once all committed entries are applied. Error `no-leader`. Default: it has. */
  readonly isKept?: (partition: PartitionName, baseOffset: number) => Promise<boolean>
}

/** The end of the files of a partition. */
interface FilesEnd {
  /** Base offset of the last segment. */
  readonly segment: number
  /** Size of the last segment. */
  readonly position: number
  /** The offset of the next batch. */
  readonly offset: number
}

interface RunningRewrite {
  readonly partition: PartitionName
  readonly baseOffset: number
  /** The segment was removed meanwhile, or all files were restored. */
  isObsolete: boolean
}

interface SegmentFile {
  readonly path: string
  /** The end of the readable bytes. */
  readonly end: number
  /** Size of the batches when all are written. */
  readonly bytes: number
  /** Undefined: it has everything that was appended. */
  readonly compacted: CompactedFile | undefined
}

export class PartitionFiles {
  readonly #disk: Disk
  readonly #logger: Logger
  readonly #directory: string
  readonly #files: PartitionOpenFiles
  readonly #indexes: SegmentIndexes
  readonly #repairs: SegmentRepairs
  readonly #isKept: NonNullable<PartitionFilesOptions['isKept']>
  readonly #ends = new Map<PartitionName, FilesEnd>()
  #compacted = new CompactedFiles()
  /** Changes of names follow one another. */
  readonly #changes = new PartitionGate(1)
  #rewrite: RunningRewrite | undefined
  readonly #threads: PartitionThreads
  readonly #reads: PartitionReads
  #committing: Promise<void> | undefined
  /** These changes are written, and their partitions may have left. A retry must not append to them again. */
  #moving: FileChanges | undefined
  #isRestored = false
  #restores = 0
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
  }

  /** Segments in which damage was found since the start. */
  get damagedSegments(): number {
    return this.#repairs.damaged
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
    return this.#ends.get(partition)?.offset ?? 0
  }

  /** Records before this offset are partly compacted. Read them here, although the originals may still be in memory. */
  compactedEnd(partition: PartitionName): number {
    return this.#compacted.endOffset(partition)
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
        const file = this.#fileOf(partition, segment)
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
        const { path, end } = this.#fileOf(partition, segment)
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
    const { end, compacted } = this.#fileOf(partition, segment)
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
      const { path, end, compacted } = this.#fileOf(partition, segment)
      const fileEnd = end + (compacted === undefined ? 0 : compactionBytes)
      const number = compacted?.number ?? 0
      if (part.file !== number) return { file: number, size: fileEnd }
      const size = Math.min(part.bytes, fileEnd - part.position)
      if (size <= 0) return emptyBytes
      return await this.#files.use(path, false, (file) => readUpTo(file, part.position, size))
    })
  }

  // ---- compaction ----

  /** Undefined if the segment may still grow, or if the files do not have all of it. */
  closedSegment(partition: PartitionName, segment: Segment): StoredSegment | undefined {
    const end = this.#ends.get(partition)
    if (end === undefined || segment.baseOffset >= end.segment) return undefined
    const { bytes, compacted } = this.#fileOf(partition, segment)
    const file = compacted?.number ?? 0
    return { file, restores: this.#restores, bytes, compaction: compacted?.compaction }
  }

  /** Error `offset-out-of-range` if the segment was removed, or may have another content since a restore. */
  #checkStored(partition: PartitionName, segment: Segment, stored: StoredSegment): void {
    const now = this.closedSegment(partition, segment)
    if (now?.file !== stored.file || now.restores !== stored.restores)
      throw outOfRange(partition, 'its segment was removed or replaced')
  }

  /** Returns whole batches from a position of the file of a closed segment on, and the position after them. */
  readFile(
    partition: PartitionName,
    segment: Segment,
    stored: StoredSegment,
    position: number,
  ): Promise<{ readonly batches: readonly Uint8Array[]; readonly end: number }> {
    return this.#reading(partition, async (reading) => {
      this.#checkStored(partition, segment, stored)
      reading.segment = segment
      const { path, end } = this.#fileOf(partition, segment)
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
  async rewrite(
    partition: PartitionName,
    segment: Segment,
    stored: StoredSegment,
    write: (writer: CompactedWriter) => Promise<CompactedFile>,
  ): Promise<void> {
    this.#checkOpen()
    if (this.#rewrite !== undefined)
      throw new QuorateError('change-in-progress', 'another segment is being rewritten')
    this.#checkStored(partition, segment, stored)
    const rewrite = { partition, baseOffset: segment.baseOffset, isObsolete: false }
    const unfinished = unfinishedPath(this.#directory, partition)
    this.#rewrite = rewrite
    try {
      const file = await this.#change(rewrite, async () => {
        await this.#disk.remove(unfinished)
        return await this.#disk.open(unfinished, { create: true, durableWrites: true })
      })
      try {
        const writer = new CompactedWriter(file)
        const compacted = await write(writer).finally(() => file.close())
        await this.#change(rewrite, () => this.#replace(partition, segment, writer, compacted))
      } catch (error) {
        // It may be large, and the disk full.
        await this.#changes.run(() => this.#disk.remove(unfinished)).catch(() => undefined)
        throw error
      }
    } finally {
      this.#rewrite = undefined
      this.#endIfIdle()
    }
  }

  /** Runs a step that changes names, unless the segment is gone. */
  #change<T>(rewrite: RunningRewrite, action: () => Promise<T>): Promise<T> {
    return this.#changes.run(async () => {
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
    const original = segmentPath(this.#directory, partition, segment.baseOffset)
    const { path: before } = this.#fileOf(partition, segment)
    const path = compactedPath(original, compacted.number)
    await this.#disk.rename(unfinishedPath(this.#directory, partition), path)
    await this.#disk.syncDirectory(partitionPath(this.#directory, partition))
    this.#compacted.set(partition, compacted)
    this.#indexes.replace(before, path, index)
    this.#reads.movedSegment(partition)
    await this.#files.release(before)
    if (path === before) return
    await this.#disk.remove(before)
    await this.#disk.remove(indexPath(before))
  }

  /** Waits for everything that runs. Later calls are rejected with `stopped`. */
  async close(): Promise<void> {
    this.#isClosed = true
    // The caller of `commit` gets its error.
    await this.#committing?.catch(() => undefined)
    for (const { reject } of this.#waiting.splice(0)) reject(stoppedError())
    if (!this.#reads.isIdle || this.#rewrite !== undefined) {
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
      await this.#remove(changes.removed)
      await this.#append(changes.appends)
      await this.#indexes.save()
    }
    this.#moving = changes
    const place = { disk: this.#disk, directory: this.#directory, writes: this.#threads.writes }
    for (const part of changes.given ?? []) {
      for (const partition of part.partitions) this.#reads.lostSegments(partition)
      await movePartitions(place, part)
      await this.#remove(part.partitions.map((partition) => ({ partition, segments: undefined })))
    }
    this.#moving = undefined
  }

  async #restore(restored: ReadonlyMap<PartitionName, readonly Segment[]>): Promise<void> {
    this.#isRestored = false
    this.#restores++
    this.#reads.lostSegments()
    if (this.#rewrite !== undefined) this.#rewrite.isObsolete = true
    this.#ends.clear()
    await this.#forget(this.#directory)
    const { writes } = this.#threads
    const options = { disk: this.#disk, logger: this.#logger, directory: this.#directory, writes }
    const damaged = (path: string, cause: string): void => this.#repairs.found(path, cause)
    this.#compacted = await restorePartitions({ ...options, damaged }, restored)
    for (const [partition, segments] of restored) {
      const last = segments.at(-1)
      if (last === undefined) continue
      const { baseOffset, bytes, endOffset } = last
      this.#ends.set(partition, { segment: baseOffset, position: bytes, offset: endOffset })
    }
    this.#isRestored = true
    for (const { resolve } of this.#waiting.splice(0)) resolve()
  }

  async #remove(removed: FileChanges['removed']): Promise<void> {
    if (removed.length === 0) return
    for (const { partition } of removed) this.#reads.lostSegments(partition)
    await this.#threads.writes.forEach(removed, async ({ partition, segments }) => {
      const directory = partitionPath(this.#directory, partition)
      const rewrite = this.#rewrite
      if (rewrite?.partition === partition)
        rewrite.isObsolete ||= segments?.includes(rewrite.baseOffset) !== false
      if (segments === undefined) {
        this.#ends.delete(partition)
        await this.#forget(`${directory}/`)
        await this.#disk.removeTree(directory)
        this.#compacted.deletePartition(partition)
        return
      }
      for (const baseOffset of segments) {
        const original = segmentPath(this.#directory, partition, baseOffset)
        const compacted = this.#compacted.get(partition, baseOffset)
        const path = compacted === undefined ? original : compactedPath(original, compacted.number)
        await this.#forget(path)
        await this.#disk.remove(path)
        await this.#disk.remove(indexPath(path))
        this.#compacted.delete(partition, baseOffset)
      }
      // A partition that never reached the files has no directory.
      if (this.#ends.has(partition)) await this.#disk.syncDirectory(directory)
    })
    await this.#disk.syncDirectory(this.#directory)
  }

  async #forget(pathStart: string): Promise<void> {
    this.#indexes.forget(pathStart)
    await this.#files.release(pathStart)
  }

  async #append(appends: readonly SegmentAppend[]): Promise<void> {
    const partitions = new Map<PartitionName, SegmentAppend[]>()
    for (const append of appends) {
      const others = partitions.get(append.partition)
      if (others === undefined) partitions.set(append.partition, [append])
      else others.push(append)
    }
    const hasNewPartitions = [...partitions.keys()].some((partition) => !this.#ends.has(partition))
    await this.#threads.writes.forEach(partitions, ([partition, parts]) => this.#appendTo(partition, parts))
    // Each new directory was synced, unless a commit that found the disk full had created it.
    if (hasNewPartitions) await this.#disk.syncDirectory(this.#directory)
  }

  async #appendTo(partition: PartitionName, appends: readonly SegmentAppend[]): Promise<void> {
    const directory = partitionPath(this.#directory, partition)
    if (!this.#ends.has(partition)) await this.#disk.makeDirectory(directory)
    for (const { segment, position, batches } of appends) {
      const path = segmentPath(this.#directory, partition, segment)
      if (this.#compacted.get(partition, segment) !== undefined) {
        // The segment was compacted after the snapshot, and the log is applied again.
        this.#written(partition, { segment, position, batches })
        continue
      }
      await this.#files.use(path, position === 0, async (file) => {
        let end = position
        for (const part of splitWrites(batches)) {
          await file.write(end, part.length > writePartsMax ? [concatBytes(part)] : part)
          end = this.#written(partition, { segment, position: end, batches: part })
        }
      })
    }
    if (appends.some(({ position }) => position === 0)) await this.#disk.syncDirectory(directory)
  }

  /** Returns the end of the batches. */
  #written(partition: PartitionName, append: Omit<SegmentAppend, 'partition'>): number {
    const { segment, position, batches } = append
    const stored = batches.map(storedBatchOf)
    let end = position
    for (const { size } of stored) end += size
    if (this.#compacted.get(partition, segment) === undefined)
      this.#indexes.add(segmentPath(this.#directory, partition, segment), position, stored)
    const before = this.#ends.get(partition)
    if (before !== undefined && segment > before.segment) {
      this.#indexes.sealed(segmentPath(this.#directory, partition, before.segment))
    }
    const offset = (stored.at(-1)?.lastOffset ?? segment - 1) + 1
    // A commit after a full disk retries writes that had ended.
    if (offset > this.endOffset(partition)) this.#ends.set(partition, { segment, position: end, offset })
    return end
  }

  // ---- reads ----

  #fileOf(partition: PartitionName, segment: Segment): SegmentFile {
    const path = segmentPath(this.#directory, partition, segment.baseOffset)
    const compacted = this.#compacted.get(partition, segment.baseOffset)
    if (compacted !== undefined) {
      const { bytes } = compacted.compaction
      return { path: compactedPath(path, compacted.number), end: bytes, bytes, compacted }
    }
    const last = this.#ends.get(partition)
    const { baseOffset, bytes } = segment
    let end = bytes
    if (last === undefined || baseOffset > last.segment) end = 0
    else if (baseOffset === last.segment) end = Math.min(bytes, last.position)
    return { path, end, bytes, compacted }
  }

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
    const { path, end, compacted } = this.#fileOf(partition, segment)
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
    if (this.#reads.isIdle && this.#rewrite === undefined) this.#onIdle?.()
  }
}

function stoppedError(): QuorateError {
  return new QuorateError('stopped', 'the partition files are closed')
}
