import type { DiskFile } from '../../base/io/index.ts'
import { allocateMemory } from '../../base/util/index.ts'
import { batchHeaderBytes, isChecksumRight } from '../codec/index.ts'
import {
  type BytesRange,
  damagedAt,
  nextBatchAt,
  readFully,
  type StoredBatch,
  scanBatches,
} from './segment-batches.ts'
import { blockBytesMin } from './segment-index.ts'

/** A part of a file that begins with an index block. */
export interface BatchRange extends BytesRange {
  /** The offset with which the range begins. */
  readonly nextOffset: number
  /** Some offsets are missing, because the segment was compacted. */
  readonly hasGaps: boolean
}

/**
 * Returns whole batches, beginning with the first one that ends after `offset`: that one always, more while they have at most
 * `bytesMax` together. `end` is the position after them. `range` begins with the index block in which that batch starts, so one
 * read is usually enough; a second one is needed if the first batch is larger than `bytesMax`.
 *
 * The returned batches follow one another, and their checksums are right. Error: `data-damaged`.
 */
export async function readBatches(
  file: DiskFile,
  range: BatchRange,
  { offset, bytesMax }: { readonly offset: number; readonly bytesMax: number },
): Promise<{ batches: Uint8Array[]; end: number }> {
  const partBytes = blockBytesMin + Math.max(bytesMax, batchHeaderBytes)
  const batches: Uint8Array[] = []
  let { first: position, nextOffset } = range
  // A second round is only needed if offsets are missing before the wanted batch.
  while (position < range.end && batches.length === 0) {
    const part = allocateMemory(Math.min(partBytes, range.end - position))
    await readFully(file, position, part)
    let at = 0
    let bytesLeft = bytesMax
    while (at + batchHeaderBytes <= part.length || at === 0) {
      const place = { limit: range.end - position - at, nextOffset, hasGaps: range.hasGaps }
      let batch = nextBatchAt(part, at, place)
      if (typeof batch !== 'string' && batch.lastOffset >= offset) {
        const { size } = batch
        if (batches.length > 0 && (size > bytesLeft || at + size > part.length)) break
        const bytes =
          at + size > part.length ? await readWhole(file, position + at, size) : part.subarray(at, at + size)
        if (isChecksumRight(bytes)) batches.push(bytes)
        else batch = 'the checksum of a batch is wrong'
        bytesLeft -= size
      }
      if (typeof batch === 'string') {
        // The batches before are good. The next read begins here and reports the damage.
        if (batches.length > 0) break
        throw damagedAt(file.path, position + at, batch)
      }
      nextOffset = batch.lastOffset + 1
      at += batch.size
    }
    position += at
  }
  return { batches, end: position }
}

async function readWhole(file: DiskFile, position: number, size: number): Promise<Uint8Array> {
  const batch = allocateMemory(size)
  await readFully(file, position, batch)
  return batch
}

/**
 * Returns the first batch in `range` that does not end before `startOffset` and whose maxTimestamp is at least `timestamp`.
 * Error: `data-damaged`.
 */
export async function findTimestamp(
  file: DiskFile,
  range: BytesRange,
  { timestamp, startOffset }: { readonly timestamp: number; readonly startOffset: number },
): Promise<StoredBatch | undefined> {
  let found: StoredBatch | undefined
  await scanBatches(file, range, (batch) => {
    if (batch.maxTimestamp >= timestamp && batch.lastOffset >= startOffset) found = batch
    return found === undefined
  })
  return found
}
