import type { Steps } from '../../base/util/index.ts'
import type { Vector } from './contract.ts'
import type { Graph } from './graph.ts'
import { MaxHeap } from './heap.ts'
import { batchLengthMax } from './kernels.ts'
import type { Nodes } from './nodes.ts'
import type { Origin, Space } from './space.ts'

/** The work of following one link, apart from its distance. */
const workPerLink = 30
const workPerResult = 150
const spareCountMax = 4

/** The parts of an HNSW index. */
export interface GraphParts {
  readonly space: Space
  readonly nodes: Nodes
  readonly graph: Graph
}

/** Nodes by ascending distance. */
export interface Ranking {
  readonly nodes: number[]
  readonly distances: number[]
}

export interface TraversalOptions {
  /** How many of the nearest nodes are kept: `ef` in the paper. */
  readonly width: number
  /** Other nodes are passed through, but not kept. */
  readonly admits?: ((node: number) => boolean) | undefined
  readonly isExact?: boolean
  /** Each node that may be within this distance of a query is followed, and listed in `reached`. */
  readonly reach?: number | undefined
  /** The traversal gives up after this many nodes. */
  readonly visitsMax?: number
}

/** A set of nodes that is emptied in the time that filling it took. */
class Visited {
  count = 0
  #bits = new Int32Array(0)
  #list = new Int32Array(256)

