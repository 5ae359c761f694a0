/**
 * Record batches of format 2, the unit in which Kafka sends, stores and delivers records. The server reads the header in place
 * and keeps the records as they are. `record-cursor` walks over them.
 *
 * Shape: i64 base offset | i32 length | i32 leader epoch | i8 magic = 2 | u32 crc32c | i16 attributes | i32 last offset delta |
 *        i64 base timestamp | i64 max timestamp | i64 producer id | i16 producer epoch | i32 base sequence | i32 record count |
 *        records. The length counts from the leader epoch on, the checksum covers everything from the attributes on.
 * Record: varint size | i8 0 | varint timestamp delta | varint offset delta | key | value | varint count | headers.
 *         Keys and values have a varint size, which is -1 for null. These varints are signed (zigzag).
 */
import { ByteReader, copyBytes, crc32c, emptyBytes, QuorateError } from '../../base/util/index.ts'
import { errorCodes } from './error-codes.ts'
import { int16At, int32At, int64At, putInt16, putInt32, putInt64 } from './numbers.ts'
import { headersProblem, recordSlice } from './record-limits.ts'
import { RecordsWriter } from './records-writer.ts'

const at = {
  baseOffset: 0,
  length: 8,
  leaderEpoch: 12,
  magic: 16,
  checksum: 17,
  attributes: 21,
  lastOffsetDelta: 23,
  baseTimestamp: 27,
  maxTimestamp: 35,
  producerId: 43,
  producerEpoch: 51,
  baseSequence: 53,
  recordCount: 57,
  records: 61,
} as const

/** Size of the header of a batch. The records follow. */
export const batchHeaderBytes: number = at.records
/** The only format of batches that is served. */
export const batchFormat = 2

/** Masks for the attributes of a batch. The lowest three bits are the compression codec. */
const attribute = { codec: 7, logAppendTime: 8, transactional: 16, control: 32 } as const

/** The values of the compression codec in the attributes. */
export const compressionCodec = { none: 0, gzip: 1, snappy: 2, lz4: 3, zstd: 4 } as const
/** The first version of Produce whose clients know zstd. */
const zstdVersionMin = 7

/** "None" for the ids, epochs, sequences and timestamps of a batch. */
const absent = -1

const decoder = new TextDecoder('utf-8', { ignoreBOM: true })

/**
 * Size of the batch that starts at `start`, as its header says. The bytes may end before the batch does. Returns 0 when too few
 * bytes are left to know the size.
 */
export function batchSize(bytes: Uint8Array, start = 0): number {
  return bytes.length - start < at.leaderEpoch ? 0 : at.leaderEpoch + int32At(bytes, start + at.length)
}

export function baseOffsetOf(bytes: Uint8Array, start = 0): number {
  return int64At(bytes, start + at.baseOffset)
}

export function lastOffsetOf(bytes: Uint8Array, start = 0): number {
  return int64At(bytes, start + at.baseOffset) + int32At(bytes, start + at.lastOffsetDelta)
}

export function batchFormatOf(bytes: Uint8Array, start = 0): number {
  return bytes[start + at.magic] as number
}

export function maxTimestampOf(bytes: Uint8Array, start = 0): number {
  return int64At(bytes, start + at.maxTimestamp)
}

/** The fields that a server needs to accept a batch. Ids, epochs and sequences are -1 when a batch has none. */
export interface BatchHeader {
  readonly baseOffset: number
  readonly lastOffset: number
  readonly leaderEpoch: number
  readonly codec: number
  readonly isLogAppendTime: boolean
  readonly isTransactional: boolean
  readonly isControl: boolean
  readonly baseTimestamp: number
  readonly maxTimestamp: number
  readonly producerId: number
  readonly producerEpoch: number
  readonly baseSequence: number
  readonly recordCount: number
}

