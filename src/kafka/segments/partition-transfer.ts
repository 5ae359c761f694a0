import type { Disk, DiskFile } from '../../base/io/index.ts'
import { forEachParallel } from '../../base/queues/index.ts'
import {
  ByteReader,
  ByteWriter,
  concatBytes,
  crc32c,
  emptyBytes,
  isQuorateError,
  QuorateError,
  utf8Decode,
  utf8Encode,
} from '../../base/util/index.ts'
import type { PartitionName, Segment } from '../state/index.ts'
import { compactionBytes, decodeCompaction, fileNumberOf } from './compacted-segment.ts'
import {
  compactedPath,
  deletedName,
  fetchedPath,
  parseCompactedName,
  partitionPath,
  segmentPath,
} from './partition-paths.ts'
import { damagedAt, readUpTo, storedBatchAt } from './segment-batches.ts'
import {
  type FindReplicas,
  type ReadSegment,
  readGood,
  readGoodCopy,
  type SegmentPlace,
  type SegmentReplica,
} from './segment-repair.ts'

/**
 * Copies partition files from the leader of a partition group to a member that received a snapshot. All members append the
 * same bytes to the same segments, so the member requests only what it lacks at the end of each.
 *
 *   request  = u8 version | u53 last entry of the snapshot | sized partition name | u53 base offset of the segment |
 *              u53 file number | u53 position | u32 bytes
 *   response = u8 status | bytes, or u53 file number | u53 size
 *
 * Each member compacts for itself, so the leader may have a compacted file. The member then gets all of that file. It must not
 * combine any two files: if a tombstone is missing in one, the value that it deleted must be missing in all earlier ones.
 * Otherwise the value would return. The files of one member always fit together, and files are only ever compacted further. So
 * the member begins with the newest segment, and takes an earlier one of its own only if that was compacted as far as the newer
 * ones need.
 *
 * The leader does not check what it sends, so the member does. Batches that are damaged there come from other replicas. The
 * member waits a limited time for one that does not respond, because the group may need this member for its majority.
 *
 * The leader may delete a segment meanwhile. Then the member notes that, and keeps the files that it has: its own state may still
 * append to them. When the snapshot is installed, they are deleted.
 */
const requestVersion = 1
const status = {
  /** The response has at least one byte from the requested position on. */
  bytes: 0,
  /** The segment was deleted after the snapshot. The log after the snapshot says so, too. */
  deleted: 1,
  /** The leader has not applied these records yet, or has not written them to its files. */
  later: 2,
  /** The segment is in another file than the requested one. The response has the number and the size of that file. */
  otherFile: 3,
} as const

/** A response has at most this many bytes, like a part of a snapshot. */
const partBytes = 256 * 1024
const partsParallelMax = 8
/** The attempts to fetch one partition. Each change of the leader makes at most one of them fail. */
const attemptsMax = 10
/** How long a member waits for absent replicas that may have what is damaged on the leader. */
const copyWaitMsMax = 60_000

/** Bytes of a file that another member wants. */
export interface FilePart {
  /** Number of a compacted file. 0: the segment as it was appended. */
  readonly file: number
  readonly position: number
  readonly bytes: number
}

export interface SegmentPart extends FilePart {
  /** The snapshot that refers to the segment contains the entries up to this one. */
  readonly snapshotIndex: number
  readonly partition: PartitionName
  readonly baseOffset: number
}

/** The file that the leader has, with its size. Number 0: the segment as it was appended. */
export interface OtherFile {
  readonly file: number
  readonly size: number
}

/**
 * The outcome of a copy: true if it is done, false if the leader's file does not fit those fetched so far, or else what the
 * leader has instead of the requested file.
 */
type Copied = boolean | 'deleted' | OtherFile

/** The state and the files of the leader. */
export interface PartSource {
  appliedIndex(): number
  segments(partition: PartitionName): readonly Segment[]
  readonly files: {
    readPart(partition: PartitionName, segment: Segment, part: FilePart): Promise<Uint8Array | OtherFile>
  }
}

