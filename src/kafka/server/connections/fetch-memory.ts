import type { NodeBudget, Time } from '../../../base/io/index.ts'
import { Semaphore } from '../../../base/queues/index.ts'
import { sizeOf } from './response-parts.ts'

const usualBytesMax = 256 * 1024 * 1024
const readsMax = 32
/** A read of recent batches copies them without a wait. After so many bytes, other work gets a turn. */
const turnBytesMax = 8 * 1024 * 1024

/**
 * The memory of the records that all Fetch requests have read and not yet put into a response. After that, their connections
 * count it.
 */
export class FetchMemory {
  usedBytes = 0
  /**
   * Limits concurrent reads. A read returns at least one batch, whatever it has reserved, so only their number bounds what they
   * hold.
   */
  readonly #reads = new Semaphore(readsMax)
  #turnBytes = 0
  readonly #budget: NodeBudget

  constructor(budget: NodeBudget) {
    this.#budget = budget
  }

  /** Runs `read` when it is its turn. */
  read(
    time: Pick<Time, 'yieldBulkTurn'>,
    read: () => Promise<readonly Uint8Array[]>,
  ): Promise<readonly Uint8Array[]> {
    return this.#reads.run(async () => {
      if (this.#turnBytes >= turnBytesMax) {
        await time.yieldBulkTurn()
        this.#turnBytes = 0
      }
      const batches = await read()
      this.#turnBytes += sizeOf(batches)
      return batches
    })
  }

  /** The bytes that are left. It is negative above the limit. */
  get freeBytes(): number {
    return this.#budget.bufferBytesMax(usualBytesMax) - this.usedBytes
  }

  /** Requests that wait for more records may use only half, so that the others can go on. */
  get hasRoomToWait(): boolean {
    return this.usedBytes <= this.freeBytes
  }
}
