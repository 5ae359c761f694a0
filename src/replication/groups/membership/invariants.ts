// Assertions on each configuration that a leader proposes. A forced one, after the loss of a majority, is not checked.
import { assert } from '../../../base/util/index.ts'
import type { Configuration, ConfigurationChange } from '../../raft/index.ts'
import type { MemberList } from './members.ts'
import { findMember } from './membership.ts'
import { epochOf, type WantedVoters } from './placed.ts'

/** Checks a change of the member list of group 0. */
export function checkMemberChange(before: MemberList, next: MemberList): void {
  assert(next.clusterVersion >= before.clusterVersion, 'the cluster version never falls')
  for (const { id, isLearner, directoryId } of next.members) {
    const known = findMember(before, id)
    assert(
      known !== undefined || !before.removed.includes(id),
      'the id of a removed member is never used again',
    )
    assert(known !== undefined || isLearner, 'a new member starts as a learner')
    assert(
      known === undefined || known.directoryId === 0n || known.directoryId === directoryId,
      'a member keeps its data directory',
    )
  }
  for (const { id } of before.members) {
    assert(
      findMember(next, id) !== undefined ||
        (next.removed.includes(id) && next.leaving.some((one) => one.id === id)),
      'a member that leaves stays reachable until the change is complete, and is refused after that',
    )
  }
}

/** Checks a step of a placed group towards `wanted`. */
export function checkMove(current: Configuration, change: ConfigurationChange, wanted: WantedVoters): void {
  assert(epochOf(change.context) >= epochOf(current.context), 'the epoch of a group never falls')
  assert(
    change.voters.every((id) => current.voters.includes(id) || current.learners.includes(id)),
    'a new replica is a learner before it votes',
  )
  assert(
    [current, wanted].some(({ voters }) => voters.every((id) => change.voters.includes(id))),
    'a move adds the new voters before it removes the old ones',
  )
}
