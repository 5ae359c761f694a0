/**
 * agreement: requests whose answer must be the same wherever they arrive, such as "set this key if nobody else has". A majority
 * of the members decides them, and no member is a leader.
 *
 * Terms
 * - agreed key: its text was written by such a request. Until it is removed, all requests for it are decided by a majority.
 * - trial: a run of requests on what a majority has. Its updates count when a majority has accepted them.
 *
 * Invariants
 * 1. Requests on agreed keys happen one after the other, and each sees all earlier ones.
 * 2. A request is done once at most, however many attempts it needs.
 * 3. An error tells whether something may have changed: `OUTCOMEUNKNOWN`, or one of the others.
 * 4. A lock has one owner at most, also while clocks differ: it ends for others when its end has passed on every clock.
 * 5. Only members that know the same members decide together, because majorities of different lists need not share a member.
 * 6. A proposal that a majority has accepted reaches all members, also if its proposer is gone.
 * 7. A new member answers no proposer before it knows what a lost one can have accepted. The same holds for a member that finds
 *    out that its disk is an old copy.
 * 8. The keepers of a slot decide about it. Before new keepers decide alone, they know what the old ones had accepted.
 *
 * Limits: a member that was cut off when an agreed key was created takes it for an ordinary key until it hears of it. Requests
 * that create such a key are always decided by a majority, so locks are safe; a release there does nothing, and the lock ends by
 * itself.
 *
 * Files in reading order: `contract`, `trial`, `trial-turns`, `question`, `copy-codec`, `bootstrap`, `disk-check`, `paxos`,
 * `agreed-requests`.
 */

export { CasRequests, type CasRequestsOptions } from './cas-requests.ts'
export type { CasRequest, Cluster, LocalReplica, Members, WriterIdentity } from './contract.ts'
export { PaxosNode, type PaxosNodeOptions } from './paxos-node.ts'
