import type { DiskFile } from '../../base/io/index.ts'
import { assert, QuorateError } from '../../base/util/index.ts'
import {
  baseOffsetOf,
  batchFormat,
  batchFormatOf,
  batchHeaderBytes,
  batchSize,
  lastOffsetOf,
  maxTimestampOf,
} from '../codec/index.ts'

/** A record batch in a file: what decides whether a reader wants it. */
export interface StoredBatch {
  readonly baseOffset: number
  readonly lastOffset: number
  readonly maxTimestamp: number
  /** In bytes. */
  readonly size: number
}

/** Headers are read in parts of this size. So one read finds any batch of an index block. */
const partBytesMax = 64 * 1024
/**
 * No batch is larger, because the log takes no command of this size. A larger size in a damaged header would take much memory.
 */
const batchBytesMax = 16 * 1024 * 1024

/**
 * Returns the batch that begins at `start`, of which `bytes` has at least the header, or the reason why there is none. `limit` is
 * the number of bytes up to the end of its segment.
 */
export function storedBatchAt(bytes: Uint8Array, start: number, limit: number): StoredBatch | string {
  if (limit < batchHeaderBytes || start + batchHeaderBytes > bytes.length) return 'a batch is cut short'
  const format = batchFormatOf(bytes, start)
  if (format !== batchFormat) return `a batch has the format ${format} instead of ${batchFormat}`
  const size = batchSize(bytes, start)
  if (size < batchHeaderBytes || size > Math.min(limit, batchBytesMax))
    return `a batch has the impossible size ${size}`
  const baseOffset = baseOffsetOf(bytes, start)
  const lastOffset = lastOffsetOf(bytes, start)
  if (baseOffset < 0 || lastOffset < baseOffset)
    return `a batch has the impossible offsets ${baseOffset} to ${lastOffset}`
  return { baseOffset, lastOffset, maxTimestamp: maxTimestampOf(bytes, start), size }
}

/** What is known about the place of a batch in its segment. */
export interface BatchPlace {
  /** Bytes up to the end of the segment. */
  readonly limit: number
  /** The offset after the last record of the previous batch. */
  readonly nextOffset: number
  /** Some offsets are missing, because the segment was compacted. */
  readonly hasGaps: boolean
}

/** Like `storedBatchAt`, but the batch must also continue the previous one. Its checksum does not cover its offset. */
export function nextBatchAt(bytes: Uint8Array, start: number, place: BatchPlace): StoredBatch | string {
  const { limit, nextOffset, hasGaps } = place
  const batch = storedBatchAt(bytes, start, limit)
  if (typeof batch === 'string') return batch
  const { baseOffset } = batch
  if (hasGaps ? baseOffset >= nextOffset : baseOffset === nextOffset) return batch
  return `a batch has the offset ${baseOffset} after ${nextOffset - 1}`
}

/** The batch that consists of exactly these bytes. */
export function storedBatchOf(bytes: Uint8Array): StoredBatch {
  const batch = storedBatchAt(bytes, 0, bytes.length)
  assert(typeof batch !== 'string' && batch.size === bytes.length, 'only whole batches are stored')
  return batch
}

export interface BytesRange {
  readonly first: number
  readonly end: number
}

/**
 * Calls `visit` for the batches in `range`, in order, until it returns false. Reads only headers if batches are large. Error:
 * `data-damaged`.
 */
export async function scanBatches(
  file: DiskFile,
  range: BytesRange,
  visit: (batch: StoredBatch, position: number) => boolean,
): Promise<void> {
  if (range.first >= range.end) return
  const buffer = new Uint8Array(Math.min(partBytesMax, range.end - range.first))
  let position = range.first
  let nextOffset = 0
  while (position < range.end) {
    const part = buffer.subarray(0, Math.min(buffer.length, range.end - position))
    await readFully(file, position, part)
    let at = 0
    do {
      const batch = storedBatchAt(part, at, range.end - position - at)
      if (typeof batch === 'string') throw damagedAt(file.path, position + at, batch)
      if (batch.baseOffset < nextOffset) throw damagedAt(file.path, position + at, 'offsets go back')
      if (!visit(batch, position + at)) return
      nextOffset = batch.lastOffset + 1
      at += batch.size
    } while (at + batchHeaderBytes <= part.length)
    position += at
  }
}

/** Fills `target`. Error: `data-damaged` if the file ends before. */
export async function readFully(file: DiskFile, position: number, target: Uint8Array): Promise<void> {
  const count = await file.read(position, target)
  if (count < target.length) {
    throw damagedAt(file.path, position + count, `it should have at least ${position + target.length} bytes`)
  }
}

/** Returns fewer than `bytes` bytes if the file ends before. */
export async function readUpTo(file: DiskFile, position: number, bytes: number): Promise<Uint8Array> {
  const target = new Uint8Array(bytes)
  return target.subarray(0, await file.read(position, target))
}

export function damagedAt(path: string, position: number, reason: string): QuorateError {
  return new QuorateError('data-damaged', `${path} is damaged at byte ${position}: ${reason}`)
}

/** Writes are limited so that each blocks the event loop only briefly, also if the batches are tiny. */
const writeBytesMax = 8 * 1024 * 1024
const writeBatchesMax = 4_000

/** Divides batches among writes of limited size. */
export function* splitWrites(batches: readonly Uint8Array[]): Generator<readonly Uint8Array[], void, void> {
  let first = 0
  let bytes = 0
  for (const [i, batch] of batches.entries()) {
    if (i > first && (i - first === writeBatchesMax || bytes + batch.length > writeBytesMax)) {
      yield batches.slice(first, i)
      first = i
      bytes = 0
    }
    bytes += batch.length
  }
  yield batches.slice(first)
}
