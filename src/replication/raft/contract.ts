import type { NodeId } from '../../base/util/index.ts'

/** Kinds of log entries. The numbers are part of the log format. */
export const entryKind = { noop: 0, command: 1, configuration: 2 } as const
export type EntryKind = (typeof entryKind)[keyof typeof entryKind]

/** An entry of a group's replicated log. `payload` is never modified. */
export interface Entry {
  readonly index: number
  readonly term: number
  readonly kind: EntryKind
  readonly payload: Uint8Array
  /** CRC-32C of the payload, computed once by the leader that creates the entry and checked at every read. */
  readonly payloadChecksum: number
  /** Chained checksum over the replicated fields of this entry and all before it. Equal on all replicas. */
  readonly chain: number
}

/** Identifies an entry and, by its chain checksum, all entries before it. {0, 0, 0} is the start of the log. */
export interface EntryId {
  readonly index: number
  readonly term: number
  readonly chain: number
}

/**
 * Persistent state of a node. Term and vote must be durable before any message of that term, or the vote, is sent.
 * `vote` is 0n when none was cast.
 */
export interface HardState {
  readonly term: number
  readonly vote: NodeId
  /** A lower bound of the commit index. It never exceeds the entries that were durable when it was saved. */
  readonly commit: number
}

/**
 * The members of a group. `outgoing` is empty except during a joint change, when a majority of `voters` and a majority
 * of `outgoing` must both agree.
 * `context` is opaque to raft and is stored in the configuration's log entry. It holds names and addresses of the
 * members.
 */
export interface Configuration {
  readonly voters: readonly NodeId[]
  readonly outgoing: readonly NodeId[]
  readonly learners: readonly NodeId[]
  readonly context: Uint8Array
}

export type Role = 'follower' | 'pre-candidate' | 'candidate' | 'leader'

/** Describes a snapshot. Its content is stored and sent outside of raft. */
export interface SnapshotMetadata {
  readonly end: EntryId
  readonly configuration: Configuration
  /** Index of the entry that contains `configuration`. */
  readonly configurationIndex: number
}

// ---- messages between nodes of one group -------------------------------------------------------------------

interface MessageBase {
  readonly from: NodeId
  readonly to: NodeId
  readonly term: number
}
/**
 * Requests a vote. With `pre` it only asks whether the vote would be granted, and no node changes its state. With
 * `transfer` the leader itself asked for the election, so voters do not protect that leader.
 */
export interface VoteRequest extends MessageBase {
  readonly kind: 'voteRequest'
  readonly pre: boolean
  readonly transfer: boolean
  readonly end: EntryId
}
export interface VoteResponse extends MessageBase {
  readonly kind: 'voteResponse'
  readonly pre: boolean
  readonly granted: boolean
}
export interface AppendRequest extends MessageBase {
  readonly kind: 'appendRequest'
  readonly previous: EntryId
  readonly entries: readonly Entry[]
  readonly commit: number
}
/**
 * Accepted: `index` is the highest durable index that is known to match the leader's log.
 * Refused: `index` is the refused `previous.index`, and `hint` is the last entry that may match.
 * `forget`: the follower cannot confirm the match index that the leader has for it, because it restarted or lost a tail
 * at its start. The leader must assume nothing beyond `hint`.
 */
export interface AppendResponse extends MessageBase {
  readonly kind: 'appendResponse'
  readonly accepted: boolean
  readonly index: number
  readonly hint: EntryId
  readonly forget: boolean
}
/** `round` numbers the rounds that confirm leadership. */
export interface Heartbeat extends MessageBase {
  readonly kind: 'heartbeat'
  readonly commit: number
  readonly round: number
}
export interface HeartbeatResponse extends MessageBase {
  readonly kind: 'heartbeatResponse'
  readonly round: number
}
/** A follower requests a read index for its local reads. Each attempt has a new `request` number. */
export interface ReadIndexRequest extends MessageBase {
  readonly kind: 'readIndexRequest'
  readonly request: number
}
export interface ReadIndexResponse extends MessageBase {
  readonly kind: 'readIndexResponse'
  readonly request: number
  readonly index: number
}
/** The leader asks the target of a leadership transfer to campaign at once. */
export interface TimeoutNow extends MessageBase {
  readonly kind: 'timeoutNow'
}
/**
 * Announces a snapshot. The content follows outside of raft. The receiver sends an appendResponse when it is installed.
 */
