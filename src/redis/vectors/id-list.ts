import { assert } from '../../base/util/index.ts'

const chunkLengthMax = 1_024

/** The ascending ids of the documents that share a vector. A reader keeps only the last id, so the list may change meanwhile. */
export class IdList {
  /** No chunk is empty. */
  readonly #chunks: number[][]

  constructor(first: number) {
    this.#chunks = [[first]]
  }

  /** Returns the smallest id above `id`, or -1. */
  after(id: number): number {
    const chunk = this.#chunks[this.#chunkFor(id + 1)] as number[]
    return chunk[positionIn(chunk, id + 1)] ?? -1
  }

  add(id: number): void {
    const number = this.#chunkFor(id)
    const chunk = this.#chunks[number] as number[]
    chunk.splice(positionIn(chunk, id), 0, id)
    if (chunk.length > chunkLengthMax) this.#chunks.splice(number + 1, 0, chunk.splice(chunkLengthMax / 2))
  }

  /** Removes an id, which must not be the only one. */
  remove(id: number): void {
    const number = this.#chunkFor(id)
    const chunk = this.#chunks[number] as number[]
    const [removed] = chunk.splice(positionIn(chunk, id), 1)
    assert(removed === id, 'a removed id is in its list')
    if (chunk.length === 0) this.#chunks.splice(number, 1)
  }

  /** Returns the number of the first chunk that reaches `id`, or else of the last one. */
  #chunkFor(id: number): number {
    const chunks = this.#chunks
    return firstWhere(chunks.length - 1, (i) => (chunks[i]?.at(-1) as number) >= id)
  }
}

function positionIn(chunk: readonly number[], id: number): number {
  return firstWhere(chunk.length, (i) => (chunk[i] as number) >= id)
}

/** Returns the first position below `end` from which the condition holds, or `end`. */
function firstWhere(end: number, holds: (position: number) => boolean): number {
  let low = 0
  for (let high = end; low < high;) {
    const middle = (low + high) >> 1
    if (holds(middle)) high = middle
    else low = middle + 1
  }
  return low
}
