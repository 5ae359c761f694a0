import { isQuorateError, present, QuorateError } from '../../base/util/index.ts'
import {
  type ClusterTopic,
  costOf,
  findOffsets,
  type KafkaClient,
  offsetAt,
  type Position,
  positionsAt,
  type ReadOptions,
  type ReceivedRecord,
  RecordReader,
} from '../../kafka/client/index.ts'
import { cursorOf, type Offsets, offsetsOf } from './cursor.ts'
import { JsonPieces } from './json-pieces.ts'
import { addRecord, jsonSizeOf } from './record-json.ts'
import type { ReadRequest } from './requests.ts'

/** A response ends with the record that takes it beyond this size. */
export const pageBytes: number = 1024 * 1024
/** The largest record that can be read. Only a compressed batch can hold a larger one. */
const recordBytesMax = 16 * 1024 * 1024
/** From this size on, a record reserves memory. The JSON of a smaller one has about a page at most, whatever its bytes are. */
const largeRecordBytesMin = 128 * 1024
/** Limits the time for reading existing records. Aborted transactions and many partitions take time, but fill no page. */
const catchUpMsMax = 1_000
const fetchWaitMs = 2_000

export interface ReadMeans {
  /** The client that all reads share. It gets only requests that a broker answers at once. */
  readonly shared: KafkaClient
  /** The client of this read alone, for its wait. Closing it ends the read. */
  readonly own: KafkaClient
  /** Called before the JSON of a large record is created. Error `overloaded`: the node has no memory for it. */
  reserve(bytes: number): void
}

/**
 * The JSON of a response, in pieces. Errors: `topic-not-found`, `offset-out-of-range`, `invalid-argument`, `request-too-large`,
 * `overloaded`, and those of a leader that does not respond.
 */
export async function readRecords(
  { shared, own, reserve }: ReadMeans,
  request: ReadRequest,
  decompress: ReadOptions['decompress'],
): Promise<JsonPieces> {
  const { time } = shared
  const endMs = time.monotonicMs() + request.waitMs
  const topic = present((await shared.topics([request.topic]))[0], 'a missing topic is an error')
  const positions = await startOf(shared, topic, request)
  const ends = await findOffsets(shared, positions, offsetAt.end, true)
  const page = new Page(request, positions, reserve)
  const interrupted = (error: QuorateError): void => {
    if (shared.isClosed || own.isClosed) throw error
  }
  try {
    const lastMs = time.monotonicMs() + catchUpMsMax
    const isOver = (): boolean => page.isFull || time.monotonicMs() > lastMs
    for (const [i, position] of positions.entries()) {
      const end = ends[i] ?? 0
      if (position.offset === end) continue
      // An offset beyond the end is read too: the leader knows whether it is in an open transaction or out of range.
      const reader = new RecordReader(shared, [position], { decompress, interrupted, waitMs: 0 })
      await page.fill(reader, () => isOver() || (reader.positions[0]?.offset ?? 0) >= end)
      page.endTurn(position.partition)
      if (isOver()) break
    }
    if (page.count === 0 && time.monotonicMs() < endMs) {
      const partitionBytesMax = Math.ceil(pageBytes / positions.length)
      const options = { decompress, interrupted, partitionBytesMax, waitMs: fetchWaitMs }
      const reader = new RecordReader(own, page.positions, options)
      const timer = time.startTimer(endMs - time.monotonicMs(), () => reader.stop())
      await page.fill(reader, () => page.count > 0).finally(() => timer.cancel())
    }
  } catch (error) {
    // If the page has records, they are sent, and the next read meets the error again.
    if (page.count === 0 || !isQuorateError(error)) throw error
  }
  const more =
    page.isCut || positions.some((each, i) => (page.offsets.get(each.partition) ?? 0) < (ends[i] ?? 0))
  const next = cursorOf(topic, request.partition, page.offsets)
  page.json.add(`],"next":"${next}","more":${more}}\n`)
  return page.json
}

async function startOf(
  client: KafkaClient,
  topic: ClusterTopic,
  { partition: only, next, start }: ReadRequest,
): Promise<readonly Position[]> {
  const numbers = only === undefined ? [...topic.partitions.keys()] : [only]
  const partitions = numbers.map((partition) => ({ topic: topic.name, partition }))
  if (next === undefined) return await positionsAt(client, partitions, start, true)
  const offsets = offsetsOf(topic, only, next)
  const added = partitions.filter(({ partition }) => !offsets.has(partition))
  return [
    ...Array.from(offsets, ([partition, offset]) => ({ topic: topic.name, partition, offset })),
    ...(await positionsAt(client, added, { timestamp: offsetAt.start })),
  ]
}

/** The records of a response, and the next offset of each partition. */
class Page {
  readonly json = new JsonPieces()
  count = 0
  readonly offsets: Offsets
  /** A record that was fetched had no room. */
  isCut = false
  readonly #request: ReadRequest
  readonly #reserve: ReadMeans['reserve']
  #bytes = 0

  constructor(request: ReadRequest, positions: readonly Position[], reserve: ReadMeans['reserve']) {
    this.#request = request
    this.#reserve = reserve
    this.json.add('{"records":[')
    this.offsets = new Map(positions.map(({ partition, offset }) => [partition, offset]))
  }

  get isFull(): boolean {
    return this.count === this.#request.limit || this.#bytes >= pageBytes
  }

  get positions(): readonly Position[] {
    return Array.from(this.offsets, ([partition, offset]) => ({
      topic: this.#request.topic,
      partition,
      offset,
    }))
  }

  /** Reads until the page is full, or `isDone` after a response of a leader. */
  async fill(reader: RecordReader, isDone: () => boolean): Promise<void> {
    for await (const records of reader.read()) {
      for (const record of records) {
        this.isCut = this.isFull
        if (this.isCut) return
        this.#add(record)
      }
      if (records.length > 0) continue
      // The reader's positions are also past markers and aborted records.
      for (const { partition, offset } of reader.positions) this.offsets.set(partition, offset)
      if (isDone()) return
    }
  }

  /** Moves the partition to the end of the order, so that it comes last in the next read. */
  endTurn(partition: number): void {
    const offset = this.offsets.get(partition) ?? 0
    this.offsets.delete(partition)
    this.offsets.set(partition, offset)
  }

  #add(record: ReceivedRecord): void {
    const { partition, offset } = record
    const bytes = costOf(record)
    if (bytes > recordBytesMax) {
      const text = `the record at offset ${offset} of partition ${partition} has more than ${recordBytesMax} bytes`
      throw new QuorateError('request-too-large', `${text}; read it with a Kafka client`)
    }
    const { format } = this.#request
    const largeBytes = bytes >= largeRecordBytesMin ? jsonSizeOf(record, format) : undefined
    if (largeBytes !== undefined) this.#reserve(largeBytes)
    if (this.count++ > 0) this.json.add(',')
    const before = this.json.heldBytes
    addRecord(this.json, record, format)
    this.#bytes += largeBytes ?? this.json.heldBytes - before
    this.offsets.set(partition, offset + 1)
  }
}