export interface InstallSnapshot extends MessageBase {
  readonly kind: 'installSnapshot'
  readonly snapshot: SnapshotMetadata
}
export type Message =
  | VoteRequest
  | VoteResponse
  | AppendRequest
  | AppendResponse
  | Heartbeat
  | HeartbeatResponse
  | ReadIndexRequest
  | ReadIndexResponse
  | TimeoutNow
  | InstallSnapshot

// ---- outputs -----------------------------------------------------------------------------------------------

/**
 * An operation for the group's storage. The node performs operations strictly in order and reports each with
 * `storageCompleted(sequence)`. It may merge adjacent operations into one disk write.
 * Within an operation the order is: hard state, truncation, append. An operation without a change only keeps the order
 * for waiting messages.
 */
export type StorageOperation = WriteOperation | InstallOperation
export interface WriteOperation {
  readonly kind: 'write'
  readonly sequence: number
  readonly hardState: HardState | undefined
  /** Entries after this index are removed before the append; undefined when nothing is truncated. */
  readonly truncateAfter: number | undefined
  readonly entries: readonly Entry[]
  /** The end of the log after this operation. Completion counts only as far as the log was not truncated since. */
  readonly end: EntryId
}
/** Replaces state and log with a snapshot, which the node has received completely and verified. */
export interface InstallOperation {
  readonly kind: 'install'
  readonly sequence: number
  /** Replaces only the state. The log contains the snapshot's end and is kept. */
  readonly keepsLog: boolean
  readonly hardState: HardState | undefined
  readonly snapshot: SnapshotMetadata
  readonly end: EntryId
}

/**
 * Requests entries [first, end) from the log on disk: at least one, and about `bytesMax` bytes at most. The node
 * returns them with `entriesRead`.
 * `to` is the peer that needs them, or this node when it has to apply entries that are no longer in memory.
 */
export interface LogRead {
  readonly to: NodeId
  readonly first: number
  readonly end: number
  readonly bytesMax: number
}

export interface ReadState {
  readonly request: number
  readonly index: number
}

/**
 * Evidence of corruption. This replica and `peer` have different histories for the same index and term, or `peer` sent
 * an entry that does not continue its own history. One of the two replicas is damaged. The message was ignored.
 */
export interface Corruption {
  readonly peer: NodeId
  readonly index: number
  readonly term: number
  /** The chain checksum that this replica has or expects. */
  readonly chain: number
  readonly peerChain: number
}

export interface RoleChange {
  readonly role: Role
  readonly term: number
  /** 0n when unknown. */
  readonly leader: NodeId
  /** The reason, for the log line about this change. */
  readonly cause: string
}

/** Everything that the node has to do since the last call of `ready`. Each output is returned once. */
export interface Ready {
  readonly roleChanges: readonly RoleChange[]
  readonly storage: readonly StorageOperation[]
  /** May be sent at once. */
  readonly messages: readonly Message[]
  /** Committed and durable on this node. Apply them in order. The batch after the next waits until they are applied. */
  readonly committed: readonly Entry[]
  /** Leadership was confirmed after these requests arrived. Serve each read once `index` is applied. */
  readonly readStates: readonly ReadState[]
  /**
   * These read requests have failed, because leadership was lost or there is no leader. Reject the read or retry it
   * with a new number.
   */
  readonly readFailures: readonly number[]
  readonly logReads: readonly LogRead[]
  /** Peers that need a snapshot. The node sends it and reports the result with `snapshotSent`. */
  readonly snapshotsWanted: readonly NodeId[]
  /** The new configuration, in effect from now on. Set after an append, a truncation or a snapshot. */
  readonly configuration: Configuration | undefined
  /** The first evidence of corruption since the last call. The node must act on it. */
  readonly corruption: Corruption | undefined
}

