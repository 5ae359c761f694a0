import type { Time } from '../../../base/io/index.ts'
import { emptyBytes, isQuorateError, QuorateError } from '../../../base/util/index.ts'
import {
  batchHeaderBytes,
  compressionCodec,
  type KafkaRecord,
  lastOffsetOf,
  RecordDecoder,
  readBatchHeader,
} from '../../codec/index.ts'
import type { BorrowedRecords, RecordCompression } from '../../compression/index.ts'
import type { PartitionName } from '../../state/index.ts'
import { groupOf, partitionName, type Topic } from '../contract/index.ts'
import type { Ask, GroupAccess, PartitionGroup, Replica } from '../partitions/index.ts'

/** A page ends with the record that reaches one of these. */
const pageMax = { records: 500, bytes: 512 * 1024 } as const
/** This is above the default of `max.message.bytes`. A larger value is left out. */
const valueBytesMax = 1536 * 1024
/** The headers of one record that do not fit into this size are left out. Each counts with 64 bytes more. */
const headerBytesMax = 128 * 1024

export interface CommittedRecordsOptions {
  readonly time: Time
  readonly groups: GroupAccess
  readonly compression: Pick<RecordCompression, 'borrow'>
  local(number: number): PartitionGroup | undefined
  onAppended(partitions: readonly PartitionName[], listener: () => void): () => void
}

/** A record without its key. */
export interface CommittedRecord<Bytes = Uint8Array> {
  readonly offset: number
  readonly timestamp: number
  readonly value: Bytes
  readonly headers: readonly { readonly key: string; readonly value: Bytes }[]
  /** Why its value is missing. If a batch cannot be read, one record stands for the rest of it. */
  readonly problem?: string
}

export interface CommittedPage<Bytes = Uint8Array> {
  /** The partition has committed records from `start` to `end`. */
  readonly start: number
  readonly end: number
  /** The page covers the offsets from `first` to `next`. */
  readonly first: number
  readonly next: number
  readonly records: readonly CommittedRecord<Bytes>[]
  /** The saved state of the share group that has the name of the topic. It is empty if that group has not begun. */
  readonly share: Bytes
}

/** Pages travel as JSON, with their bytes in Base64. */
type SentRecord = CommittedRecord<string>

interface PageQuestion {
  readonly partition: PartitionName
  readonly offset: number
  readonly group: string
}

/** The offset behind the last committed record of each partition. */
type Ends = Readonly<Record<PartitionName, number>>

/** Lets a node consume any partition by itself, through the peer connections. All nodes need cluster version 7. */
export class CommittedRecords {
  /** Resolves with the ends that differ from the known ones as soon as there is one, or with none after `waitMs`. */
  readonly awaitEnds: Ask<{ readonly known: Ends; readonly waitMs: number }, Ends>
  readonly #options: CommittedRecordsOptions
  readonly #askPage: Ask<PageQuestion, CommittedPage<string>>
  readonly #waits = new Set<() => void>()

  constructor(options: CommittedRecordsOptions) {
    const { groups } = options
    this.#options = options
    this.#askPage = groups.define('records', (...call) => this.#readHere(...call))
    this.awaitEnds = groups.define('awaitEnds', (replica, { known, waitMs }) =>
      this.#awaitHere(replica, known, waitMs),
    )
  }

  stop(): void {
    for (const end of this.#waits) end()
  }

  /**
   * Returns the records from `offset` on. The page begins at the start of the partition if that has no such offset, because its
   * records are deleted or a restore has cut it. Errors: those of `Ask`; `offset-out-of-range` after a deletion during the read.
   */
  async read(topic: Topic, partition: number, offset: number, timeoutMs: number): Promise<CommittedPage> {
    const question = { partition: partitionName(topic, partition), offset, group: topic.name }
    const page = await this.#askPage(groupOf(topic, partition), question, timeoutMs)
    const records = page.records.map((record) => ({
      ...record,
      value: Uint8Array.fromBase64(record.value),
      headers: record.headers.map(({ key, value }) => ({ key, value: Uint8Array.fromBase64(value) })),
    }))
    return { ...page, records, share: Uint8Array.fromBase64(page.share) }
  }

  /** Errors: those of `GroupAccess.propose`. */
  async deleteBefore(topic: Topic, partition: number, startOffset: number, timeoutMs: number): Promise<void> {
    const trims = [{ partition: partitionName(topic, partition), startOffset }]
    await this.#options.groups.propose(
      groupOf(topic, partition),
      { kind: 'trim', trims },
      'trimmed',
      timeoutMs,
    )
  }