/**
 * Answers a request for a part, on the leader. A new leader answers before it is ready, because it may need the requesting member
 * to commit its first entry. It reports a missing segment as deleted only if it has applied everything that the snapshot
 * contains.
 */
export async function servePart(request: Uint8Array, source: PartSource): Promise<Uint8Array> {
  const part = decodePart(request)
  const { snapshotIndex, partition, baseOffset } = part
  const find = (): Segment | undefined =>
    source.segments(partition).find((one) => one.baseOffset === baseOffset)
  const segment = find()
  try {
    if (segment !== undefined) return encodeResponse(await source.files.readPart(partition, segment, part))
  } catch (error) {
    if (!isQuorateError(error, 'offset-out-of-range')) throw error
    // The file is also missing while this member restores its own files.
    if (find() !== undefined) return Uint8Array.of(status.later)
  }
  return Uint8Array.of(source.appliedIndex() < snapshotIndex ? status.later : status.deleted)
}

function encodeResponse(response: Uint8Array | OtherFile): Uint8Array {
  if (response instanceof Uint8Array)
    return response.length === 0
      ? Uint8Array.of(status.later)
      : concatBytes([Uint8Array.of(status.bytes), response])
  const writer = new ByteWriter(17)
  writer.u8(status.otherFile)
  writer.u53(response.file)
  writer.u53(response.size)
  return writer.copy()
}

function decodeOtherFile(response: Uint8Array): OtherFile {
  const reader = new ByteReader(response, 1)
  return { file: reader.u53(), size: reader.u53() }
}

/** The part of a segment that a replica has. */
export interface PresentSegment {
  /**
   * How many bytes of the uncompacted segment the replica has. Infinite if it has a compacted file, which replaces all of them.
   */
  readonly bytes: number
  /** The offset up to which the segment is clean, as in `Compaction`. 0: it has every record. */
  readonly cleanEnd: number
}

/**
 * The uncompacted segments that were fetched from the first byte to the last. They are the same on all members, so the next
 * attempt skips them, also if it is for another snapshot. Call `clear` when the state of this member changes its files.
 */
export class FetchedSegments {
  /** When the wait for absent replicas ends. It holds for all segments and attempts, until a good copy arrives. */
  copyDeadlineMs: number | undefined
  readonly #bytes = new Map<string, number>()

  add(partition: PartitionName, { baseOffset, bytes }: Segment): void {
    this.#bytes.set(`${partition} ${baseOffset}`, bytes)
  }

