/**
 * groups/membership: who the members of the cluster are, and how that changes. Group 0 replicates the member list. This part also
 * has the rules for the voters of the other groups, which `groups/replica` applies. Reasons: docs/internals/design/membership.md.
 *
 * Files in reading order:
 * - `members` is the list, and `membership` has the rules for its changes. `member-ids` and `applied-members` are views of it.
 * - `member-changes` takes a change from the client to the leader's log. It waits for `needed-majority` and `member-removal`.
 * - The voters of the other groups: `participants` if they follow group 0, and `placed` if the catalog places them.
 * - `invariants` checks each configuration that a leader proposes.
 */
export { AppliedMembers } from './applied-members.ts'
export { checkMove } from './invariants.ts'
export { MemberChanges } from './member-changes.ts'
export { idsWithData } from './member-ids.ts'
export type { CatalogedGroups, GroupVotes } from './member-removal.ts'
export {
  clusterIdOf,
  configurationOf,
  decodeMemberList,
  encodeMemberList,
  type MemberList,
  type MemberRecord,
  memberIdOf,
  publicMembers,
  withMember,
  withOnly,
} from './members.ts'
export { findByUrls, findMember, findPeer, type PublishedFacts } from './membership.ts'
export {
  hasParticipants,
  isResponsive,
  nextChange,
  type Participants,
  participantsFor,
} from './participants.ts'
export { epochOf, nextMove, replicasOf, type WantedVoters } from './placed.ts'