/** Reads the header of a batch that `checkProducedBatch` has accepted. */
export function readBatchHeader(bytes: Uint8Array, start = 0): BatchHeader {
  const attributes = int16At(bytes, start + at.attributes)
  return {
    baseOffset: baseOffsetOf(bytes, start),
    lastOffset: lastOffsetOf(bytes, start),
    leaderEpoch: int32At(bytes, start + at.leaderEpoch),
    codec: attributes & attribute.codec,
    isLogAppendTime: (attributes & attribute.logAppendTime) !== 0,
    isTransactional: (attributes & attribute.transactional) !== 0,
    isControl: (attributes & attribute.control) !== 0,
    baseTimestamp: int64At(bytes, start + at.baseTimestamp),
    maxTimestamp: int64At(bytes, start + at.maxTimestamp),
    producerId: int64At(bytes, start + at.producerId),
    producerEpoch: int16At(bytes, start + at.producerEpoch),
    baseSequence: int32At(bytes, start + at.baseSequence),
    recordCount: int32At(bytes, start + at.recordCount),
  }
}

export interface ProduceLimits {
  /** The version of the Produce request. */
  readonly version: number
  readonly batchBytesMax: number
}

/**
 * The error code for the records of one partition in a Produce request, or `errorCodes.none`. They must be exactly one batch. The
 * checks and their order are Kafka's: a client retries after `corruptMessage` and gives up after the other codes. The records
 * themselves are not read.
 */
export function checkProducedBatch(bytes: Uint8Array, limits: ProduceLimits): number {
  if (bytes.length <= at.magic) return errorCodes.invalidRecord
  const magic = bytes[at.magic] as number
  // Formats 0 and 1 are older; clients that send them use versions of Produce that are no longer served.
  if (magic < 2) return errorCodes.invalidRecord
  if (magic > 2 || batchSize(bytes) < at.records) return errorCodes.corruptMessage
  if (batchSize(bytes) !== bytes.length || baseOffsetOf(bytes) !== 0) return errorCodes.invalidRecord
  if (bytes.length > limits.batchBytesMax) return errorCodes.messageTooLarge
  if (!isChecksumRight(bytes)) return errorCodes.corruptMessage

  const attributes = int16At(bytes, at.attributes)
  const codec = attributes & attribute.codec
  if (codec > compressionCodec.zstd) return errorCodes.unsupportedCompressionType
  if (codec === compressionCodec.zstd && limits.version < zstdVersionMin)
    return errorCodes.unsupportedCompressionType
  const recordCount = int32At(bytes, at.recordCount)
  if (recordCount <= 0 || int32At(bytes, at.lastOffsetDelta) !== recordCount - 1)
    return errorCodes.invalidRecord
  if ((attributes & attribute.control) !== 0) return errorCodes.invalidRecord
  if (int64At(bytes, at.producerId) >= 0 && int32At(bytes, at.baseSequence) < 0)
    return errorCodes.invalidRecord
  if ((attributes & attribute.logAppendTime) !== 0) return errorCodes.invalidTimestamp
  return errorCodes.none
}

/** Whether the checksum of the batch fits to its bytes. `bytes` has exactly one batch. */
export function isChecksumRight(bytes: Uint8Array): boolean {
  return crc32c(bytes, 0, at.attributes) === int32At(bytes, at.checksum) >>> 0
}

/**
 * Copies the batch into `stamped`, sets its base offset and leader epoch there, and returns the copy. The checksum does not cover
 * these fields.
 */
export function stampBatch(
  bytes: Uint8Array,
  baseOffset: number,
  leaderEpoch: number,
  stamped: Uint8Array = new Uint8Array(bytes.length),
): Uint8Array {
  stamped.set(bytes)
  putInt64(stamped, at.baseOffset, baseOffset)
  putInt32(stamped, at.leaderEpoch, leaderEpoch)
  return stamped
}

/**
 * The batch with fewer records: a new one with the same header, except for their number. So it keeps its offsets and sequence
 * numbers. `records` are compressed with `codec`.
 */
export function withRecords(
  batch: Uint8Array,
  records: Uint8Array,
  { recordCount, codec }: { readonly recordCount: number; readonly codec: number },
): Uint8Array {
  const bytes = new Uint8Array(at.records + records.length)
  bytes.set(batch.subarray(0, at.records))
  bytes.set(records, at.records)
  putInt32(bytes, at.length, bytes.length - at.leaderEpoch)
  putInt16(bytes, at.attributes, (int16At(bytes, at.attributes) & ~attribute.codec) | codec)
  putInt32(bytes, at.recordCount, recordCount)
  // A search by time must not find an empty batch.
  if (recordCount === 0) putInt64(bytes, at.maxTimestamp, absent)
  putInt32(bytes, at.checksum, crc32c(bytes, 0, at.attributes))
  return bytes
}

