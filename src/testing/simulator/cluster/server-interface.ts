/** The interface between the simulation and a server under test. The real node and the fakes of the tests implement it. */
import type { Logger } from '../../../base/io/index.ts'
import type { RaftView } from '../../../replication/raft/index.ts'
import type { ModelRequest, ModelResult, WatchMessage, WatchRequest } from '../checkers/index.ts'
import type { MachineWorld } from '../environment/index.ts'

/** Sizes and times. They are small, so that a run of a few seconds reaches every limit. */
export interface ServerTuning {
  readonly heartbeatMs: number
  readonly electionMs: number
  readonly segmentBytesMax: number
  /** Number of entries between two snapshots. */
  readonly snapshotEntries: number
  readonly appendBytesMax: number
  readonly inflightMax: number
  readonly windowBytesMax: number
  /** Number of changes for each commit of the state store. A received snapshot needs several commits. */
  readonly flushOperations: number
  readonly flushIntervalMs: number
  /** Upper limit for each queue: commands, reads, peer messages, and RPCs to peers. */
  readonly queueMax: number
  readonly uncommittedBytesMax: number
  /** How often the leader stores the remaining time of each lease. */
  readonly leaseCheckpointMs: number
}

export interface ServerMember {
  readonly name: string
  readonly host: string
  readonly port: number
}

/** What the gauges of a machine show. */
export interface MachineResources {
  /** The part of the memory budget that is in use. */
  memoryShare: number
  /** Free disk space, as a multiple of the reserve. */
  freeReserves: number
}

export interface ServerSetup {
  readonly name: string
  /** The address of this server, under which its peers reach it. */
  readonly self: ServerMember
  /** At the first start of a cluster: all members, including this one. For a joining member: the peers to ask. */
  readonly members: readonly ServerMember[]
  readonly isJoining: boolean
  /** It joins `members` without a replica of group 0. Only for servers that implement `unary`. Default: false. */
  readonly isOutsideCore?: boolean
  /** Force a new cluster with this server as its only member. */
  readonly isForced: boolean
  readonly dataDirectory: string
  /** The newest command version that this build understands. It grows with each upgrade. */
  readonly version: number
  /** Identifies the contents of the data directory. A lost or replaced directory gets a new object. */
  readonly data: object
  readonly world: MachineWorld
  readonly tuning: ServerTuning
  /** Receives the server's log. The simulation counts event names to see which rare states a run has reached. */
  readonly logger: Logger
  /** A different number at every start. */
  readonly seed: number
  /** `MoreGroups`: the groups beside group 0. Servers that have only one group ignore it. */
  readonly groups?: object
  /** `TopicServers`: the topic that the servers of this run serve to Kafka clients. Undefined: none. */
  readonly topics?: object | undefined
  /** `RedisServers`: the servers of this run serve Redis clients. Undefined: they do not. */
  readonly shared?: object | undefined
  /** `PlacedServers`: a data member of this run joins with roles, and holds groups. */
  readonly placed?: object | undefined
  /** Undefined: the server has no budget. */
  readonly resources?: Readonly<MachineResources> | undefined
  /** A server that takes part in raft before its start resolves must call this, or the checker misses its commits. */
  showRaft?(raft: RaftView): void
}

/**
 * Starts a server. Resolves when the server has recovered and accepts requests; it need not know a leader yet. If it rejects
 * with `disk-failed` or `disk-full`, the simulation tries again later. Any other error fails the run.
 */
export type StartServer = (setup: ServerSetup) => Promise<SimulatedServer>

/** Identifies one request of a client's session. The session is a lease. */
export interface RequestStamp {
  readonly session: bigint
  readonly request: number
  readonly answeredBelow: number
}