  /** Makes room for the nodes below `nodeEnd`, and for one more batch. */
  reserve(nodeEnd: number): void {
    if (32 * this.#bits.length < nodeEnd) this.#bits = enlarged(this.#bits, (nodeEnd >> 4) + 1)
    if (this.#list.length < this.count + batchLengthMax)
      this.#list = enlarged(this.#list, 2 * (this.count + batchLengthMax))
  }

  /** Adds the nodes at the positions [first, end), and copies the new ones to `added`. Returns their number. */
  addAll(nodes: Int32Array, first: number, end: number, added: Int32Array): number {
    const bits = this.#bits
    const list = this.#list
    const countBefore = this.count
    let count = 0
    for (let i = first; i < end; i++) {
      const node = nodes[i] as number
      const word = bits[node >> 5] as number
      bits[node >> 5] = word | (1 << node)
      added[count] = list[countBefore + count] = node
      // The CPU could not predict a branch here.
      count += (~word >>> node) & 1
    }
    this.count += count
    return count
  }

  clear(): void {
    if (this.count > this.#bits.length) this.#bits.fill(0)
    else for (let i = 0; i < this.count; i++) this.#bits[(this.#list[i] as number) >> 5] = 0
    this.count = 0
  }
}

function enlarged(array: Int32Array, length: number): Int32Array<ArrayBuffer> {
  const larger = new Int32Array(length)
  larger.set(array)
  return larger
}

/** The memory of a traversal. Several may be paused at once, so each has its own. The frontier has negated distances. */
function createScratch() {
  return {
    visited: new Visited(),
    frontier: new MaxHeap(),
    kept: new MaxHeap(),
    batch: new Int32Array(batchLengthMax),
    distances: new Float64Array(batchLengthMax),
    bounds: new Float64Array(batchLengthMax),
  }
}
type Scratch = ReturnType<typeof createScratch>
const spares: Scratch[] = []

/** Returns the node at which a search of `level` begins, by a greedy descent from the entry. The graph must have one. */
export function* descend(parts: GraphParts, origin: Origin, level: number, isExact = false): Steps<number> {
  let start = parts.graph.entry
  for (let above = parts.graph.levelOf(start); above > level; above--) {
    const ranking = yield* traverse(parts, origin, start, above, { width: 1, isExact })
    start = ranking?.nodes[0] ?? start
  }
  return start
}

/**
 * Returns the nearest nodes that a best-first search of one level finds, or undefined if it gives up. If the number of a node is
 * reused between two steps, its distance is stale. That only misleads the search, because `Scan` measures its results again.
 */
export function* traverse(
  parts: GraphParts,
  origin: Origin,
  start: number,
  level: number,
  options: TraversalOptions,
): Steps<(Ranking & { readonly reached: number[] }) | undefined> {
  const scratch = spares.pop() ?? createScratch()
  const { visited, frontier, kept } = scratch
  const traversal = new Traversal(parts, scratch, origin, level, options)
  traversal.begin(start)
  while (!traversal.advance()) yield
  const isGivenUp = visited.count > traversal.visitsMax
  const nodes: number[] = []
  const distances: number[] = []
  for (; kept.size > 0 && !isGivenUp; kept.pop()) {
    nodes.push(kept.topValue() | 0)
    distances.push(kept.topKey())
    parts.space.spend(workPerResult)
    if (parts.space.endsStep()) yield
  }
  visited.clear()
  frontier.size = kept.size = 0
  if (spares.length < spareCountMax) spares.push(scratch)
  return isGivenUp
    ? undefined
    : { nodes: nodes.reverse(), distances: distances.reverse(), reached: traversal.reached }
}

class Traversal {
  readonly reached: number[] = []
  readonly visitsMax: number
  readonly #parts: GraphParts
  readonly #scratch: Scratch
  readonly #origin: Origin
  readonly #level: number
  readonly #width: number
  readonly #admits: TraversalOptions['admits']
  readonly #isExact: boolean
  readonly #reach: number | undefined

  constructor(parts: GraphParts, scratch: Scratch, origin: Origin, level: number, options: TraversalOptions) {
    this.visitsMax = options.visitsMax ?? Infinity
    this.#parts = parts
    this.#scratch = scratch
    this.#origin = origin
    this.#level = level
    this.#width = options.width
    this.#admits = options.admits
    this.#isExact = options.isExact ?? false
    this.#reach = options.reach
  }

  begin(start: number): void {
    const { visited, batch } = this.#scratch
    visited.reserve(this.#parts.nodes.end)
    batch[0] = start
    this.#consider(visited.addAll(batch, 0, 1, batch))
  }

  /** Follows links for one step. Returns whether the traversal is over. */
  advance(): boolean {
    const { visited, frontier, kept } = this.#scratch
    while (frontier.size > 0 && visited.count <= this.visitsMax) {
      const distance = -frontier.topKey()
      if (kept.size === this.#width && distance > kept.topKey() && distance > (this.#reach ?? -Infinity))
        break
      if (this.#parts.space.endsStep()) return false
      const node = frontier.topValue() | 0
      frontier.pop()
      this.#consider(this.#collectUnvisited(node))
    }
    return true
  }

  #collectUnvisited(node: number): number {
    const { space, nodes, graph } = this.#parts
    const { visited, batch } = this.#scratch
    const array = graph.arrayOf(node, this.#level)
    if (array === undefined) return 0
    const start = graph.startOf(node, this.#level)
    const linkCount = array[start] ?? 0
    space.spend(linkCount * workPerLink)
    visited.reserve(nodes.end)
    const count = visited.addAll(array, start + 1, start + 1 + linkCount, batch)
    return graph.hasGhosts ? this.#dropGhosts(count) : count
  }

  #dropGhosts(count: number): number {
    const { batch } = this.#scratch
    const others = batch.subarray(0, count).filter((node) => this.#parts.nodes.hasVector(node))
    batch.set(others)
    return others.length
  }

  /** Measures the batch, and puts the nodes that are near enough into the heaps. */
  #consider(count: number): void {
    const { frontier, kept, batch, distances } = this.#scratch
    this.#parts.space.measure(this.#origin, batch, count, distances, this.#isExact)
    if (this.#reach !== undefined) this.#listReached(count, this.#reach)
    for (let i = 0; i < count; i++) {
      const distance = distances[i] as number
      const isFull = kept.size === this.#width
      if (isFull && distance >= kept.topKey()) continue
      const node = batch[i] as number
      frontier.push(-distance, node)
      if (this.#admits !== undefined && !this.#admits(node)) continue
      if (isFull) kept.replaceTop(distance, node)
      else kept.push(distance, node)
    }
  }

  #listReached(count: number, reach: number): void {
    const { frontier, batch, distances, bounds } = this.#scratch
    this.#parts.space.bound(this.#origin as Vector, batch, count, bounds)
    for (let i = 0; i < count; i++) {
      if (((Number.isNaN(bounds[i]) ? distances[i] : bounds[i]) as number) > reach) continue
      this.reached.push(batch[i] as number)
      frontier.push(-reach, batch[i] as number)
    }
  }
}
