/**
 * paxos: CASPaxos, a leaderless compare-and-set for writes that depend on the data, such as SET NX. Pure: messages in, messages
 * out.
 *
 * Each slot is one Paxos register. (That is not the register of `redis/crdt`.) A proposal's value is a list of CRDT updates, so
 * commits may arrive in any order. A round has three phases, as in Cassandra's lightweight transactions: *prepare* collects
 * promises and reads the data of a majority, *accept* chooses the proposal, and *commit* merges it into the data of all replicas.
 *
 * Invariants
 * 1. An acceptor that has promised a ballot accepts no lower one, even after a restart.
 * 2. Each update of a chosen proposal is in the data of a majority, or in every higher proposal. So each change has seen all
 *    earlier ones, and of two changes that depend on the same data only one succeeds.
 * 3. Only chosen updates are merged into a node's data.
 * 4. A proposer that is preempted after it has sent its updates does not know whether they were chosen. Its next round finds out,
 *    because a proposal lists its predecessors. That round must be chosen before a client learns that the first one was lost.
 * 5. A read needs no round if all nodes of a majority have committed the same proposal and have the same data.
 *
 * Files in reading order: `ballot`, `acceptor`, `proposer`, `messages`, `slot-acceptors`.
 *
 * Sources: Lamport, Paxos Made Simple (2001); Rystsov, CASPaxos (2018).
 */
export { type Acceptor, handle, newAcceptor, type Reply, type Request } from './acceptor.ts'
export { type Ballot, noBallot } from './ballot.ts'
export {
  readReply,
  readRequest,
  readUpdates,
  type SlotRequest,
  type Updates,
  writeReply,
  writeRequest,
  writeUpdates,
} from './messages.ts'
export { isMajority, type Known, outcomeOf, type Prepared, Proposer, type Step, survey } from './proposer.ts'
export { SlotAcceptors } from './slot-acceptors.ts'