// ---- the node ---------------------------------------------------------------------------------------------

/**
 * Options of a Raft node. Time is counted in ticks. Election timeouts are chosen at random between `electionTicks` and
 * twice that.
 */
export interface RaftOptions {
  readonly id: NodeId
  readonly group: number
  readonly electionTicks: number
  readonly heartbeatTicks: number
  /**
   * Seed of the election timeouts and of the first read-index number. Must be different at every start of the process.
   */
  readonly seed: number
  readonly appendBytesMax: number
  /** Maximum number of append requests in flight to one peer. */
  readonly inflightMax: number
  /** Memory for recent entries, in bytes. Older ones are requested with a LogRead. */
  readonly windowBytesMax: number
  /** Maximum size of uncommitted proposals, in bytes. Further ones are rejected as overloaded. */
  readonly uncommittedBytesMax: number
}

/** The durable state that a node starts from. */
export interface RaftRestore {
  readonly hardState: HardState
  /** The entry before the first one in the log; {0,0,0} when the log starts at index 1. */
  readonly base: EntryId
  readonly end: EntryId
  /**
   * The newest entries, ending at `end`. They may be only a part of the log. In that case the oldest one must be at or
   * before max(hardState.commit, applied), because all entries that may still be truncated, and the one before them,
   * must be known.
   */
  readonly recent: Entry[]
  /** The configuration at the base and every later one in the log, oldest first. */
  readonly configurations: readonly { index: number; configuration: Configuration }[]
  /** The durable applied index of the state machine. `committed` starts after it. */
  readonly applied: number
  /**
   * The end of the log before a torn tail was cut at this start. Votes are restricted until the commit index passes it.
   */
  readonly endBeforeCut: number | undefined
  /** The end of a log that this node dropped when the group left it. It never votes for a less complete log. */
  readonly droppedEnd?: EntryId | undefined
  /** The end of the log before damage cost it entries. The node votes for no less complete log until it has them again. */
  readonly lostEnd?: LostEnd | undefined
}

/** An upper bound for the end of a log. The index is `Number.MAX_SAFE_INTEGER` if only the term is known. */
export type LostEnd = Pick<EntryId, 'term' | 'index'>

export type ProposeResult =
  | { readonly ok: true; readonly index: number; readonly term: number }
  | {
      readonly ok: false
      readonly reason: 'not-leader' | 'overloaded' | 'transferring' | 'change-in-progress' | 'not-a-voter'
    }

/** The current state of a node, for status reports and external checks. It is live and read-only. */
export interface RaftView {
  readonly id: NodeId
  readonly role: Role
  readonly term: number
  readonly vote: NodeId
  /** 0n when unknown. */
  readonly leader: NodeId
  readonly commitIndex: number
  readonly appliedIndex: number
  readonly lastIndex: number
  readonly durableIndex: number
  /** Term and vote that are durable. */
  readonly durableState: HardState
  /** The durable log may still lack entries that this node has acknowledged. See `RaftRestore.lostEnd`. */
  readonly hasLostEntries?: boolean
  readonly configuration: Configuration
  /** The configurations that a truncation can still restore, oldest first. The last one is `configuration`. */
  readonly configurations: readonly IndexedConfiguration[]
  /** Index, term and chain of the entry at `index`, or undefined when they are not in memory. */
  endAt(index: number): EntryId | undefined
  /** Replication progress of each peer. Empty unless this node is the leader. */
  progress(): ReadonlyMap<NodeId, PeerProgress>
}

