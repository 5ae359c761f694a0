import { ByteReader, ByteWriter, QuorateError, unreachable } from '../../base/util/index.ts'
import {
  readHold,
  readList,
  readOffset,
  readProducer,
  readSettings,
  readText,
  writeHold,
  writeOffset,
  writeProducer,
  writeSettings,
  writeText,
  writeTexts,
} from './command-codec.ts'
import type { GroupRow, OffsetRow, ShareRow } from './consumer-groups.ts'
import type {
  AbortedTransaction,
  CommittedOffset,
  GivenPartitions,
  PartitionName,
  Segment,
  StoredOffset,
} from './contract.ts'
import type { SlotsRow } from './coordinator-state.ts'
import type { HeldRow, HoldRow } from './holds.ts'
import { Partition } from './partition.ts'
import { type OpenTransaction, PartitionTransactions } from './partition-transactions.ts'
import { type Producer, type ProducerBatch, Producers } from './producers.ts'
import type { SettingsRow } from './settings.ts'
import type { StagedRow } from './staged-offsets.ts'
import { type Transaction, transactionPhases } from './transaction-rules.ts'
import type { TransactionRow } from './transactions.ts'

/**
 * Writes and reads snapshots of partition groups. docs/internals/formats/topics.md describes each byte.
 *   snapshot = item*;  item = u32 size of the rest | u8 kind | body of the kind
 *
 * The head comes first and the end last. The items between them have no order. The whole is cut into chunks anywhere.
 */
const snapshotVersion = 1
const chunkBytes = 64 * 1024
/** Size of the number that begins an item. */
const sizeBytes = 4

const itemKind = {
  head: 1,
  partition: 2,
  offset: 3,
  group: 4,
  dropped: 5,
  end: 6,
  transaction: 7,
  share: 8,
  slots: 9,
  staged: 10,
  split: 11,
  settings: 12,
  hold: 13,
  held: 14,
} as const

// These empty values are encoded for a partition that never had producers or transactions.
const noProducers = new Producers()
const noTransactions = new PartitionTransactions()

/** The part of the state that is neither a partition nor of a consumer group. */
export interface SnapshotHead {
  readonly appliedIndex: number
  readonly appliedTerm: number
  readonly digest: number
  readonly clockMs: number
  readonly lastTimeMs: number
  readonly nextProducerId: number
  readonly lastDelivery: string
}

/** The head before the first command. */
export function newHead(): { -readonly [Field in keyof SnapshotHead]: SnapshotHead[Field] } {
  return {
    appliedIndex: 0,
    appliedTerm: 0,
    digest: 0,
    clockMs: 0,
    lastTimeMs: 0,
    nextProducerId: 1_000,
    lastDelivery: '',
  }
}

/** A partition that was dropped a short time ago. */
export interface DroppedRow {
  readonly kind: 'dropped'
  readonly name: PartitionName
  /** Group clock at that time. */
  readonly droppedMs: number
  snapshot: number
}

/** The partitions that a split has given to a child. */
export interface SplitRow extends GivenPartitions {
  readonly kind: 'split'
  snapshot: number
}

export type Row =
  | SplitRow
  | SettingsRow
  | HoldRow
  | HeldRow
  | Partition
  | OffsetRow
  | GroupRow
  | ShareRow
  | DroppedRow
  | TransactionRow
  | StagedRow
  | SlotsRow

// ---- writing a snapshot -----------------------------------------------------------------------------------

/**
 * Encodes the state as of one applied index while later commands are applied.
 *
 * Each row is encoded once: when its turn comes, or just before it changes for the first time. So the caller passes each row to
 * `include` before it changes or deletes it. Rows that are created meanwhile are marked as included from the beginning.
 */
export class SnapshotEncoder {
  readonly #number: number
  readonly #rows: Iterator<Row, void>
  readonly #chunks: Uint8Array[] = []
  /** The items after the last chunk. */
  readonly #writer = new ByteWriter(2 * chunkBytes)
  #items = 0
  #isOver = false

  /** `number` differs from that of all earlier snapshots of this state. */
  constructor(number: number, head: SnapshotHead, rows: Iterator<Row, void>) {
    this.#number = number
    this.#rows = rows
    this.#item(itemKind.head, (writer) => writeHead(writer, head))
  }

