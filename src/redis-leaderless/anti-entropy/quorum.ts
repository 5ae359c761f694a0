import type { NodeId } from '../../base/util/index.ts'
import type { SlotReplicas } from '../ring/index.ts'

/** How many keepers take part: one, more than half, all, or a number. */
export type Quorum = 'one' | 'quorum' | 'all' | number

export function countOf(copies: Quorum, replicationFactor: number): number {
  if (copies === 'one') return 1
  if (copies === 'all') return replicationFactor
  return copies === 'quorum' ? Math.floor(replicationFactor / 2) + 1 : copies
}

/** Whether enough keepers take part. While data moves, there must be enough of the old ones and enough of the new ones. */
export function areEnough(
  copies: Quorum,
  { sets }: SlotReplicas,
  takesPart: (member: NodeId) => boolean,
): boolean {
  return sets.every((set) => set.filter(takesPart).length >= countOf(copies, set.length))
}
