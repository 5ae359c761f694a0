/**
 * Requests and responses of the newer group protocol (KIP-848), in which the server assigns the partitions. Fields have the names
 * and meanings of Kafka's messages ConsumerGroupHeartbeat and ConsumerGroupDescribe. Topic ids are 32 hexadecimal digits.
 */

/** Topic id, "-", partition number. */
export type PartitionName = string

export interface TopicPartitions {
  readonly topicId: string
  readonly partitions: readonly number[]
}

/** The topics of the cluster, by name. */
export type TopicTable = ReadonlyMap<string, { readonly id: string; readonly partitionCount: number }>

/** In all heartbeats but the first, undefined (and -1 for the timeout) means unchanged. */
export interface EpochHeartbeatRequest {
  readonly version: number
  readonly groupId: string
  /** Chosen by the client; in version 0 also by the server. */
  readonly memberId: string
  /** 0: joins. -1: leaves. -2: a static member leaves for a short time. */
  readonly memberEpoch: number
  readonly instanceId: string | undefined
  readonly rackId: string | undefined
  readonly rebalanceTimeoutMs: number
  readonly subscribedTopicNames: readonly string[] | undefined
  readonly subscribedTopicRegex: string | undefined
  readonly serverAssignor: string | undefined
  /** The partitions that the member owns now. */
  readonly topicPartitions: readonly TopicPartitions[] | undefined
  readonly clientId: string
  readonly clientHost: string
}

export interface EpochHeartbeatResult {
  readonly errorCode: number
  readonly errorMessage: string | undefined
  readonly memberId: string | undefined
  readonly memberEpoch: number
  readonly heartbeatIntervalMs: number
  /** The partitions that the member may have; it revokes all others. Undefined: unchanged. */
  readonly assignment: { readonly topicPartitions: readonly TopicPartitions[] } | undefined
}

/**
 * - `Assigning` does not occur, because the target is computed at once.
 * - `Reconciling`: some members have not reached their targets yet.
 */
export type EpochGroupState = 'Empty' | 'Reconciling' | 'Stable'

export interface DescribedEpochGroup {
  readonly groupId: string
  readonly groupState: EpochGroupState
  readonly groupEpoch: number
  readonly assignmentEpoch: number
  readonly assignorName: string
  readonly members: readonly {
    readonly memberId: string
    readonly instanceId: string | undefined
    readonly rackId: string | undefined
    readonly memberEpoch: number
    readonly clientId: string
    readonly clientHost: string
    readonly subscribedTopicNames: readonly string[]
    readonly subscribedTopicRegex: string
    readonly assignment: readonly TopicPartitions[]
    readonly targetAssignment: readonly TopicPartitions[]
  }[]
}

/** As in Kafka's message ShareGroupHeartbeat. In all heartbeats but the first, undefined means unchanged. */
export interface ShareHeartbeatRequest {
  readonly groupId: string
  /** Chosen by the client. */
  readonly memberId: string
  /** 0: joins. -1: leaves. */
  readonly memberEpoch: number
  readonly rackId: string | undefined
  readonly subscribedTopicNames: readonly string[] | undefined
  readonly clientId: string
  readonly clientHost: string
}

export interface DescribedShareGroup {
  readonly groupId: string
  readonly groupState: 'Empty' | 'Stable'
  readonly groupEpoch: number
  readonly assignmentEpoch: number
  readonly assignorName: string
  readonly members: readonly {
    readonly memberId: string
    readonly rackId: string | undefined
    readonly memberEpoch: number
    readonly clientId: string
    readonly clientHost: string
    readonly subscribedTopicNames: readonly string[]
    readonly assignment: readonly TopicPartitions[]
  }[]
}

export interface EpochGroupLimits {
  readonly sessionTimeoutMs: number
  /** The interval grows by 1 ms for each member of any group, so the coordinator gets about one heartbeat in a millisecond. */
  readonly heartbeatIntervalMsMin: number
  readonly heartbeatIntervalMsMax: number
  readonly groupsMax: number
  readonly membersPerGroupMax: number
  /** The limit for the names and subscriptions of one group. */
  readonly bytesPerGroupMax: number
  /** The same limit for all groups together. */
  readonly bytesMax: number
}

/** The settings of one group. Undefined: the limits of all groups apply. */
export interface EpochGroupSettings {
  readonly sessionTimeoutMs: number | undefined
  readonly heartbeatIntervalMs: number | undefined
}

/**
 * Kafka has the same session timeout, and always 5 s between heartbeats. With a shorter interval, members learn sooner of their
 * partitions.
 */
export const defaultEpochGroupLimits: EpochGroupLimits = {
  sessionTimeoutMs: 45_000,
  heartbeatIntervalMsMin: 1000,
  heartbeatIntervalMsMax: 5000,
  groupsMax: 10_000,
  membersPerGroupMax: 1000,
  bytesPerGroupMax: 4 * 1024 * 1024,
  bytesMax: 256 * 1024 * 1024,
}