  include(row: Row): void {
    if (row.snapshot === this.#number) return
    row.snapshot = this.#number
    this.#item(itemKind[row.kind], (writer) => writeRow(writer, row))
  }

  /** Returns the next chunk, or undefined at the end. */
  next(): Uint8Array | undefined {
    while (!this.#isOver && this.#chunks.length === 0) {
      const { value: row, done: isDone } = this.#rows.next()
      if (!isDone) this.include(row)
      else {
        const count = this.#items
        this.#item(itemKind.end, (writer) => writer.varint(count))
        this.#isOver = true
        this.#cut()
      }
    }
    return this.#chunks.shift()
  }

  #item(kind: number, writeBody: (writer: ByteWriter) => void): void {
    const start = this.#writer.size
    this.#writer.u32(0)
    this.#writer.u8(kind)
    writeBody(this.#writer)
    this.#writer.setU32(start, this.#writer.size - start - sizeBytes)
    this.#items++
    if (this.#writer.size >= chunkBytes) this.#cut()
  }

  /** Moves full chunks out of the writer, and at the end also the rest. */
  #cut(): void {
    const bytes = this.#writer.copy()
    const end = this.#isOver ? bytes.length : bytes.length - (bytes.length % chunkBytes)
    for (let at = 0; at < end; at += chunkBytes)
      this.#chunks.push(bytes.subarray(at, Math.min(at + chunkBytes, end)))
    this.#writer.reset()
    this.#writer.raw(bytes.subarray(end))
  }
}

function writeHead(writer: ByteWriter, head: SnapshotHead): void {
  writer.u8(snapshotVersion)
  writer.varint(head.appliedIndex)
  writer.varint(head.appliedTerm)
  writer.u32(head.digest)
  writer.varint(head.clockMs)
  writer.varint(head.lastTimeMs)
  writer.varint(head.nextProducerId)
  writeText(writer, head.lastDelivery)
}

function writeRow(writer: ByteWriter, row: Row): void {
  switch (row.kind) {
    case 'partition':
      writePartition(writer, row)
      return
    case 'offset':
      writeText(writer, row.group)
      writeOffset(writer, row)
      writer.varint(row.committedMs)
      return
    case 'group':
      writeText(writer, row.group)
      writer.varint(row.savedMs)
      writer.sized(row.state)
      return
    case 'share':
      writeText(writer, row.partition)
      writeText(writer, row.group)
      writer.varint(row.version)
      writer.sized(row.state)
      return
    case 'dropped':
      writeText(writer, row.name)
      writer.varint(row.droppedMs)
      return
    case 'transaction':
      writeTransactionRow(writer, row)
      return
    case 'split':
      writer.varint(row.child)
      writeTexts(writer, row.partitions)
      return
    case 'settings':
      writeSettings(writer, row)
      writer.varint(row.index)
      return
    case 'hold':
      writeHold(writer, row)
      writer.varint(row.untilMs)
      writer.varint(row.starts.size)
      for (const [name, startOffset] of row.starts) {
        writeText(writer, name)
        writer.varint(startOffset)
      }
      return
    case 'held':
      writeText(writer, row.name)
      writeSegments(writer, row.segments)
      writeAborted(writer, row.aborted.length, row.aborted)
      return
    case 'slots':
      writeNumbers(writer, [...row.slots])
      writer.varint(row.nextProducerId)
      writer.varint(row.producerIdEnd)
      return
    case 'staged':
      writeText(writer, row.group)
      writeText(writer, row.transactionalId)
      writer.varint(row.transaction)
      writer.varint(row.usedMs)
      if (row.offsets === undefined) return
      writer.varint(row.offsets.size)
      for (const offset of row.offsets.values()) writeOffset(writer, offset)
      return
    default:
      unreachable(row, 'a row has a kind')
  }
}

function writeNumbers(writer: ByteWriter, numbers: readonly number[]): void {
  writer.varint(numbers.length)
  for (const number of numbers) writer.varint(number)
}

function writePartition(writer: ByteWriter, partition: Partition): void {
  const { startOffset, endOffset, segments, epochs } = partition
  writeText(writer, partition.name)
  writer.varint(startOffset)
  writer.varint(endOffset)
  writer.varint(partition.segmentStartMs)
  writeSegments(writer, segments)
  writer.varint(epochs.length)
  for (const { epoch, startOffset } of epochs) {
    writer.varint(epoch)
    writer.varint(startOffset)
  }
  const producers = partition.producers ?? noProducers
  writer.varint(producers.forgotten + 1)
  writer.varint(producers.size)
  for (const [id, producer] of producers.entries()) {
    writer.varint(id)
    writer.varint(producer.epoch)
    writer.varint(producer.usedMs)
    writer.varint(producer.batches.length)
    for (const batch of producer.batches) {
      writer.varint(batch.baseSequence)
      writer.varint(batch.lastSequence)
      writer.varint(batch.baseOffset)
    }
  }
  writePartitionTransactions(writer, partition.transactions ?? noTransactions)
}

function writePartitionTransactions(writer: ByteWriter, transactions: PartitionTransactions): void {
  const { open, ended, forgotten, forgottenInSlots, abortedCount } = transactions
  writer.varint(open.size)
  for (const [producerId, { number, firstOffset }] of open) {
    writer.varint(producerId)
    writer.varint(number)
    writer.varint(firstOffset)
  }
  writer.varint(ended.size)
  for (const [producerId, number] of ended) {
    writer.varint(producerId)
    writer.varint(number)
  }
  writer.varint(forgotten)
  writeAborted(writer, abortedCount, transactions.aborted())
  if (forgottenInSlots.length > 0) writeNumbers(writer, forgottenInSlots)
}

function writeSegments(writer: ByteWriter, segments: readonly Segment[]): void {
  writer.varint(segments.length)
  for (const segment of segments) {
    writer.varint(segment.baseOffset)
    writer.varint(segment.endOffset)
    writer.varint(segment.bytes)
    writer.varint(segment.maxTimestamp + 1)
    writer.varint(segment.appendedMs)
  }
}

function writeAborted(writer: ByteWriter, count: number, aborted: Iterable<AbortedTransaction>): void {
  writer.varint(count)
  for (const { producerId, firstOffset, lastOffset } of aborted) {
    writer.varint(producerId)
    writer.varint(firstOffset)
    writer.varint(lastOffset)
  }
}

function writeTransactionRow(writer: ByteWriter, row: TransactionRow): void {
  const { transactionalId, producer, previous, timeoutMs, usedMs, transaction } = row
  writeText(writer, transactionalId)
  writeProducer(writer, producer)
  writer.varint(previous === undefined ? 0 : 1)
  if (previous !== undefined) writeProducer(writer, previous)
  writer.varint(timeoutMs)
  writer.varint(usedMs)
  writer.varint(transaction === undefined ? 0 : 1)
  if (transaction === undefined) return
  const { number, phase, startMs, partitions, offsets } = transaction
  writer.varint(number)
  writer.u8(transactionPhases.indexOf(phase))
  writer.varint(startMs)
  writeProducer(writer, transaction.producer)
  writer.varint(partitions.size)
  for (const [partition, group] of partitions) {
    writeText(writer, partition)
    writer.varint(group)
  }
  writer.varint(offsets.size)
  for (const [group, ofGroup] of offsets) {
    writeText(writer, group)
    writer.varint(ofGroup.size)
    for (const offset of ofGroup.values()) writeOffset(writer, offset)
  }
}

// ---- reading a snapshot -----------------------------------------------------------------------------------

/** Receives the content of a snapshot. The head comes first. */
export interface SnapshotContent {
  head(head: SnapshotHead): void
  partition(partition: Partition): void
  dropped(name: PartitionName, droppedMs: number): void
  offset(group: string, offset: StoredOffset): void
  group(group: string, savedMs: number, state: Uint8Array): void
  share(row: ShareRow): void
  split(row: SplitRow): void
  settings(row: SettingsRow): void
  hold(row: HoldRow | HeldRow): void
  coordinator(row: TransactionRow | StagedRow | SlotsRow): void
}

/** Joins chunks and decodes their items. Errors: `data-damaged`, `format-unsupported`, `frame-malformed`. */
export class SnapshotDecoder {
  readonly #content: SnapshotContent
  /** Bytes of the item that is incomplete. */
  #parts: Uint8Array[] = []
  #partsBytes = 0
  #wantedBytes = 0
  #items = 0
  #isOver = false

