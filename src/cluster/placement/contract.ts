import type { NodeId } from '../../base/util/index.ts'
import type { Group, GroupDefinition, WantedVoters } from '../../replication/groups/index.ts'
import type { CatalogChange } from '../catalog/index.ts'

/** The protocol that a group belongs to. Only nodes with that role hold its replicas. */
export type GroupRole = 'kafka' | 'redis'

/** Where a group should run: the catalog entry `replicas/N`. */
export interface Placement extends Pick<WantedVoters, 'epoch' | 'voters'> {
  readonly number: number
  readonly role: GroupRole
  /**
   * During a move: the voters from before it, and any targets that were given up since. Together with `voters`, these are all
   * nodes that may have a replica. Undefined at rest.
   */
  readonly former?: readonly NodeId[] | undefined
  /** The voter that should lead. */
  readonly leader?: NodeId | undefined
  /** The number of voters. Default: that of the cluster. */
  readonly copies?: number | undefined
  /** An operator has chosen the voters, so only a repair or a drain changes them. */
  readonly isPinned?: boolean | undefined
  /** Why the last move began. */
  readonly reason?: string | undefined
  /** The group is giving a part of its data to a new one, and does not move meanwhile. */
  readonly split?: SplitOrder | undefined
  /** The group that this one was split from. */
  readonly parent?: number | undefined
}

/** A split that is asked for. The other fields are for the child's placement, which otherwise equals the parent's. */
export interface SplitOrder extends Pick<Placement, 'copies' | 'isPinned' | 'reason'> {
  /** The number for the child. If it is taken, the child gets the next free one. */
  readonly child: number
  /** What the child gets, as JSON of the protocol. Default: about half. */
  readonly part?: unknown
  /** The voters to which the child moves after the split. */
  readonly voters?: readonly NodeId[] | undefined
}

/** A split that has begun, and will happen. The voters are those of the parent, and the first ones of the child. */
export interface PendingSplit extends WantedVoters {
  readonly parent: number
  readonly child: number
  readonly part: unknown
}

/** The protocol's steps of a split. They run on the parent's leader, and may be repeated. */
export interface Splitter {
  /** Returns the part that the child gets, as a value for JSON. Error: `not-leader`. */
  choose(parent: number): unknown
  /** The part that this child has got, as the local replicas of both groups have it. Error: `not-leader`. */
  partOf(parent: number, child: number): unknown
  /** Resolves when this node has applied the split entry. Errors: those of `Group.propose`. */
  propose(split: PendingSplit): Promise<void>
  /** The changes of the protocol's own catalog entries. They must name the child, without first voters. */
  changesFor(split: PendingSplit): readonly CatalogChange[]
}

/** A group, as the catalog entries of its protocol name it. */
export interface NamedGroup {
  readonly number: number
  /**
   * The voters at the group's creation. If empty, no replica begins with an empty state: each gets it from a parent or a leader.
   */
  readonly voters: readonly NodeId[]
  /** The member that should lead it until it is adopted. */
  readonly leader?: NodeId | undefined
}

/** The part of a group's definition that placement decides. */
export type ReplicaShape = Required<
  Pick<
    GroupDefinition<unknown>,
    'group' | 'voters' | 'placement' | 'isOnAllMembers' | 'preferredLeader' | 'childrenChanged' | 'failed'
  >
>

/** A protocol with groups. */
export interface GroupKind {
  readonly role: GroupRole
  /** Returns all groups of the protocol, also those that this node does not hold. */
  groups(): readonly NamedGroup[]
  /** Starts a replica. After an error, one of `startGroup`, the host tries again later. */
  start(shape: ReplicaShape): Promise<LocalReplica>
  /** The replica was dropped, perhaps without running since the start of this node. Forgets it and deletes its files. */
  dropped(number: number): Promise<void>
  /** The groups with files on this node. A crash during a split can leave files of a child that has no log and no snapshot. */
  withFiles?(): Promise<readonly number[]>
  /** How the protocol splits a group. Undefined if its groups do not split. */
  readonly splitter?: Splitter
}

/** A running replica on this node. */
export interface LocalReplica {
  readonly group: Group<unknown>
  /** Returns the size and load of the replica. Called about once a second. */
  measure(): ReplicaMeasures
  /** The groups that were split from this one, as its state has them. */
  children?(): Iterable<number>
}

export interface ReplicaMeasures {
  /** The bytes that a move would copy. */
  readonly bytes: number
  /** Writes since this replica started. */
  readonly operations: number
  /** The number of parts that a split can separate, such as partitions or slots. */
  readonly units: number
  /** Its share of work that only leaders do and that no other measure shows, such as coordinating consumers. Default: 0. */
  readonly dutyPercent?: number
}

/** A group, as far as this node knows it. */
export interface GroupLocation {
  /** The leader, or `noNode` if none is known. A leader that has died stays until the next one is known. */
  readonly leader: NodeId
  readonly term: number
  readonly voters: readonly NodeId[]
  readonly learners: readonly NodeId[]
  /** The voters that have not kept up with the leader for some seconds. */
  readonly lagging: readonly NodeId[]
}
