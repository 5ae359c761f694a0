import type { WriteGuard } from '../../base/outages/index.ts'
import { copyBytes, QuorateError } from '../../base/util/index.ts'
import {
  batchHeaderBytes,
  compressionCodec,
  type RecordParts,
  RecordsWriter,
  readRecords,
  writeBatchHeader,
} from '../codec/index.ts'

/** The memory of a record besides its bytes: its receipt, and usually a promise. */
const recordCostBytes = 128

export interface OutgoingRecord extends RecordParts {
  /** Default: the key decides, as in Java's producer. Without a key, any partition is used. */
  readonly partition?: number | undefined
  /** Milliseconds since 1970. Default: now. */
  readonly timestamp?: number | undefined
}

/** Where and how records are sent. */
export interface Delivery {
  readonly topic: string
  /** A value of `compressionCodec`. */
  readonly codec: number
  /** A record is retried for this long. */
  readonly timeoutMs: number
  /** The limit of a batch before compression. A larger record is a batch of its own. Default: as much as servers take. */
  readonly batchBytesMax?: number
}

/**
 * Learns the outcome of records: one of its methods is called once for each record that was added with it. Neither may throw or
 * call the publisher.
 */
export interface Receipt {
  /** Set for a record that a node sends for its own client. It says whether that client may have given up. */
  readonly guard?: WriteGuard
  stored(partition: number, offset: number): void
  /** With `outcome-unknown` the record is in the topic once or not at all. With other codes it is not. */
  failed(error: QuorateError): void
}

export interface ProducerIdentity {
  readonly producerId: number
  readonly producerEpoch: number
}

/** Records for one partition, from the first one until all have their outcome. */
export class OutgoingBatch {
  readonly delivery: Delivery
  readonly createdMs: number
  readonly receipts: Receipt[] = []
  /** The guards of its receipts. */
  readonly guards: Set<WriteGuard> = new Set()
  /** Only an open batch takes records. A closed one is ready when it is compressed. */
  state: 'open' | 'closed' | 'ready' | 'sent' | 'stored' | 'failed' = 'open'
  /** The sequence number of its first record. Undefined until the batch is sent. */
  sequence: number | undefined
  /** All batches before it were stored when it was last sent, so a refusal is about this one. */
  wasFirst = false
  /** The batch may be stored: it was sent, and no response has said that it was not. */
  isInDoubt = false
  readonly #records: RecordsWriter
  #baseTimestamp = 0
  #maxTimestamp = -1
  /** The batch as it is sent: room for the header, then the records, compressed or not. */
  #body: { bytes: Uint8Array; readonly codec: number } | undefined
  #hasHeader = false

  constructor(delivery: Delivery, createdMs: number, expectedBytes: number) {
    this.delivery = delivery
    this.createdMs = createdMs
    this.#records = new RecordsWriter(batchHeaderBytes, expectedBytes)
  }

  /** The size before compression. */
  get size(): number {
    return this.#records.size
  }

  get costBytes(): number {
    return this.#records.size + recordCostBytes * this.receipts.length
  }

  get isSettled(): boolean {
    return this.state === 'stored' || this.state === 'failed'
  }

  /** The bytes to send. They have a header only after `number` was called. */
  get bytes(): Uint8Array {
    return this.#body?.bytes ?? this.#records.finish()
  }

  add(record: RecordParts, timestamp: number, receipt: Receipt): void {
    if (this.receipts.length === 0) this.#baseTimestamp = timestamp
    this.#maxTimestamp = Math.max(this.#maxTimestamp, timestamp)
    this.#records.add(record, timestamp - this.#baseTimestamp)
    this.receipts.push(receipt)
    if (receipt.guard !== undefined) this.guards.add(receipt.guard)
  }

  /** The records, for the compressor. */
  uncompressed(): Uint8Array {
    return this.#records.finish().subarray(batchHeaderBytes)
  }

