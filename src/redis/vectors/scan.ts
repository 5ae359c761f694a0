import type { Steps } from '../../base/util/index.ts'
import type { Neighbors, QueryOptions, Vector } from './contract.ts'
import { MaxHeap } from './heap.ts'
import { IntegerMap } from './integer-map.ts'
import { type Nodes, none } from './nodes.ts'
import type { Space } from './space.ts'

const batchLength = 64
/** The work of looking at one id, which includes a call of the caller's predicate. */
const workPerId = 300
const workPerNode = 20
/** `mayAccept` asks about this many ids of a node. */
const probedIdsMax = 16

/** The exact part of one query: it measures the nodes that it is given, and keeps the `k` nearest documents within a radius. */
export class Scan {
  readonly query: Vector
  readonly #space: Space
  readonly #nodes: Nodes
  readonly #k: number
  readonly #radius: number
  readonly #accepts: QueryOptions['accepts']
  readonly #distanceById = new IntegerMap<number>()
  /** Pairs of distance and id. A pair is stale if a nearer vector of its document came later. The top is never stale. */
  readonly #kept = new MaxHeap()
  readonly #batch = new Int32Array(batchLength)
  readonly #bounds = new Float64Array(batchLength)

  constructor(
    space: Space,
    nodes: Nodes,
    query: Vector,
    k: number,
    radius: number,
    accepts: QueryOptions['accepts'],
  ) {
    this.query = query
    this.#space = space
    this.#nodes = nodes
    this.#k = k
    this.#radius = radius
    this.#accepts = accepts
  }

  isFull(): boolean {
    return this.#distanceById.size >= this.#k
  }

  /** Returns false if the node has no accepted document. A node with many documents may get true without having one. */
  mayAccept(node: number): boolean {
    let id = none
    for (let count = 0; count < probedIdsMax; count++) {
      id = this.#nodes.idAfter(node, id)
      if (id === none) return false
      if (this.#isAccepted(id)) return true
    }
    return true
  }

  /** Measures the nodes at the positions [first, end). `nodeAt` may return `none`. */
  *ofNodes(first: number, end: number, nodeAt: (position: number) => number): Steps<void> {
    const space = this.#space
    const length = Math.min(batchLength, space.exactCountPerStep())
    for (let start = first; start < end; start += length) {
      const count = this.#fillBatch(start, Math.min(end, start + length), nodeAt)
      for (let i = this.#nextWithinBound(0, count); i < count; i = this.#nextWithinBound(i + 1, count)) {
        const node = this.#batch[i] as number
        for (let id = this.#offerNode(node, none); id !== none; id = this.#offerNode(node, id)) yield
      }
      if (space.endsStep()) yield
    }
  }

  /** Measures all vectors of the documents. */
  *ofDocuments(ids: Iterable<number>): Steps<void> {
    const space = this.#space
    for (const id of ids) {
      for (const node of this.#isAccepted(id) ? this.#nodes.ofDocument(id) : []) {
        // The document may have been removed since the last step.
        if (this.#nodes.idAfter(node, id - 1) !== id) break
        space.bound(this.query, this.#batch.fill(node, 0, 1), 1, this.#bounds)
        if (this.#nextWithinBound(0, 1) === 0) this.#offer(id, space.exact(this.query, node))
        if (space.endsStep()) yield
      }
      if (space.endsStep()) yield
    }
  }

  /** Returns the kept documents, and leaves the scan empty. */
  *take(): Steps<Neighbors> {
    const { size } = this.#distanceById
    const neighbors = { ids: new Float64Array(size), distances: new Float64Array(size) }
    for (let i = size - 1; i >= 0; i--) {
      neighbors.ids[i] = this.#kept.topValue()
      neighbors.distances[i] = this.#kept.topKey()
      this.#dropFarthest()
      this.#space.spend(workPerId)
      if (this.#space.endsStep()) yield
    }
    return neighbors
  }

  #fillBatch(first: number, end: number, nodeAt: (position: number) => number): number {
    let count = 0
    for (let position = first; position < end; position++) {
      const node = nodeAt(position)
      if (node !== none && this.#nodes.isUsed(node)) this.#batch[count++] = node
    }
    this.#space.spend((end - first) * workPerNode)
    this.#space.bound(this.query, this.#batch, count, this.#bounds)
    return count
  }

  /** Returns the next position of the batch whose node may be near enough. A bound of NaN rules nothing out. */
  #nextWithinBound(first: number, count: number): number {
    const limit = this.isFull() ? this.#kept.topKey() : this.#radius
    let i = first
    while (i < count && (this.#bounds[i] as number) > limit) i++
    return i
  }

  /** Offers the documents of a node whose ids are above `after`. Returns the last one if the step ends there, or else `none`. */
  #offerNode(node: number, after: number): number {
    let distance: number | undefined
    for (let id = this.#nodes.idAfter(node, after); id !== none; id = this.#nodes.idAfter(node, id)) {
      if (this.#isAccepted(id)) {
        distance ??= this.#space.exact(this.query, node)
        if (!this.#offer(id, distance)) break
      }
      if (this.#space.endsStep()) return id
    }
    return none
  }

  /** Returns false if the document is too far, as any with the same distance and a higher id then is. */
  #offer(id: number, distance: number): boolean {
    const kept = this.#kept
    if (distance > this.#radius) return false
    if (this.isFull() && (distance > kept.topKey() || (distance === kept.topKey() && id > kept.topValue())))
      return false
    if ((this.#distanceById.get(id) ?? NaN) <= distance) return true
    this.#distanceById.set(id, distance)
    kept.push(distance, id)
    if (this.#distanceById.size > this.#k) this.#dropFarthest()
    else this.#dropStale()
    return true
  }

  #dropFarthest(): void {
    this.#distanceById.delete(this.#kept.topValue())
    this.#dropStale()
  }

  #dropStale(): void {
    const kept = this.#kept
    while (kept.size > 0 && this.#distanceById.get(kept.topValue()) !== kept.topKey()) kept.pop()
  }

  #isAccepted(id: number): boolean {
    this.#space.spend(workPerId)
    return this.#accepts === undefined || this.#accepts(id)
  }
}
