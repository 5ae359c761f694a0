import { type BatchHeader, readBatchHeader } from '../codec/index.ts'
import { ConsumerGroups } from './consumer-groups.ts'
import type { CommittedOffset, PlacedShare, SegmentAppend } from './contract.ts'
import { Partition } from './partition.ts'
import { PartitionTransactions } from './partition-transactions.ts'
import { Producers, producersPerPartition } from './producers.ts'
import { RestoredBatches, type SavedPartition, type UndecidedTransactions } from './restored-batches.ts'
import { newHead, SnapshotEncoder } from './snapshot.ts'

export interface RestoredHead {
  /** The index of the last log entry that the state includes. */
  readonly index: number
  /** The Raft term, which is larger than all leader epochs in the batches. */
  readonly term: number
  readonly digest: number
  readonly nextProducerId: number
  /** No transaction had a larger number. */
  readonly lastTransaction: number
}

/**
 * Builds the state of a partition group from its records and from what else a backup has. All members that do this with the
 * same input get the same state. No transaction is open in it: those that were undecided are aborted in every partition.
 */
export class RestoredLog {
  readonly #partitions: RestoredPartition[] = []
  readonly #groups = new ConsumerGroups(() => undefined)

  /** Adds a partition with segments of at most `segmentBytesMax`. Its batches must be added before `chunks` is called. */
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
  readonly #segmentBytesMax: number
  readonly #batches: RestoredBatches
  readonly #partition: Partition
  readonly #producers = new Producers()

  constructor(saved: SavedPartition, undecided: UndecidedTransactions, segmentBytesMax: number) {
    this.#saved = saved
    this.#segmentBytesMax = segmentBytesMax
    this.#batches = new RestoredBatches(saved, undecided, 'newCluster')
    this.#partition = new Partition(saved.name, 0)
    this.#partition.begin(saved.startOffset)
  }

  /** Adds the next saved batch, and returns what to append to the files. Errors: those of `RestoredBatches.add`. */
  add(batch: Uint8Array): readonly SegmentAppend[] {
    return this.#batches.add(batch).map((each) => this.#store(each))
  }

  /** Returns the last appends to the files. Call it once, after the last batch. */
  finish(): readonly SegmentAppend[] {
    return this.#batches.finish().map((each) => this.#store(each))
  }

  /**
   * Returns the finished partition. `partitions` is the number of all partitions, `lastTransaction` the largest number that a
   * transaction can have had.
   */
  state(partitions: number, lastTransaction: number): Partition {
    const partition = this.#partition
    const countMax = producersPerPartition(partitions)
    const producers = [...this.#producers.entries()]
    if (producers.length > 0) {
      partition.producers = new Producers()
      partition.producers.restore(producers.slice(-countMax), producers.at(-countMax - 1)?.[0] ?? -1)
    }
    const aborted = [...this.#batches.aborted.values()]
    if (aborted.length > 0) {
      const transactions = new PartitionTransactions()
      const ended = new Map(aborted.map(({ producerId }) => [producerId, lastTransaction]))
      aborted.sort((left, right) => left.lastOffset - right.lastOffset)
      transactions.restore({ open: new Map(), ended, forgotten: lastTransaction, aborted })
      partition.transactions = transactions
    }
    partition.trim(Math.max(this.#saved.startOffset, partition.startOffset))
    return partition
  }

  #store(batch: Uint8Array): SegmentAppend {
    const header = readBatchHeader(batch)
    const { baseOffset, lastOffset, maxTimestamp, leaderEpoch: epoch } = header
    if (this.#partition.segments.length === 0) this.#partition.begin(baseOffset)
    if (!header.isControl && header.producerId !== -1) this.#addToProducer(header)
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
    const { baseOffset, lastOffset } = header
    // Compaction has perhaps removed records of the batch. Its sequence numbers still count all.
    const sequenced = { ...header, recordCount: lastOffset - baseOffset + 1 }
    this.#producers.accepted(sequenced, baseOffset, {
      clockMs: 0,
      countMax: Number.MAX_SAFE_INTEGER,
      keepsActive: false,
    })
  }
}