  has(partition: PartitionName, { baseOffset, bytes }: Segment): boolean {
    return (this.#bytes.get(`${partition} ${baseOffset}`) ?? -1) >= bytes
  }

  clear(): void {
    this.#bytes.clear()
    this.copyDeadlineMs = undefined
  }
}

/** The files of a segment on another member, which `ask` reaches. */
export function replicaOf(
  ask: (request: Uint8Array) => Promise<Uint8Array>,
  partition: PartitionName,
  baseOffset: number,
): SegmentReplica {
  const requestPart = (part: FilePart): Promise<Uint8Array> =>
    ask(encodePart({ snapshotIndex: 0, partition, baseOffset, ...part }))
  const readFile =
    (file: number): ReadSegment =>
    async (position, bytes) => {
      const response = await requestPart({ file, position, bytes })
      return response[0] === status.bytes ? response.subarray(1) : emptyBytes
    }
  return {
    read: readFile(0),
    openCompacted: async () => {
      const response = await requestPart({ file: 0, position: 0, bytes: 1 })
      if (response[0] !== status.otherFile) return undefined
      const { file, size } = decodeOtherFile(response)
      const read = readFile(file)
      const end = await read(size - compactionBytes, compactionBytes)
      const compaction = decodeCompaction(end)
      return compaction === undefined || fileNumberOf(end) !== file ? undefined : { compaction, read }
    },
  }
}

/** Whether the leader, which `ask` reaches, has deleted a segment that the group had at or before `index`. */
export async function isDeletedAt(
  ask: (request: Uint8Array) => Promise<Uint8Array>,
  segment: { readonly partition: PartitionName; readonly baseOffset: number; readonly index: number },
): Promise<boolean> {
  const request = encodePart({ ...segment, snapshotIndex: segment.index, file: 0, position: 0, bytes: 1 })
  return (await ask(request))[0] === status.deleted
}

export interface FetchOptions {
  /** Index of the last entry in the snapshot. */
  readonly snapshotIndex: number
  readonly disk: Disk
  readonly directory: string
  present(partition: PartitionName, segment: Segment): PresentSegment
  readonly fetched: FetchedSegments
  /** Sends a request to the leader. Error `timeout` if that does not respond. */
  askLeader(request: Uint8Array): Promise<Uint8Array>
  /** Finds the copies of a segment on members other than the leader. */
  readonly replicas: FindReplicas
  /** Returns false once the member needs another snapshot or none, or is stopping. */
  isWanted(): boolean
  /** Resolves after a moment. */
  pause(): Promise<void>
  monotonicMs(): number
  /** Called when a file gets damaged bytes, because no replica has sent good ones. */
  damaged(path: string, cause: string): void
}

/**
 * On the member: resolves when its files contain all segments of `wanted`, durably. Errors: those of `askLeader` and the disk;
 * `leader-changed` if the segments are no longer wanted.
 */
export async function fetchPartitions(
  options: FetchOptions,
  wanted: ReadonlyMap<PartitionName, readonly Segment[]>,
): Promise<void> {
  const { disk, directory, present } = options
  await disk.makeDirectory(directory)
  await forEachParallel(wanted, partsParallelMax, async ([partition, segments]) => {
    if (segments.every((segment) => present(partition, segment).bytes >= segment.bytes)) return
    requireWanted(options)
    await disk.makeDirectory(partitionPath(directory, partition))
    for (let attempts = 1; !(await new PartitionFetch(options, partition).run(segments)); attempts++) {
      if (attempts === attemptsMax)
        throw new QuorateError('timeout', `the leader of partition ${partition} changes too often`)
    }
    await disk.syncDirectory(partitionPath(directory, partition))
  })
}

/**
 * Throws if the snapshot is no longer wanted. It is called before each new file, because a member that has passed the snapshot
 * may have deleted that segment or partition.
 */
function requireWanted({ isWanted }: FetchOptions): void {
  if (!isWanted()) throw new QuorateError('leader-changed', 'the snapshot is no longer wanted')
}

/** One attempt to fetch the files of a partition from one leader. */
class PartitionFetch {
  readonly #options: FetchOptions
  readonly #partition: PartitionName
  /** Earlier segments must be clean up to here. */
  #cleanEndMin = 0
  /** What the leader answered instead of bytes to the last request: the segment is deleted, or is in another file. */
  #instead: 'deleted' | OtherFile | undefined

  constructor(options: FetchOptions, partition: PartitionName) {
    this.#options = options
    this.#partition = partition
  }

