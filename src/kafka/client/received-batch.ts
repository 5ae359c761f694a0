import type { Time } from '../../base/io/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import {
  batchHeaderBytes,
  compressionCodec,
  type KafkaRecord,
  RecordDecoder,
  readBatchHeader,
} from '../codec/index.ts'
import type { BorrowedRecords } from '../compression/index.ts'
import type { TopicPartition } from './client.ts'

export interface ReceivedRecord extends KafkaRecord, TopicPartition {}

/**
 * Decompresses the records of a batch. `codec` is a value of `compressionCodec` of `kafka/codec`. Borrowed records are released
 * when the reader leaves their batch, so its caller copies what it keeps.
 */
export type Decompress = (
  codec: number,
  bytes: Uint8Array,
) => Uint8Array | Promise<Uint8Array | BorrowedRecords>

/** The records of a batch from an offset on. Decoded, a tiny record takes forty times its size, so that happens on demand. */
export class ReceivedBatch implements TopicPartition {
  readonly topic: string
  readonly partition: number
  /** The size without compression. */
  readonly bytes: number
  readonly isTransactional: boolean
  /** The offset at which the batch continues, if the last `take` stopped at the end of a slice. */
  cutOffset: number | undefined
  readonly #decoder: RecordDecoder
  readonly #first: number
  /** The error of the record after those that were taken. The next call throws it. */
  #refusal: unknown

  /** Errors, also of the methods: `frame-malformed`; `request-too-large` for a record with too many headers. */
  constructor(
    from: TopicPartition & { readonly offset: number },
    batch: Uint8Array,
    decompressed?: Uint8Array,
  ) {
    this.topic = from.topic
    this.partition = from.partition
    this.bytes = (decompressed ?? batch).length
    this.isTransactional = readBatchHeader(batch).isTransactional
    this.#decoder = new RecordDecoder(batch, decompressed)
    this.#first = from.offset
  }

  /** Passes over the records before the offset, of which there can be millions. Without it, `next` decodes and drops them. */
  async skipEarlier(time: Pick<Time, 'yieldBulkTurn'>): Promise<void> {
    while (!this.#decoder.skipBefore(this.#first)) await time.yieldBulkTurn()
  }

  next(): ReceivedRecord | undefined {
    if (this.#refusal !== undefined) throw this.#refusal
    const { topic, partition } = this
    for (let record = this.#decoder.next(); record !== undefined; record = this.#decoder.next()) {
      const { offset, timestamp, key, value, headers } = record
      if (offset >= this.#first) return { topic, partition, offset, timestamp, key, value, headers }
    }
    return undefined
  }

  /** The next records, at most a slice. Undefined if there is none. */
  take(countMax: number = Number.POSITIVE_INFINITY): readonly ReceivedRecord[] | undefined {
    const records: ReceivedRecord[] = []
    let isCut = false
    try {
      while (records.length < countMax && !isCut) {
        const record = this.next()
        if (record === undefined) break
        records.push(record)
        isCut = this.#decoder.endsSlice()
      }
    } catch (error) {
      // A malformed batch casts doubt on all of its records. A record that is only too large casts none on those before it.
      if (records.length === 0 || !isQuorateError(error, 'request-too-large')) throw error
      this.#refusal = error
      isCut = true
    }
    const last = records.at(-1)
    this.cutOffset = isCut && last !== undefined ? last.offset + 1 : undefined
    return last && records
  }
}

/** Decompresses a batch. `records` is undefined for one that is not compressed. Errors: those of `decompress`. */
export async function expand(
  batch: Uint8Array,
  decompress: Decompress,
): Promise<{ readonly records: Uint8Array | undefined; release?(): void }> {
  const { codec } = readBatchHeader(batch)
  if (codec === compressionCodec.none) return { records: undefined }
  const expanded = await decompress(codec, batch.subarray(batchHeaderBytes))
  return 'release' in expanded ? expanded : { records: expanded }
}
