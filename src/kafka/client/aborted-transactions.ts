import { type FetchResponseAbortedTransaction, readBatchHeader, readMarker } from '../codec/index.ts'

/**
 * Tells which batches in a response belong to aborted transactions. The server names the producers with their first offsets,
 * and the end of each transaction is in a marker among the batches.
 */
export class AbortedTransactions {
  readonly #waiting: FetchResponseAbortedTransaction[]
  readonly #producers = new Set<number>()

  constructor(transactions: readonly FetchResponseAbortedTransaction[]) {
    this.#waiting = [...transactions].sort((left, right) => left.firstOffset - right.firstOffset)
  }

  /** Whether consumers must not see this batch, which is true for markers, too. Call it for all batches in their order. */
  hides(batch: Uint8Array): boolean {
    const { lastOffset, isControl, isTransactional, producerId } = readBatchHeader(batch)
    while (this.#waiting[0] !== undefined && this.#waiting[0].firstOffset <= lastOffset)
      this.#producers.add((this.#waiting.shift() as FetchResponseAbortedTransaction).producerId)
    if (!isControl) return isTransactional && this.#producers.has(producerId)
    if (readMarker(batch)?.isCommitted === false) this.#producers.delete(producerId)
    return true
  }
}
