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

/** An offset distance in a batch header is an int32. */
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
  /** By the offsets of their markers. */
  readonly #aborted: Map<number, AbortedTransaction>
  /** The last saved transaction of each producer that was aborted. */
  readonly #lastAborted: ReadonlyMap<number, AbortedTransaction>
  #nextOffset: number | undefined
  #epoch: number | undefined

  /**
   * A backup aborts a marker whose number the coordinator has not reached. So numbers are kept only in a new cluster, whose one
   * coordinator continues those without a slot.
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

  /** By the offsets of their markers. It has that of each marker that was returned. */
  get aborted(): ReadonlyMap<number, AbortedTransaction> {
    return this.#aborted
  }

  /** Batches come in the order of their offsets. Error: `data-damaged` if they do not. */
  add(batch: Uint8Array): readonly Uint8Array[] {
    const { name, startOffset, endOffset } = this.#saved
    const header = readBatchHeader(batch)
    const { baseOffset, lastOffset, leaderEpoch } = header
    if (lastOffset < startOffset) return []
    // If compaction has removed the first batches, the partition still begins before: a consumer may be there.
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

  /** Ends the transactions that are open. Called once, after the last batch. */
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
   * The restored partition does not count as compacted. Its next restore would abort a committed batch that no marker of its
   * producer follows, so that batch leaves its transaction.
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
    if (!isUndecided && slot === undefined && this.#keepsNumbers) return batch
    if (isUndecided && firstOffset !== undefined)
      this.#aborted.set(baseOffset, { producerId, firstOffset, lastOffset: baseOffset })
    const restored = isUndecided ? { ...marker, isCommitted: false } : { ...marker, transaction: 0 }
    return stampBatch(writeMarker(restored, baseTimestamp), baseOffset, leaderEpoch)
  }
}

/** Compaction has left gaps. Only files of compacted segments may have them, so empty batches take their place. */
function emptyBatches(first: number, end: number, epoch: number): Uint8Array[] {
  const batches: Uint8Array[] = []
  for (let offset = first; offset < end; offset += batchOffsetsMax)
    batches.push(emptyBatch(offset, Math.min(end, offset + batchOffsetsMax) - 1, epoch))
  return batches
}