  setCompressed({ codec, bytes }: { readonly codec: number; readonly bytes: Uint8Array }): void {
    this.#body = { codec, bytes: new Uint8Array(batchHeaderBytes + bytes.length) }
    this.#body.bytes.set(bytes, batchHeaderBytes)
    if (this.state === 'closed') this.state = 'ready'
  }

  number(producer: ProducerIdentity, sequence: number, isTransactional: boolean): void {
    this.#body ??= { codec: compressionCodec.none, bytes: this.#records.finish() }
    // A socket may still hold the bytes with the old header.
    if (this.#hasHeader) this.#body.bytes = this.#body.bytes.slice()
    this.#hasHeader = true
    this.sequence = sequence
    writeBatchHeader(this.#body.bytes, {
      ...producer,
      isTransactional,
      baseSequence: sequence,
      codec: this.#body.codec,
      timestamp: this.#baseTimestamp,
      maxTimestamp: this.#maxTimestamp,
      recordCount: this.receipts.length,
    })
  }

  /**
   * Moves the records of a batch that was sent into new batches. `partOf` maps the index of a record to the number of its new
   * batch, or to undefined to leave it out.
   */
  divide(partOf: (index: number) => number | undefined): OutgoingBatch[] {
    const parts = new Map<number, OutgoingBatch>()
    const records = readRecords(this.bytes, this.uncompressed())
    for (const [i, receipt] of this.receipts.entries()) {
      const [number, record] = [partOf(i), records[i]]
      if (number === undefined || record === undefined) continue
      const part = parts.get(number) ?? new OutgoingBatch(this.delivery, this.createdMs, 0)
      parts.set(number, part)
      part.add(record, record.timestamp, receipt)
    }
    return [...parts.values()]
  }

  /** The error for its receipts, if it is given up for this reason. */
  failureOf(reason: QuorateError): QuorateError {
    if (!this.isInDoubt && this.state !== 'sent') return reason
    const text = `the record may or may not be in topic ${this.delivery.topic}: ${reason.message}`
    return new QuorateError('outcome-unknown', text, { cause: reason })
  }
}

/** The bytes that a record adds to a batch, about. A string that is not ASCII adds up to three times its length. */
export function sizeOf({ key, value, headers }: RecordParts): number {
  let bytes = 16 + (key?.length ?? 0) + (value?.length ?? 0)
  if (headers !== undefined)
    for (const header of headers) bytes += 4 + header.key.length + (header.value?.length ?? 0)
  return bytes
}

/** One receipt for many records. The caller counts them in `addedCount`. */
export class SharedReceipt implements Receipt {
  addedCount = 0
  /** The first `outcome-unknown` if there was one, or else the first error. */
  failure: QuorateError | undefined
  #settledCount = 0
  #onSettled: (() => void) | undefined

  stored(): void {
    this.#count()
  }

  failed(error: QuorateError): void {
    const isWorse = error.code === 'outcome-unknown' && this.failure?.code !== error.code
    if (this.failure === undefined || isWorse) this.failure = error
    this.#count()
  }

  /** Resolves when all records have an outcome. Only one caller may wait, and only after the last record was added. */
  async settled(): Promise<void> {
    if (this.#settledCount === this.addedCount) return
    await new Promise<void>((resolve) => {
      this.#onSettled = resolve
    })
  }

  #count(): void {
    if (++this.#settledCount === this.addedCount) this.#onSettled?.()
  }
}

/** The memory of a record that waits. */
export function costOf(record: RecordParts): number {
  return sizeOf(record) + recordCostBytes
}

/** A record that shares no memory with this one, and has a timestamp. */
export function copyOf(
  { key, value, headers, partition, timestamp }: OutgoingRecord,
  nowMs: number,
): OutgoingRecord {
  return {
    key: key && copyBytes(key),
    value: typeof value === 'object' ? copyBytes(value) : value,
    headers: headers?.map((header) => ({ key: header.key, value: header.value && copyBytes(header.value) })),
    partition,
    timestamp: timestamp ?? Math.floor(nowMs),
  }
}