  async #awaitHere(replica: Replica, known: Ends, waitMs: number): Promise<Ends> {
    const names = Object.keys(known)
    const changed = (): (readonly [PartitionName, number])[] =>
      names
        .map((name) => [name, replica.partition(name).stableOffset] as const)
        .filter(([name, end]) => end !== known[name])
    if (changed().length === 0) {
      const { promise, resolve } = Promise.withResolvers<void>()
      const timer = this.#options.time.startTimer(waitMs, resolve)
      const stopListening = this.#options.onAppended(names, resolve)
      this.#waits.add(resolve)
      await promise
      this.#waits.delete(resolve)
      stopListening()
      timer.cancel()
      replica.requireReady()
    }
    return Object.fromEntries(changed())
  }

  async #readHere(
    replica: Replica,
    question: PageQuestion,
    timeoutMs: number,
  ): Promise<CommittedPage<string>> {
    const { partition: name, offset } = question
    // A leader that has been replaced may only be behind.
    if (offset > replica.partition(name).stableOffset) await replica.catchUp(timeoutMs)
    const { startOffset: start, stableOffset: end } = replica.partition(name)
    const first = offset < start || offset > end ? start : offset
    const share = (replica.log.share(name, question.group)?.state ?? emptyBytes).toBase64()
    const page = { start, end, first, share, next: first, records: [] as SentRecord[] }
    if (first >= end) return page
    const batches = (await this.#options.local(replica.number)?.read(name, first, pageMax.bytes)) ?? []
    // A deletion also removes the list of aborted transactions.
    if (batches.length === 0 || replica.partition(name).startOffset > first)
      throw new QuorateError('offset-out-of-range', `the records of ${name} have left during a read`)
    const aborted = replica.log.abortedTransactions(
      name,
      first,
      lastOffsetOf(batches.at(-1) as Uint8Array) + 1,
    )
    let bytes = 0
    for (const batch of batches) {
      const { baseOffset, lastOffset, isControl, isTransactional, producerId } = readBatchHeader(batch)
      if (lastOffset >= end) break
      const isAborted =
        isTransactional &&
        aborted.some(
          (each) =>
            each.producerId === producerId && each.firstOffset <= baseOffset && baseOffset <= each.lastOffset,
        )
      for await (const record of isControl || isAborted ? [] : this.#recordsOf(batch, page.next)) {
        if (page.records.length >= pageMax.records || bytes >= pageMax.bytes)
          return { ...page, next: record.offset }
        page.records.push(record)
        bytes += record.headers.reduce((sum, header) => sum + costOf(header), record.value.length)
      }
      page.next = lastOffset + 1
    }
    return page
  }

  async *#recordsOf(batch: Uint8Array, first: number): AsyncGenerator<SentRecord, void> {
    const { compression, time } = this.#options
    const { codec, baseOffset, lastOffset, maxTimestamp: timestamp } = readBatchHeader(batch)
    const unread = (offset: number, problem: string): SentRecord => ({
      offset,
      timestamp,
      value: '',
      headers: [],
      problem,
    })
    let offset = Math.max(first, baseOffset)
    let borrowed: BorrowedRecords | undefined
    try {
      if (codec !== compressionCodec.none)
        borrowed = await compression.borrow(codec, batch.subarray(batchHeaderBytes))
      while (offset <= lastOffset) {
        const decoder = new RecordDecoder(batch, borrowed?.records)
        while (!decoder.skipBefore(offset)) await time.yieldBulkTurn()
        try {
          for (let record = decoder.next(); record !== undefined; record = decoder.next()) {
            offset = record.offset + 1
            yield sentRecordOf(record)
          }
          return
        } catch (error) {
          if (!isQuorateError(error, 'request-too-large')) throw error
          yield unread(offset++, error.message)
        }
      }
    } catch (error) {
      if (!isQuorateError(error, 'frame-malformed', 'request-too-large', 'unimplemented')) throw error
      if (offset <= lastOffset)
        yield unread(offset, `its batch cannot be read, up to offset ${lastOffset}: ${error.message}`)
    } finally {
      borrowed?.release()
    }
  }
}

function costOf({
  key,
  value,
}: {
  readonly key: string
  readonly value: { readonly length: number }
}): number {
  return 64 + key.length + value.length
}

/** The last header of a name is the one that counts, so the last ones are kept. */
function sentRecordOf({ offset, timestamp, value = emptyBytes, headers: all }: KafkaRecord): SentRecord {
  const headers: SentRecord['headers'][number][] = []
  let roomBytes = headerBytesMax
  for (const { key, value: bytes = emptyBytes } of all.toReversed()) {
    const cost = costOf({ key, value: bytes })
    if (cost > roomBytes) continue
    roomBytes -= cost
    headers.push({ key, value: bytes.toBase64() })
  }
  const record = { offset, timestamp, headers: headers.reverse() }
  return value.length > valueBytesMax
    ? { ...record, value: '', problem: `it has ${value.length} bytes` }
    : { ...record, value: value.toBase64() }
}
