import type { Logger } from '../../base/io/index.ts'
import { concatBytes, contentEnd, isQuorateError, QuorateError } from '../../base/util/index.ts'
import { batchHeaderBytes, isChecksumRight } from '../codec/index.ts'
import type { PartitionName } from '../state/index.ts'
import type { Compaction } from './compacted-segment.ts'
import { nextBatchAt, storedBatchAt } from './segment-batches.ts'

/** Returns at most `bytes` bytes of a segment from `position` on; fewer, or none, if that copy has no more. */
export type ReadSegment = (position: number, bytes: number) => Promise<Uint8Array>

/** A segment on another member. */
export interface SegmentReplica {
  /** Reads the segment as it was appended. It returns no bytes if that member has compacted the segment. */
  readonly read: ReadSegment
  /** Opens the compacted file of that member. Undefined if the member has not compacted the segment. */
  openCompacted(): Promise<CompactedCopy | undefined>
}

export interface CompactedCopy {
  readonly compaction: Compaction
  readonly read: ReadSegment
}

/** Finds the replicas of a segment. */
export type FindReplicas = (partition: PartitionName, baseOffset: number) => readonly SegmentReplica[]

/** The part of a file that has batches. */
export interface BatchesEnd {
  readonly end: number
  /** Some offsets are missing, because the segment was compacted. */
  readonly hasGaps?: boolean
}

/** The start of the next batch. */
export interface SegmentPlace {
  readonly position: number
  /** The offset with which the batch must begin. Undefined if it is unknown. */
  readonly nextOffset: number | undefined
}

const partBytes = 1024 * 1024

/**
 * Returns good batches: one at least, and as many more as one read returns. They are whole, follow one another, and their
 * checksums are right. Undefined if the first one is damaged or missing.
 */
export async function readGood(
  read: ReadSegment,
  { position, nextOffset }: SegmentPlace,
  { end, hasGaps = false }: BatchesEnd,
): Promise<{ readonly bytes: Uint8Array; readonly nextOffset: number } | undefined> {
  let bytes = await read(position, Math.min(partBytes, end - position))
  const first = storedBatchAt(bytes, 0, end - position)
  if (typeof first === 'string') return undefined
  while (bytes.length < first.size) {
    const more = await read(position + bytes.length, Math.min(partBytes, first.size - bytes.length))
    if (more.length === 0) return undefined
    bytes = concatBytes([bytes, more])
  }
  let size = 0
  let next = nextOffset ?? first.baseOffset
  while (size + batchHeaderBytes <= bytes.length) {
    const place = { limit: end - position - size, nextOffset: next, hasGaps }
    const batch = nextBatchAt(bytes, size, place)
    if (typeof batch === 'string' || size + batch.size > bytes.length) break
    if (!isChecksumRight(bytes.subarray(size, size + batch.size))) break
    size += batch.size
    next = batch.lastOffset + 1
  }
  return size === 0 ? undefined : { bytes: bytes.subarray(0, size), nextOffset: next }
}

/** Like `readGood`, from the first replica that has a good batch at `place`. Replicas that cannot be reached are skipped. */
export async function readGoodCopy(
  replicas: readonly Pick<SegmentReplica, 'read'>[],
  place: SegmentPlace,
  end: number,
): ReturnType<typeof readGood> {
  for (const { read } of replicas) {
    try {
      const good = await readGood(read, place, { end })
      if (good !== undefined) return good
    } catch (error) {
      if (!isQuorateError(error)) throw error
    }
  }
  return undefined
}

/** A segment in which a reader found damage. */
export interface DamagedSegment {
  readonly partition: PartitionName
  readonly baseOffset: number
  readonly path: string
  /** Size of its batches. */
  readonly end: number
  /** Replaces a compacted file as a whole, and returns false if no copy fits. Undefined if the segment was not compacted. */
  readonly replace: ((replicas: readonly SegmentReplica[]) => Promise<boolean>) | undefined
  readonly read: ReadSegment
  /** Resolves if the group still has the segment. Errors: `offset-out-of-range` if not; `no-leader` if nobody can tell now. */
  requireKept(): Promise<void>
  /** Returns false, and writes nothing, if the segment was removed or has another file by now. */
  write(position: number, batches: Uint8Array): Promise<boolean>
}

