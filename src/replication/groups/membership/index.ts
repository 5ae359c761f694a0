/**
 * groups/membership: who the members of the cluster are, and how that changes. Group 0 replicates the member list. This part also
 * has the rules for the voters of the other groups, which `groups/replica` applies. Reasons: docs/internals/design/membership.md.
 *
 * Files in reading order:
 * - `members` is the list, and `membership` has the rules for its changes. `member-ids` and `applied-members` are views of it.
 * - `member-changes` takes a change from the client to the leader's log. It waits for `needed-majority` and `member-removal`.
 * - `placed` takes another group to the voters that the catalog names.
 * - `invariants` checks each configuration that a leader proposes.
 */
export { AppliedMembers } from './applied-members.ts'
export { checkMove } from './invariants.ts'
export { MemberChanges } from './member-changes.ts'
export { idsWithData } from './member-ids.ts'
export type { CatalogedGroups } from './member-removal.ts'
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
export { findByUrls, findMember, findPeer, isResponsive, type PublishedFacts } from './membership.ts'
export { epochOf, isSameSet, nextMove, replicasOf, type WantedVoters } from './placed.ts'
