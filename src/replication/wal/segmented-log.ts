/**
 * The segmented log: one sequence of bytes, stored in files of bounded size so that old bytes can be removed. It manages the
 * files, their order and their durability. It does not interpret their content.
 *
 * A *segment* is one file, `<sequence, 16 hex digits>.wal`: a header with a *preamble* from the caller, then the content. Appends
 * go to the *newest* segment; all others are *closed*. *Rolling* closes the newest segment and starts the next. The *spare* is
 * the file of the next segment, preallocated in the background.
 *
 * Invariants
 * 1. Before the first append, a segment has its full size in zeros, a durable header and a durable name. A crash before that
 *    leaves `next-segment.tmp`, which the next open removes.
 * 2. Appends run one at a time, and a roll starts after the last one is durable. So a closed segment is durable as a whole, and
 *    damage in it was not caused by a crash.
 * 3. A header contains the header checksum and the content end of the segment before. This reveals a truncated, swapped, missing
 *    or foreign file.
 * 4. Sequence numbers on disk have no gap: segments are removed oldest first, each removal durable before the next.
 * 5. All bytes after the end of the newest segment are zero before an append there is acknowledged.
 * 6. Open descriptors: the newest segment, the spare, and one for each read in progress.
 *
 * Bytes are only overwritten with the same bytes (`rewriteTail`), or after a full disk rejected them. So segments need no
 * generation number: the header checksum, which is unique, identifies the content.
 */

import type { Disk, DiskFile, Logger } from '../../base/io/index.ts'
import {
  assert,
  type ClusterId,
  formatId,
  isQuorateError,
  type NodeId,
  present,
  QuorateError,
} from '../../base/util/index.ts'
import { damaged } from './damage.ts'
import {
  decodeSegmentHeader,
  encodeSegmentHeader,
  type SegmentHeader,
  segmentHeaderPrefixBytes,
  segmentHeaderSize,
} from './segment-header.ts'

export interface SegmentedLogOptions {
  readonly disk: Disk
  readonly logger: Logger
  readonly directory: string
  readonly clusterId: ClusterId
  readonly nodeId: NodeId
  /** Segments grow up to this size. Content that needs more gets a segment of its own size. */
  readonly segmentBytesMax: number
  /** The number of the first segment of a new log. Default: 1. */
  readonly firstSequence?: number
}

/** One file with its content in [start, end). In the newest segment, `end` is the position of the next append. */
export interface Segment {
  readonly sequence: number
  readonly path: string
  readonly start: number
  readonly end: number
  /** Size of the whole file. */
  readonly size: number
  /** Checksum of the header. It is unique, so it identifies the records of this segment. */
  readonly checksum: number
}

export interface SegmentedLog {
  /** The number of syncs that the creation of segments has waited for. */
  readonly rollSyncCount: number
  /** This open created the log: there is nothing to recover. */
  readonly isNew: boolean
  /** Oldest first; at least one. */
  readonly segments: readonly Segment[]
  readonly newest: Segment
  /** Size of all segments on disk. */
  readonly bytes: number
  /** Bytes that fit into the newest segment before a roll. */
  readonly freeBytes: number
  /** Reads the preamble that `roll` was given for this segment. */
  readPreamble(segment: Segment): Promise<Uint8Array>
  /** Opens a segment for reading. The caller closes it. Error `file-not-found` if the segment was removed. */
  openReader(segment: Segment): Promise<DiskFile>
  /**
   * Ends the recovery of the newest segment: durably writes [durableEnd, end) again and zeros to [end, dirtyEnd). Appends
   * continue at `end`.
   */
  rewriteTail(places: { durableEnd: number; end: number; dirtyEnd: number }): Promise<void>
  /**
   * Makes one durable write at the end of the newest segment. Error `disk-full`: nothing was appended, and the next append first
   * overwrites the remains with zeros. Any other error is final.
   */
  append(parts: readonly Uint8Array[], size: number): Promise<void>
  /** Closes the newest segment and starts one with space for `contentBytesMin`. Error `disk-full`: nothing changed. */
  roll(preamble: Uint8Array, contentBytesMin: number): Promise<void>
  /** Removes the segments before `sequence` in the background, oldest first. Never removes the newest. */
  removeBefore(sequence: number): void
  /** Waits for removals and for the spare, then closes the files. */
  close(): Promise<void>
}

