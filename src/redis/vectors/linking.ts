// Choosing the links of a node: when it is new, when its list overflows, and when some of its neighbors leave.
import { present, type Steps } from '../../base/util/index.ts'
import { levelMax } from './graph.ts'
import { none } from './nodes.ts'
import { descend, type GraphParts, type Ranking, traverse } from './traversal.ts'

/** A repair considers at most this many times as many nodes as a list holds. */
const repairFactor = 4
const workPerLink = 50

/** Gives a node new links on all its levels, and links back to it. The node may be in the graph already. */
export function* link(parts: GraphParts, node: number, efConstruction: number): Steps<void> {
  const { nodes, graph } = parts
  const top = graph.levelOf(node)
  const highest = graph.entry === none ? -1 : Math.min(top, graph.levelOf(graph.entry))
  let start = highest < 0 ? none : yield* descend(parts, node, highest)
  const width = Math.max(efConstruction, graph.m)
  for (let level = highest; level >= 0; level--) {
    const admits = (other: number) => other !== node && graph.isTarget(other, level)
    const ranking = present(
      yield* traverse(parts, node, start, level, { width, admits }),
      'a traversal without a limit ends',
    )
    start = ranking.nodes[0] ?? start
    const links = ranking.nodes.length <= graph.m ? ranking.nodes : yield* select(parts, ranking, [], graph.m)
    graph.setLinks(node, level, links)
    for (const neighbor of links) yield* linkBack(parts, neighbor, level, node)
  }
  if (top > highest) graph.entry = node
  graph.complete(node, nodes.hashOf(node))
}

/** Returns the top level of a vector: each level has one in `m` of the nodes below. The hash stands in for a random number. */
export function levelFor(hash: number, m: number): number {
  let level = 0
  for (let share = (hash / 2 ** 52) * m; share < 1 && level < levelMax; share *= m) level++
  return level
}

/** Replaces the links of a node that lead to leaving nodes. Returns false if so many do that the node must be linked anew. */
export function* repair(parts: GraphParts, node: number): Steps<boolean> {
  const { space, graph } = parts
  for (let level = graph.levelOf(node); level >= 0; level--) {
    const links = graph.linksOf(node, level)
    space.spend(links.length * workPerLink)
    const kept = links.filter((other) => graph.isTarget(other, level))
    if (kept.length === links.length) continue
    if (2 * kept.length < links.length) return false
    const candidates = new Set<number>()
    for (const lost of links) {
      if (graph.isTarget(lost, level) || candidates.size >= repairFactor * graph.capacityAt(level)) continue
      for (const other of graph.linksOf(lost, level)) if (graph.isTarget(other, level)) candidates.add(other)
      space.spend(graph.capacityAt(level) * workPerLink)
      if (space.endsStep()) yield
    }
    for (const known of [node, ...kept]) candidates.delete(known)
    const ranking = yield* rank(parts, node, candidates)
    graph.setLinks(node, level, yield* select(parts, ranking, kept, links.length))
  }
  return true
}

function* linkBack(parts: GraphParts, node: number, level: number, added: number): Steps<void> {
  const { space, graph } = parts
  const links = graph.linksOf(node, level)
  const capacity = graph.capacityAt(level)
  space.spend(links.length * workPerLink)
  if (space.endsStep()) yield
  if (links.includes(added)) return
  if (links.length < capacity) return graph.addLink(node, level, added)
  const lost = links.findIndex((other) => !graph.isTarget(other, level))
  if (lost >= 0) return graph.setLinks(node, level, links.with(lost, added))
  const ranking = yield* rank(parts, node, [...links, added])
  const chosen = yield* select(parts, ranking, [], capacity)
  // The last link to a node stays if there is room, because no search could find that node otherwise.
  for (const other of level === 0 ? ranking.nodes : []) {
    const isLastLink = graph.inDegreeOf(other) === (other === added ? 0 : 1)
    if (isLastLink && chosen.length < capacity && !chosen.includes(other)) chosen.push(other)
  }
  graph.setLinks(node, level, chosen)
}

function* rank({ space }: GraphParts, node: number, others: Iterable<number>): Steps<Ranking> {
  const measured: { readonly other: number; readonly distance: number }[] = []
  for (const other of others) {
    measured.push({ other, distance: space.measureOne(node, other) })
    if (space.endsStep()) yield
  }
  measured.sort((one, another) => one.distance - another.distance)
  return { nodes: measured.map(({ other }) => other), distances: measured.map(({ distance }) => distance) }
}

/**
 * Extends `chosen` to at most `count` nodes, and returns it. It skips a candidate that is nearer to a chosen node than to the
 * node that gets the links, so the links lead in different directions. This is algorithm 4 of the paper.
 */
function* select(
  { space }: GraphParts,
  candidates: Ranking,
  chosen: number[],
  count: number,
): Steps<number[]> {
  for (let i = 0; i < candidates.nodes.length && chosen.length < count; i++) {
    const candidate = candidates.nodes[i] as number
    const distance = candidates.distances[i] as number
    if (!chosen.some((other) => space.measureOne(candidate, other) < distance)) chosen.push(candidate)
    if (space.endsStep()) yield
  }
  return chosen
}
