/**
 * redis-leaderless/cas: linearizable compare-and-set, such as `SET NX`. The replicas of a slot decide each request by Paxos,
 * without a leader.
 *
 * Terms
 * - linearizable key: its string was written by such a request. Until it is deleted, all requests for it go through Paxos.
 * - trial: a run of a script on the local data, which shows what it does. It is undone if a majority should decide.
 * - speculative run: an execution of requests on the merged state of a majority. Its updates count when Paxos has chosen them.
 *
 * Invariants
 * 1. Requests on linearizable keys happen one after the other, and each sees all earlier ones.
 * 2. A request takes effect at most once, however many attempts it needs.
 * 3. Only the error `OUTCOMEUNKNOWN` means that something may have changed.
 * 4. A lock has at most one owner, also under clock skew: others can take it only when it has expired on every clock.
 * 5. Only nodes with the same epoch decide together, because majorities of different memberships need not overlap.
 * 6. A chosen proposal reaches all replicas, also if its proposer is gone.
 * 7. A new node bootstraps before it votes: it copies the proposals that a lost node can have accepted. So does a node that finds
 *    that its disk is an old copy.
 * 8. The replicas of a slot are its acceptors. New replicas copy the accepted proposals of the old ones before they decide alone.
 *
 * Limits: a node that was partitioned away when a linearizable key was created treats it as an ordinary key until it hears of it.
 * Requests that create such a key always go through Paxos, so locks are safe; a release there does nothing, and the lock expires.
 *
 * Files in reading order: `exactness`, `cas-requests`, `trial`, `contract`, `paxos-node`, `speculative-run`, `speculation-turns`,
 * `rpc-codec`, `bootstrap`, `copy-codec`, `disk-check`.
 */

export type { Verdict } from './cas-requests.ts'
export { CasRequests } from './cas-requests.ts'
export type { CasRequest, Cluster, LocalReplica, WriterIdentity } from './contract.ts'
export { exactnessOf, InexactUses } from './exactness.ts'
export { PaxosNode } from './paxos-node.ts'
