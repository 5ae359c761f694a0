import type { Logger, Maybe, Time } from '../../../base/io/index.ts'
import type { ClusterId, NodeId } from '../../../base/util/index.ts'
import { createRaft, type EntryId, type RaftNode, type RaftRestore } from '../../raft/index.ts'
import type { SnapshotStore, WriteAheadLog } from '../../wal/index.ts'
import type { RpcEndpoint } from '../calls/index.ts'
import type { GroupFiles, GroupLimits, StateBackend, StateMachine } from '../contract/index.ts'
import type { GroupHost } from '../host/index.ts'
import type { Incarnation, SpaceWatch, StateCondition } from '../log/index.ts'
import type { CatalogedGroups, MemberList, WantedVoters } from '../membership/index.ts'
import type { Peers } from '../peers/index.ts'
import type { Seeds } from '../snapshots/index.ts'
import type { PeerMessage } from '../wire/index.ts'

/** The services that every group gets from its node. */
export interface GroupBasics {
  readonly group: number
  readonly clusterId: ClusterId
  readonly nodeId: NodeId
  readonly incarnation: Incarnation
  readonly seed: number
  readonly time: Time
  readonly logger: Logger
  readonly maybe?: Maybe | undefined
  readonly limits: GroupLimits
  readonly host: Pick<
    GroupHost,
    | 'memoryShare'
    | 'add'
    | 'remove'
    | 'schedule'
    | 'disk'
    | 'pauses'
    | 'pace'
    | 'appliedBytes'
    | 'snapshotCost'
    | 'isOldCopy'
    | 'degradedNodes'
  >
  readonly peers: Pick<Peers, 'send' | 'hasChannel'>
  /**
   * Set for group 0, which uses the node's endpoint, because its RPCs and those of the node have the same group number in frames.
   */
  readonly sharedRpc?: RpcEndpoint | undefined
  /** The command version that all members of the cluster understand, as of the last applied entry of group 0. */
  clusterVersion(): number
  /** The nodes that may hold replicas of any group. */
  nodes(): readonly NodeId[]
  /** The nodes that were removed from the cluster. They never return. */
  removed(): readonly NodeId[]
}

/** Everything that a group needs to run. The state machine is already recovered. */
export interface GroupDependencies<Result> extends GroupBasics {
  readonly log: WriteAheadLog
  readonly snapshots: SnapshotStore
  /** Undefined if the state is kept only in memory and in snapshots. */
  readonly backend: StateBackend | undefined
  /** Undefined if snapshots contain the whole state. */
  readonly files: Pick<GroupFiles<unknown>, 'complete' | 'discardDeleted'> | undefined
  readonly machine: StateMachine<Result>
  readonly restore: RaftRestore
  /** The last entry that `machine` has applied. */
  readonly applied: EntryId
  /** This member was started to continue alone. */
  readonly isForced: boolean
  /** The voters that the catalog wants. Undefined: it names none, so the group keeps its voters. */
  readonly placement: () => WantedVoters | undefined
  /** The voter that should lead this group. Undefined: no preference. */
  readonly preferredLeader: () => NodeId | undefined
  /** See `GroupDefinition`. */
  readonly canServe?: ((id: NodeId) => boolean) | undefined
  /** Undefined in group 0, which never splits. */
  readonly seeds?: Seeds
  /** Set if this node has just seeded the group as the leader of its parent. It then campaigns at once. */
  readonly isFavoured?: boolean
  readonly childrenChanged?: (() => void) | undefined
  /** In group 0: the other groups of this node. */
  readonly cataloged?: () => CatalogedGroups | undefined
  /** The state was found wrong before this start, so `machine` is empty. */
  readonly isStateLost: boolean
  /** Sets a durable mark in the data directory: the state must not be used. */
  markStateLost(): Promise<void>
  clearStateLost(): Promise<void>
  /** Receives the peers that this node must reach: the members, and leaving members until their removal is committed. */
  membersChanged(members: MemberList): void
  /** The group has failed and does nothing any more. */
  ended(error: unknown): void
}

/** The dependencies of a group and the services that it offers to its parts. */
export interface GroupContext<Result> extends GroupDependencies<Result> {
  readonly raft: RaftNode
  readonly condition: StateCondition
  readonly space: SpaceWatch
  /** Returns false if the message was dropped. */
  send(to: NodeId, message: PeerMessage): boolean
  /** Runs `action` at the start of the next turn. An exception in it ends the group. */
  event(action: () => void): void
  /** Requests a turn. */
  schedule(): void
  isStopped(): boolean
  /** Ends the group. */
  failed(error: unknown): void
}

/**
 * Returns the limits of a group. Groups beside group 0 have half the ticks, fewer heartbeats and less memory for their log,
 * because there may be many of them. Their election timeout is the same. The rarer heartbeats delay little: closed connections
 * reveal a dead leader, and a read sends a heartbeat at once.
 */
export function limitsOf(group: number, limits: GroupLimits): GroupLimits {
  const { tickMs, electionTicks } = limits
  if (group === 0) return limits
  const own = { ...limits, windowBytesMax: Math.ceil(limits.windowBytesMax / 4) }
  if (electionTicks < 10) return own
  return { ...own, tickMs: 2 * tickMs, electionTicks: Math.ceil(electionTicks / 2) }
}

export function newRaft<Result>({
  nodeId,
  group,
  seed,
  limits,
  restore,
  host,
}: GroupDependencies<Result>): RaftNode {
  const { electionTicks, appendBytesMax, inflightMax, windowBytesMax, uncommittedBytesMax } = limits
  const heartbeatTicks = group === 0 ? 1 : Math.max(1, Math.floor(0.4 * electionTicks))
  const options = {
    id: nodeId,
    group,
    electionTicks,
    heartbeatTicks,
    seed,
    appendBytesMax,
    inflightMax,
    uncommittedBytesMax,
    get windowBytesMax(): number {
      return group === 0 ? windowBytesMax : windowBytesMax * host.memoryShare
    },
  }
  const raft = createRaft(options, restore)
  // The parts of a group hold on to `restore`, so its entries are dropped here. Only Raft may keep them, because it releases
  // them.
  restore.recent.length = 0
  return raft
}
