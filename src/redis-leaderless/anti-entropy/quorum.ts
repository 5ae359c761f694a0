import type { NodeId } from '../../base/util/index.ts'
import type { SlotReplicas } from '../ring/index.ts'

/** A consistency level: one replica, a majority, all, or a number. */
export type Quorum = 'one' | 'quorum' | 'all' | number

export function countOf(quorum: Quorum, replicationFactor: number): number {
  if (quorum === 'one') return 1
  if (quorum === 'all') return replicationFactor
  return quorum === 'quorum' ? Math.floor(replicationFactor / 2) + 1 : quorum
}

/** Whether the participants are a quorum. During a rebalance, they must be one of both the old and the new replicas. */
export function isQuorum(
  quorum: Quorum,
  { sets }: SlotReplicas,
  takesPart: (member: NodeId) => boolean,
): boolean {
  return sets.every((set) => set.filter(takesPart).length >= countOf(quorum, set.length))
}
