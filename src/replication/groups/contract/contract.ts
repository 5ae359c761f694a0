import type { WriteGuard } from '../../../base/outages/index.ts'
import type { ClusterId, NodeId } from '../../../base/util/index.ts'
import type { PeerProgress, RaftView, Role } from '../../raft/index.ts'

/** Each call has a deadline. A call that is pending by then is rejected. */
export interface CallOptions {
  readonly timeoutMs: number
}

export interface RpcOptions extends CallOptions {
  /** No retries, so a lost request ends with `timeout`. */
  readonly isSentOnce?: boolean
  /**
   * The request carries the write of a client, who may give up. If a partition or a stall delays the request on its way, it fails
   * with `no-leader` and is not run. Only valid with `isSentOnce`.
   */
  readonly isPerishable?: boolean
}

/** Serves an RPC, and may get the same request more than once. A QuorateError that it throws is sent to the caller. */
export type RpcHandler = (request: Uint8Array) => Promise<Uint8Array>

/** RPCs to any node that this one has a peer connection with, whatever groups the two run. */
export interface PeerRpc {
  readonly nodeId: NodeId
  /** Errors: those of the handler, `no-leader` if the node cannot be reached, `overloaded`, `stopped`, `timeout`. */
  call(to: NodeId, request: Uint8Array, options: RpcOptions): Promise<Uint8Array>
  setHandler(handler: RpcHandler): void
}

export interface WriteOptions extends CallOptions {
  /**
   * Set for the write of a client. If the client may have given up, the write fails with `leader-wait-timeout` instead of
   * starting.
   */
  readonly guard?: WriteGuard | undefined
}

export interface ProposeOptions extends WriteOptions {
  /**
   * The buffer of the command has `entryHeadBytes` unused bytes before it, and the caller no longer uses it. Then the
   * log entry is made there, without a copy of the command.
   */
  readonly hasHeadSpace?: boolean
  /**
   * Set if the command depends on what this node knows as the leader of that term. The command then fails with `not-leader`
   * instead of going to a later leader, which may already have acted without it.
   */
  readonly leaderTerm?: number | undefined
  /** With `leaderTerm`: the time to write into the entry, in place of the wall clock. */
  readonly timeMs?: number | undefined
}

/** The result of a command, as this replica computed it when it applied the command. */
export interface Proposed<Result> {
  readonly result: Result
  readonly index: number
  readonly term: number
}

/** One member of the cluster, as of the last applied configuration. */
export interface Member {
  readonly id: NodeId
  /** Empty until the member has started for the first time. */
  readonly name: string
  readonly peerUrls: readonly string[]
  readonly clientUrls: readonly string[]
  readonly isLearner: boolean
  /** The learner becomes a voter as soon as it has caught up, because it was added as a voter. */
  readonly promoteWhenReady: boolean
}

/** The ids of the cluster's members. Each change replaces the object. */
export interface MemberIds {
  /** The members, including those whose removal is not complete. */
  readonly ids: readonly NodeId[]
  /** The ids of removed members, which can never return. */
  readonly removed: readonly NodeId[]
}

/** RPC peers that are not members of this node's group 0. */
export interface OutsideMembers {
  readonly members: readonly OutsideMember[]
  /** The ids of removed nodes, which can never return. */
  readonly removed: readonly NodeId[]
}
export interface OutsideMember {
  readonly id: NodeId
  readonly peerUrls: readonly string[]
  /** Whether the peer is a member of the cluster's group 0. Then this node is one that has joined without a vote. */
  readonly isInCore: boolean
  /** The connection stays open, so that a group notices the end of this peer at once. Default: it opens when it is needed. */
  readonly isStanding?: boolean
  /** The id of the peer's data directory. A peer that has another one is refused. Default: 0n, which accepts any. */
  readonly directoryId?: bigint
}

/** A node that wants to become a data member. */
export interface JoinRequest {
  readonly id: NodeId
  readonly name: string
  readonly peerUrls: readonly string[]
  /** Whether the node has shown a certificate from an authority that the members accept. */
  readonly isChecked: boolean
  readonly token?: string
  /** How the node describes itself, in the encoding of the cluster layer. Only a data node sends it. */
  readonly description?: Uint8Array
}

/** A replicated group on this node, as the APIs see it. Every node accepts every call, unless the method says otherwise. */
export interface Group<Result> {
  readonly clusterId: ClusterId
  readonly nodeId: NodeId
  readonly term: number
  /** The id of the leader, or 0n if it is unknown. */
  readonly leader: NodeId
  /** This node leads and has committed an entry of its own term. Only then may it serve leases. */
  readonly isSettledLeader: boolean
  /** No other node can lead, so a settled leader need not confirm its leadership. */
  readonly isOnlyVoter: boolean
  /** Whether this replica is a learner. The APIs of a learner serve only requests that need no quorum. */
  readonly isLearner: boolean
  readonly replicas: GroupReplicas

