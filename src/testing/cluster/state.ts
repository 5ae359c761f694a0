import type { SavedState } from './contract.ts'
import type { StorageImage } from './storage.ts'

/**
 * The data of all nodes, taken in one turn of the event loop, as if the power of all had failed together. The nodes survive that
 * with every acknowledged write, so a cluster that starts from here has them all.
 */
export class ClusterState implements SavedState {
  /** How far the wall clock was advanced. The data has times by that clock. */
  readonly offsetMs: number
  readonly #images: readonly StorageImage[]

  constructor(images: readonly StorageImage[], offsetMs: number) {
    this.offsetMs = offsetMs
    this.#images = images
  }

  get nodes(): number {
    return this.#images.length
  }

  image(index: number): StorageImage | undefined {
    return this.#images[index]
  }
}
