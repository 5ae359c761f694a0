/** A member of an epoch group, and the steps in which it reaches its target. */

import type { PartitionName } from './epoch-contract.ts'
import { areEqual, both, filter, noPartitions, type Partitions, without } from './partition-sets.ts'

export interface EpochMember {
  readonly id: string
  readonly instanceId: string | undefined
  readonly rackId: string | undefined
  readonly clientId: string
  readonly clientHost: string
  readonly rebalanceTimeoutMs: number
  readonly topics: readonly string[]
  /** A regular expression: the member also subscribes to all topics whose names match. Empty if there is none. */
  readonly topicPattern: string
  /** The assignor that it asks for. */
  readonly assignor: string | undefined
  /** The last epoch of the group that it has reached. `awayEpoch` for a static member that will be back soon. */
  readonly epoch: number
  readonly previousEpoch: number
  /** The partitions that it may use. */
  readonly assigned: Partitions
  /** The partitions that it must revoke. No other member gets them before this one has confirmed that. */
  readonly revoking: Partitions
  /** The member waits for partitions of its target that other members still have. */
  readonly isWaiting: boolean
}

export const awayEpoch = -2

export interface Goal {
  readonly epoch: number
  readonly target: Partitions
  /** Whether no other member has the partition. */
  isFree(name: PartitionName): boolean
}

/**
 * The next step of the member towards its target, or the member itself if it cannot move. `owned` is what it says that it has;
 * undefined if it does not say.
 * 1. It revokes the partitions outside its target. Until it has confirmed that, it stays in its epoch.
 * 2. It gets what is free, and reaches the epoch of the group.
 * 3. It gets the rest when the others have given it up.
 */
export function advance(member: EpochMember, goal: Goal, owned: Partitions | undefined): EpochMember {
  const isDone = member.epoch === goal.epoch && !member.isWaiting && member.revoking.size === 0
  if (isDone || owns(owned, member.revoking)) return member
  const kept = both(member.assigned, goal.target)
  const lost = without(member.assigned, goal.target)
  if (owns(owned, lost)) return { ...member, assigned: kept, revoking: lost, isWaiting: false }
  const missing = without(goal.target, kept)
  const free = filter(missing, goal.isFree)
  const assigned = free.size === 0 ? kept : new Set([...kept, ...free])
  const isWaiting = free.size < missing.size
  const isSettled =
    member.epoch === goal.epoch && member.revoking.size === 0 && member.isWaiting === isWaiting
  if (isSettled && areEqual(assigned, member.assigned)) return member
  const previousEpoch = member.epoch === goal.epoch ? member.previousEpoch : member.epoch
  return { ...member, epoch: goal.epoch, previousEpoch, assigned, revoking: noPartitions, isWaiting }
}

/** Whether the member may still use some of `partitions`. */
function owns(owned: Partitions | undefined, partitions: Partitions): boolean {
  return partitions.size > 0 && (owned === undefined || both(partitions, owned).size > 0)
}
