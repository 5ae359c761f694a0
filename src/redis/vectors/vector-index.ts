import { assert, type Steps } from '../../base/util/index.ts'
import {
  type Neighbors,
  problemWithOptions,
  problemWithQuery,
  type QueryOptions,
  type Vector,
  type VectorIndex,
  type VectorOptions,
  type VectorStatistics,
  vectorLimits,
} from './contract.ts'
import { hashOf } from './elements.ts'
import { Nodes, none } from './nodes.ts'
import { Scan } from './scan.ts'
import { Space } from './space.ts'

/** Returns an empty index. `problemWithOptions` must have passed the options. */
export function createVectorIndex(options: VectorOptions): VectorIndex {
  assert(problemWithOptions(options) === undefined, 'the options of a vector index are valid')
  return new Index(options)
}

class Index implements VectorIndex {
  readonly #space: Space
  readonly #nodes: Nodes

  constructor({ type, dimensions, metric }: VectorOptions) {
    this.#space = new Space({ type, dimensions, metric })
    this.#nodes = new Nodes(this.#space)
  }

  add(id: number, vector: Vector): string | undefined {
    assert(Number.isSafeInteger(id) && id >= 0, 'an id is a natural number')
    this.#space.assertFits(vector)
    const nodes = this.#nodes
    const { vectorsMax, vectorsPerDocumentMax } = vectorLimits
    if (nodes.ofDocument(id).length >= vectorsPerDocumentMax)
      return `a document has at most ${vectorsPerDocumentMax} vectors in one field`
    const hash = hashOf(vector)
    let node = nodes.find(hash, vector)
    if (node === none) {
      if (nodes.isFull()) return `an index has at most ${vectorsMax} different vectors in one field`
      node = nodes.allocate()
      nodes.setHash(node, hash)
    }
    if (!nodes.hasVector(node)) nodes.setVector(node, vector)
    nodes.attach(id, node)
    return undefined
  }

  remove(id: number): void {
    for (const node of this.#nodes.detach(id)) this.#nodes.release(node)
  }

  has(id: number): boolean {
    return this.#nodes.ofDocument(id).length > 0
  }

  nearest(query: Vector, k: number, options: QueryOptions = {}): Steps<Neighbors> {
    return this.#search(query, k, undefined, options)
  }

  within(query: Vector, radius: number, options: QueryOptions = {}): Steps<Neighbors> {
    return this.#search(query, undefined, radius, options)
  }

  *#search(
    query: Vector,
    k: number | undefined,
    radius: number | undefined,
    options: QueryOptions,
  ): Steps<Neighbors> {
    const { accepts, candidates, efRuntime, epsilon } = options
    assert(
      problemWithQuery({ k, radius, efRuntime, epsilon }) === undefined,
      'the numbers of a query are valid',
    )
    this.#space.assertFits(query)
    const scan = new Scan(this.#space, this.#nodes, query, k ?? Infinity, radius ?? Infinity, accepts)
    if (k === 0) return yield* scan.take()
    if (candidates !== undefined) yield* scan.ofDocuments(candidates)
    else yield* scan.ofNodes(0, this.#nodes.end, (node) => node)
    return yield* scan.take()
  }

  needsMaintenance(): boolean {
    return false
  }

  *maintain(): Steps<void> {}

  save(): Iterable<Uint8Array> {
    return []
  }

  *restore(): Steps<void> {}

  endRestore(): void {}

  statistics(): VectorStatistics {
    const nodes = this.#nodes
    return {
      documentCount: nodes.documentCount(),
      vectorCount: nodes.usedCount,
      unlinkedCount: 0,
      deletedCount: 0,
      usedBytes: nodes.usedBytes() + nodes.usedCount * this.#space.bytesPerVector(),
      allocatedBytes: nodes.allocatedBytes() + this.#space.allocatedBytes(),
    }
  }
}