/** The next segment has this name until its header is durable. */
const unfinishedName = 'next-segment.tmp'
export const segmentName: RegExp = /^([0-9a-f]{16})\.wal$/
/** Headers and records store positions in 32 bits. */
const segmentSizeLimit = 2 ** 31
const chunkBytes = 1024 * 1024
/** The open waits for the first segment, so it is small. Each further one is created in the background and can be larger. */
const firstSegmentBytesMax = 1024 * 1024
const segmentGrowth = 4
/** A segment takes at most this share of the free space, so that a nearly full disk can still log a deletion. */
const freeShareMax = 1 / 4

const zeros: Uint8Array = new Uint8Array(64 * 1024)

/**
 * Opens the log in `directory`, which must exist, and creates the first segment if there is none.
 * Errors: `data-damaged`, `data-wrong-cluster`, `format-unsupported`, and those of the disk.
 */
export async function openSegmentedLog(options: SegmentedLogOptions): Promise<SegmentedLog> {
  const { disk, directory } = options
  assert(
    options.segmentBytesMax >= 512 && options.segmentBytesMax <= segmentSizeLimit,
    'a segment has 512 B to 2 GiB',
  )
  await disk.remove(`${directory}/${unfinishedName}`)
  const names = (await disk.list(directory)).filter((name) => segmentName.test(name))
  const segments: MutableSegment[] = []
  for (const name of names) await readSegment(options, name, segments)
  // After a crash a name may exist only in the cache. Make all names durable before building on them.
  await disk.syncDirectory(directory)
  const log = new FileSegmentedLog(options, segments)
  if (log.isNew) await log.createFirst()
  else await log.openNewest()
  return log
}

/** The preallocated file of a segment that has no header yet. */
interface Unfinished {
  readonly file: DiskFile
  readonly size: number
}

interface MutableSegment extends Segment {
  end: number
}

/** Checks the header of a segment against its file name and the segment before it, and adds it to `segments`. */
async function readSegment(
  options: SegmentedLogOptions,
  name: string,
  segments: MutableSegment[],
): Promise<void> {
  const path = `${options.directory}/${name}`
  const file = await options.disk.open(path, { create: false })
  try {
    const size = await file.size()
    const { header, checksum, start } = await readHeader(file, size)
    checkIdentity(options, header, path)
    const previous = segments.at(-1)
    const whole = { first: 0, end: start }
    if (name !== nameOf(header.sequence))
      throw damaged(path, whole, 'the file has the name of another segment')
    if (previous !== undefined) {
      if (header.sequence !== previous.sequence + 1) {
        throw damaged(path, whole, `the segment before it, ${nameOf(header.sequence - 1)}, is missing`)
      }
      if (header.previousChecksum !== previous.checksum) {
        throw damaged(
          previous.path,
          { first: 0, end: previous.start },
          'the next segment does not belong to this one',
        )
      }
      if (header.previousEnd < previous.start || header.previousEnd > previous.size) {
        throw damaged(
          previous.path,
          { first: previous.size, end: header.previousEnd },
          'the file is too short',
        )
      }
      previous.end = header.previousEnd
    }
    segments.push({ sequence: header.sequence, path, start, end: start, size, checksum })
  } finally {
    await file.close()
  }
}

export async function readHeader(
  file: DiskFile,
  fileSize: number,
): Promise<{ header: SegmentHeader; checksum: number; start: number }> {
  const prefix = new Uint8Array(Math.min(fileSize, segmentHeaderPrefixBytes))
  await file.read(0, prefix)
  const size = segmentHeaderSize(prefix)
  if (size !== undefined && size <= fileSize) {
    const bytes = new Uint8Array(size)
    await file.read(0, bytes)
    const decoded = decodeSegmentHeader(bytes)
    if (decoded !== undefined) return { ...decoded, start: size }
  }
  // The header was durable before the file got its name, so this is not the result of a crash.
  throw damaged(
    file.path,
    { first: 0, end: size ?? segmentHeaderPrefixBytes },
    'the segment header is damaged',
  )
}

export function checkIdentity(options: SegmentedLogOptions, header: SegmentHeader, path: string): void {
  if (header.clusterId === options.clusterId && header.nodeId === options.nodeId) return
  throw new QuorateError(
    'data-wrong-cluster',
    `${path} belongs to cluster ${formatId(header.clusterId)}, node ${formatId(header.nodeId)}; this is cluster ` +
      `${formatId(options.clusterId)}, node ${formatId(options.nodeId)}`,
  )
}

export function nameOf(sequence: number): string {
  return `${sequence.toString(16).padStart(16, '0')}.wal`
}

