import type { Steps } from '../../base/util/index.ts'
import { leaving, linked } from './graph.ts'
import { levelFor, link, repair } from './linking.ts'
import { NodeQueue } from './node-queue.ts'
import { noHash, none } from './nodes.ts'
import type { GraphParts } from './traversal.ts'

/** A sweep reads the whole graph, so it waits until one node in this many has no document. */
const sweptShare = 16
const workPerNode = 100

/** The background work on a graph. It runs as one sequence of steps, so nothing else changes the links meanwhile. */
export class Maintenance {
  /** The nodes that are not linked yet. A node leaves the queue only when searches can find it. */
  readonly queue: NodeQueue = new NodeQueue()
  /** Restored nodes wait for their vectors while it is `claiming`, and the unclaimed ones are swept while it is `settling`. */
  phase: 'ready' | 'claiming' | 'settling' = 'ready'
  /** The linked nodes that have a vector and no document. */
  #unusedCount = 0
  #running: Steps<void> | undefined
  readonly #parts: GraphParts
  readonly #efConstruction: number

  constructor(parts: GraphParts, efConstruction: number) {
    this.#parts = parts
    this.#efConstruction = efConstruction
  }

  /** Notes that a node has lost its last document (1), or has got one again (-1). */
  countUnused(node: number, change: 1 | -1): void {
    if (this.#parts.graph.stateOf(node) === linked) this.#unusedCount += change
  }

  hasWork(): boolean {
    return (
      this.#running !== undefined ||
      (this.phase !== 'claiming' && (this.queue.length() > 0 || this.#isSweepDue()))
    )
  }

  step(): void {
    this.#running ??= this.#work()
    if (this.#running.next().done === true) this.#running = undefined
  }

  #isSweepDue(): boolean {
    return (
      this.phase === 'settling' ||
      (this.#unusedCount > 0 && this.#unusedCount * sweptShare >= this.#parts.graph.size)
    )
  }

  *#work(): Steps<void> {
    while (this.#isSweepDue() || this.queue.length() > 0) {
      if (this.#isSweepDue()) yield* this.#sweep()
      else yield* this.#linkNext()
    }
  }

  *#linkNext(): Steps<void> {
    const { space, nodes, graph } = this.#parts
    const node = this.queue.at(this.queue.first)
    if (nodes.isUsed(node)) {
      graph.enter(node, levelFor(nodes.hashOf(node), graph.m))
      yield* link(this.#parts, node, this.#efConstruction)
    } else nodes.release(node)
    this.queue.shift()
    space.spend(4 * workPerNode)
    if (space.endsStep()) yield
  }

  /** Takes the nodes without a document out of the graph, and frees them. */
  *#sweep(): Steps<void> {
    const parts = this.#parts
    const { nodes, graph } = parts
    yield* this.#markLeaving()
    for (const node of this.#nodesIn(linked)) {
      if (node === none) yield
      else {
        if (!(yield* repair(parts, node))) yield* link(parts, node, this.#efConstruction)
        // Every query scans the queue, so it must not grow for as long as the sweep of a large graph takes.
        if (node % sweptShare === 0 && this.queue.length() > 0 && this.phase === 'ready')
          yield* this.#linkNext()
      }
    }
    for (const node of this.#nodesIn(leaving)) {
      if (node === none) yield
      else graph.setLinks(node, 0, [])
    }
    for (const node of this.#nodesIn(leaving)) {
      if (node === none) yield
      else {
        graph.exit(node)
        nodes.release(node)
      }
    }
    graph.hasGhosts = false
    this.phase = 'ready'
    for (const node of this.#nodesIn(linked)) {
      if (node === none) yield
      else if (graph.takeOrphan(node)) yield* link(parts, node, this.#efConstruction)
    }
  }

  /** Marks the nodes without a document, and chooses the entry among the others. */
  *#markLeaving(): Steps<void> {
    const { nodes, graph } = this.#parts
    let entry = none
    for (const node of this.#nodesIn(linked)) {
      if (node === none) yield
      else if (!nodes.isUsed(node)) {
        if (nodes.hasVector(node)) this.#unusedCount--
        graph.markLeaving(node)
        nodes.setHash(node, noHash)
      } else if (entry === none || graph.levelOf(node) > graph.levelOf(entry)) entry = node
    }
    graph.entry = entry
  }

  /** Yields the nodes in a state, and `none` where a step ends. */
  *#nodesIn(state: number): Generator<number> {
    const { space, nodes, graph } = this.#parts
    for (let node = 0, end = nodes.end; node < end; node++) {
      if (graph.stateOf(node) === state) {
        yield node
        space.spend(state === leaving ? graph.m * workPerNode : workPerNode)
      }
      space.spend(workPerNode)
      if (space.endsStep()) yield none
    }
  }
}
