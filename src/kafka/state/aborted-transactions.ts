import type { AbortedTransaction } from './contract.ts'

/** Each transaction takes this many numbers in one flat list, which needs a third of the memory of objects. */
const width = 3
/** The approximate limit of aborted transactions for all partitions together. */
const abortedMax = 10_000_000
const perPartition = { min: 10_000, max: 1_000_000 } as const

/**
 * Returns how many aborted transactions a partition may have. At this limit, no new transaction begins there until records are
 * deleted, because forgetting an aborted transaction would show its records to consumers. The limit depends only on the state, so
 * all replicas refuse the same batches.
 */
export function abortedPerPartition(partitions: number): number {
  return Math.min(Math.max(Math.floor(abortedMax / partitions), perPartition.min), perPartition.max)
}

/** The aborted transactions of a partition, in the order of their markers. */
export class AbortedTransactions {
  /** Producer id, first offset and last offset of each. */
  readonly #numbers: number[] = []

  get size(): number {
    return this.#numbers.length / width
  }

  add({ producerId, firstOffset, lastOffset }: AbortedTransaction): void {
    this.#numbers.push(producerId, firstOffset, lastOffset)
  }

  /** The transactions whose marker is not before `offset`. */
  *from(offset: number): Generator<AbortedTransaction, void, void> {
    const numbers = this.#numbers
    for (let at = this.#indexOf(offset) * width; at < numbers.length; at += width)
      yield {
        producerId: numbers[at] ?? 0,
        firstOffset: numbers[at + 1] ?? 0,
        lastOffset: numbers[at + 2] ?? 0,
      }
  }

  /** Forgets those whose marker is before `offset`. */
  trim(offset: number): void {
    const count = this.#indexOf(offset)
    if (count > 0) this.#numbers.splice(0, count * width)
  }

  /** Index of the first one whose marker is not before `offset`. */
  #indexOf(offset: number): number {
    let low = 0
    let high = this.size
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((this.#numbers[middle * width + 2] ?? offset) < offset) low = middle + 1
      else high = middle
    }
    return low
  }
}
