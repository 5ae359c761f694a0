import { none } from './nodes.ts'

const chunkLength = 1_024

/** A queue of nodes. Positions only ascend, so a query can read it while it changes. */
export class NodeQueue {
  first = 0
  end = 0
  readonly #chunks = new Map<number, number[]>()

  length(): number {
    return this.end - this.first
  }

  /** Returns the node at a position below `end`, or `none` if it has left the queue. */
  at(position: number): number {
    if (position < this.first) return none
    return this.#chunks.get(Math.floor(position / chunkLength))?.[position % chunkLength] as number
  }

  push(node: number): void {
    this.#chunks.getOrInsertComputed(Math.floor(this.end++ / chunkLength), () => []).push(node)
  }

  shift(): void {
    if (++this.first % chunkLength === 0) this.#chunks.delete(this.first / chunkLength - 1)
  }
}
