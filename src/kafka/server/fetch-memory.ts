import { type NodeBudget, Semaphore } from '../../base/io/index.ts'

const usualBytesMax = 256 * 1024 * 1024
const readsMax = 32

/** The records that all Fetch requests have read and not yet put into a response. From then on, their connections count them. */
export class FetchMemory {
  usedBytes = 0
  /** A read returns at least one batch, whatever it has reserved. So only the number of reads bounds what they hold. */
  readonly reads: Semaphore = new Semaphore(readsMax)
  readonly #budget: NodeBudget

  constructor(budget: NodeBudget) {
    this.#budget = budget
  }

  /** Negative above the limit. */
  get freeBytes(): number {
    return this.#budget.bufferBytesMax(usualBytesMax) - this.usedBytes
  }

  /** Requests that wait for more records may use only half, so that the others can go on. */
  get hasRoomToWait(): boolean {
    return this.usedBytes <= this.freeBytes
  }
}