/** A batch without records that takes the place of the offsets from `baseOffset` to `lastOffset`, as compaction leaves it. */
export function emptyBatch(baseOffset: number, lastOffset: number, leaderEpoch: number): Uint8Array {
  const bytes = writeBatch([], { timestamp: absent })
  putInt32(bytes, at.lastOffsetDelta, lastOffset - baseOffset)
  putInt32(bytes, at.checksum, crc32c(bytes, 0, at.attributes))
  return stampBatch(bytes, baseOffset, leaderEpoch)
}

/** A copy of the batch that belongs to no transaction. */
export function withoutTransaction(batch: Uint8Array): Uint8Array {
  const bytes = copyBytes(batch)
  putInt16(bytes, at.attributes, int16At(bytes, at.attributes) & ~attribute.transactional)
  putInt32(bytes, at.checksum, crc32c(bytes, 0, at.attributes))
  return bytes
}

/** Gives all records of the batch the time at which the server received them. Changes the bytes and their checksum. */
export function setLogAppendTime(bytes: Uint8Array, timestamp: number): void {
  putInt16(bytes, at.attributes, int16At(bytes, at.attributes) | attribute.logAppendTime)
  setMaxTimestamp(bytes, timestamp)
}

/** Sets the largest timestamp of the batch in place, and updates its checksum. */
export function setMaxTimestamp(bytes: Uint8Array, timestamp: number): void {
  putInt64(bytes, at.maxTimestamp, timestamp)
  putInt32(bytes, at.checksum, crc32c(bytes, 0, at.attributes))
}

/** The complete batches in the records of a Fetch response, as views. The last batch may be cut off; it is left out. */
export function splitBatches(bytes: Uint8Array): Uint8Array[] {
  const batches: Uint8Array[] = []
  let start = 0
  while (true) {
    const size = batchSize(bytes, start)
    if (size < at.records || size > bytes.length - start) return batches
    batches.push(bytes.subarray(start, start + size))
    start += size
  }
}

// ---- records ----------------------------------------------------------------------------------------------

export interface RecordHeader {
  readonly key: string
  readonly value: Uint8Array | undefined
}

export interface KafkaRecord {
  readonly offset: number
  /** Milliseconds since 1970. */
  readonly timestamp: number
  readonly key: Uint8Array | undefined
  readonly value: Uint8Array | undefined
  readonly headers: readonly RecordHeader[]
}

/**
 * Decodes the records of one batch, one at a time. Keys and values are views. A batch can have millions of records, so a caller
 * pauses where `endsSlice` says. Errors: `frame-malformed`; `request-too-large` for a record beyond `record-limits`.
 */
export class RecordDecoder {
  readonly #header: BatchHeader
  readonly #bytes: Uint8Array
  readonly #reader: ByteReader
  #left: number
  #sliceObjects = 0
  #sliceStart: number

