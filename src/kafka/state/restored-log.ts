import { QuorateError } from '../../base/util/index.ts'
import {
  type BatchHeader,
  emptyBatch,
  readBatchHeader,
  readMarker,
  stampBatch,
  writeMarker,
} from '../codec/index.ts'
import { ConsumerGroups } from './consumer-groups.ts'
import type {
  AbortedTransaction,
  CommittedOffset,
  PartitionName,
  PlacedShare,
  SegmentAppend,
} from './contract.ts'
import { Partition } from './partition.ts'
import { PartitionTransactions } from './partition-transactions.ts'
import { Producers, producersPerPartition } from './producers.ts'
import { slotOfNumber, slottedNumber } from './slots.ts'
import { newHead, SnapshotEncoder } from './snapshot.ts'

/** The transactions whose outcome was open at one moment. All others were complete: each partition had their marker. */
export interface UndecidedTransactions {
  /** Transactions with a larger number had not begun. */
  readonly after: number
  readonly open: ReadonlySet<number>
  /** For numbers that name a slot: those that began after this index had not begun. Undefined: none had. */
  readonly afterInSlots?: readonly number[]
}

export interface SavedPartition {
  readonly name: PartitionName
  readonly startOffset: number
  readonly endOffset: number
  /** Before this offset, markers of committed transactions can be missing. None of these transactions is undecided. */
  readonly compactedEnd: number
  /** In the order of their markers. */
  readonly aborted: readonly AbortedTransaction[]
}

export interface RestoredHead {
  /** Last entry of the log that the state has. */
  readonly index: number
  /** Larger than all leader epochs in the batches. */
  readonly term: number
  readonly digest: number
  readonly nextProducerId: number
  /** No transaction had a larger number. */
  readonly lastTransaction: number
}

/** An offset distance in a batch header is an int32. */
const batchOffsetsMax = 2 ** 31 - 1

/**
 * Builds the state of a partition group from its records and from what else a backup has. All members that do this with the
 * same input get the same state. No transaction is open in it: those that were undecided are aborted in every partition.
 */
export class RestoredLog {
  readonly #partitions: RestoredPartition[] = []
  readonly #groups = new ConsumerGroups(() => undefined)

  /** `segmentBytesMax` is the size of its segments. Its batches must be added before `chunks` is called. */
  addPartition(
    saved: SavedPartition,
    undecided: UndecidedTransactions,
    segmentBytesMax: number,
  ): RestoredPartition {
    const partition = new RestoredPartition(saved, undecided, segmentBytesMax)
    this.#partitions.push(partition)
    return partition
  }

  addOffset(group: string, offset: CommittedOffset): void {
    this.#groups.commit(group, offset, { committedMs: 0, snapshot: 0 })
  }

  addGroup(group: string, state: Uint8Array): void {
    this.#groups.save(group, state, { savedMs: 0, snapshot: 0 })
  }

  addShare({ partition, group, state, version }: PlacedShare): void {
    this.#groups.saveShare({ partition, group, version: 0, state }, { version, snapshot: 0 })
  }

  /** A snapshot of the state. The group clock begins anew, so nothing expires earlier than in a new group. */
  *chunks({ index, term, lastTransaction, ...others }: RestoredHead): Generator<Uint8Array, void, void> {
    const partitions = this.#partitions.map((each) => each.state(this.#partitions.length, lastTransaction))
    const head = { ...newHead(), appliedIndex: index, appliedTerm: term, ...others }
    const rows = [...partitions, ...this.#groups.rows()]
    const encoder = new SnapshotEncoder(1, head, rows.values())
    for (let chunk = encoder.next(); chunk !== undefined; chunk = encoder.next()) yield chunk
  }
}

/** One partition while its batches are added. The batches that the methods return belong in its files. */
export class RestoredPartition {
  readonly #saved: SavedPartition
  readonly #undecided: UndecidedTransactions
  readonly #segmentBytesMax: number
  readonly #partition: Partition
  readonly #producers = new Producers()
  /** The first batch of each transaction that has no marker yet, by producer id. */
  readonly #open = new Map<number, BatchHeader>()
  readonly #aborted: AbortedTransaction[]
  #isEmpty = true

  constructor(saved: SavedPartition, undecided: UndecidedTransactions, segmentBytesMax: number) {
    this.#saved = saved
    this.#undecided = undecided
    this.#segmentBytesMax = segmentBytesMax
    this.#partition = new Partition(saved.name, 0)
    this.#aborted = [...saved.aborted]
  }

