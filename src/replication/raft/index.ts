/**
 * raft: the Raft consensus algorithm for one group on one node. The module is pure: messages, ticks and completed disk
 * operations are its inputs, and `ready` returns what the node has to do. There is no clock, disk or network, so equal
 * inputs give equal outputs.
 *
 * Terms
 * - tick: the unit of time.
 * - window: the part of the log that is in memory.
 * - durable: stored on this node's disk. committed: durable on a quorum. delivered: returned by `ready` to be applied.
 * - round: one heartbeat to every peer. A response proves that the sender was the leader when the round started.
 * - joint configuration: a majority of the old voters and a majority of the new voters must both agree.
 * - verified: known to equal the log of the current leader.
 *
 * Invariants, checked after every step of the tests
 *  1. A term has at most one leader. A node votes once in a term, also across a restart. Term and vote are durable
 *     before any message that depends on them is sent; such messages wait for their storage operation.
 *  2. Index and term identify one history. If two replicas have different chain checksums for the same index and term,
 *     one of them is damaged. `corruption` reports it, and the message is ignored.
 *  3. A leader's log contains every committed entry. The leader commits only entries of its own term by counting
 *     replicas; earlier entries are committed with them. It counts itself only for entries that are durable here.
 *  4. Entries are applied in order, once, and only when they are committed and durable here. The commit index never
 *     decreases. Truncation removes only entries that conflict with the leader's log, never committed or verified ones.
 *  5. Storage operations form one FIFO queue. A truncation lowers what the operations in progress count for. So an old
 *     completion never makes an entry durable that was truncated and appended again.
 *  6. A read sees everything that was committed anywhere before it was requested. Its index comes from a leader that
 *     has committed an entry of its own term, and knows that a quorum was in that term after the read began: from a
 *     later round, or because it and the asking voter are one. Numbers of rounds and forwarded requests are never reused.
 *  7. A configuration takes effect when it is appended, and a truncation restores the previous one. There is one change
 *     at a time, and none before the leader has committed an entry of its own term. A change of voters goes through a
 *     joint configuration. A node that is being removed may campaign until its removal is committed, because it may
 *     have the only log that is complete enough to win.
 *  8. A node ignores vote requests while it hears from its leader, or leads and hears from a majority, unless the
 *     leader itself requested the election. A leader that hears from no majority for an election timeout steps down.
 *     Pre-votes keep a node from raising a term that it cannot win, so returning or removed nodes disturb no one. A
 *     lost connection to the leader ends this protection early, and a refused new connection starts a pre-vote at once.
 *     Both only affect when an election starts; no guarantee depends on them.
 *  9. A node that cut a torn tail at its start votes, also for itself, only for a log as complete as every log end it
 *     has seen. It must first have seen enough of them to include any entry that it helped to commit. The restriction
 *     ends when its log has passed the old end, and after ten election timeouts at the latest. A node that dropped
 *     its log never votes for a less complete one. Nor does a node whose log was damaged, until it is whole again.
 * 10. All queues are bounded: proposals by `uncommittedBytesMax`, appends by `inflightMax` and `appendBytesMax`, reads
 *     by a constant, and one log read and one snapshot for each peer. The window always keeps entries that are not yet
 *     durable and committed. It keeps those that wait to be applied up to a bound, and at most two delivered batches wait.
 *
 * Files, in reading order: `contract` defines messages, outputs and the interface. `node` dispatches every input
 * and collects the outputs.
 * `core` holds the state, and `core-view` shows it. `replication` (leader), `follower`, `election`, `vote-block`,
 * `lost-entries`, `read-index` and `membership` are functions on it, one subject each. `log` (with the storage operations),
 * `progress` and `configuration` are the data structures.
 * `disasters` has the steps outside Raft's assumptions: after an old copy of the disk, and after the loss of a majority.
 * Tests: `invariants` has the safety rules. test/support/raft runs several nodes through the cases in `testdata/` and
 * through random schedules. `npm run suite -- explore` visits every state of small models (docs/internals/verification.md).
 *
 * Sources: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm" (sections 5 to 8). Ongaro's
 * dissertation (3.10 transfer, 4 membership, 6.4 read index, 9.6 pre-vote) and his note of 2015 on single-server
 * changes.
 *
 * Not implemented: reads by leader lease, because they depend on clocks; flexible quorums; and quiescent groups without
 * heartbeats.
 */

export { decodeConfiguration, encodeConfiguration, hasQuorum } from './configuration.ts'
export {
  type AppendRequest,
  type Configuration,
  type ConfigurationChange,
  type Corruption,
  type Entry,
  type EntryId,
  type EntryKind,
  entryKind,
  type HardState,
  type InstallOperation,
  type InstallSnapshot,
  type LogRead,
  type LostEnd,
  type Message,
  type PeerProgress,
  type RaftNode,
  type RaftRestore,
  type RaftView,
  type Ready,
  type Role,
  type SnapshotMetadata,
  type StorageOperation,
  type WriteOperation,
} from './contract.ts'
export { checkSentMessage, InvariantChecker } from './invariants.ts'
export { chainOf, createEntry } from './log.ts'
export { createRaft } from './node.ts'
export { isAsComplete } from './vote-block.ts'
