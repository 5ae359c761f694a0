// Siblings are the processes of one member. They share its machine and its disk, so together they hold one copy of a group.
// Separate members on one host are only avoided (`spread`), because a cluster for development has nothing else.
import type { NodeId } from '../../base/util/index.ts'
import type { PlannedNode } from './contract.ts'

type Process = Pick<PlannedNode, 'id' | 'partOf'>

function memberOf({ id, partOf = id }: Process): NodeId {
  return partOf
}

/** Whether `others` have this node or one of its siblings. */
export function isAmong(node: Process, others: readonly Process[]): boolean {
  return others.some((other) => memberOf(other) === memberOf(node))
}

/** Returns the number of members that these nodes belong to, so siblings count once. */
export function memberCount(nodes: readonly Process[]): number {
  return new Set(nodes.map(memberOf)).size
}
