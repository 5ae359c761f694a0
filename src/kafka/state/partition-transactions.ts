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
 * A batch names its transaction by its number. It is refused if that has ended here, so no batch that was on its way for a long
 * time gets into the next transaction, or opens one that nobody ends.
 */
export class PartitionTransactions {
  /** By producer id, in the order of their first offsets. */
  readonly #open = new Map<number, OpenTransaction>()
  /** The last transaction of each producer that has ended here, in the order of their ends. */
  readonly #ended = new Map<number, number>()
  /** Transactions of other producers have ended if their number is not larger. */
  #forgotten = 0
  /** The same for each slot, once numbers name one. */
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

  /** In the order of their markers. */
  aborted(): Iterable<AbortedTransaction> {
    return this.#aborted.from(0)
  }

  /** The transaction is open here, or can begin. */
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

  /** A batch of the transaction was appended at `baseOffset`. */
  appended(producerId: number, transaction: number, baseOffset: number): void {
    this.#assertCurrent(producerId, transaction)
    if (!this.#open.has(producerId))
      this.#open.set(producerId, { number: transaction, firstOffset: baseOffset })
  }

  /**
   * The marker of an accepted transaction was appended at `lastOffset`. Its producer is remembered until `countMax` others have
   * ended one later.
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

  /** The marker of a transaction that was aborted before its backup was appended. */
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

  /** Records before `startOffset` were deleted. */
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
