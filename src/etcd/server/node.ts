import type { Entropy, Time } from '../../base/io/index.ts'
import type { WriteGuard } from '../../base/outages/index.ts'
import type { NodeId } from '../../base/util/index.ts'
import type { AccessLease } from '../../cluster/access-lease/index.ts'
import type { AccessControl, Authenticator } from '../../cluster/auth/index.ts'
import type { PlacementControl } from '../../cluster/controller/index.ts'
import type { CallOptions, Group, LoggedEntry } from '../../replication/groups/index.ts'
import type { MembersViewResponse } from '../codec/index.ts'
import type { JobService } from '../job-service/index.ts'
import type {
  Applied,
  CommandDescription,
  ConsistentCoreReads,
  TransactionOperation,
  TransactionResult,
} from '../mvcc/index.ts'

/** The log of a Raft group, as the service quorate.Log shows it. */
export interface ShownLog {
  readonly group: Pick<Group<unknown>, 'status' | 'waitApplied'>
  read(first: number, end: number, bytesMax: number): Promise<readonly LoggedEntry[]>
  describe(command: Uint8Array): CommandDescription
}

/** The node that the etcd services run on. */
export interface EtcdNode {
  /** Replicates writes, and confirms that reads are linearizable. */
  readonly group: Group<Applied>
  /** The state machine of this member. The services only read it. */
  readonly core: ConsistentCoreReads
  readonly time: Time
  readonly entropy: Entropy
  readonly maintenance: MaintenanceHooks
  /** Limits the size of the store. `reserve` is called before a write is proposed. Error: `disk-full`. Default: no limit. */
  readonly quota?: { reserve(bytes: number): void }
  readonly options: EtcdOptions
  /** Users and permissions. Default: the member has no users, and everybody may do everything. */
  readonly access?: NodeAccess
  /** Called when a proposal fails, also when its outcome is unknown. */
  readonly proposalFailed?: () => void
  /** Changes keys and appends records to topics. Default: the member has no topics. */
  readonly transact?: TransactRecords
  /** Serves the job queues. Default: the member has none. */
  readonly jobs?: JobService
  /** Reads the topics for a backup. Default: the member has no topics. */
  readonly topicBackups?: TopicBackupSource
  /** One step of the restore of a topic. The step and the result are JSON. Default: the member has no topics. */
  readonly restoreTopic?: (step: string, batches: Uint8Array, timeoutMs: number) => Promise<string>
  /** Yields the Redis data of the cluster in parts. The last part has the summary. Default: the member has none. */
  readonly redisBackup?: (
    acceptsImage: boolean,
  ) => AsyncIterable<{ readonly updates: Uint8Array; readonly image: Uint8Array; readonly summary: string }>
  /**
   * Returns durable entries of [first, end): at least one, then as many as fit into `bytesMax`. Errors: `log-released`,
   * `log-index-out-of-range`, `data-damaged`. Default: the member does not show its log.
   */
  readonly readLog?: (first: number, end: number, bytesMax: number) => Promise<readonly LoggedEntry[]>
  /** The log of the consistent Redis databases. Undefined while this member has none. */
  readonly redisLog?: () => ShownLog | undefined
  /** How this member sees all others. Default: it does not watch them. */
  readonly viewMembers?: () => MembersView
  /** The facts of all nodes for `quorate doctor`, as a value for JSON. */
  readonly checkup?: (() => Promise<object>) | undefined
  /** Resolves when a member can be added without making Redis data unavailable. Error: `cluster-unhealthy`. */
  readonly beforeGrowth?: () => Promise<void>
  /**
   * Resolves when a member may be removed, because other members have its Redis data. If the member does not respond, the result
   * is a warning. Error: `cluster-unhealthy`.
   */
  readonly drain?: (id: NodeId) => Promise<string | undefined>
  /** Controls on which nodes the replicas are. Default: every member has all data. */
  readonly placement?: Pick<
    PlacementControl,
    'view' | 'drain' | 'abandon' | 'cancel' | 'configure' | 'beforeRemoval'
  >
  /** The members without a vote and without the log. Default: the cluster has none. */
  readonly dataMembers?: {
    /** Lets a node with this peer URL join. Errors: `address-invalid`, and those of a proposal. */
    expect(peerUrl: string): Promise<void>
    /** Removes a data member. Resolves with false if there is none with this id. Errors: those of `check` and of a proposal. */
    remove(id: NodeId, check: (() => void) | undefined): Promise<boolean>
  }
}

/**
 * Commits a transaction together with records for topics. The caller has checked the operations. Errors: those of a proposal;
 * `records-pending` if it is committed, but the delivery of the records took too long.
 */
