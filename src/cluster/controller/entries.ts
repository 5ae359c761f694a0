// Computes the next value of an entry `replicas/N`.
import type { NodeId } from '../../base/util/index.ts'
import type { Placement } from '../placement/index.ts'
import type { LeaderReport } from './reports.ts'

/** The planner leaves a group with this reason alone for a while. */
export const cancelledReason = 'cancelled'

/** Begins a move, or changes a running one. Every node that may have a replica stays in the entry until the move has ended. */
export function movedTo(placement: Placement, voters: readonly NodeId[], reason: string): Placement {
  const { former, epoch, leader } = placement
  const dropped = placement.voters.filter((id) => former === undefined || !voters.includes(id))
  return {
    ...placement,
    epoch: epoch + 1,
    voters,
    former: [...new Set([...(former ?? []), ...dropped])],
    leader: leader !== undefined && voters.includes(leader) ? leader : undefined,
    reason,
  }
}

/**
 * Returns the entry adjusted to what the group's leader has reported, or undefined if it stays. `exists` is false for a removed
 * node.
 */
export function reconciled(
  placement: Placement,
  led: LeaderReport,
  exists: (id: NodeId) => boolean,
): Placement | undefined {
  if (!led.isSettled || led.epoch < placement.epoch) return undefined
  const missing = joiningOf(placement, led)
  // Only after an operator has forced a new cluster can the catalog be older than the group, or the group have shrunk.
  const hasShrunk = placement.former === undefined && missing.length > 0 && !missing.some(exists)
  if (led.epoch > placement.epoch || hasShrunk) {
    const former = [...(placement.former ?? placement.voters), ...led.voters, ...led.learners]
    return movedTo({ ...placement, epoch: led.epoch, former }, led.voters, 'recovery')
  }
  const isThere =
    missing.length === 0 && led.voters.length === placement.voters.length && led.learners.length === 0
  return isThere && placement.former !== undefined ? { ...placement, former: undefined } : undefined
}

/** The wanted voters that do not vote yet. */
export function joiningOf({ voters, former }: Placement, led: LeaderReport | undefined): NodeId[] {
  const present = led?.voters ?? former ?? voters
  return voters.filter((id) => !present.includes(id))
}
