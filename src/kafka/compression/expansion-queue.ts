import { Semaphore } from '../../base/queues/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import type { Expanded } from './lz77.ts'

/** Expanded records that occupy a place in their queue. Views of them must not outlive `release`. */
export interface BorrowedRecords extends Expanded {
  /** Call it exactly once. */
  release(): void
}

/** Decompresses records. Resolves to undefined if they have more than `bytesMax` bytes. */
export type Expand = (codec: number, bytes: Uint8Array, bytesMax: number) => Promise<Expanded | undefined>

/** At most `countMax` batches of up to `bytesMax` expanded bytes are in memory at a time. */
export interface SizeClass {
  readonly bytesMax: number
  readonly countMax: number
}

/**
 * Bounds the memory of expanded batches. The size of a batch is known only after it is expanded, so the size classes are tried
 * from the smallest on. Each class has its own queue, so large batches do not delay small ones. A borrower must not ask for a
 * second batch while it has one: both might need the same place.
 */
export class ExpansionQueue {
  readonly #expand: Expand
  readonly #lines: readonly { readonly bytesMax: number; readonly places: Semaphore }[]

  constructor(expand: Expand, sizeClasses: readonly SizeClass[]) {
    this.#expand = expand
    this.#lines = sizeClasses.map(({ bytesMax, countMax }) => ({ bytesMax, places: new Semaphore(countMax) }))
  }

  /**
   * Expands records once their size class has a free place. Errors: `request-too-large` beyond the last size class, and those of
   * the codec.
   */
  async borrow(codec: number, bytes: Uint8Array): Promise<BorrowedRecords> {
    for (const { bytesMax, places } of this.#lines) {
      await places.acquire()
      let expanded: Expanded | undefined
      try {
        expanded = await this.#expand(codec, bytes, bytesMax)
      } finally {
        if (expanded === undefined) places.release()
      }
      if (expanded !== undefined)
        return { records: expanded.records, isPortable: expanded.isPortable, release: () => places.release() }
    }
    const bytesMax = this.#lines.at(-1)?.bytesMax
    throw new QuorateError('request-too-large', `the records expand to more than ${bytesMax} bytes`)
  }
}