  constructor(content: SnapshotContent) {
    this.#content = content
  }

  /** Does not keep a reference to `chunk`. */
  write(chunk: Uint8Array): void {
    this.#parts.push(chunk.slice())
    this.#partsBytes += chunk.length
    if (this.#partsBytes < this.#wantedBytes) return
    const bytes = joined(this.#parts, this.#partsBytes)
    const rest = this.#takeItems(bytes)
    this.#parts = [rest]
    this.#partsBytes = rest.length
  }

  finish(): void {
    if (this.#isOver && this.#partsBytes === 0) return
    throw new QuorateError('data-damaged', 'the snapshot is incomplete: its last item is missing')
  }

  /** Returns the bytes after the last complete item. */
  #takeItems(bytes: Uint8Array): Uint8Array {
    const reader = new ByteReader(bytes)
    for (;;) {
      const start = reader.position
      const size = reader.remaining < sizeBytes ? 0 : reader.u32()
      if (size === 0 || reader.remaining < size) {
        this.#wantedBytes = sizeBytes + size
        return bytes.subarray(start)
      }
      this.#takeItem(new ByteReader(bytes, reader.position, reader.position + size))
      reader.raw(size)
    }
  }

  #takeItem(reader: ByteReader): void {
    const kind = reader.u8()
    if ((this.#items === 0) !== (kind === itemKind.head) || this.#isOver)
      throw new QuorateError('data-damaged', `item ${this.#items} of the snapshot is out of place`)
    switch (kind) {
      case itemKind.head:
        this.#content.head(readHead(reader))
        break
      case itemKind.partition:
        this.#content.partition(readPartition(reader))
        break
      case itemKind.offset: {
        const group = readText(reader)
        this.#content.offset(group, { ...readOffset(reader), committedMs: reader.varint() })
        break
      }
      case itemKind.group:
        this.#content.group(readText(reader), reader.varint(), reader.sized().slice())
        break
      case itemKind.share:
        this.#content.share({
          kind: 'share',
          partition: readText(reader),
          group: readText(reader),
          version: reader.varint(),
          state: reader.sized().slice(),
          snapshot: 0,
        })
        break
      case itemKind.dropped:
        this.#content.dropped(readText(reader), reader.varint())
        break
      case itemKind.transaction:
        this.#content.coordinator(readTransactionRow(reader))
        break
      case itemKind.split: {
        const child = reader.varint()
        const partitions = readList(reader, () => readText(reader))
        this.#content.split({ kind: 'split', child, partitions, snapshot: 0 })
        break
      }
      case itemKind.settings:
        this.#content.settings({
          kind: 'settings',
          ...readSettings(reader),
          index: reader.varint(),
          snapshot: 0,
        })
        break
      case itemKind.hold:
        this.#content.hold({
          kind: 'hold',
          ...readHold(reader),
          untilMs: reader.varint(),
          starts: new Map(readList(reader, () => [readText(reader), reader.varint()] as const)),
          snapshot: 0,
        })
        break
      case itemKind.held:
        this.#content.hold({
          kind: 'held',
          name: readText(reader),
          segments: readSegments(reader),
          aborted: readAborted(reader),
          snapshot: 0,
        })
        break
      case itemKind.slots:
        this.#content.coordinator({
          kind: 'slots',
          slots: new Set(readList(reader, () => reader.varint())),
          nextProducerId: reader.varint(),
          producerIdEnd: reader.varint(),
          snapshot: 0,
        })
        break
      case itemKind.staged:
        this.#content.coordinator({
          kind: 'staged',
          group: readText(reader),
          transactionalId: readText(reader),
          transaction: reader.varint(),
          usedMs: reader.varint(),
          offsets: reader.remaining === 0 ? undefined : readOffsets(reader),
          snapshot: 0,
        })
        break
      case itemKind.end: {
        const count = reader.varint()
        if (count !== this.#items)
          throw new QuorateError('data-damaged', `the snapshot has ${this.#items} items instead of ${count}`)
        this.#isOver = true
        break
      }
      default:
        throw new QuorateError('format-unsupported', `the snapshot has an item of the unknown kind ${kind}`)
    }
    reader.finish('an item of the snapshot')
    this.#items++
  }
}

