import { QuorateError } from '../../base/util/index.ts'
import {
  type BatchHeader,
  emptyBatch,
  readBatchHeader,
  readMarker,
  stampBatch,
  withoutTransaction,
  writeMarker,
} from '../codec/index.ts'
import type { AbortedTransaction, PartitionName } from './contract.ts'
import { slotOfNumber, slottedNumber } from './slots.ts'

/**
 * The transactions whose outcome was open at the moment of a backup. All others were complete: each partition had their marker.
 */
export interface UndecidedTransactions {
  /** Transactions with a larger number had not begun. */
  readonly after: number
  readonly open: ReadonlySet<number>
  /**
   * By slot, the log index after which its transactions had not begun. It applies to numbers that contain a slot. Undefined: no
   * such transaction had begun.
   */
  readonly afterInSlots?: readonly number[]
}

export interface SavedPartition {
  readonly name: PartitionName
  readonly startOffset: number
  readonly endOffset: number
  /** Before this offset, markers of committed transactions can be missing. None of these transactions is undecided. */
  readonly compactedEnd: number
  /** The aborted transactions, in the order of their markers. */
  readonly aborted: readonly AbortedTransaction[]
}

/** A batch spans at most this many offsets, because the offset delta in its header is an int32. */
const batchOffsetsMax = 2 ** 31 - 1

/**
 * Turns the saved batches of a partition into those of the restored one. They have no gaps, and no transaction is open at their
 * end: an undecided one is aborted. The same input gives the same batches.
 */
export class RestoredBatches {
  readonly #saved: SavedPartition
  readonly #undecided: UndecidedTransactions
  readonly #keepsNumbers: boolean
  /** The first batch of each transaction that has no marker yet, by producer id. */
  readonly #open = new Map<number, BatchHeader>()
  /** The aborted transactions, by the offsets of their markers. */
  readonly #aborted: Map<number, AbortedTransaction>
  /** The last saved transaction of each producer that was aborted. */
  readonly #lastAborted: ReadonlyMap<number, AbortedTransaction>
  #nextOffset: number | undefined
  #epoch: number | undefined

  /**
   * Commit markers keep their transaction numbers only in a new cluster, whose one coordinator continues the numbers without a
   * slot. Elsewhere they get 0, because the next backup would abort a marker whose number the coordinator has not reached.
   */
  constructor(
    saved: SavedPartition,
    undecided: UndecidedTransactions,
    into: 'newCluster' | 'runningCluster',
  ) {
    this.#saved = saved
    this.#undecided = undecided
    this.#keepsNumbers = into === 'newCluster'
    this.#aborted = new Map(saved.aborted.map((each) => [each.lastOffset, each]))
    this.#lastAborted = new Map(saved.aborted.map((each) => [each.producerId, each]))
  }

  /** The aborted transactions by the offsets of their markers, including those of all abort markers that were returned so far. */
  get aborted(): ReadonlyMap<number, AbortedTransaction> {
    return this.#aborted
  }

  /**
   * Returns the restored batches for the next saved batch. Error: `data-damaged` if batches are not in the order of their
   * offsets.
   */
  add(batch: Uint8Array): readonly Uint8Array[] {
    const { name, startOffset, endOffset } = this.#saved
    const header = readBatchHeader(batch)
    const { baseOffset, lastOffset, leaderEpoch } = header
    if (lastOffset < startOffset) return []
    // The partition keeps its start even if compaction has removed its first batches, because a consumer may be at that offset.
    const nextOffset = this.#nextOffset ?? Math.min(baseOffset, startOffset)
    if (baseOffset < nextOffset || lastOffset < baseOffset || lastOffset >= endOffset) {
      const text = `${name} has a batch with the offsets ${baseOffset} to ${lastOffset} after ${nextOffset - 1}`
      throw new QuorateError('data-damaged', text)
    }
    const filled = emptyBatches(nextOffset, baseOffset, this.#epoch ?? leaderEpoch)
    this.#nextOffset = lastOffset + 1
    this.#epoch = leaderEpoch
    return [...filled, header.isControl ? this.#markerFor(batch, header) : this.#recordsFor(batch, header)]
  }

  /**
   * Returns the batches that fill the partition to its end and abort its open transactions. Call it once, after the last batch.
   */
  finish(): readonly Uint8Array[] {
    const { startOffset, endOffset } = this.#saved
    const epoch = this.#epoch ?? 0
    const batches = emptyBatches(this.#nextOffset ?? startOffset, endOffset, epoch)
    let lastOffset = endOffset
    for (const [producerId, { producerEpoch, baseOffset: firstOffset }] of this.#open) {
      const marker = { isCommitted: false, producerId, producerEpoch, coordinatorEpoch: 0, transaction: 0 }
      batches.push(stampBatch(writeMarker(marker, 0), lastOffset, epoch))
      this.#aborted.set(lastOffset, { producerId, firstOffset, lastOffset })
      lastOffset++
    }
    return batches
  }

  /**
   * Returns the restored form of a batch of records. A committed batch in the compacted range loses its transactional flag: its
   * marker may be gone, and the restored partition does not count as compacted, so its next restore would abort the batch.
   */
  #recordsFor(batch: Uint8Array, header: BatchHeader): Uint8Array {
    const { baseOffset, producerId, isTransactional } = header
    if (!isTransactional) return batch
    if (baseOffset < this.#saved.compactedEnd)
      return baseOffset < (this.#lastAborted.get(producerId)?.lastOffset ?? 0)
        ? batch
        : withoutTransaction(batch)
    if (!this.#open.has(producerId)) this.#open.set(producerId, header)
    return batch
  }

  /**
   * Returns the restored form of a marker. A commit after the moment of the backup becomes an abort, because other partitions may
   * lack the end of that transaction.
   */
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
    if (!isUndecided && slot === undefined && this.#keepsNumbers) return batch
    if (isUndecided && firstOffset !== undefined)
      this.#aborted.set(baseOffset, { producerId, firstOffset, lastOffset: baseOffset })
    const restored = isUndecided ? { ...marker, isCommitted: false } : { ...marker, transaction: 0 }
    return stampBatch(writeMarker(restored, baseTimestamp), baseOffset, leaderEpoch)
  }
}

/** Returns empty batches that fill a gap which compaction has left. Only the files of compacted segments may have gaps. */
function emptyBatches(first: number, end: number, epoch: number): Uint8Array[] {
  const batches: Uint8Array[] = []
  for (let offset = first; offset < end; offset += batchOffsetsMax)
    batches.push(emptyBatch(offset, Math.min(end, offset + batchOffsetsMax) - 1, epoch))
  return batches
}
