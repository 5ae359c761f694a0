import { type KafkaRecord, RecordDecoder, readBatchHeader } from '../codec/index.ts'
import type { TopicPartition } from './client.ts'

export interface ReceivedRecord extends KafkaRecord, TopicPartition {}

/** The records of a batch from an offset on. Decoded, a tiny record takes forty times its size, so that happens on demand. */
export class ReceivedBatch implements TopicPartition {
  readonly topic: string
  readonly partition: number
  /** Without compression. */
  readonly bytes: number
  readonly isTransactional: boolean
  readonly #decoder: RecordDecoder
  readonly #first: number

  /** Errors, also of the methods: `frame-malformed`. */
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

  next(): ReceivedRecord | undefined {
    const { topic, partition } = this
    for (let record = this.#decoder.next(); record !== undefined; record = this.#decoder.next()) {
      const { offset, timestamp, key, value, headers } = record
      if (offset >= this.#first) return { topic, partition, offset, timestamp, key, value, headers }
    }
    return undefined
  }

  /** The next records. Undefined if there is none. */
  take(countMax: number = Number.POSITIVE_INFINITY): readonly ReceivedRecord[] | undefined {
    const records: ReceivedRecord[] = []
    while (records.length < countMax) {
      const record = this.next()
      if (record === undefined) break
      records.push(record)
    }
    return records.length > 0 ? records : undefined
  }
}
