/**
 * The rules for the records that compaction removes from a partition. The functions have no I/O.
 *
 * 1. Only the newest record of each key stays. It keeps its offset, its timestamp and its headers.
 * 2. A record without a value is a tombstone: it deletes its key. It goes too when consumers had time to see it.
 * 3. Records of aborted transactions go, and never replace an older value.
 * 4. The marker of an aborted transaction stays, because consumers skip all batches of the producer up to there. The marker of a
 *    committed one has no meaning after its transaction and goes.
 * 5. Records without a key go, as in Kafka. They can only be older than the configuration of the topic.
 *
 * Kafka also keeps the last batch of each producer, because it finds its sequence numbers there. Here they are in the state of
 * the partition group.
 */
import { type BatchHeader, RecordCursor, readMarker } from '../codec/index.ts'
import type { AbortedTransaction } from '../state/index.ts'
import type { NewestOffsets } from './newest-offsets.ts'

/** The functions yield after this many records, which take about a millisecond. */
const recordsPerSlice = 1_000

export interface CompactionRules {
  readonly newest: NewestOffsets
  /** Tombstones before this offset are removed. */
  readonly tombstonesEnd: number
}

/** The records of a batch that stay. */
export interface SelectedRecords {
  readonly recordCount: number
  readonly tombstones: number
  /** The encoded records that stay. Undefined if all of them do. */
  readonly bytes: Uint8Array | undefined
}

/**
 * Returns whether the whole batch stays or goes, or whether that depends on each record. `aborted` has all aborted transactions
 * that overlap with the batch.
 */
export function fateOfBatch(
  batch: Uint8Array,
  header: BatchHeader,
  aborted: readonly AbortedTransaction[],
): 'stays' | 'goes' | 'depends' {
  const { baseOffset, producerId, isControl, isTransactional } = header
  if (isControl) {
    const isOther = readMarker(batch) === undefined
    return isOther || aborted.some(({ lastOffset }) => lastOffset === baseOffset) ? 'stays' : 'goes'
  }
  const isAborted = aborted.some(
    (one) => one.producerId === producerId && one.firstOffset <= baseOffset && baseOffset < one.lastOffset,
  )
  return isTransactional && isAborted ? 'goes' : 'depends'
}

/**
 * Adds the keys of a batch to `newest`. Returns false if the table is full; the batch must then not be compacted. Yields after
 * some records, so that other work can run. Error: `frame-malformed`.
 */
export function* addKeys(
  newest: NewestOffsets,
  header: BatchHeader,
  records: Uint8Array,
): Generator<void, boolean, void> {
  let count = 0
  for (const cursor = new RecordCursor(header, records); cursor.next();) {
    const { keyStart, keyBytes, offset } = cursor
    if (keyBytes >= 0 && !newest.put(records, keyStart, keyBytes, offset)) return false
    if (++count % recordsPerSlice === 0) yield
  }
  return true
}

/** Returns what stays of the uncompressed `records` of a batch. Yields like `addKeys`. Error: `frame-malformed`. */
export function* selectRecords(
  { newest, tombstonesEnd }: CompactionRules,
  header: BatchHeader,
  records: Uint8Array,
): Generator<void, SelectedRecords, void> {
  // One buffer, because a view for each run of records would take more memory than the records, and there can be millions.
  let kept: Uint8Array | undefined
  let keptBytes = 0
  const keep = (from: number, to: number): Uint8Array => {
    kept ??= new Uint8Array(records.length)
    kept.set(records.subarray(from, to), keptBytes)
    keptBytes += to - from
    return kept
  }
  /** The position at which the present run of records that stay begins. */
  let first = 0
  let count = 0
  let recordCount = 0
  let tombstones = 0
  for (const cursor = new RecordCursor(header, records); cursor.next();) {
    if (++count % recordsPerSlice === 0) yield
    const { start, end, offset, keyStart, keyBytes, valueBytes } = cursor
    const isTombstone = valueBytes < 0
    const isOld = keyBytes < 0 || (isTombstone && offset < tombstonesEnd)
    if (isOld || newest.get(records, keyStart, keyBytes) > offset) {
      if (start > first) keep(first, start)
      first = end
      continue
    }
    recordCount++
    if (isTombstone) tombstones++
  }
  if (recordCount === header.recordCount) return { recordCount, tombstones, bytes: undefined }
  const bytes = keep(first, records.length)
  return { recordCount, tombstones, bytes: bytes.subarray(0, keptBytes) }
}
