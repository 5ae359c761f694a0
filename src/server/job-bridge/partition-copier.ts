import { sleep } from '../../base/io/index.ts'
import { persist } from './attempts.ts'
import type { BridgeNode, Source } from './contract.ts'
import type { PageCopier } from './page-copier.ts'

/** A deletion waits this long, so that one covers several pages. */
const deleteAfterMs = 250

/** Copies the records of one partition whenever it has new ones, and then deletes them. It is idle in between. */
export class PartitionCopier {
  readonly #node: BridgeNode
  readonly #pages: PageCopier
  readonly #source: Source
  readonly #signal: AbortSignal
  #hasNewRecords = false
  #isCopying = false
  #isDeleting = false
  /** The records before this offset are copied, and not yet deleted. It is 0 while there are none. */
  #deletableEnd = 0

  constructor(node: BridgeNode, pages: PageCopier, source: Source, signal: AbortSignal) {
    this.#node = node
    this.#pages = pages
    this.#source = source
    this.#signal = signal
  }

  /** Copies the new records, because the end of the partition has moved. */
  wake(): void {
    this.#hasNewRecords = true
    if (!this.#isCopying) void this.#copy()
  }

  async #copy(): Promise<void> {
    this.#isCopying = true
    while (this.#hasNewRecords && !this.#signal.aborted)
      await persist(this.#node, this.#source.queue, this.#signal, async () => {
        this.#hasNewRecords = false
        const { start, position, end } = await this.#pages.copy(this.#source, this.#signal)
        this.#hasNewRecords ||= position < end
        this.#deletableEnd = position > start ? position : 0
        if (!this.#isDeleting) void this.#delete()
      })
    this.#isCopying = false
  }

  async #delete(): Promise<void> {
    this.#isDeleting = true
    while (this.#deletableEnd > 0 && !this.#signal.aborted) {
      await sleep(this.#node.time, deleteAfterMs, this.#signal)
      await persist(this.#node, this.#source.queue, this.#signal, async () => {
        const end = this.#deletableEnd
        if (end > 0) await this.#pages.deleteBefore(this.#source, end)
        if (this.#deletableEnd === end) this.#deletableEnd = 0
      })
    }
    this.#isDeleting = false
  }
}
