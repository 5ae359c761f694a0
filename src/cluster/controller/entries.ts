// Computes the next value of an entry `replicas/N`.
import type { NodeId } from '../../base/util/index.ts'
import { movedTo, type Placement } from '../placement/index.ts'
import type { LeaderReport } from './reports.ts'

/** The planner leaves a group with this reason alone for a while. */
export const cancelledReason = 'cancelled'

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
