import { assert } from '../../base/util/index.ts'
import { AbortedTransactions } from './aborted-transactions.ts'
import type { AbortedTransaction, Mark } from './contract.ts'
import { slotOfNumber } from './slots.ts'

export interface OpenTransaction {
  readonly number: number
  readonly firstOffset: number
}

/**
 * The transactions of one partition.
 *
 * A batch names its transaction by its number. The batch is refused if that transaction has ended in this partition. So a delayed
 * batch cannot get into the next transaction, or open one that nobody ends.
 */
export class PartitionTransactions {
  /** The open transactions by producer id, in the order of their first offsets. */
  readonly #open = new Map<number, OpenTransaction>()
  /** By producer id, the number of its last transaction that has ended here. The order is that in which they ended. */
  readonly #ended = new Map<number, number>()
  /**
   * The largest number that was evicted from `#ended`. For a producer that is not in there, all numbers up to it count as ended.
   */
  #forgotten = 0
  /** Like `#forgotten`, by slot, for the transaction numbers that contain a slot. */
  #forgottenInSlots: Map<number, number> | undefined
  readonly #aborted = new AbortedTransactions()

  get open(): ReadonlyMap<number, OpenTransaction> {
    return this.#open
  }

  get ended(): ReadonlyMap<number, number> {
    return this.#ended
  }

  get forgotten(): number {
    return this.#forgotten
  }

  /** The largest forgotten number of each slot that has one. */
  get forgottenInSlots(): readonly number[] {
    return [...(this.#forgottenInSlots?.values() ?? [])].sort((left, right) => left - right)
  }

  /** Number of aborted transactions. */
  get abortedCount(): number {
    return this.#aborted.size
  }

  /** Returns the aborted transactions in the order of their markers. */
  aborted(): Iterable<AbortedTransaction> {
    return this.#aborted.from(0)
  }

  /** Whether the transaction is open in this partition, or can still begin here. */
  accepts(producerId: number, transaction: number): boolean {
    const open = this.#open.get(producerId)
    if (open !== undefined) return open.number === transaction
    return transaction > (this.#ended.get(producerId) ?? this.#forgottenBefore(transaction))
  }

  #forgottenBefore(transaction: number): number {
    const slot = slotOfNumber(transaction)
    return slot === undefined ? this.#forgotten : (this.#forgottenInSlots?.get(slot) ?? 0)
  }

  #forget(transaction: number): void {
    const slot = slotOfNumber(transaction)
    const largest = Math.max(this.#forgottenBefore(transaction), transaction)
    if (slot === undefined) this.#forgotten = largest
    else this.#forgottenInSlots = (this.#forgottenInSlots ?? new Map()).set(slot, largest)
  }

  /** Notes that a batch of the transaction was appended at `baseOffset`. */
  appended(producerId: number, transaction: number, baseOffset: number): void {
    this.#assertCurrent(producerId, transaction)
    if (!this.#open.has(producerId))
      this.#open.set(producerId, { number: transaction, firstOffset: baseOffset })
  }

  /**
   * Notes that the marker of an accepted transaction was appended at `lastOffset`. The producer stays in `#ended` until
   * `countMax` other producers have ended a transaction after it.
   */
  end({ producer, transaction, isCommitted }: Mark, lastOffset: number, countMax: number): void {
    const { id: producerId } = producer
    this.#assertCurrent(producerId, transaction)
    const open = this.#open.get(producerId)
    this.#open.delete(producerId)
    if (open !== undefined && !isCommitted) {
      const { firstOffset } = open
      this.#aborted.add({ producerId, firstOffset, lastOffset })
    }
    this.#ended.delete(producerId)
    this.#ended.set(producerId, transaction)
    for (const [oldest, number] of this.#ended) {
      if (this.#ended.size <= countMax) return
      this.#ended.delete(oldest)
      this.#forget(number)
    }
  }

  /** Adds an aborted transaction whose marker was restored from a backup. */
  restoreAborted(aborted: AbortedTransaction): void {
    this.#aborted.add(aborted)
  }

  /** Consumers tell transactions apart by producer and markers alone, so those of one producer must not overlap. */
  #assertCurrent(producerId: number, transaction: number): void {
    const open = this.#open.get(producerId)?.number ?? transaction
    assert(open === transaction, 'a producer has one open transaction in a partition')
    assert(transaction > (this.#ended.get(producerId) ?? -1), 'nothing of a transaction follows its marker')
  }

  /** The first offset of an open transaction, or `endOffset`. */
  stableOffset(endOffset: number): number {
    for (const { firstOffset } of this.#open.values()) return firstOffset
    return endOffset
  }

  /** The aborted transactions with batches from `offset` to `end`, in the order of their first offsets. */
  abortedWithin(offset: number, end: number): readonly AbortedTransaction[] {
    return [...this.#aborted.from(offset)]
      .filter(({ firstOffset }) => firstOffset < end)
      .sort((left, right) => left.firstOffset - right.firstOffset)
  }

  /** Forgets the aborted transactions whose marker is before `startOffset`, the new start of the partition. */
  trim(startOffset: number): void {
    this.#aborted.trim(startOffset)
  }

  /** Continues the transactions of a snapshot. */
  restore(
    saved: Pick<PartitionTransactions, 'open' | 'ended' | 'forgotten'> & {
      readonly aborted: Iterable<AbortedTransaction>
      readonly forgottenInSlots?: readonly number[]
    },
  ): void {
    for (const [producerId, open] of saved.open) this.#open.set(producerId, open)
    for (const [producerId, number] of saved.ended) this.#ended.set(producerId, number)
    this.#forgotten = saved.forgotten
    for (const number of saved.forgottenInSlots ?? []) this.#forget(number)
    for (const aborted of saved.aborted) this.#aborted.add(aborted)
  }
}
