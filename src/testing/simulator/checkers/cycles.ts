/** Directed graphs with several kinds of edges: strongly connected components, and smallest cycles in them. */
import { assert, present } from '../../../base/util/index.ts'

export interface Edge<Kind extends string> {
  readonly from: number
  readonly to: number
  readonly kind: Kind
  readonly label: string
  /** 0: an edge from or to an auxiliary node. It does not count in the length of a cycle. */
  readonly cost: 0 | 1
}

export class Graph<Kind extends string> {
  /** The edges that leave each node. */
  readonly #edges: Edge<Kind>[][] = []

  /** Adds a node and returns its number, starting from 0. */
  addNode(): number {
    this.#edges.push([])
    return this.#edges.length - 1
  }

  addEdge(edge: Edge<Kind>): void {
    assert(edge.from < this.#edges.length && edge.to < this.#edges.length, 'edges are between nodes')
    present(this.#edges[edge.from], 'inside').push(edge)
  }

  edgesOf(node: number): readonly Edge<Kind>[] {
    return this.#edges[node] ?? []
  }

  /** Strongly connected components with at least two nodes (Tarjan 1972, without recursion). Takes linear time. */
  components(): number[][] {
    const found: number[][] = []
    const order = new Map<number, number>()
    const lowest: number[] = []
    const stack: number[] = []
    const isOnStack: boolean[] = []
    const enter = (node: number): { node: number; next: number } => {
      lowest[node] = order.size
      order.set(node, order.size)
      stack.push(node)
      isOnStack[node] = true
      return { node, next: 0 }
    }
    const lower = (node: number, to: number): void => {
      lowest[node] = Math.min(present(lowest[node], 'entered'), to)
    }
    const leave = (node: number): void => {
      if (lowest[node] !== order.get(node)) return
      const component = stack.splice(stack.lastIndexOf(node))
      for (const one of component) isOnStack[one] = false
      if (component.length > 1) found.push(component)
    }
    for (const root of this.#edges.keys()) {
      if (order.has(root)) continue
      const path = [enter(root)]
      for (let at = path.at(-1); at !== undefined; at = path.at(-1)) {
        const edge = this.edgesOf(at.node)[at.next++]
        if (edge === undefined) {
          path.pop()
          const parent = path.at(-1)
          if (parent !== undefined) lower(parent.node, present(lowest[at.node], 'entered'))
          leave(at.node)
        } else if (!order.has(edge.to)) path.push(enter(edge.to))
        else if (isOnStack[edge.to]) lower(at.node, present(order.get(edge.to), 'entered'))
      }
    }
    return found
  }

  /** The cheapest cycle in a component whose first edge has kind `first` and whose other edges have a kind in `others`. */
  smallestCycle(
    component: readonly number[],
    first: Kind,
    others: ReadonlySet<Kind>,
  ): Edge<Kind>[] | undefined {
    const inside = new Set(component)
    let smallest: Edge<Kind>[] | undefined
    let cost = Number.POSITIVE_INFINITY
    for (const node of component) {
      for (const edge of this.edgesOf(node)) {
        if (edge.kind !== first || !inside.has(edge.to)) continue
        const back = this.#shortestPath(edge.to, edge.from, inside, others, cost - 1)
        if (back === undefined) continue
        smallest = [edge, ...back.edges]
        cost = back.cost + 1
        if (cost === 2) return smallest
      }
    }
    return smallest
  }

  /** The cheapest path with a cost below `costMax`. */
  #shortestPath(
    from: number,
    to: number,
    inside: ReadonlySet<number>,
    kinds: ReadonlySet<Kind>,
    costMax: number,
  ): { edges: Edge<Kind>[]; cost: number } | undefined {
    const reached = new Map<number, Edge<Kind> | undefined>()
    let level: { node: number; by: Edge<Kind> | undefined }[] = [{ node: from, by: undefined }]
    for (let cost = 0; level.length > 0 && cost < costMax; cost++) {
      const next: typeof level = []
      // Edges without cost stay on this level, which grows during the loop.
      for (const { node, by } of level) {
        if (reached.has(node)) continue
        reached.set(node, by)
        if (node === to) return { edges: pathTo(to, from, reached), cost }
        for (const edge of this.edgesOf(node)) {
          if (!kinds.has(edge.kind) || !inside.has(edge.to) || reached.has(edge.to)) continue
          const place = { node: edge.to, by: edge }
          if (edge.cost === 0) level.push(place)
          else next.push(place)
        }
      }
      level = next
    }
    return undefined
  }
}

function pathTo<Kind extends string>(
  to: number,
  from: number,
  reached: ReadonlyMap<number, Edge<Kind> | undefined>,
): Edge<Kind>[] {
  const edges: Edge<Kind>[] = []
  for (let node = to; node !== from;) {
    const edge = present(reached.get(node), 'every reached node but the first has an edge')
    edges.push(edge)
    node = edge.from
  }
  return edges.reverse()
}