  /**
   * Replicates a command and resolves when this node has applied it. Without a leader, the command waits for one. If a leader is
   * lost before it commits the command, the next leader gets it. The command is applied once at most.
   *
   * Errors after which nothing was or will be done: `leader-wait-timeout`, `overloaded`, `no-leader` (this replica has no state),
   * `request-too-large`, `cluster-version-too-low` (a member does not know the command), `disk-full`, `stopped`.
   * After `outcome-unknown`, the command may have been applied, or may still be.
   */
  propose(command: Uint8Array, options: ProposeOptions): Promise<Proposed<Result>>
  /** Whether this node has the entry at `index` in memory, for its disk or for other members. */
  holdsEntry(index: number): boolean
  /**
   * Resolves when this replica has applied every entry that was committed at the time of the call, so that a read is
   * linearizable. A quorum round that begins after the call confirms the leader. Without a leader, the call waits for one.
   * Errors: `timeout`, `overloaded`, `stopped`, `no-leader` (this replica has no state).
   */
  readBarrier(options: CallOptions): Promise<void>
  /**
   * Whether a read in this same turn needs no `readBarrier`: this replica is the only voter, and has applied all that is
   * committed.
   */
  readonly isUpToDate: boolean
  /**
   * Like `readBarrier`, but only for the leader: it also confirms that this node still leads.
   * Errors: `not-leader`, `leader-changed`, and those of `readBarrier`.
   */
  confirmLeadership(options: CallOptions): Promise<void>
  /** Resolves when `isReached` returns true. It is called after each slice of applied entries. Error: `revision-wait-timeout`. */
  waitApplied(isReached: () => boolean, options: CallOptions): Promise<void>
  /** Makes all that is applied durable in the store or the files now. Also resolves if the group stops first. */
  storeApplied(): Promise<void>
  /** An RPC to the leader that needs no log entry, such as a lease renewal. Errors: `leader-changed`, those of `PeerRpc.call`. */
  askLeader(request: Uint8Array, options: CallOptions): Promise<Uint8Array>
  /** An RPC to another replica of this group, leader or not. Errors: those of `PeerRpc.call`. */
  askReplica(replica: NodeId, request: Uint8Array, options: RpcOptions): Promise<Uint8Array>
  /** `handler` serves `askLeader` while this node leads, and `askReplica`. In group 0, `PeerRpc` serves the latter. */
  setRpcHandler(handler: RpcHandler): void

  members(): readonly Member[]
  /**
   * This change and the next three resolve with the new members when committed. Errors: the membership codes, those of `propose`.
   */
  addMember(
    peerUrls: readonly string[],
    isLearner: boolean,
    options: WriteOptions,
  ): Promise<{ added: Member; members: readonly Member[] }>
  removeMember(id: NodeId, options: WriteOptions): Promise<readonly Member[]>
  updateMember(id: NodeId, peerUrls: readonly string[], options: WriteOptions): Promise<readonly Member[]>
  promoteMember(id: NodeId, options: WriteOptions): Promise<readonly Member[]>
  /**
   * Resolves when `to` leads. Errors: `not-leader` (only the leader accepts the call), `transferee-invalid`, `outcome-unknown`.
   */
  transferLeadership(to: NodeId, options: CallOptions): Promise<void>

  status(): GroupStatus
  /** A live view for the simulator. Only a real group has it. */
  readonly raftView?: RaftView
}

/** The newest configuration in the log of a replica. */
export interface GroupReplicas {
  /** The epoch of the placement that this configuration belongs to. 0: the group has carried out none yet. */
  readonly epoch: number
  /** The voters. During a joint change, both the old and the new ones. */
  readonly voters: readonly NodeId[]
  readonly learners: readonly NodeId[]
  /** On a replica that a move adds: about how many bytes it has received since it started. Else 0. */
  readonly copiedBytes?: number
  /** Whether the configuration is committed, applied and not joint. */
  readonly isSettled: boolean
}

/** Indices of a group that raft does not know. */
export interface GroupMarks {
  /** The last entry whose effect is durable in the store. */
  readonly durableAppliedIndex: number
  /** The log on disk begins after this index. */
  readonly lowWaterMark: number
  /** The index of the last applied configuration entry. 0 for the first configuration, and while a snapshot is installed. */
  readonly configurationIndex: number
}

/** The current size and the limit of each queue, by name. */
export type GroupQueues = Readonly<Record<string, { readonly size: number; readonly bound: number }>>

export interface GroupStatus extends GroupMarks {
  readonly role: Role
  readonly term: number
  readonly leader: NodeId
  readonly isLearner: boolean
  readonly firstIndex: number
  readonly lastIndex: number
  /** Term of the last entry. The log with the higher last term is more complete. If the terms are equal, the longer log is. */
  readonly lastTerm?: number
  readonly durableIndex: number
  readonly commitIndex: number
  readonly appliedIndex: number
  readonly digest: number
  /** The newest command version that all members understand. */
  readonly clusterVersion: number
  readonly peers: ReadonlyMap<NodeId, PeerProgress>
  readonly queues: GroupQueues
  /** Problems for the operator, such as damage or a full disk. */
  readonly problems: readonly string[]
}
