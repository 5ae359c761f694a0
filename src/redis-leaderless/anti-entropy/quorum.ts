import type { NodeId } from '../../base/util/index.ts'
import type { SlotReplicas } from '../ring/index.ts'

/** How many keepers take part: one, more than half, all, or a number. */
export type Quorum = 'one' | 'quorum' | 'all' | number

export function countOf(quorum: Quorum, replicationFactor: number): number {
  if (quorum === 'one') return 1
  if (quorum === 'all') return replicationFactor
  return quorum === 'quorum' ? Math.floor(replicationFactor / 2) + 1 : quorum
}

/** Whether enough keepers take part. While data moves, there must be enough of the old ones and enough of the new ones. */
export function isQuorum(
  quorum: Quorum,
  { sets }: SlotReplicas,
  takesPart: (member: NodeId) => boolean,
): boolean {
  return sets.every((set) => set.filter(takesPart).length >= countOf(quorum, set.length))
}
