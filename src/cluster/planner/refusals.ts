// What an operator must not ask for. Each function returns the reason, or undefined if the request is safe.

import type { NodeId } from '../../base/util/index.ts'
import type { PlannerInput } from './contract.ts'
import { type Holder, hasMajority, Layout, mayKeep, replaced } from './layout.ts'
import { tooFewNodes } from './new-groups.ts'
import { isAmong, memberCount } from './siblings.ts'

type Cluster = Pick<PlannerInput, 'nodes' | 'groups' | 'settings'>

/** Checks a new default of `copies`, for all groups that have no number of their own. */
export function refusalOfCopies({ nodes, groups }: Cluster, copies: number): string | undefined {
  const roles = new Set(groups.map(({ role }) => role))
  for (const role of roles.size > 0 ? roles : new Set(nodes.flatMap((node) => node.roles))) {
    const able = memberCount(nodes.filter((node) => mayKeep(node, role)))
    if (able < copies) return tooFewNodes(copies, able, role)
  }
  return undefined
}

/**
 * Checks the drain of a node, with its role processes. `isRemoval`: the node then leaves the cluster. If it is silent, its groups
 * may be left with too few copies, because they have lost this one already, and its replacement may need its address.
 */
export function refusalOfDrain(cluster: Cluster, id: NodeId, isRemoval: boolean): string | undefined {
  const layout = new Layout(cluster)
  const leaving = [layout.holder(id), ...layout.nodes.filter(({ partOf }) => partOf === id)]
  for (const node of leaving) {
    const refusal = refusalFor(layout, node, leaving, isRemoval)
    if (refusal !== undefined) return refusal
  }
  return undefined
}

function refusalFor(
  layout: Layout,
  node: Holder,
  leaving: readonly Holder[],
  isRemoval: boolean,
): string | undefined {
  const { id } = node
  for (const { number, voters, move } of layout.groups) {
    // Until a move has ended, the group depends on the voters that it had.
    if (move === undefined || move.joining.length === 0 || ![...voters, ...move.former].includes(id)) continue
    const present = move.former.filter((other) => !move.joining.includes(other))
    if (!hasMajority(present.map((other) => layout.holder(other)))) return noMajority(number)
  }
  for (const { number, role, holders, copies } of node.groups) {
    const able = layout.nodes.filter((other) => !leaving.includes(other) && mayKeep(other, role))
    const rest = replaced(holders, node, undefined)
    if (rest.length === 0 && (node.state !== 'live' || able.length === 0))
      return `${node.name} has the last copy of group ${number}`
    if (!hasMajority(holders)) return noMajority(number)
    if (memberCount(able) < copies && !(isRemoval && node.state !== 'live'))
      return `without ${node.name}, group ${number} has too few nodes: ${tooFewNodes(copies, memberCount(able), role)}`
    const hasTarget = able.some((other) => other.state === 'live' && !isAmong(other, rest))
    if (!hasTarget && !hasMajority(rest))
      return `without ${node.name}, group ${number} would lose its majority`
  }
  return undefined
}

function noMajority(group: number): string {
  return `group ${group} has no majority, so its replicas cannot move`
}