export type ServerRequest =
  | {
      readonly kind: 'keyValue'
      readonly request: ModelRequest
      /** Allows this server to serve a range from its own state. */
      readonly isSerializable: boolean
      /** Revision that a range reads; 0: the newest. */
      readonly atRevision: number
      /** Makes a serializable range wait until the server has this revision; 0: do not wait. */
      readonly leastRevision?: number
      /** A retried write with the same number happens once and gets the first response again. */
      readonly stamp?: RequestStamp
      /** Records that a transaction appends to the topic if its compares hold. */
      readonly records?: readonly { readonly partition: number; readonly value: string }[]
    }
  /** `isPhysical`: respond only when the server has freed the space. */
  | { readonly kind: 'compact'; readonly revision: number; readonly isPhysical?: boolean }
  | {
      readonly kind: 'leaseGrant'
      readonly id: bigint
      readonly ttlSeconds: number
      readonly hasDeadline?: boolean
    }
  | { readonly kind: 'leaseRevoke'; readonly id: bigint }
  | { readonly kind: 'leaseRenew'; readonly id: bigint }
  | { readonly kind: 'leaseTimeToLive'; readonly id: bigint }
  | { readonly kind: 'leaseList' }
  /** Completes when the lease owns the lock. With a value, it is a campaign in an election. */
  | {
      readonly kind: 'lock'
      readonly name: string
      readonly lease: bigint
      readonly value?: string | undefined
    }
  /** Hash of this server's own state up to a revision; 0: the newest. */
  | { readonly kind: 'hash'; readonly revision: number }
  | { readonly kind: 'status' }
  | { readonly kind: 'alarms' }
  | { readonly kind: 'defragment' }
  | MembersRequest

/** Reads or changes the members. Any server accepts these, except `transferLeadership`, which only the leader accepts. */
export type MembersRequest =
  /** A linearizable read of the member list. */
  | { readonly kind: 'memberList' }
  | { readonly kind: 'memberAdd'; readonly peer: ServerMember; readonly isLearner: boolean }
  | { readonly kind: 'memberRemove'; readonly id: bigint }
  | { readonly kind: 'memberPromote'; readonly id: bigint }
  | { readonly kind: 'memberUpdate'; readonly id: bigint; readonly peer: ServerMember }
  | { readonly kind: 'transferLeadership'; readonly to: bigint }

/** One member as the servers list it. */
export interface ListedMember {
  readonly id: bigint
  readonly host: string
  readonly port: number
  readonly isLearner: boolean
  /** Added as a voter, but still a learner until it has caught up. */
  readonly isBecomingVoter: boolean
  /** The member has started and published its name and URLs. */
  readonly isPublished: boolean
}

export interface ServerAnswer {
  /** Revision in the header: the state that the call read or made. */
  readonly revision: number
  /** Undefined for all requests but `keyValue`. */
  readonly result: ModelResult | undefined
  /** For a transaction with records: their offsets, -1 for an unknown one. Empty if the compares did not hold. */
  readonly offsets?: readonly number[]
  /** For a `MembersRequest`: the members after the call, and the id of an added one. */
  readonly members?: readonly ListedMember[]
  readonly added?: bigint
  /** For `leaseGrant` (as granted) and `leaseTimeToLive`. */
  readonly lease?: LeaseAnswer
  /** For `leaseList`. */
  readonly leases?: readonly bigint[]
  /** For `hash`. */
  readonly hash?: HashAnswer
}

export interface LeaseAnswer {
  /** Whole seconds; -1: the lease does not exist. */
  readonly ttlSeconds: number
  readonly grantedSeconds: number
  readonly keys: readonly string[]
}

/** Hash of the state at a revision. Equal on all servers if both revisions are equal. */
export interface HashAnswer {
  readonly hash: number
  readonly revision: number
  readonly compactRevision: number
}

/** Timeout and cancellation of a call. */
export interface CallTerms {
  /** How long the client waits. */
  readonly timeoutMs: number
  /** Registers a callback for the moment when the client abandons the call. */
  onCancel(callback: () => void): void
}

/** Why a server did not respond. `none`: the call has no effect, now or later. `unknown`: it may have one. */
export class ServerRefusal extends Error {
  override readonly name = 'ServerRefusal'
  readonly code: string
  readonly outcome: 'none' | 'unknown'

  constructor(code: string, outcome: 'none' | 'unknown', detail: string) {
    super(`${code}: ${detail}`)
    this.code = code
    this.outcome = outcome
  }
}

export interface ServerWatchRequest extends WatchRequest {
  /** Send progress messages while there are no events. */
  readonly progressNotify: boolean
}

/** A message of one watch. `ended` is the last one; the client may create the watch again. */
export type ServerWatchMessage =
  | WatchMessage
  | { readonly kind: 'created'; readonly revision: number }
  | { readonly kind: 'ended'; readonly reason: string }

export interface WatchListener {
  /** `watchId` -1: progress of all watches of the stream. Never called from within a call to the stream. */
  onMessage(watchId: number, message: ServerWatchMessage): void
  /** The server ended the stream and all its watches. */
  onEnd(reason: string): void
}

