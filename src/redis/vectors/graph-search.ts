import type { Steps } from '../../base/util/index.ts'
import type { Maintenance } from './maintenance.ts'
import { none } from './nodes.ts'
import type { Scan } from './scan.ts'
import { descend, type GraphParts, type Ranking, traverse } from './traversal.ts'

/** Visiting a node through the graph costs about as much as scanning this many. */
const visitCost = 4
/** A narrower search would leave too few estimates to judge their noise by. */
const widthMin = 8
/** Estimates are too noisy if the farther half of the kept nodes lies within this many typical errors. */
const noiseFactor = 2

/**
 * Gives `scan` the unlinked nodes, and those that a search of the graph finds. A range query has a `reach`. Returns false if
 * all nodes must be scanned instead: because that is cheaper, or because the graph led to too few documents.
 */
export function* searchGraph(
  parts: GraphParts,
  { queue, phase }: Maintenance,
  scan: Scan,
  ef: number,
  reach: number | undefined,
): Steps<boolean> {
  const { nodes, graph } = parts
  const visitsMax = (nodes.usedCount - queue.length()) / visitCost
  let width = Math.max(ef, widthMin)
  if (phase !== 'ready' || width * graph.m > visitsMax) return false
  // The queue comes first: a node that leaves it before its turn is then in the graph.
  yield* scan.ofNodes(queue.first, queue.end, (position) => queue.at(position))
  const admits = reach === undefined ? (node: number) => scan.mayAccept(node) : undefined
  let isExact = false
  while (graph.entry !== none && width * graph.m <= visitsMax) {
    const start: number = yield* descend(parts, scan.query, 0, isExact)
    const found = yield* traverse(parts, scan.query, start, 0, { width, admits, isExact, reach, visitsMax })
    if (found === undefined || found.nodes.length < width) break
    const results = reach === undefined ? found.nodes : found.reached
    yield* scan.ofNodes(0, results.length, (position) => results[position] as number)
    if (!isExact && isNoisy(parts, scan, found)) isExact = true
    else if (reach !== undefined || scan.isFull()) return true
    else width *= 2
  }
  return false
}

/** Whether the codes cannot rank the nodes, as in a tight cluster that is far from the query. */
function isNoisy({ space }: GraphParts, { query }: Scan, { nodes, distances }: Ranking): boolean {
  const spread = (distances.at(-1) as number) - (distances[distances.length >> 1] as number)
  return spread < noiseFactor * space.noiseOf(query, nodes.at(-1) as number)
}
