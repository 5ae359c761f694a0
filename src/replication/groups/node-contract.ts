import type { NodeId } from '../../base/util/index.ts'
import type { RaftView } from '../raft/index.ts'
import type { WriteAheadLog } from '../wal/index.ts'
import type {
  CallOptions,
  Group,
  GroupFiles,
  GroupLimits,
  GroupMarks,
  GroupQueues,
  MemberIds,
  PeerRpc,
  SnapshotSource,
  StateMachine,
} from './contract/index.ts'
import type { DegradedNodes, MeasuredDisk, Transfers } from './host/index.ts'
import type { CatalogedGroups, WantedVoters } from './membership/index.ts'
import type { Peers } from './peers/index.ts'
import type { NodeDamage } from './recovery/index.ts'
import type { Seeds } from './snapshots/index.ts'

/** A running member of a cluster. */
export interface QuorateNode<Result> {
  /** Group 0. */
  readonly group: Group<Result>
  readonly rpc: PeerRpc
  /** Manages the connections to nodes outside group 0. */
  readonly peers: Pick<
    Peers,
    | 'outside'
    | 'reach'
    | 'reportedPeers'
    | 'seekMembers'
    | 'admitWith'
    | 'directoryOf'
    | 'onConnected'
    | 'isInContact'
    | 'unreached'
  >
  /** The live state of raft in group 0, for metrics and tests. */
  readonly raft: RaftView
  /** The voters of group 0, without those that are about to be removed. Undefined while the member list changes. */
  readonly lastingVoters: readonly NodeId[] | undefined
  /** The changes of those voters that wait for the other groups. `joining`: learners that have run, and are to be promoted. */
  readonly voterChanges: { readonly joining: readonly NodeId[]; readonly isRemoving: boolean }
  readonly memberIds: MemberIds
  /** The data directory was created for a member of a running cluster. */
  readonly hasJoined: boolean
  /** Whether the node has stopped or failed. */
  readonly isStopped: boolean
  /** This start could not use the store of group 0, so its state may be older than before, or missing. */
  readonly isStateRebuilt: boolean
  /** Parts of the status of group 0 that are cheap to read. */
  readonly marks: GroupMarks
  readonly queues: GroupQueues
  readonly log: WriteAheadLog
  readonly damage: NodeDamage
  readonly name: string
  /** The children of splits that are being seeded or have been. A child must not start while it is being seeded. */
  readonly seeds: Pick<Seeds, 'hasRun' | 'isSeeding' | 'isBase'>
  /**
   * Starts another group on this node. Its log is in the same files, and its state is in memory. It stops with the node.
   * Errors: the data codes, `stopped`.
   */
  startGroup<GroupResult, Changes>(
    definition: GroupDefinition<GroupResult, Changes>,
  ): Promise<Group<GroupResult>>
  /** The groups other than group 0 and the local ones that run here, or have left data here. */
  readonly storedGroups: readonly number[]
  /**
   * Stops the replica of a group and deletes it, except for a tombstone. The group may be started again, as a replica without
   * voters. After a crash, it stays among `storedGroups` until a drop has finished.
   * `epoch` is that of the placement which excludes this node. Returns false, and does nothing, if the replica knows a later
   * epoch.
   * Errors: `disk-full`, after which the drop must be repeated before a start; `stopped`.
   */
  dropGroup(group: number, epoch: number, owner: ReplicaOwner): Promise<boolean>
  readonly transfers: Transfers
  /** The groups that the catalog lists. A change of the members waits for them. */
  cataloged: CatalogedGroups | undefined
  /** Returns the state of group 0 as of now. Waits until no other snapshot is open. The caller must call `done`. */
  openSnapshot(): Promise<SnapshotSource>
  /**
   * Resolves when the member list contains the id of this data directory. From then on, the cluster notices if the directory is
   * lost.
   * Errors: `revision-wait-timeout`, `stopped`.
   */
  published(options: CallOptions): Promise<void>
  /** How long this node has had no connection to a member of group 0 or a data node. 0 while it has one, and for itself. */
  unreachableMs(member: NodeId): number
  /** Publishes other client URLs than those in the options. */
  advertise(clientUrls: readonly string[]): void
  /** Asks all groups for snapshots, which release their log. A log that no longer grows would keep its files for ever. */
  shortenLog(): void
  /** Whether the last call of `diskMeasured` has reported the disk as short of space. */
  readonly isDiskShort: boolean
  /**
   * Returns the free pages of the store to the file system, while the node serves. Errors: `disk-full` if a copy of the store
   * does not fit, `data-damaged`, `disk-failed`, `stopped`.
   */
  defragment(): Promise<void>
  /** A replica on this node stores nothing more for lack of space. */
  readonly isDiskFull: boolean
  /**
   * Reports a measurement of the disk, every few seconds. The node then frees the space that deleted data has left, sooner if the
   * disk is short.
   */
  diskMeasured(disk: MeasuredDisk): void
  /**
   * Sets which nodes are degraded, until the next call. The leadership of this node's groups moves to less degraded nodes, and
   * never to a degraded one.
   */
  avoidAsLeaders(nodes: DegradedNodes): void
  /**
   * Resolves when the cluster version is at least `version`. From then on, older builds refuse to start. Errors:
   * `cluster-version-too-low`, which names the members with an older build; those of a change of members.
   */
  raiseClusterVersion(version: number, options: CallOptions): Promise<void>
  /** Ends the node at once, like a failure: it serves no more calls and writes nothing. */
  fail(error: unknown): void
  stop(): Promise<void>
}

/** The part of a drop that the owner of a group does. */
export interface ReplicaOwner {
  /** Called when the replica serves no more calls. */
  stopped(): void
  /** Deletes the group's files. Called when its `GroupFiles` are closed, and no start will use them. */
  deleteFiles(): Promise<void>
}

/** A group other than group 0. */
export interface GroupDefinition<Result, Changes = never> {
  /** The number of the group, 1 or more. From `localGroupFirst` on, only this member has the group, whatever the membership. */
  readonly group: number
  /** The voters of the new group. Later changes are in its log. Empty: this replica waits for a leader. */
  readonly voters: readonly NodeId[]
  /** Returns the voters that the catalog wants. Without them, the group keeps its voters. */
  placement?(): WantedVoters | undefined
  /** Only the members of group 0 have replicas, so `--force-new-cluster` leaves no other to ask. Default: false. */
  readonly isOnAllMembers?: boolean
  /** Returns an empty state. */
  createMachine(): StateMachine<Result, Changes>
  /**
   * Returns an empty state without listeners, on which the log is replayed to repeat a `Split.handOver` after a restart. It is
   * not used after the next `createMachine`.
   */
  readonly createReplayMachine?: () => StateMachine<unknown>
  /**
   * The voter that should lead the group, so that the leaders of many groups are spread over the nodes. The leadership moves
   * there when that voter is ready. Without it, the elected leader stays.
   */
  preferredLeader?(): NodeId | undefined
  /** Whether clients could use that voter as the leader, in place of one that is short of space. Default: yes. */
  readonly canServe?: (id: NodeId) => boolean
  /** The files that hold the group's data outside its snapshots. Undefined if snapshots contain the whole state. */
  readonly files?: GroupFiles<Changes>
  /** Differences from the limits of the node. */
  readonly limits?: Partial<GroupLimits>
  /** Called when the group may have new children: one was seeded, or a snapshot was installed. */
  childrenChanged?(): void
  /** The group has failed and does nothing any more. The node and its other groups continue. */
  failed(error: unknown): void
}
