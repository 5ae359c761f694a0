import type { Time } from '../../../base/io/index.ts'
import { Semaphore } from '../../../base/queues/index.ts'
import { isQuorateError, QuorateError } from '../../../base/util/index.ts'
import {
  type BatchHeader,
  batchHeaderBytes,
  compressionCodec,
  errorCodes,
  RecordCursor,
  readBatchHeader,
  withRecords,
} from '../../codec/index.ts'
import { ExpansionQueue, type RecordCompression } from '../../compression/index.ts'
import {
  type AcceptedRecords,
  checkRecords,
  type FoundRecord,
  type RecordRules,
  type RefusedRecords,
  stepsPerSlice,
} from '../contract/index.ts'
import { storedBatchBytesMax } from './append-commands.ts'

/** Nearly all batches expand to less than this. Larger ones wait in a queue of their own. */
const ordinaryBytesMax = 16 * 1024 * 1024

/** Work on the uncompressed records of a batch. */
type Scan<T> = (records: Uint8Array, isPortable: boolean) => Promise<T>

/** A partition, for a search by time. */
export interface SearchedPartition {
  /** The first batch whose header has this time or a later one, among those with records from `offset` on. */
  findBatch(timestamp: number, offset: number): Promise<Uint8Array | undefined>
  startOffset(): number
}

/**
 * Reads the records inside batches. Only three batches are expanded at a time, which bounds the memory and the threads that
 * clients can occupy. Large ones have a queue of their own, so they do not delay the others.
 */
export class BatchInspector {
  readonly #compression: RecordCompression
  readonly #time: Pick<Time, 'yieldTurn'>
  readonly #expansions: ExpansionQueue
  /** Limits concurrent searches, because each holds a batch in memory. */
  readonly #searches = new Semaphore(2)

  constructor(compression: RecordCompression, time: Pick<Time, 'yieldTurn'>) {
    this.#compression = compression
    this.#time = time
    const { expand, expandedBytesMax } = compression
    this.#expansions = new ExpansionQueue(expand, [
      { bytesMax: Math.min(ordinaryBytesMax, expandedBytesMax), countMax: 2 },
      { bytesMax: expandedBytesMax, countMax: 1 },
    ])
  }

  /** Checks the records of a batch that `checkProducedBatch` has accepted. */
  check(batch: Uint8Array, rules: RecordRules): Promise<AcceptedRecords | RefusedRecords> {
    const header = readBatchHeader(batch)
    return header.codec === compressionCodec.none
      ? this.#finish(checkRecords(header, batch.subarray(batchHeaderBytes), rules))
      : this.#checkCompressed(batch, header, rules)
  }

  async #checkCompressed(
    batch: Uint8Array,
    header: BatchHeader,
    rules: RecordRules,
  ): Promise<AcceptedRecords | RefusedRecords> {
    try {
      return await this.#scan(batch, header, async (records, isPortable) => {
        const checked = await this.#finish(checkRecords(header, records, rules))
        if (isPortable || 'errorCode' in checked) return checked
        return { ...checked, portableBatch: await this.#recompress(batch, header, records) }
      })
    } catch (error) {
      if (!isQuorateError(error, 'frame-malformed', 'request-too-large', 'unimplemented')) throw error
      let errorCode: number = errorCodes.invalidRecord
      if (error.code === 'request-too-large') errorCode = errorCodes.messageTooLarge
      if (error.code === 'unimplemented') errorCode = errorCodes.unsupportedCompressionType
      return { errorCode, text: error.message, recordErrors: [] }
    }
  }

  /** Returns the batch with a compression that every consumer can read. Error: `request-too-large`. */
  async #recompress(batch: Uint8Array, header: BatchHeader, records: Uint8Array): Promise<Uint8Array> {
    const { codec, bytes } = await this.#compression.compress(header.codec, records)
    if (batchHeaderBytes + bytes.length > storedBatchBytesMax)
      throw new QuorateError('request-too-large', 'the batch is too large once every consumer can read it')
    return withRecords(batch, bytes, { recordCount: header.recordCount, codec })
  }

  /**
   * The first record with this time or a later one. A header only says where to look: the record with its time may have been
   * deleted or compacted away. Errors: those of `findBatch`.
   */
  async find(partition: SearchedPartition, timestamp: number): Promise<FoundRecord | undefined> {
    for (let offset = 0; ;) {
      const { next, found } = await this.#searches.run(() => this.#searchBatch(partition, timestamp, offset))
      if (next === undefined) return found
      offset = next
    }
  }

  /** Searches the next batch that may have the record. `next`: where the search goes on. */
  async #searchBatch(
    partition: SearchedPartition,
    timestamp: number,
    from: number,
  ): Promise<{ readonly next?: number; readonly found?: FoundRecord }> {
    await this.#time.yieldTurn()
    const batch = await partition.findBatch(timestamp, from)
    if (batch === undefined) return {}
    const header = readBatchHeader(batch)
    const offset = Math.max(header.baseOffset, partition.startOffset())
    const scan: Scan<FoundRecord | undefined> = (records) =>
      this.#finish(findRecord(header, records, { offset, timestamp }))
    const found = await this.#scan(batch, header, scan).catch((error: unknown) => {
      if (!isQuorateError(error, 'frame-malformed', 'request-too-large', 'unimplemented')) throw error
      // Earlier releases stored batches that cannot be read. The result is the start of the batch, so a consumer misses nothing.
      return { offset, timestamp: header.maxTimestamp, leaderEpoch: header.leaderEpoch }
    })
    return found === undefined ? { next: header.lastOffset + 1 } : { found }
  }

  /** Calls `scan` with the uncompressed records. Errors: `request-too-large`, and those of the codec and of `scan`. */
  async #scan<T>(batch: Uint8Array, { codec }: BatchHeader, scan: Scan<T>): Promise<T> {
    const bytes = batch.subarray(batchHeaderBytes)
    if (codec === compressionCodec.none) return await scan(bytes, true)
    const { records, isPortable, release } = await this.#expansions.borrow(codec, bytes)
    return await scan(records, isPortable).finally(release)
  }

  async #finish<T>(work: Generator<void, T, void>): Promise<T> {
    for (;;) {
      const step = work.next()
      if (step.done === true) return step.value
      await this.#time.yieldTurn()
    }
  }
}

/** The first record that has at least this offset and this timestamp. */
function* findRecord(
  header: BatchHeader,
  records: Uint8Array,
  wanted: { readonly offset: number; readonly timestamp: number },
): Generator<void, FoundRecord | undefined, void> {
  let count = 0
  for (const cursor = new RecordCursor(header, records); cursor.next();) {
    const { offset, timestamp } = cursor
    if (offset >= wanted.offset && timestamp >= wanted.timestamp)
      return { offset, timestamp, leaderEpoch: header.leaderEpoch }
    if (++count % stepsPerSlice === 0) yield
  }
  return undefined
}
