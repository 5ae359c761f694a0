import { emptyBytes, type NodeId } from '../../../base/util/index.ts'
import type { Configuration, ConfigurationChange } from '../../raft/index.ts'
import type { MemberList, MemberRecord } from './members.ts'
import { isCaughtUp, type MembershipView } from './membership.ts'
import { isSameSet } from './placed.ts'

/**
 * The voters and learners of a group other than group 0. Unless the catalog places it, it follows the members of group 0, whose
 * member list also has their names and addresses.
 */
export interface Participants {
  readonly voters: readonly NodeId[]
  readonly learners: readonly NodeId[]
}

/**
 * The next change that brings a group from `current` closer to `wanted`. Undefined: the group has these participants already,
 * or must wait.
 *
 * New nodes start as learners and get their vote when they have caught up. A change waits until a majority of the new voters
 * responds.
 */
export function nextChange(
  current: Configuration,
  wanted: Participants,
  self: NodeId,
  view: MembershipView,
): ConfigurationChange | undefined {
  if (current.outgoing.length > 0) return undefined
  const mayVote = (id: NodeId): boolean => current.voters.includes(id) || isCaughtUp(id, view)
  const voters = wanted.voters.filter(mayVote)
  const learners = [...wanted.learners, ...wanted.voters.filter((id) => !mayVote(id))]
  if (isSame(current, { voters, learners })) return undefined
  if (voters.filter((id) => isResponsive(id, self, view)).length <= voters.length / 2) return undefined
  return { voters, learners, context: emptyBytes }
}

export function isResponsive(
  id: NodeId,
  self: NodeId,
  { progress, silentTicksMax }: MembershipView,
): boolean {
  return id === self || (progress.get(id)?.silentTicks ?? Number.POSITIVE_INFINITY) <= silentTicksMax
}

/**
 * The participants that the other groups should have: the members of group 0. A member gets its vote in the other groups before
 * it does in group 0, and loses it there before group 0 removes it. So every group survives the loss of as many members as group
 * 0 does.
 */
export function participantsFor({ members }: MemberList): Participants {
  const mayVote = ({ isLearner, promoteWhenReady, isBeingRemoved }: MemberRecord): boolean =>
    (!isLearner || promoteWhenReady) && isBeingRemoved !== true
  const ids = (all: readonly MemberRecord[]): NodeId[] => all.map(({ id }) => id)
  return { voters: ids(members.filter(mayVote)), learners: ids(members.filter((one) => !mayVote(one))) }
}

/** Whether a group has exactly these participants, and no change is under way. */
export function hasParticipants(current: Configuration, wanted: Participants): boolean {
  return current.outgoing.length === 0 && isSame(current, wanted)
}

function isSame(left: Participants, right: Participants): boolean {
  return isSameSet(left.voters, right.voters) && isSameSet(left.learners, right.learners)
}
