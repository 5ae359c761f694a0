// The rows of the job queues in a backup. docs/internals/formats/backups.md describes their chunks.
import { ByteReader, ByteWriter, type LeaseId } from '../../base/util/index.ts'
import {
  decodeHeadRow,
  decodeJobRow,
  decodeQueueRow,
  decodeWorkerRow,
  encodeHeadRow,
  encodeWorkerRow,
} from '../codec/index.ts'
import { rowKinds } from '../jobs/index.ts'
import type { JobTableRow, StateItem } from '../mvcc/index.ts'

/** A row that was written, or deleted if it has no value. */
export interface JobRowChange {
  readonly key: Uint8Array
  readonly value: Uint8Array | undefined
}

export interface JobCounts {
  readonly queueCount: number
  /** Number of jobs, in all states. */
  readonly jobCount: number
}

const chunkBytes = 64 * 1024
/** A restore advances the counter by this much, so that no lock that the old cluster gave out after the backup is used again. */
const skippedNumbers = 2 ** 32
/** TTL of a lease that replaces a worker's missing one. Workers of the SDK use the same. */
const replacementLeaseSeconds = 30

/** Joins rows to chunks, each of `(sized key | u8 hasValue | [sized value])*`. */
export class JobChunkWriter {
  readonly #out = new ByteWriter()

  /** Returns the chunk that this row has filled, if any. */
  add({ key, value }: JobRowChange): Uint8Array | undefined {
    this.#out.sized(key)
    this.#out.u8(value === undefined ? 0 : 1)
    if (value !== undefined) this.#out.sized(value)
    return this.#out.size < chunkBytes ? undefined : this.take()
  }

  /** Returns the rows that are in no chunk yet, if any. */
  take(): Uint8Array | undefined {
    if (this.#out.size === 0) return undefined
    const chunk = this.#out.copy()
    this.#out.reset()
    return chunk
  }
}

export function* jobChunksOf(rows: Iterable<JobRowChange>): Generator<Uint8Array, void, void> {
  const writer = new JobChunkWriter()
  for (const row of rows) {
    const chunk = writer.add(row)
    if (chunk !== undefined) yield chunk
  }
  const last = writer.take()
  if (last !== undefined) yield last
}

/** The rows are views of their chunks. Error: `frame-malformed`. */
export function* jobChangesIn(chunks: Iterable<Uint8Array>): Generator<JobRowChange, void, void> {
  for (const chunk of chunks)
    for (const reader = new ByteReader(chunk); reader.remaining > 0;)
      yield { key: reader.sized(), value: reader.u8() === 0 ? undefined : reader.sized() }
}

export function* withoutDeleted(changes: Iterable<JobRowChange>): Generator<JobTableRow, void, void> {
  for (const { key, value } of changes) if (value !== undefined) yield { key, value }
}

/** Counts the queues and jobs in the rows. Returns undefined if there is no queue. */
export function countJobs(rows: Iterable<JobTableRow>): JobCounts | undefined {
  let [queueCount, jobCount] = [0, 0]
  for (const { key, value } of rows) {
    if (key[0] === rowKinds.queue && !decodeQueueRow(value).isObliterated) queueCount++
    if (key[0] === rowKinds.job && !decodeJobRow(value).isRemoved) jobCount++
  }
  return queueCount === 0 ? undefined : { queueCount, jobCount }
}

/**
 * Yields the rows with which a restored cluster begins. Workers keep their runs until their leases end, but get no others before
 * they have connected again. A file that has passed through etcd can lack their leases, which are then added to `leases`.
 */
export function* restoredJobItems(
  rows: Iterable<JobTableRow>,
  leases: Set<LeaseId>,
): Generator<StateItem, void, void> {
  let head: JobTableRow | undefined
  let freedBytes = 0
  for (const row of rows) {
    if (row.key[0] === rowKinds.head) head = row
    else if (row.key[0] !== rowKinds.worker) yield { kind: 'job', ...row }
    else {
      const worker = decodeWorkerRow(row.value)
      const value = encodeWorkerRow({ ...worker, stream: 0 })
      freedBytes += row.value.length - value.length
      yield { kind: 'job', key: row.key, value }
      const id = BigInt.asUintN(64, worker.lease)
      if (!leases.has(id))
        yield { kind: 'lease', lease: { id, ttlSeconds: replacementLeaseSeconds, remainingSeconds: 0 } }
      leases.add(id)
    }
  }
  if (head === undefined) return
  const { counter, usedBytes } = decodeHeadRow(head.value)
  const value = encodeHeadRow({ counter: counter + skippedNumbers, usedBytes: usedBytes - freedBytes })
  yield { kind: 'job', key: head.key, value }
}