  /** Returns false if another member leads now, whose files do not fit to those of the last leader. */
  async run(segments: readonly Segment[]): Promise<boolean> {
    for (const segment of segments.toReversed()) {
      const { bytes, cleanEnd } = this.#options.present(this.#partition, segment)
      if (bytes >= segment.bytes && cleanEnd >= this.#cleanEndMin) continue
      if (this.#cleanEndMin === 0 && this.#options.fetched.has(this.#partition, segment)) continue
      if (!(await this.#fetch(segment, bytes))) return false
    }
    return true
  }

  /** Returns false if the file of the leader does not fit. */
  async #fetch(segment: Segment, presentBytes: number): Promise<boolean> {
    requireWanted(this.#options)
    // A member that has nothing of the segment discards its compacted files, which may come from a state that was wrong.
    if (presentBytes === 0) await this.#removeCompacted(segment)
    let copied = await this.#copyOriginal(segment, presentBytes)
    while (typeof copied === 'object') {
      copied =
        copied.file === 0
          ? await this.#copyOriginal(segment, presentBytes)
          : await this.#copyCompacted(segment, copied)
    }
    if (copied !== 'deleted') return copied
    await this.#noteDeleted(segment)
    return true
  }

  /** Copies what is missing of the segment as it was appended. Returns the file that the leader has instead. */
  async #copyOriginal(segment: Segment, presentBytes: number): Promise<Copied> {
    const { disk, directory } = this.#options
    if (this.#cleanEndMin > 0) {
      const response = await this.#ask(segment, { file: 0, position: 0, bytes: 1 })
      return response instanceof Uint8Array ? false : response
    }
    const path = segmentPath(directory, this.#partition, segment.baseOffset)
    const file = await disk.open(path, { create: !(await disk.exists(path)) })
    const readLeader: ReadSegment = async (position, bytes) => {
      const response = await this.#ask(segment, { file: 0, position, bytes })
      this.#instead = response instanceof Uint8Array ? undefined : response
      return response instanceof Uint8Array ? response : emptyBytes
    }
    const { baseOffset, bytes: end } = segment
    let place: SegmentPlace = {
      position: presentBytes,
      nextOffset: presentBytes === 0 ? baseOffset : undefined,
    }
    try {
      while (place.position < end) {
        const good = await readGood(readLeader, place, { end })
        if (this.#instead !== undefined) return this.#instead
        const next = good ?? (await this.#readDamaged(segment, file, place, readLeader))
        if (next === undefined) continue
        const { bytes, nextOffset } = next
        await file.write(place.position, [bytes])
        place = { position: place.position + bytes.length, nextOffset }
      }
      await file.sync()
      // Only a whole copy is remembered: a beginning that was here before may come from a state that turns out to be wrong.
      if (presentBytes === 0) this.#options.fetched.add(this.#partition, segment)
      return true
    } finally {
      await file.close()
    }
  }

  /**
   * The next bytes of a segment that is damaged on the leader: from another member, or what this one had before. If nobody has
   * them, they stay damaged, and their readers get an error. Undefined: the caller asks again, because a replica may send them
   * later.
   */
  async #readDamaged(
    segment: Segment,
    file: DiskFile,
    place: SegmentPlace,
    readLeader: ReadSegment,
  ): Promise<{ readonly bytes: Uint8Array; readonly nextOffset: number | undefined } | undefined> {
    const { fetched, monotonicMs, pause } = this.#options
    const { baseOffset, bytes: end } = segment
    const silent = new Set(this.#options.replicas(this.#partition, baseOffset))
    const others = Array.from(silent, (replica) => ({
      read: async (position: number, bytes: number) => {
        silent.add(replica)
        const response = await replica.read(position, bytes)
        if (response.length > 0) silent.delete(replica)
        return response
      },
    }))
    const own = { read: (position: number, bytes: number) => readUpTo(file, position, bytes) }
    const good = await readGoodCopy([...others, own], place, end)
    if (good !== undefined) {
      fetched.copyDeadlineMs = undefined
      return good
    }
    if (silent.size > 0) {
      fetched.copyDeadlineMs ??= monotonicMs() + copyWaitMsMax
      if (monotonicMs() < fetched.copyDeadlineMs) {
        await pause()
        return undefined
      }
    }
    const damaged = await readLeader(place.position, end - place.position)
    if (damaged.length === 0) return undefined
    const reason = 'the leader has this damage, and no other member has sent a good copy'
    this.#options.damaged(file.path, damagedAt(file.path, place.position, reason).message)
    // If only the records are damaged, the header still tells where the next batch begins.
    const batch = storedBatchAt(damaged, 0, end - place.position)
    const size = typeof batch === 'string' ? damaged.length : batch.size
    return { bytes: damaged.subarray(0, size), nextOffset: undefined }
  }

  /** Copies a compacted file completely. If the leader has replaced it meanwhile, returns the file that it has instead. */
  async #copyCompacted(segment: Segment, { file: number, size }: OtherFile): Promise<Copied> {
    const { disk, directory } = this.#options
    const unfinished = fetchedPath(directory, this.#partition)
    await disk.remove(unfinished)
    const file = await disk.open(unfinished, { create: true })
    const end = new Uint8Array(compactionBytes)
    const endPosition = size - compactionBytes
    let checksum = 0
    try {
      for (let position = 0; position < size;) {
        // The `Compaction` at the end of the file is requested separately from the batches.
        const bytes = (position < endPosition ? endPosition : size) - position
        const response = await this.#ask(segment, { file: number, position, bytes })
        if (!(response instanceof Uint8Array)) return response
        await file.write(position, [response])
        if (position < endPosition) checksum = crc32c(response, checksum)
        else end.set(response, position - endPosition)
        position += response.length
      }
      await file.sync()
    } finally {
      await file.close()
    }
    const compaction = decodeCompaction(end)
    if (compaction?.contentChecksum !== checksum || fileNumberOf(end) !== number)
      throw damagedAt(unfinished, 0, 'its checksum is wrong')
    const original = segmentPath(directory, this.#partition, segment.baseOffset)
    await disk.rename(unfinished, compactedPath(original, number))
    if (compaction.cleanEnd < this.#cleanEndMin) return false
    this.#cleanEndMin = Math.max(this.#cleanEndMin, compaction.tombstonesEnd)
    return true
  }

  async #noteDeleted({ baseOffset }: Segment): Promise<void> {
    const { disk, directory } = this.#options
    const path = `${partitionPath(directory, this.#partition)}/${deletedName(baseOffset)}`
    if (!(await disk.exists(path))) await (await disk.open(path, { create: true })).close()
  }

  async #removeCompacted({ baseOffset }: Segment): Promise<void> {
    const { disk, directory } = this.#options
    const path = partitionPath(directory, this.#partition)
    for (const name of await disk.list(path))
      if (parseCompactedName(name)?.baseOffset === baseOffset) await disk.remove(`${path}/${name}`)
  }

  /** Requests a part from the leader, and waits until the leader has it. A result with bytes has at least one. */
  async #ask({ baseOffset }: Segment, part: FilePart): Promise<Uint8Array | 'deleted' | OtherFile> {
    const { snapshotIndex, askLeader, pause } = this.#options
    const bytes = Math.min(part.bytes, partBytes)
    const request = encodePart({ ...part, snapshotIndex, bytes, partition: this.#partition, baseOffset })
    for (;;) {
      // The check is inside the loop: a new leader may answer only "later" until this member has taken another snapshot from it.
      requireWanted(this.#options)
      const response = await askLeader(request)
      switch (response[0]) {
        case status.bytes:
          return response.subarray(1)
        case status.deleted:
          return 'deleted'
        case status.otherFile:
          return decodeOtherFile(response)
        default:
          await pause()
      }
    }
  }
}

function encodePart({
  snapshotIndex,
  partition,
  baseOffset,
  file,
  position,
  bytes,
}: SegmentPart): Uint8Array {
  const writer = new ByteWriter(96)
  writer.u8(requestVersion)
  writer.u53(snapshotIndex)
  writer.sized(utf8Encode(partition))
  writer.u53(baseOffset)
  writer.u53(file)
  writer.u53(position)
  writer.u32(bytes)
  return writer.copy()
}

/** Errors: `format-unsupported`, `frame-malformed`. */
function decodePart(request: Uint8Array): SegmentPart {
  const reader = new ByteReader(request)
  const version = reader.u8()
  if (version !== requestVersion) {
    throw new QuorateError('format-unsupported', `a request for partition files has version ${version}`)
  }
  const snapshotIndex = reader.u53()
  const partition = utf8Decode(reader.sized())
  if (partition === undefined)
    throw new QuorateError('frame-malformed', 'the name of a partition is not UTF-8')
  const [baseOffset, file, position] = [reader.u53(), reader.u53(), reader.u53()]
  const bytes = Math.min(reader.u32(), partBytes)
  reader.finish('a request for partition files')
  return { snapshotIndex, partition, baseOffset, file, position, bytes }
}
