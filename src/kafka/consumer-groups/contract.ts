/**
 * Requests and responses of the classic group protocol. Fields have the names and meanings of Kafka's messages JoinGroup,
 * SyncGroup, Heartbeat, LeaveGroup, ListGroups and DescribeGroups. Times are in milliseconds.
 */

/**
 * The states of a group, as ListGroups and DescribeGroups name them. For DescribeGroups, a group that does not exist is `Dead`.
 */
export type GroupState = 'Empty' | 'PreparingRebalance' | 'CompletingRebalance' | 'Stable'

export interface GroupProtocol {
  readonly name: string
  /** The member's metadata for the leader, such as its topics. Opaque to the server. */
  readonly metadata: Uint8Array
}

export interface JoinRequest {
  /** Version of the message. From 4 on, a new member first gets its id. From 9 on, `skipAssignment` is understood. */
  readonly version: number
  readonly groupId: string
  /** Empty for a new member. */
  readonly memberId: string
  readonly groupInstanceId: string | undefined
  readonly clientId: string
  readonly clientHost: string
  readonly sessionTimeoutMs: number
  /** If it is negative (version 0 has no such field), the session timeout applies. */
  readonly rebalanceTimeoutMs: number
  readonly protocolType: string
  /** The protocols that the member supports, the preferred one first. */
  readonly protocols: readonly GroupProtocol[]
  readonly reason: string | undefined
}

export interface JoinResult {
  readonly errorCode: number
  /** -1 with an error. */
  readonly generationId: number
  readonly protocolType: string | undefined
  readonly protocolName: string
  readonly leader: string
  readonly skipAssignment: boolean
  readonly memberId: string
  /** The members of the generation. Only the leader gets them. */
  readonly members: readonly JoinedMember[]
}

export interface JoinedMember {
  readonly memberId: string
  readonly groupInstanceId: string | undefined
  readonly metadata: Uint8Array
}

/** The member that sends a request, and the generation that it belongs to. */
export interface MemberRequest {
  readonly groupId: string
  readonly generationId: number
  readonly memberId: string
  readonly groupInstanceId: string | undefined
}

export interface SyncRequest extends MemberRequest {
  /** Undefined before version 5. */
  readonly protocolType: string | undefined
  readonly protocolName: string | undefined
  /** Only the leader sends them. */
  readonly assignments: readonly { readonly memberId: string; readonly assignment: Uint8Array }[]
}

export interface SyncResult {
  readonly errorCode: number
  readonly protocolType: string | undefined
  readonly protocolName: string | undefined
  readonly assignment: Uint8Array
}

export interface LeaveRequest {
  readonly groupId: string
  /** The members that leave; before version 3 exactly one. An administrator removes a static member with an empty `memberId`. */
  readonly members: readonly {
    readonly memberId: string
    readonly groupInstanceId: string | undefined
    readonly reason: string | undefined
  }[]
}

export interface LeaveResult {
  /** The error of the whole request. Before version 3, the client gets the code of its only member instead, if this one is 0. */
  readonly errorCode: number
  readonly members: readonly {
    readonly memberId: string
    readonly groupInstanceId: string | undefined
    readonly errorCode: number
  }[]
}

export interface ListedGroup {
  readonly groupId: string
  readonly protocolType: string
  readonly groupState: GroupState
}

export interface DescribedGroup extends ListedGroup {
  /** The protocol of the generation, while the group is stable. */
  readonly protocolData: string
  readonly members: readonly {
    readonly memberId: string
    readonly groupInstanceId: string | undefined
    readonly clientId: string
    readonly clientHost: string
    /** Empty unless the group is stable. */
    readonly memberMetadata: Uint8Array
    readonly memberAssignment: Uint8Array
  }[]
}

/** One rebalance: why it happened, and how it ended. */
export interface RebalanceEvent {
  readonly groupId: string
  /** The generation that it created. */
  readonly generationId: number
  /**
   * - `stable`: every member has its assignment.
   * - `empty`: no member is left.
   * - `interrupted`: the next rebalance began before the assignments were distributed.
   */
  readonly outcome: 'stable' | 'empty' | 'interrupted'
  /** A text for people: first what started the rebalance, then what else happened before its end. */
  readonly cause: string
  /** The member that started it, and its host. */
  readonly memberId: string
  readonly clientHost: string
  readonly durationMs: number
  readonly memberCount: number
}

export interface GroupLimits {
  readonly sessionTimeoutMsMin: number
  readonly sessionTimeoutMsMax: number
  /**
   * How long the first rebalance of an empty group waits for more members after each one that joined. It only saves
   * rebalances: a member that comes later causes another one.
   */
  readonly initialDelayMs: number
  readonly groupsMax: number
  readonly membersPerGroupMax: number
  /** The limit for the names, metadata and assignments of one group. Its saved state is about as large. */
  readonly bytesPerGroupMax: number
  /** The same limit for all groups together. */
  readonly bytesMax: number
}

/**
 * Session timeouts are limited as in Kafka, and the defaults of all known clients are within these limits. Kafka waits 3 s
 * for more members. Here it is 100 ms: consumers of one program join within a few milliseconds, and a longer delay would
 * only postpone the first message. Programs that start seconds apart cause more than one rebalance in both cases.
 */
export const defaultGroupLimits: GroupLimits = {
  sessionTimeoutMsMin: 6000,
  sessionTimeoutMsMax: 1_800_000,
  initialDelayMs: 100,
  groupsMax: 10_000,
  membersPerGroupMax: 1000,
  bytesPerGroupMax: 4 * 1024 * 1024,
  bytesMax: 256 * 1024 * 1024,
}