/** A Raft node of one group. Inputs change its state; `ready` returns the resulting work. */
export interface RaftNode extends RaftView {
  /** Whether this node is the leader and has committed an entry of its own term. It may then serve reads and leases. */
  readonly isSettledLeader: boolean
  /** Entries that are known to be committed and are not applied here. Some may not have arrived yet. */
  readonly applyLag: number

  /**
   * `isPatient`: the peers are probably busy, so this tick does not count as their silence. A follower keeps its leader, and a
   * leader its quorum.
   */
  tick(options?: { readonly isPatient: boolean }): void
  step(message: Message): void
  /** Appends one entry for each payload. The result has the index of the first. Leader only. */
  propose(payloads: readonly Uint8Array[]): ProposeResult
  /**
   * Appends an empty entry. A peer whose `match` reaches its index is reachable and has a working disk. Leader only.
   */
  proposeNoop(): ProposeResult
  /**
   * Starts a configuration change, through a joint configuration when the voters change. It is complete when a
   * configuration without `outgoing` is committed.
   */
  proposeConfiguration(change: ConfigurationChange): ProposeResult
  /** Requests a read index. The result is a ReadState or a read failure with the same number. Never reuse a number. */
  readIndex(request: number): void
  transferLeadership(to: NodeId): ProposeResult
  /** Transfers leadership to the most up-to-date voter, before a shutdown or when the disk is full. */
  resign(): void
  /** This operation and all earlier ones are durable. Returns the messages that waited for it and may now be sent. */
  storageCompleted(sequence: number): readonly Message[]
  /** The result of a LogRead. Empty `entries` mean that the log released them, so the peer needs a snapshot. */
  entriesRead(read: { to: NodeId; entries: readonly Entry[]; previous: EntryId | undefined }): void
  /** A snapshot announced by `installSnapshot` is complete and verified on this node. */
  snapshotReceived(snapshot: SnapshotMetadata): void
  snapshotSent(to: NodeId, result: 'delivered' | 'failed', end: EntryId): void
  peerUnreachable(id: NodeId): void
  /**
   * The last connection with this peer ended, in both directions. If it is the leader, this node may vote for others
   * again. Its own election timeout does not change.
   */
  peerDisconnected(id: NodeId): void
  /**
   * The peer refuses connections, so its process is not running. If it is the leader, this node starts a pre-vote at
   * once.
   */
  peerDown(id: NodeId): void
  /** Entries up to `index` are applied on this node. They may leave the window, and reads up to there may be served. */
  applied(index: number): void
  /**
   * The state machine lost its state. No entries are delivered until a snapshot at or after the base of the log is
   * installed; applying then continues after that snapshot. Log, votes and acknowledgements are not affected.
   */
  stateLost(): void
  /**
   * Reports that the disk is an old copy, so that this node may have forgotten any acknowledgement. As with `lostEnd`, it waits
   * for a leader.
   */
  forget(): void
  /** After `forget`: reports that no voter has a more complete log than one that ends at `end`, which bounds what was lost. */
  boundLoss(end: LostEnd): void
  /** Appends a configuration with these voters in a later term, without a leader. The old voters must be unable to elect one. */
  force(voters: readonly NodeId[], term: number): void
  /** The log up to and including `base` was released from disk after a snapshot. */
  released(base: EntryId): void
  hasReady(): boolean
  ready(): Ready
}

export interface PeerProgress {
  readonly match: number
  readonly next: number
  readonly state: 'probe' | 'replicate' | 'snapshot'
  /** Appends in flight, at most `inflightMax`. */
  readonly inflight: number
  /** Ticks since the last response. */
  readonly silentTicks: number
  readonly isLearner: boolean
}

/** A configuration with the index of its log entry. */
export interface IndexedConfiguration {
  readonly index: number
  readonly configuration: Configuration
}

export interface ConfigurationChange {
  readonly voters: readonly NodeId[]
  readonly learners: readonly NodeId[]
  readonly context: Uint8Array
}