/** A stream with many watches. The first message of each is `created`. */
export interface ServerWatchStream {
  /** `watchId` is above 0. The server rejects an id that the stream already uses. */
  create(watchId: number, request: ServerWatchRequest): void
  cancel(watchId: number): void
  /** Requests one progress message for all watches, sent when all of them have received every event. */
  requestProgress(): void
  /** While `isReading` is false, messages wait at the server. */
  setReading(isReading: boolean): void
  close(): void
}

export interface KeepAliveListener {
  /** `ttlSeconds` in whole seconds; 0: the lease does not exist. */
  onRenewed(id: bigint, ttlSeconds: number): void
  onEnd(reason: string): void
}
export interface ServerKeepAliveStream {
  renew(id: bigint): void
  close(): void
}

/** Any unary call of the etcd API. */
export interface UnaryCall {
  readonly path: string
  readonly message: Uint8Array
  /** Undefined: the client is anonymous. */
  readonly token: string | undefined
}

export interface SimulatedServer {
  /** The groups that it leads, with group 0. `isSpread`: the group has a preferred leader. */
  ledGroups?(): readonly { readonly group: number; readonly term: number; readonly isSpread: boolean }[]
  /**
   * Rejects with a `ServerRefusal` or a `QuorateError`. A deterministic code, `not-leader`, `no-leader` or `overloaded` means
   * that the call had no effect. After any other code, a write may have happened.
   */
  execute(request: ServerRequest, terms?: CallTerms): Promise<ServerAnswer>
  /** Rejects like `execute`. Default: the server has neither users nor data members. */
  unary?(call: UnaryCall, terms: CallTerms): Promise<Uint8Array>
  /** Opens any stream as root, with one request. Default: the server has no jobs. */
  openStream?(
    call: Omit<UnaryCall, 'token'>,
    listener: { onMessage(message: Uint8Array): void; onEnd(): void },
  ): { close(): void }
  /** Default: the server does not gossip. */
  viewMembers?(): GossipView
  openWatches(listener: WatchListener): ServerWatchStream
  openKeepAlive(listener: KeepAliveListener): ServerKeepAliveStream
  /** Must be cheap: the simulation calls it every few milliseconds. */
  status(): NodeStatus
  /** A live view of the raft state, checked after every event. Undefined for a server without raft. */
  readonly raft: RaftView | undefined
  /** The same for the group of the consistent Redis databases, once it runs. */
  readonly redisRaft?: RaftView | undefined
  /** Database 0 is not consistent yet, although it should be. */
  readonly isConvertingRedis?: boolean
  /** Resolves with the reason when the server stops by itself, for example after a disk failure or a broken invariant. */
  readonly stopped: Promise<unknown>
  /** Stops in order. The caller makes no new calls; the server completes or rejects the running ones. */
  stop(): Promise<void>
}

/** Opens a stream with one watch, and requests progress, which arrives after all events so far. */
export function watchAlone(
  server: SimulatedServer,
  request: WatchRequest,
  onMessage: (message: ServerWatchMessage) => void,
): { cancel(): void } {
  const stream = server.openWatches({
    onMessage: (_watchId, message) => onMessage(message),
    onEnd: (reason) => onMessage({ kind: 'ended', reason }),
  })
  stream.create(1, { ...request, progressNotify: false })
  stream.requestProgress()
  return { cancel: () => stream.close() }
}

export interface NodeStatus {
  readonly isLeader: boolean
  readonly term: number
  readonly commitIndex: number
  readonly appliedIndex: number
  /** Last index of the log in memory, if the node reports it. */
  readonly lastIndex?: number
  /** The log begins after index `logBegin`. The state store holds the state durably up to `durablyApplied`. */
  readonly marks?: { readonly logBegin: number; readonly durablyApplied: number } | undefined
  /** State digest at the applied index. */
  readonly digest: number
  /** Chain at the commit index, if the node reports it. */
  readonly commitChain: number | undefined
  /** Queues by name, if the node reports them. */
  readonly queues?: Readonly<Record<string, { readonly size: number; readonly bound: number }>>
  /** The members at the applied index, if the node reports them. */
  readonly members: readonly ListedMember[] | undefined
}

/** The members as one server sees them by gossip. */
export interface GossipView {
  readonly coordinator: bigint
  readonly members: readonly {
    readonly id: bigint
    readonly state: string
    readonly entries: readonly { readonly name: string; readonly value: string }[]
  }[]
}
