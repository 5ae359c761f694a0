/**
 * groups: the Raft groups of a node (multi-Raft). A group is a Raft log with the state machine that applies it. This module
 * connects the pure rules of `raft` with disk, network, time and clients.
 *
 * A node runs group 0 and any number of others. Group 0 replicates the member list and the state behind the etcd API. All groups
 * share the log files, the connections to the peers, and one scheduler.
 *
 * Terms
 * - turn: one pass of a group over everything that waits. Calls, messages and finished writes only queue something for it.
 * - participants: the voters and learners of a group. Those of group 0 are the members of the cluster; the catalog names
 *   those of the other groups.
 * - proposal: a command with its waiting caller. Its origin in the log entry finds the caller when the entry is applied.
 * - local group: a group with one replica, which a node uses as a log of its own.
 * - low-water mark: the log on disk begins after this index.
 * - cut: the state as of one index, read while further entries are applied. A snapshot is a cut in a file.
 * - to seed a group: to write the first snapshot of a _child_, from the part that a split entry of its _parent_ gives away.
 * - lost state: a state that differed from that of a majority, and was discarded. A snapshot from the leader replaces it.
 *
 * Invariants
 * 1. Raft and the state machine of a group change only in its turn. There are two exceptions: member changes are proposed between
 *    turns, and a snapshot is installed while the turns apply nothing.
 * 2. A command is acknowledged only when it is durable on a majority and applied on this node.
 * 3. Every call ends once: with a result, with an error after which nothing was done, or with `outcome-unknown`.
 * 4. The log keeps every entry that is not yet in a durable snapshot and in the durable store.
 * 5. Every queue that clients or peers can fill has a limit in `options`.
 * 6. The voters of group 0 change only when all groups that follow it have taken over the previous change. A member leaves only
 *    when no other group needs it.
 * 7. A failure of group 0 or of the disk ends the node. Any other failure ends only its group.
 * 8. A move adds the new voters before it removes the old ones. A dropped replica keeps its term and its vote, and never votes
 *    for a log that lacks what it had.
 *
 * The parts, of which each imports only those before it:
 * - What all share: `contract/`, `wire/` (messages between nodes), `calls/` (reads and RPC).
 * - Of the node: `membership/`, `host/` (ticks and turns), `directory/` (identity and marks), `peers/` (connections).
 * - Of each group: `log/` (the way of a command), `snapshots/`, and `replica/`, which joins them in the turn.
 * - `recovery/`: the start from what is on disk.
 *
 * Files in reading order: `node-contract` is what callers see. `node` opens a data directory and starts the groups, which
 * `other-groups` keeps. `publish-member` enters this node into the member list.
 */
export {
  type CallOptions,
  type CommittedCommand,
  clusterVersionMin,
  commandBytesLimit,
  defaultGroupLimits,
  type Group,
  type GroupLimits,
  type GroupStatus,
  type InitialMember,
  type JoinRequest,
  localGroupFirst,
  type Member,
  type MemberIds,
  type MigratedStore,
  memoryShareOf,
  type NodeOptions,
  type PeerRpc,
  type Proposed,
  type ProposeOptions,
  type RpcOptions,
  type SnapshotSink,
  type SnapshotSource,
  type Split,
  type StateMachine,
  type StoredStateMachine,
} from './contract/index.ts'
export {
  clearForcedEnd,
  clearMark,
  hasMark,
  readForcedEnd,
  readIdentity,
  setMark,
  termsAhead,
} from './directory/index.ts'
export { entryHeadBytes, type LoggedEntry, loggedEntry, SentEntries } from './log/index.ts'
export { decodeMemberList, isSameSet, type WantedVoters } from './membership/index.ts'
export { openNode } from './node.ts'
export type { GroupDefinition, QuorateNode } from './node-contract.ts'
export {
  beginRestore,
  isMemberDirectory,
  liveKeysOf,
  noteGrowth,
  openMemberLog,
  restoreDirectory,
  rowsAfter,
  type SliceLimits,
  type StoppedMemberLog,
} from './recovery/index.ts'
export { groupProblems } from './replica/index.ts'
export {
  decodePeerMessage,
  FrameReader,
  normalizeUrl,
  outdatedPeerText,
  type PeerMessage,
  parseAddress,
  urlOf,
} from './wire/index.ts'