  /** For a compressed batch, pass the decompressed records. */
  constructor(batch: Uint8Array, decompressed?: Uint8Array) {
    if (batch.length < at.records) throw malformed(`${batch.length} bytes are too few`)
    this.#header = readBatchHeader(batch)
    if (this.#header.codec !== compressionCodec.none && decompressed === undefined)
      throw malformed('its records are compressed')
    this.#bytes = decompressed ?? batch
    this.#reader = new ByteReader(this.#bytes, decompressed ? 0 : at.records)
    this.#sliceStart = this.#reader.position
    this.#left = this.#header.recordCount
    if (this.#left < 0 || this.#left > this.#reader.remaining)
      throw malformed(`${this.#left} records in ${this.#reader.remaining} bytes`)
  }

  next(): KafkaRecord | undefined {
    if (this.#left === 0) return void this.#reader.finish('a record batch')
    this.#left--
    const record = readRecord(this.#reader, this.#header)
    this.#sliceObjects += 1 + record.headers.length
    return record
  }

  /** Whether the records since the last true result fill a slice, and more follow. */
  endsSlice(): boolean {
    const { position } = this.#reader
    const isFull =
      this.#sliceObjects >= recordSlice.objects || position - this.#sliceStart >= recordSlice.bytes
    if (!isFull || this.#left === 0) return false
    this.#sliceObjects = 0
    this.#sliceStart = position
    return true
  }

  /** Skips at most one slice of the records before `offset`, without decoding them. Returns false if it must be called again. */
  skipBefore(offset: number): boolean {
    const reader = this.#reader
    for (let count = 0; this.#left > 0; count++, this.#left--) {
      if (count === recordSlice.skippedRecords) return false
      const ahead = new ByteReader(this.#bytes, reader.position)
      const size = signedVarint(ahead)
      const end = ahead.position + size
      ahead.u8()
      timestampDelta(ahead)
      if (this.#header.baseOffset + signedVarint(ahead) >= offset) break
      if (ahead.position > end) throw malformed('the size of a record is wrong')
      reader.skip(end - reader.position)
    }
    this.#sliceStart = reader.position
    return true
  }
}

/** Returns all records of a batch, without a pause. Use it only for batches whose size this program has chosen. */
export function readRecords(batch: Uint8Array, decompressed?: Uint8Array): KafkaRecord[] {
  const batchDecoder = new RecordDecoder(batch, decompressed)
  const records: KafkaRecord[] = []
  for (let record = batchDecoder.next(); record !== undefined; record = batchDecoder.next())
    records.push(record)
  return records
}

/** A record that shares no memory with its batch. A view of a few bytes keeps a whole response or expanded batch alive. */
export function copyRecord<Record extends KafkaRecord>(record: Record): Record {
  const { key, value, headers } = record
  return {
    ...record,
    key: key && copyBytes(key),
    value: value && copyBytes(value),
    headers: headers.map((header) => ({ key: header.key, value: header.value && copyBytes(header.value) })),
  }
}

function readRecord(reader: ByteReader, header: BatchHeader): KafkaRecord {
  const size = signedVarint(reader)
  const end = reader.position + size
  reader.u8()
  const timestamp = header.baseTimestamp + timestampDelta(reader)
  const offset = header.baseOffset + signedVarint(reader)
  const key = nullableBytes(reader)
  const value = nullableBytes(reader)
  const headers = readHeaders(reader, offset)
  if (reader.position !== end) throw malformed('the size of a record is wrong')
  return { offset, timestamp: header.isLogAppendTime ? header.maxTimestamp : timestamp, key, value, headers }
}

function readHeaders(reader: ByteReader, offset: number): RecordHeader[] {
  const headers: RecordHeader[] = []
  const count = signedVarint(reader)
  if (2 * count > reader.remaining) throw malformed(`${count} headers in ${reader.remaining} bytes`)
  let nameBytes = 0
  while (headers.length < count) {
    const name = nullableBytes(reader)
    if (name === undefined) throw malformed('a header has no key')
    nameBytes += name.length
    const problem = headersProblem(count, nameBytes)
    if (problem !== undefined)
      throw new QuorateError('request-too-large', `the record at offset ${offset} ${problem}`)
    headers.push({ key: decoder.decode(name), value: nullableBytes(reader) })
  }
  return headers
}

function signedVarint(reader: ByteReader): number {
  const value = reader.varint()
  return value % 2 === 0 ? value / 2 : -(value + 1) / 2
}

/** Reads a timestamp delta, which can have 64 bits, unlike the other numbers of a record. Beyond 2^53 it loses precision. */
function timestampDelta(reader: ByteReader): number {
  const first = reader.u8()
  let value = (first & 0x7f) >> 1
  for (let byte = first, scale = 64; byte >= 0x80; scale *= 128) {
    if (scale > 2 ** 63) throw malformed('a number has more than 64 bits')
    byte = reader.u8()
    value += (byte & 0x7f) * scale
  }
  return (first & 1) === 0 ? value : -value - 1
}

function nullableBytes(reader: ByteReader): Uint8Array | undefined {
  const size = signedVarint(reader)
  if (size < -1) throw malformed(`a length of ${size}`)
  return size < 0 ? undefined : reader.raw(size)
}

function malformed(problem: string): QuorateError {
  return new QuorateError('frame-malformed', `record batch: ${problem}`)
}

/** A record to produce: the fields that are left out are empty, and the timestamp is that of the batch. */
export interface NewRecord {
  readonly key?: Uint8Array | undefined
  readonly value?: Uint8Array | undefined
  readonly headers?: readonly RecordHeader[]
  readonly timestamp?: number
}

export interface BatchOptions {
  /** Milliseconds since 1970. */
  readonly timestamp: number
  readonly producerId?: number
  readonly producerEpoch?: number
  readonly baseSequence?: number
  readonly isTransactional?: boolean
  readonly isControl?: boolean
}

/** An uncompressed batch at offset 0, as a producer sends it. */
export function writeBatch(records: readonly NewRecord[], options: BatchOptions): Uint8Array {
  const writer = new RecordsWriter(at.records, 1024)
  let maxTimestamp = absent
  for (const record of records) {
    const { timestamp = options.timestamp } = record
    maxTimestamp = Math.max(maxTimestamp, timestamp)
    writer.add(record, timestamp - options.timestamp)
  }
  const bytes = writer.finish().slice()
  writeBatchHeader(bytes, {
    ...options,
    codec: compressionCodec.none,
    maxTimestamp,
    recordCount: records.length,
  })
  return bytes
}

/** Writes the header of a batch at offset 0 into `bytes`, which has room for it, followed by the records. */
export function writeBatchHeader(
  bytes: Uint8Array,
  options: BatchOptions & Pick<BatchHeader, 'codec' | 'maxTimestamp' | 'recordCount'>,
): void {
  const transactional = options.isTransactional === true ? attribute.transactional : 0
  const control = options.isControl === true ? attribute.control : 0
  putInt32(bytes, at.length, bytes.length - at.leaderEpoch)
  putInt32(bytes, at.leaderEpoch, absent)
  bytes[at.magic] = 2
  putInt16(bytes, at.attributes, options.codec | transactional | control)
  putInt32(bytes, at.lastOffsetDelta, options.recordCount - 1)
  putInt64(bytes, at.baseTimestamp, options.timestamp)
  putInt64(bytes, at.maxTimestamp, options.maxTimestamp)
  putInt64(bytes, at.producerId, options.producerId ?? absent)
  putInt16(bytes, at.producerEpoch, options.producerEpoch ?? absent)
  putInt32(bytes, at.baseSequence, options.baseSequence ?? absent)
  putInt32(bytes, at.recordCount, options.recordCount)
  putInt32(bytes, at.checksum, crc32c(bytes, 0, at.attributes))
}

// ---- transaction markers ----------------------------------------------------------------------------------

/** The end of a transaction in a partition. Clients get it as a control batch, which they do not show to the application. */
export interface TransactionMarker {
  readonly isCommitted: boolean
  readonly producerId: number
  readonly producerEpoch: number
  readonly coordinatorEpoch: number
  /** Tells which markers in several partitions end the same transaction. 0: unknown. */
  readonly transaction: number
}

/**
 * A control batch with one record.
 * Key: i16 version = 0 | i16 0 aborted or 1 committed. Value: i16 version = 0 | i32 coordinator epoch | [i64 transaction].
 * Kafka does not have the last field, and clients read only the key.
 */
export function writeMarker(marker: TransactionMarker, timestamp: number): Uint8Array {
  const key = new Uint8Array(4)
  putInt16(key, 2, marker.isCommitted ? 1 : 0)
  const value = new Uint8Array(marker.transaction === 0 ? 6 : 14)
  putInt32(value, 2, marker.coordinatorEpoch)
  if (marker.transaction !== 0) putInt64(value, 6, marker.transaction)
  const { producerId, producerEpoch } = marker
  const options = { timestamp, producerId, producerEpoch, isTransactional: true, isControl: true }
  return writeBatch([{ key, value }], options)
}

/** The marker in a control batch. Undefined for other kinds of control batches, which clients skip. */
export function readMarker(batch: Uint8Array): TransactionMarker | undefined {
  const { producerId, producerEpoch } = readBatchHeader(batch)
  const [record] = readRecords(batch)
  const { key = emptyBytes, value = emptyBytes } = record ?? {}
  const kind = key.length < 4 ? -1 : int16At(key, 2)
  if (kind < 0 || kind > 1 || value.length < 6) return undefined
  const transaction = value.length < 14 ? 0 : int64At(value, 6)
  const coordinatorEpoch = int32At(value, 2)
  return { isCommitted: kind === 1, producerId, producerEpoch, coordinatorEpoch, transaction }
}
