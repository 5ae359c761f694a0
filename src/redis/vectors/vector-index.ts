import { assert, type Steps } from '../../base/util/index.ts'
import {
  type HnswOptions,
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
import { Graph } from './graph.ts'
import { searchGraph } from './graph-search.ts'
import { Maintenance } from './maintenance.ts'
import { Nodes, none } from './nodes.ts'
import { checksumSeedOf, GraphLoader, saveGraph } from './saved-graph.ts'
import { Scan } from './scan.ts'
import { Space } from './space.ts'
import type { GraphParts } from './traversal.ts'

/** What an HNSW index has beyond a FLAT one. */
interface Hnsw extends GraphParts {
  readonly options: HnswOptions
  readonly maintenance: Maintenance
  readonly checksumSeed: number
}

/** Returns an empty index. `problemWithOptions` must have passed the options. */
export function createVectorIndex(options: VectorOptions): VectorIndex {
  assert(problemWithOptions(options) === undefined, 'the options of a vector index are valid')
  return new Index(options)
}

class Index implements VectorIndex {
  readonly #space: Space
  readonly #nodes: Nodes
  readonly #hnsw: Hnsw | undefined
  #loader: GraphLoader | undefined

  constructor(options: VectorOptions) {
    const { type, dimensions, metric, hnsw } = options
    this.#space = new Space({ type, dimensions, metric })
    this.#nodes = new Nodes(this.#space)
    if (hnsw === undefined) return
    const parts = { space: this.#space, nodes: this.#nodes, graph: new Graph(hnsw.m) }
    const maintenance = new Maintenance(parts, hnsw.efConstruction)
    this.#hnsw = { ...parts, options: hnsw, maintenance, checksumSeed: checksumSeedOf(options) }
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
      this.#hnsw?.graph.reserve(node)
      this.#hnsw?.maintenance.queue.push(node)
    }
    if (!nodes.hasVector(node)) nodes.setVector(node, vector)
    else if (!nodes.isUsed(node)) this.#hnsw?.maintenance.countUnused(node, -1)
    nodes.attach(id, node)
    return undefined
  }

  remove(id: number): void {
    for (const node of this.#nodes.detach(id)) {
      if (this.#hnsw === undefined) this.#nodes.release(node)
      else this.#hnsw.maintenance.countUnused(node, 1)
    }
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
    const createScan = () =>
      new Scan(this.#space, this.#nodes, query, k ?? Infinity, radius ?? Infinity, accepts)
    const scan = createScan()
    const hnsw = options.isExact === true ? undefined : this.#hnsw
    if (k === 0) return yield* scan.take()
    if (candidates !== undefined) {
      yield* scan.ofDocuments(candidates)
      return yield* scan.take()
    }
    if (hnsw !== undefined && radius !== Infinity && radius !== -Infinity) {
      const ef = Math.max(k ?? 0, efRuntime ?? hnsw.options.efRuntime)
      const reach =
        radius === undefined ? undefined : radius + Math.abs(radius) * (epsilon ?? hnsw.options.epsilon)
      if (yield* searchGraph(hnsw, hnsw.maintenance, scan, ef, reach)) {
        const found = yield* scan.take()
        if (!this.#nodes.hasMultiples()) return found
        // The search may have missed the nearest vector of a document that it found by another one.
        const again = createScan()
        yield* again.ofDocuments(found.ids)
        if (k === undefined || again.isFull()) return yield* again.take()
      }
    }
    yield* scan.ofNodes(0, this.#nodes.end, (node) => node)
    return yield* scan.take()
  }

  needsMaintenance(): boolean {
    return this.#hnsw?.maintenance.hasWork() ?? false
  }

  *maintain(): Steps<void> {
    while (this.needsMaintenance()) {
      this.#hnsw?.maintenance.step()
      yield
    }
  }

  save(): Iterable<Uint8Array> {
    return this.#hnsw === undefined ? [] : saveGraph(this.#hnsw, this.#hnsw.checksumSeed)
  }

  *restore(chunks: Iterable<Uint8Array>): Steps<void> {
    const hnsw = this.#hnsw
    if (hnsw === undefined) return
    if (this.#nodes.end === 0 && !hnsw.maintenance.hasWork()) {
      this.#loader ??= new GraphLoader(hnsw, hnsw.checksumSeed)
      hnsw.maintenance.phase = 'claiming'
    }
    for (const chunk of chunks) {
      const loader = this.#loader
      if (loader === undefined) return
      for (const _ of loader.load(chunk)) {
        yield
        if (this.#loader !== loader) return
      }
    }
  }

  endRestore(): void {
    if (this.#hnsw === undefined || this.#loader === undefined) return
    this.#loader = undefined
    this.#hnsw.maintenance.phase = 'settling'
  }

  statistics(): VectorStatistics {
    const nodes = this.#nodes
    const graph = this.#hnsw?.graph
    return {
      documentCount: nodes.documentCount(),
      vectorCount: nodes.usedCount,
      unlinkedCount: this.#hnsw?.maintenance.queue.length() ?? 0,
      deletedCount: nodes.count() - nodes.usedCount,
      usedBytes:
        nodes.usedBytes() + nodes.usedCount * (this.#space.bytesPerVector() + (graph?.bytesPerNode() ?? 0)),
      allocatedBytes: nodes.allocatedBytes() + this.#space.allocatedBytes() + (graph?.allocatedBytes() ?? 0),
    }
  }
}