/**
 * Repairs damaged segments. All members append the same bytes to the same segments, so a good batch of any member is written over
 * the damaged one. If a crash interrupts that, the batch is damaged again, and its next reader finds out.
 */
export class SegmentRepairs {
  /** The number of segments in which damage was found since the start. */
  damaged = 0
  readonly #logger: Logger
  readonly #replicas: FindReplicas
  /** Segments that are still damaged, by path, with the place of the first batch that no member had. */
  readonly #known = new Map<string, SegmentPlace | undefined>()
  /** Segments that could not be repaired, by path. */
  readonly #hopeless = new Set<string>()
  readonly #running = new Map<string, Promise<void>>()

  constructor(logger: Logger, replicas: FindReplicas) {
    this.#logger = logger
    this.#replicas = replicas
  }

  /** Counts and logs the damage, once for each segment until it is repaired. */
  found(path: string, cause: string): void {
    if (this.#known.has(path)) return
    this.#known.set(path, undefined)
    this.damaged++
    this.#logger.log('error', 'segment-damaged', { path, cause })
  }

  /**
   * Checks the whole segment and replaces all damaged batches. Errors: `data-damaged` if no other member has one of them;
   * those of `requireKept`.
   */
  async repair(segment: DamagedSegment, cause: QuorateError): Promise<void> {
    const { path } = segment
    const running = this.#running.get(path) ?? this.#repair(segment, cause)
    this.#running.set(path, running)
    try {
      await running
    } finally {
      this.#running.delete(path)
    }
  }

  async #repair(segment: DamagedSegment, cause: QuorateError): Promise<void> {
    const { partition, baseOffset, path, end, replace } = segment
    const replicas = this.#replicas(partition, baseOffset)
    if (replace !== undefined) {
      this.found(path, cause.message)
      if (!(await replace(replicas))) throw this.#notRepaired(path, cause, compactedAdvice)
      this.#repaired(path, end)
      return
    }
    // After a start or a snapshot, the state may have a segment whose file is rightly gone, because its removal comes
    // later in the log (partition-restore.ts). So a missing segment is damage only if it outlasts all committed entries.
    if (!this.#known.has(path) && (await isMissing(segment))) await segment.requireKept()
    let place = this.#known.get(path) ?? { position: 0, nextOffset: baseOffset }
    let repairedBytes = 0
    while (place.position < end) {
      // A part that cannot be read counts as damaged, because disks replace bad sectors when they are written.
      let good = await readGoodCopy([segment], place, end)
      if (good === undefined) {
        this.found(path, cause.message)
        good = await readGoodCopy(replicas, place, end)
        this.#known.set(path, place)
        if (good === undefined) throw this.#notRepaired(path, cause, missingAdvice)
        if (!(await segment.write(place.position, good.bytes))) return
        repairedBytes += good.bytes.length
      }
      place = { position: place.position + good.bytes.length, nextOffset: good.nextOffset }
    }
    this.#repaired(path, repairedBytes)
  }

  /** Returns the error for the reader, and logs it once for each segment. */
  #notRepaired(path: string, cause: QuorateError, advice: string): QuorateError {
    const error = new QuorateError('data-damaged', `${cause.message}. ${advice}`, { cause })
    if (!this.#hopeless.has(path))
      this.#logger.log('error', 'segment-not-repaired', { path, cause: error.message })
    this.#hopeless.add(path)
    return error
  }

  #repaired(path: string, bytes: number): void {
    this.#hopeless.delete(path)
    if (this.#known.delete(path)) this.#logger.log('info', 'segment-repaired', { path, bytes })
  }
}

/** Whether the segment has no file, or the zeros that a restore puts in the place of a missing last segment. */
async function isMissing({ read }: DamagedSegment): Promise<boolean> {
  try {
    return contentEnd(await read(0, batchHeaderBytes)) === 0
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return error.code === 'file-not-found'
  }
}

const compactedAdvice =
  'No other member can send a compacted segment that fits to the others here now. If that stays so, remove this member and add ' +
  'it again with an empty data directory.'
const missingAdvice =
  'No other member can send these records now. If none has them, restore a backup, or let consumers continue after them.'
