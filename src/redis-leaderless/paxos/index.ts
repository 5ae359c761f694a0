/**
 * paxos: changes that depend on what is there, such as "set it if nobody else has", agreed on by a majority of the members. No
 * member is a leader: each can make a change. Pure: messages in, messages out.
 *
 * Terms
 * - register: something that has one change after the other. Its data is merged from updates, so members may get them in any
 *   order.
 * - acceptor: what a member remembers for a register. It is durable before the member answers.
 * - proposer: one attempt to make a change.
 * - ballot: names an attempt. A higher one stops all lower ones.
 * - proposal: the updates that an attempt wants to make. It is chosen when a majority has accepted it.
 *
 * A change has three phases: *prepare* reads the data of a majority and stops earlier attempts, *accept* stores the updates at a
 * majority, which decides, and *commit* merges them into the data of all members.
 *
 * Invariants
 * 1. An acceptor that has promised a ballot accepts no lower one, also after a restart.
 * 2. Each update of a chosen proposal is in the data of a majority, or in every higher proposal. So each change has seen all
 *    earlier ones, and of two changes that depend on the same data only one succeeds.
 * 3. Only chosen updates are in the data of a member.
 * 4. A proposer that was beaten after it had sent its updates does not know whether they count. Its next attempt finds out,
 *    because a proposal names those that it follows. That attempt must be chosen before anybody hears that the first one is lost.
 * 5. A majority whose members all have committed the same proposal, and have the same data, is enough for a read.
 *
 * Files in reading order: `ballot`, `acceptor`, `proposer`, then `messages` and `slot-acceptors`, which make a register of each
 * slot of the keys.
 *
 * Sources: Lamport, Paxos Made Simple (2001); Rystsov, CASPaxos (2018); lightweight transactions of Cassandra, which commit into
 * an ordinary table.
 */
export { type Acceptor, handle, newAcceptor, type Proposal, type Reply, type Request } from './acceptor.ts'
export { type Ballot, compareBallots, noBallot } from './ballot.ts'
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