  /** Batches come in the order of their offsets. Error: `data-damaged` if they do not. */
  add(batch: Uint8Array): readonly SegmentAppend[] {
    const header = readBatchHeader(batch)
    const { baseOffset, lastOffset } = header
    if (lastOffset < this.#saved.startOffset) return []
    // If compaction has removed the first batches, the partition still begins before: a consumer may be there.
    if (this.#isEmpty) this.#begin(Math.min(baseOffset, this.#saved.startOffset))
    const { name, endOffset: nextOffset } = this.#partition
    if (baseOffset < nextOffset || lastOffset < baseOffset || lastOffset >= this.#saved.endOffset) {
      const text = `${name} has a batch with the offsets ${baseOffset} to ${lastOffset} after ${nextOffset - 1}`
      throw new QuorateError('data-damaged', text)
    }
    const filled = this.#fill(baseOffset, header.leaderEpoch)
    if (header.isControl) return [...filled, this.#store(this.#markerFor(batch, header))]
    if (header.producerId !== -1) this.#addToProducer(header)
    return [...filled, this.#store(batch)]
  }

  /** Ends the transactions that are open. Called once, after the last batch. */
  finish(): readonly SegmentAppend[] {
    if (this.#isEmpty) this.#begin(this.#saved.startOffset)
    const epoch = this.#partition.epochs.at(-1)?.epoch ?? 0
    const appends = [...this.#fill(this.#saved.endOffset, epoch)]
    for (const [producerId, { producerEpoch, baseOffset: firstOffset }] of this.#open) {
      const lastOffset = this.#partition.endOffset
      const marker = { isCommitted: false, producerId, producerEpoch, coordinatorEpoch: 0, transaction: 0 }
      appends.push(this.#store(stampBatch(writeMarker(marker, 0), lastOffset, epoch)))
      this.#aborted.push({ producerId, firstOffset, lastOffset })
    }
    this.#open.clear()
    return appends
  }

  /** `partitions` is the number of all partitions, `lastTransaction` the largest number that a transaction can have had. */
  state(partitions: number, lastTransaction: number): Partition {
    const partition = this.#partition
    const countMax = producersPerPartition(partitions)
    const producers = [...this.#producers.entries()]
    if (producers.length > 0) {
      partition.producers = new Producers()
      partition.producers.restore(producers.slice(-countMax), producers.at(-countMax - 1)?.[0] ?? -1)
    }
    if (this.#aborted.length > 0) {
      const transactions = new PartitionTransactions()
      const ended = new Map(this.#aborted.map(({ producerId }) => [producerId, lastTransaction]))
      const aborted = this.#aborted.sort((left, right) => left.lastOffset - right.lastOffset)
      transactions.restore({ open: new Map(), ended, forgotten: lastTransaction, aborted })
      partition.transactions = transactions
    }
    partition.trim(Math.max(this.#saved.startOffset, partition.startOffset))
    return partition
  }

  #begin(offset: number): void {
    this.#isEmpty = false
    this.#partition.startOffset = offset
    this.#partition.endOffset = offset
  }

  /** Compaction has left gaps. Only files of compacted segments may have them, so empty batches take their place. */
  #fill(end: number, leaderEpoch: number): readonly SegmentAppend[] {
    const appends: SegmentAppend[] = []
    const epoch = this.#partition.epochs.at(-1)?.epoch ?? leaderEpoch
    for (let first = this.#partition.endOffset; first < end; first = this.#partition.endOffset)
      appends.push(this.#store(emptyBatch(first, Math.min(end, first + batchOffsetsMax) - 1, epoch)))
    return appends
  }

  #store(batch: Uint8Array): SegmentAppend {
    const { baseOffset, lastOffset, maxTimestamp, leaderEpoch: epoch } = readBatchHeader(batch)
    const segment = this.#partition.append({
      bytes: batch.length,
      recordCount: lastOffset - baseOffset + 1,
      maxTimestamp: Math.min(Math.max(maxTimestamp, -1), Number.MAX_SAFE_INTEGER - 1),
      epoch,
      clockMs: 0,
      segmentBytesMax: this.#segmentBytesMax,
      segmentMsMax: undefined,
    })
    const position = segment.bytes - batch.length
    return { partition: this.#partition.name, segment: segment.baseOffset, position, batches: [batch] }
  }

  #addToProducer(header: BatchHeader): void {
    const { baseOffset, lastOffset, producerId, isTransactional } = header
    // Compaction has perhaps removed records of the batch. Its sequence numbers still count all.
    const sequenced = { ...header, recordCount: lastOffset - baseOffset + 1 }
    this.#producers.accepted(sequenced, baseOffset, {
      clockMs: 0,
      countMax: Number.MAX_SAFE_INTEGER,
      keepsActive: false,
    })
    const canBeOpen = isTransactional && baseOffset >= this.#saved.compactedEnd
    if (canBeOpen && !this.#open.has(producerId)) this.#open.set(producerId, header)
  }

  /** Some partitions may lack the end of a transaction that was committed after the moment of the backup. So it is aborted. */
  #markerFor(batch: Uint8Array, { baseOffset, leaderEpoch, baseTimestamp }: BatchHeader): Uint8Array {
    const marker = readMarker(batch)
    if (marker === undefined) return batch
    const { producerId, transaction, isCommitted } = marker
    const firstOffset = this.#open.get(producerId)?.baseOffset
    this.#open.delete(producerId)
    if (!isCommitted) return batch
    const { after, open, afterInSlots } = this.#undecided
    const slot = slotOfNumber(transaction)
    const last = slot === undefined ? after : slottedNumber(slot, afterInSlots?.[slot] ?? 0)
    const isUndecided = transaction > last || open.has(transaction)
    if (!isUndecided && slot === undefined) return batch
    if (isUndecided && firstOffset !== undefined)
      this.#aborted.push({ producerId, firstOffset, lastOffset: baseOffset })
    // The new cluster has one coordinator. Its backups would take a number with a slot for that of a later transaction.
    const restored = isUndecided ? { ...marker, isCommitted: false } : { ...marker, transaction: 0 }
    return stampBatch(writeMarker(restored, baseTimestamp), baseOffset, leaderEpoch)
  }
}
