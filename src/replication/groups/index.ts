/**
 * groups: the Raft groups of a node (multi-Raft). A group is a Raft log with the state machine that applies it. This module
 * connects the pure rules of `raft` with disk, network, time and clients.
 *
 * A node runs group 0 and any number of others. Group 0 replicates the member list and the state behind the etcd API. All groups
 * share the log files, the connections to the peers, and one scheduler.
 *
 * Terms
 * - turn: one pass of a group over everything that waits. Calls, messages and finished writes only queue something for it.
 * - participants: the voters and learners of a group. Those of group 0 are the members of the cluster; the other groups follow
 *   them, unless the catalog places them.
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
 * Files in reading order
 * - `contract`, `node-contract`, `state-machine`, `options`, `node-options`: what callers see, and what they provide.
 * - `node` opens a data directory and starts the groups, which `other-groups` keeps. `group-host` gives them ticks, turns and
 *   messages, and has the condition of their disk. `group-logger` marks their log lines.
 * - `group` queues calls and messages, and `group-turn` handles them. `group-context` is what the group shares with its parts.
 *   No part knows the group.
 * - Calls of clients: `proposals` (writes, and the payload of a log entry), `readers` (linearizable reads, and calls that wait
 *   for the applied state), `refusals` (errors), `group-status`, `group-rpc`.
 * - Disk: `storage-queue` (log), `log-reader`, `logged-entry` (for people), `disk-watch`.
 * - State: `group-state` connects `applier` (also `StoreFlusher`), `snapshot-writer`, `snapshot-offers`, `snapshot-transfer`,
 *   `snapshot-install` with `load-snapshot`, `replica-comparison`, `seeding` with `seeds` and `reseed`, and `state-condition`.
 * - Leadership: `leader-tasks`, `leadership-transfer`, `apply-pauses` (patience with peers after a heavy entry).
 * - Members: `members` (the list), `membership` (its changes), `member-changes`, `needed-majority`, `applied-members`,
 *   `participants` and `placed` with `replica-changes`, `member-removal`, `member-ids`, `publish-member`, `invariants`.
 * - Damage: `open-log` (at the start), `damage-watch` (until it is repaired), `store-part` (found by a read or the scrub).
 * - Moves: `move-pace` (the throttle), `drop-replica`.
 * - After an operator's restore or `--force-new-cluster`: `old-copy`, `stranded`.
 * - Peers: `peers`, `peer-channel` (sends) with `commit-notices`, `peer-listener` (receives), `rpc-endpoint` with `waiting-list`,
 *   `peer-url`, `handshake`, `known-directories`, and the codecs `peer-frame`, `peer-codec`, `raft-message-codec`,
 *   `node-message-codec`, `wire-fields`.
 * - Start: `establish-identity`, `identity`, `join`, `data-owner`, `directory-marks`, `open-store` with `store-upgrade`,
 *   `recovery`, `lone-start`, `force-new-cluster`, and `restore-directory` for a start from a backup. `stopped-log` only reads a
 *   directory.
 */
export type {
  CallOptions,
  Group,
  GroupStatus,
  JoinRequest,
  Member,
  MemberIds,
  PeerRpc,
  Proposed,
  ProposeOptions,
  RpcOptions,
} from './contract.ts'
export { clearMark, hasMark, setMark } from './directory-marks.ts'
export { clearForcedEnd, readForcedEnd, termsAhead } from './force-new-cluster.ts'
export { groupProblems } from './group-status.ts'
export { readIdentity } from './identity.ts'
export { type LoggedEntry, loggedEntry } from './logged-entry.ts'
export { noteGrowth } from './lone-start.ts'
export { decodeMemberList, type MemberList } from './members.ts'
export { openNode } from './node.ts'
export type { GroupDefinition, QuorateNode } from './node-contract.ts'
export { type InitialMember, localGroupFirst } from './node-options.ts'
export { commandBytesLimit, defaultGroupLimits, type GroupLimits, memoryShareOf } from './options.ts'
export { decodePeerMessage, type PeerMessage } from './peer-codec.ts'
export { FrameReader } from './peer-frame.ts'
export { normalizeUrl, parseAddress, urlOf } from './peer-url.ts'
export type { WantedVoters } from './placed.ts'
export { entryHeadBytes } from './proposals.ts'
export { beginRestore, restoreDirectory } from './restore-directory.ts'
export type {
  CommittedCommand,
  SnapshotSink,
  SnapshotSource,
  Split,
  StateMachine,
} from './state-machine.ts'
export { isMemberDirectory, openMemberLog, type StoppedMemberLog } from './stopped-log.ts'