function joined(parts: readonly Uint8Array[], size: number): Uint8Array {
  const whole = new Uint8Array(size)
  let at = 0
  for (const part of parts) {
    whole.set(part, at)
    at += part.length
  }
  return whole
}

function readHead(reader: ByteReader): SnapshotHead {
  const version = reader.u8()
  if (version !== snapshotVersion) {
    const text = `the snapshot has version ${version}, supported is ${snapshotVersion}`
    throw new QuorateError('format-unsupported', text)
  }
  return {
    appliedIndex: reader.varint(),
    appliedTerm: reader.varint(),
    digest: reader.u32(),
    clockMs: reader.varint(),
    lastTimeMs: reader.varint(),
    nextProducerId: reader.varint(),
    lastDelivery: readText(reader),
  }
}

function readPartition(reader: ByteReader): Partition {
  const partition = new Partition(readText(reader), 0)
  const startOffset = reader.varint()
  const endOffset = reader.varint()
  const segmentStartMs = reader.varint()
  const segments = readSegments(reader)
  const epochs = readList(reader, () => ({ epoch: reader.varint(), startOffset: reader.varint() }))
  partition.restore({ startOffset, endOffset, segments, epochs }, segmentStartMs, readProducers(reader))
  partition.transactions = readPartitionTransactions(reader)
  return partition
}

