import { sleep } from '../../base/io/index.ts'
import { persist } from './attempts.ts'
import type { BridgeNode, Source } from './contract.ts'
import type { PageCopier } from './page-copier.ts'

/** The pages of this time share one deletion. */
const deleteAfterMs = 250

/** Copies the records of one partition whenever it has new ones, and then deletes them. It is idle in between. */
export class PartitionCopier {
  readonly #node: BridgeNode
  readonly #pages: PageCopier
  readonly #source: Source
  readonly #signal: AbortSignal
  #hasNews = false
  #isCopying = false
  #isDeleting = false
  /** The records before it are copied, and not yet deleted. It is 0 while there are none. */
  #deletableEnd = 0

  constructor(node: BridgeNode, pages: PageCopier, source: Source, signal: AbortSignal) {
    this.#node = node
    this.#pages = pages
    this.#source = source
    this.#signal = signal
  }

  /** The end of the partition has changed. */
  wake(): void {
    this.#hasNews = true
    if (!this.#isCopying) void this.#copy()
  }

  async #copy(): Promise<void> {
    this.#isCopying = true
    while (this.#hasNews && !this.#signal.aborted)
      await persist(this.#node, this.#source.queue, this.#signal, async () => {
        this.#hasNews = false
        const { start, position, end } = await this.#pages.copy(this.#source, this.#signal)
        this.#hasNews ||= position < end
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
