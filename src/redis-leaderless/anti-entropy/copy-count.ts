import type { NodeId } from '../../base/util/index.ts'
import type { SlotKeepers } from '../ring/index.ts'

/** How many keepers take part: one, more than half, all, or a number. */
export type CopyCount = 'one' | 'quorum' | 'all' | number

export function countOf(copies: CopyCount, keeperCount: number): number {
  if (copies === 'one') return 1
  if (copies === 'all') return keeperCount
  return copies === 'quorum' ? Math.floor(keeperCount / 2) + 1 : copies
}

/** Whether enough keepers take part. While data moves, there must be enough of the old ones and enough of the new ones. */
export function areEnough(
  copies: CopyCount,
  { sets }: SlotKeepers,
  takesPart: (member: NodeId) => boolean,
): boolean {
  return sets.every((set) => set.filter(takesPart).length >= countOf(copies, set.length))
}