function readSegments(reader: ByteReader): Segment[] {
  return readList(reader, () => ({
    baseOffset: reader.varint(),
    endOffset: reader.varint(),
    bytes: reader.varint(),
    maxTimestamp: reader.varint() - 1,
    appendedMs: reader.varint(),
  }))
}

function readAborted(reader: ByteReader): AbortedTransaction[] {
  return readList(reader, () => ({
    producerId: reader.varint(),
    firstOffset: reader.varint(),
    lastOffset: reader.varint(),
  }))
}

function readPartitionTransactions(reader: ByteReader): PartitionTransactions | undefined {
  const open = readList(reader, (): [number, OpenTransaction] => [
    reader.varint(),
    { number: reader.varint(), firstOffset: reader.varint() },
  ])
  const ended = readList(reader, (): [number, number] => [reader.varint(), reader.varint()])
  const forgotten = reader.varint()
  const aborted = readAborted(reader)
  const forgottenInSlots = reader.remaining === 0 ? [] : readList(reader, () => reader.varint())
  if (open.length === 0 && ended.length === 0 && aborted.length === 0) return undefined
  const transactions = new PartitionTransactions()
  transactions.restore({ open: new Map(open), ended: new Map(ended), forgotten, forgottenInSlots, aborted })
  return transactions
}

function readTransactionRow(reader: ByteReader): TransactionRow {
  return {
    kind: 'transaction',
    transactionalId: readText(reader),
    producer: readProducer(reader),
    previous: reader.varint() === 0 ? undefined : readProducer(reader),
    timeoutMs: reader.varint(),
    usedMs: reader.varint(),
    transaction: reader.varint() === 0 ? undefined : readTransaction(reader),
    snapshot: 0,
  }
}

function readTransaction(reader: ByteReader): Transaction {
  const number = reader.varint()
  const phase = transactionPhases[reader.u8()]
  if (phase === undefined) throw new QuorateError('format-unsupported', 'a transaction has an unknown phase')
  const startMs = reader.varint()
  const producer = readProducer(reader)
  const partitions = readList(reader, (): [PartitionName, number] => [readText(reader), reader.varint()])
  const offsets = readList(reader, () => [readText(reader), readOffsets(reader)] as const)
  return {
    number,
    phase,
    startMs,
    producer,
    partitions: new Map(partitions),
    offsets: new Map(offsets),
  }
}

function readOffsets(reader: ByteReader): ReadonlyMap<PartitionName, CommittedOffset> {
  return new Map(readList(reader, () => readOffset(reader)).map((offset) => [offset.partition, offset]))
}

function readProducers(reader: ByteReader): Producers | undefined {
  const forgotten = reader.varint() - 1
  const list = readList(reader, (): [number, Producer] => {
    const id = reader.varint()
    const epoch = reader.varint()
    const usedMs = reader.varint()
    const batches = readList(
      reader,
      (): ProducerBatch => ({
        baseSequence: reader.varint(),
        lastSequence: reader.varint(),
        baseOffset: reader.varint(),
      }),
    )
    return [id, { epoch, batches, usedMs }]
  })
  if (list.length === 0 && forgotten < 0) return undefined
  const producers = new Producers()
  producers.restore(list, forgotten)
  return producers
}