class FileSegmentedLog implements SegmentedLog {
  rollSyncCount = 0
  readonly isNew: boolean
  readonly #options: SegmentedLogOptions
  readonly #disk: Disk
  readonly #segments: MutableSegment[]
  #file: DiskFile | undefined
  #bytes = 0
  /** After an append failed on a full disk: the end of the bytes that it may have left. Otherwise 0. */
  #dirtyEnd = 0
  /** The file of the next segment. Created when the newest segment is half full. */
  #spare: Promise<Unfinished | Error> | undefined
  #removals: Promise<void> = Promise.resolve()
  #hasRemovalFailed = false

  constructor(options: SegmentedLogOptions, segments: MutableSegment[]) {
    this.#options = options
    this.#disk = options.disk
    this.#segments = segments
    this.isNew = segments.length === 0
    for (const segment of segments) this.#bytes += segment.size
  }

  get segments(): readonly Segment[] {
    return this.#segments
  }

  get newest(): Segment {
    return this.#newest()
  }

  get bytes(): number {
    return this.#bytes
  }

  get freeBytes(): number {
    return this.#newest().size - this.#newest().end
  }

  async createFirst(): Promise<void> {
    const { firstSequence: sequence = 1 } = this.#options
    const place = { sequence, previousChecksum: 0, previousEnd: 0, preamble: new Uint8Array(0) }
    const usualSize = Math.min(this.#options.segmentBytesMax, firstSegmentBytesMax)
    await this.#create(place, { usualSize, contentBytesMin: 0 })
  }

  async openNewest(): Promise<void> {
    this.#file = await this.#disk.open(this.#newest().path, { create: false, durableWrites: true })
  }

  async readPreamble(segment: Segment): Promise<Uint8Array> {
    const file = await this.openReader(segment)
    try {
      return (await readHeader(file, segment.size)).header.preamble
    } finally {
      await file.close()
    }
  }

  openReader(segment: Segment): Promise<DiskFile> {
    return this.#disk.open(segment.path, { create: false })
  }

  async rewriteTail(places: { durableEnd: number; end: number; dirtyEnd: number }): Promise<void> {
    const { durableEnd, end, dirtyEnd } = places
    const segment = this.#newest()
    assert(
      segment.start <= durableEnd && durableEnd <= end && end <= segment.size,
      'durableEnd, end and dirtyEnd are in order',
    )
    const file = this.#writable()
    const chunk = new Uint8Array(Math.min(chunkBytes, end - durableEnd))
    for (let position = durableEnd; position < end; position += chunk.length) {
      const part = chunk.subarray(0, Math.min(chunk.length, end - position))
      const count = await file.read(position, part)
      assert(count === part.length, 'bytes that recovery has read can be read again')
      await file.write(position, [part])
    }
    await this.#zero(end, dirtyEnd)
    segment.end = end
  }

  async append(parts: readonly Uint8Array[], size: number): Promise<void> {
    const segment = this.#newest()
    assert(size <= this.freeBytes, 'an append fits into the segment')
    const position = segment.end
    if (this.#dirtyEnd > position) await this.#zero(position, this.#dirtyEnd)
    this.#dirtyEnd = position + size
    await this.#writable().write(position, parts)
    this.#dirtyEnd = 0
    segment.end = position + size
    if (this.#spare === undefined && 2 * segment.end > segment.size) this.#spare = this.#prepareSpare()
  }

  async roll(preamble: Uint8Array, contentBytesMin: number): Promise<void> {
    const previous = this.#newest()
    const place = {
      sequence: previous.sequence + 1,
      previousChecksum: previous.checksum,
      previousEnd: previous.end,
    }
    await this.#create({ ...place, preamble }, { usualSize: this.#nextSize(), contentBytesMin })
  }

  removeBefore(sequence: number): void {
    while (this.#segments.length > 1) {
      const oldest = present(this.#segments[0], 'there is an oldest segment')
      if (oldest.sequence >= sequence) return
      this.#segments.shift()
      this.#bytes -= oldest.size
      this.#removals = this.#removals.then(() => this.#remove(oldest))
    }
  }

  async close(): Promise<void> {
    await this.#removals
    const spare = await this.#spare
    this.#spare = undefined
    if (spare !== undefined && !(spare instanceof Error)) await spare.file.close()
    await this.#file?.close()
    this.#file = undefined
  }

  #newest(): MutableSegment {
    return present(this.#segments.at(-1), 'an open log has a segment')
  }

  #nextSize(): number {
    return Math.min(this.#options.segmentBytesMax, segmentGrowth * this.#newest().size)
  }

  #writable(): DiskFile {
    return present(this.#file, 'the newest segment is open')
  }

  /**
   * Makes the header durable before the rename, and the name durable before the first append. A crash in between leaves an
   * unfinished file, which the next open removes.
   */
  async #create(
    place: Omit<SegmentHeader, 'clusterId' | 'nodeId'>,
    sizes: { readonly usualSize: number; readonly contentBytesMin: number },
  ): Promise<void> {
    const { clusterId, nodeId, directory } = this.#options
    const { bytes: header, checksum } = encodeSegmentHeader({ clusterId, nodeId, ...place })
    const sizeMin = header.length + sizes.contentBytesMin
    assert(sizeMin <= segmentSizeLimit, 'a segment has at most 2 GiB')
    const { file, size } = await this.#takeSpare(sizes.usualSize, sizeMin)
    this.rollSyncCount++
    const path = `${directory}/${nameOf(place.sequence)}`
    try {
      await file.write(0, [header])
      this.rollSyncCount++
      await this.#disk.rename(`${directory}/${unfinishedName}`, path)
    } catch (error) {
      await this.#discardUnfinished(file)
      throw error
    }
    try {
      await this.#disk.syncDirectory(directory)
    } catch (error) {
      // The name may or may not be durable, so even `disk-full` is fatal here.
      throw new QuorateError('disk-failed', `${directory} could not be synced`, { cause: error })
    }
    this.rollSyncCount++
    await this.#file?.close()
    this.#file = file
    this.#dirtyEnd = 0
    const start = header.length
    this.#segments.push({ sequence: place.sequence, path, start, end: start, size, checksum })
    this.#bytes += size
  }

  async #takeSpare(usualSize: number, sizeMin: number): Promise<Unfinished> {
    const spare = await this.#spare
    this.#spare = undefined
    if (spare instanceof Error && !isQuorateError(spare, 'disk-full')) throw spare
    // The spare failed on a full disk. There may be space by now.
    if (spare === undefined || spare instanceof Error) return this.#createUnfinished(usualSize, sizeMin)
    if (sizeMin <= spare.size) return spare
    await this.#preallocate(spare.file, sizeMin)
    return { file: spare.file, size: sizeMin }
  }

  async #prepareSpare(): Promise<Unfinished | Error> {
    try {
      return await this.#createUnfinished(this.#nextSize(), 0)
    } catch (error) {
      if (!(error instanceof Error)) throw error
      this.#options.logger.log('warn', 'segment-spare-failed', { error: error.message })
      return error
    }
  }

  async #createUnfinished(usualSize: number, sizeMin: number): Promise<Unfinished> {
    const size = Math.max(await this.#fitting(usualSize), sizeMin)
    const path = `${this.#options.directory}/${unfinishedName}`
    const file = await this.#disk.open(path, { create: true, durableWrites: true })
    await this.#preallocate(file, size)
    return { file, size }
  }

  async #fitting(size: number): Promise<number> {
    if (size <= firstSegmentBytesMax) return size
    // If the free space is unknown, the full size is tried. A full disk then refuses the writes.
    const freeBytes = await this.#disk
      .freeBytes(this.#options.directory)
      .catch(() => Number.POSITIVE_INFINITY)
    const chunks = Math.max(Math.floor((freeShareMax * freeBytes) / chunkBytes), 1)
    return Math.min(size, chunks * chunkBytes)
  }

  async #preallocate(file: DiskFile, size: number): Promise<void> {
    try {
      await file.preallocate(size)
    } catch (error) {
      await this.#discardUnfinished(file)
      throw error
    }
  }

  /** Closes and removes the unfinished file to free its space. */
  async #discardUnfinished(file: DiskFile): Promise<void> {
    await file.close()
    await this.#disk.remove(`${this.#options.directory}/${unfinishedName}`)
  }

  async #zero(first: number, end: number): Promise<void> {
    for (let position = first; position < end;) {
      const parts: Uint8Array[] = []
      const chunkEnd = Math.min(end, position + chunkBytes)
      for (let at = position; at < chunkEnd; at += zeros.length) {
        parts.push(zeros.subarray(0, Math.min(zeros.length, chunkEnd - at)))
      }
      await this.#writable().write(position, parts)
      position = chunkEnd
    }
  }

  /**
   * Makes each removal durable before the next one starts, so that the remaining segments have no gap. A failed removal only
   * costs space; the next open tries again.
   */
  async #remove(segment: Segment): Promise<void> {
    if (this.#hasRemovalFailed) return
    try {
      await this.#disk.remove(segment.path)
      await this.#disk.syncDirectory(this.#options.directory)
    } catch (error) {
      this.#hasRemovalFailed = true
      this.#options.logger.log('error', 'segment-removal-failed', {
        path: segment.path,
        error: error instanceof Error ? error.message : String(error),
      })
    }
  }
}