export type TransactRecords = (
  transaction: TransactionOperation,
  records: readonly AttachedRecord[],
  options: CallOptions & {
    /** Limit for the size of the encoded command. Default: none. */
    readonly commandBytesMax?: number
    readonly guard?: WriteGuard | undefined
    /** Checks the permission, and returns the version of permissions at which the client had it. Default: no check. */
    accessVersion?(): number | undefined
  },
) => Promise<{
  readonly revision: number
  readonly result: TransactionResult
  /** Where each given record was appended, in the same order. Empty if the compares did not hold. */
  readonly records: readonly {
    readonly topic: string
    readonly partition: number
    readonly offset: number | undefined
  }[]
}>

export interface AttachedRecord {
  readonly topic: string
  /** Undefined: the record's key determines the partition. */
  readonly partition?: number | undefined
  readonly key?: Uint8Array | undefined
  readonly value?: Uint8Array | undefined
  readonly headers?: readonly { readonly key: string; readonly value: Uint8Array | undefined }[]
  readonly timestamp?: number
}

/** The state of all topics, as lines of the backup. Their records stay readable until `close`. */
export interface OpenBackup {
  readonly lines: Iterable<Uint8Array>
  /** A snapshot of the keys that matches the state of the topics, if `cut` could take one. The caller must close it. */
  readonly keys?: { readonly download: SnapshotDownload; readonly revision: number }
  close(): void
}

interface TopicBackupSource {
  open(timeoutMs: number): Promise<OpenBackup>
  /** Like `open`, with the keys. Ends with an error soon after `isWanted` has become false. */
  cut(timeoutMs: number, isWanted: () => boolean): Promise<OpenBackup>
  /** Reads record batches. Returns undefined if the topic was deleted. Error `offset-out-of-range`: these records are gone. */
  read(
    partition: string,
    range: { readonly offset: number; readonly end: number; readonly bytesMax: number },
  ): Promise<{ start: number; next: number; batches: readonly Uint8Array[] } | undefined>
}

export type MembersView = Omit<MembersViewResponse, 'header'>

export interface NodeAccess {
  readonly control: AccessControl
  readonly authenticator: Authenticator
  /** Tells whether this node knows all acknowledged changes of permissions. Default: it does, because it is the only node. */
  readonly lease?: AccessLease | undefined
}

export interface EtcdOptions {
  /** Reported by Status. Clients parse it as a semantic version. */
  readonly version: string
  /** Storage version that Status and Snapshot report. */
  readonly storageVersion: string
  /** Limit for an encoded write request. */
  readonly requestBytesMax: number
  readonly transactionOperationsMax: number
  readonly electionTimeoutMs: number
  /** Interval of the progress notifications that idle watchers asked for. */
  readonly progressNotifyIntervalMs: number
  readonly watchersPerStreamMax: number
  readonly watchersMax: number
  readonly watchStreamsMax: number
}

export const defaultEtcdOptions: EtcdOptions = {
  version: '3.6.0',
  storageVersion: '3.6.0',
  requestBytesMax: 1.5 * 1024 * 1024,
  transactionOperationsMax: 128,
  electionTimeoutMs: 1000,
  progressNotifyIntervalMs: 10 * 60 * 1000,
  watchersPerStreamMax: 100_000,
  watchersMax: 1_000_000,
  watchStreamsMax: 10_000,
}

/** Operations on this member alone. Optional ones have a default, so that tests and the simulator can omit them. */
export interface MaintenanceHooks {
  /** In bytes: size of the store's file, the part in use, and the configured quota (0: no quota). */
  sizes(): { total: number; inUse: number; quota: number }
  /** Known alarms of all members. */
  alarms(): readonly Alarm[]
  /** Resolves after this member had the time to clear the alarms whose cause is gone. Default: at once. */
  settleAlarms?(): Promise<void>
  /** On the leader: see `ClusterAlarms.respond`. Default: the RPC is rejected. */
  serveAlarms?(own: MemberAlarms): readonly MemberAlarms[]
  /** Resolves when the store has returned its free pages to the file system. Waits up to `timeoutMs` for a compaction first. */
  defragment(timeoutMs: number): Promise<void>
  /** Resolves when this member's store has deleted everything below the current compact revision. */
  compacted(timeoutMs: number): Promise<void>
  /** A complete snapshot of this member's current state. Ends with an error soon after `isWanted` has become false. */
  openSnapshot(isWanted: () => boolean): Promise<SnapshotDownload>
  createSha256(): { update(bytes: Uint8Array): void; digest(): Uint8Array }
}

export interface Alarm {
  readonly memberId: NodeId
  readonly kind: 'noSpace' | 'corrupt'
}

/** The alarms of one member as a bit set: 1 for no space, 2 for corruption. */
export interface MemberAlarms {
  readonly id: NodeId
  readonly alarms: number
}

export interface SnapshotDownload {
  readonly sizeBytes: number
  /** Returns exactly `size` bytes. The caller never reads past the end. */
  read(position: number, size: number): Promise<Uint8Array>
  /** Called exactly once, after all reads. */
  close(): void
}
