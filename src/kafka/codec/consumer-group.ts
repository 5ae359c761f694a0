// Generated from messages.txt by tools/generate-kafka-codec.ts. Do not edit.
import {
  type ConsumerGroupAssignment,
  type DescribedAssignment,
  readConsumerGroupAssignment,
  readDescribedAssignment,
  readTopicIdPartitions,
  type TopicIdPartitions,
  writeConsumerGroupAssignment,
  writeDescribedAssignment,
  writeTopicIdPartitions,
} from './common.ts'
import type { KafkaReader } from './reader.ts'
import { type KafkaWriter, refuse } from './writer.ts'

export interface ConsumerGroupHeartbeatRequest {
  readonly groupId: string
  readonly memberId: string
  readonly memberEpoch: number
  readonly instanceId: string | undefined
  readonly rackId: string | undefined
  readonly rebalanceTimeoutMs: number
  readonly subscribedTopicNames: readonly string[] | undefined
  readonly subscribedTopicRegex: string | undefined // from version 1
  readonly serverAssignor: string | undefined
  readonly topicPartitions: readonly TopicIdPartitions[] | undefined
}

export function readConsumerGroupHeartbeatRequest(
  reader: KafkaReader,
  version: number,
): ConsumerGroupHeartbeatRequest {
  reader.begin('ConsumerGroupHeartbeatRequest', true)
  const groupId = reader.string('groupId')
  const memberId = reader.string('memberId')
  const memberEpoch = reader.int32('memberEpoch')
  const instanceId = reader.nullableString('instanceId')
  const rackId = reader.nullableString('rackId')
  const rebalanceTimeoutMs = reader.int32('rebalanceTimeoutMs')
  const subscribedTopicNames = reader.nullableArray('subscribedTopicNames', (from) =>
    from.string('subscribedTopicNames'),
  )
  const subscribedTopicRegex: string | undefined =
    version >= 1 ? reader.nullableString('subscribedTopicRegex') : undefined
  const serverAssignor = reader.nullableString('serverAssignor')
  const topicPartitions = reader.nullableArray('topicPartitions', readTopicIdPartitions)
  reader.skipTags()
  return {
    groupId,
    memberId,
    memberEpoch,
    instanceId,
    rackId,
    rebalanceTimeoutMs,
    subscribedTopicNames,
    subscribedTopicRegex,
    serverAssignor,
    topicPartitions,
  }
}

export function writeConsumerGroupHeartbeatRequest(
  writer: KafkaWriter,
  message: ConsumerGroupHeartbeatRequest,
  version: number,
): void {
  writer.isFlexible = true
  writer.string(message.groupId)
  writer.string(message.memberId)
  writer.int32(message.memberEpoch)
  writer.nullableString(message.instanceId)
  writer.nullableString(message.rackId)
  writer.int32(message.rebalanceTimeoutMs)
  writer.array(message.subscribedTopicNames, (to, element) => to.string(element))
  if (version >= 1) {
    writer.nullableString(message.subscribedTopicRegex)
  } else if (message.subscribedTopicRegex !== undefined)
    refuse('ConsumerGroupHeartbeatRequest.subscribedTopicRegex', version)
  writer.nullableString(message.serverAssignor)
  writer.array(message.topicPartitions, writeTopicIdPartitions)
  writer.noTags()
}

export interface ConsumerGroupHeartbeatResponse {
  readonly throttleTimeMs: number
  readonly errorCode: number
  readonly errorMessage: string | undefined
  readonly memberId: string | undefined
  readonly memberEpoch: number
  readonly heartbeatIntervalMs: number
  readonly assignment: ConsumerGroupAssignment | undefined
}

export function readConsumerGroupHeartbeatResponse(
  reader: KafkaReader,
  _version: number,
): ConsumerGroupHeartbeatResponse {
  reader.begin('ConsumerGroupHeartbeatResponse', true)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  const memberId = reader.nullableString('memberId')
  const memberEpoch = reader.int32('memberEpoch')
  const heartbeatIntervalMs = reader.int32('heartbeatIntervalMs')
  const assignment = reader.isPresent('assignment') ? readConsumerGroupAssignment(reader) : undefined
  reader.skipTags()
  return { throttleTimeMs, errorCode, errorMessage, memberId, memberEpoch, heartbeatIntervalMs, assignment }
}

export function writeConsumerGroupHeartbeatResponse(
  writer: KafkaWriter,
  message: ConsumerGroupHeartbeatResponse,
  _version: number,
): void {
  writer.isFlexible = true
  writer.int32(message.throttleTimeMs)
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writer.nullableString(message.memberId)
  writer.int32(message.memberEpoch)
  writer.int32(message.heartbeatIntervalMs)
  writer.int8(message.assignment === undefined ? -1 : 1)
  if (message.assignment !== undefined) writeConsumerGroupAssignment(writer, message.assignment)
  writer.noTags()
}

export interface ConsumerGroupDescribeRequest {
  readonly groupIds: readonly string[]
  readonly includeAuthorizedOperations: boolean
}

export function readConsumerGroupDescribeRequest(
  reader: KafkaReader,
  _version: number,
): ConsumerGroupDescribeRequest {
  reader.begin('ConsumerGroupDescribeRequest', true)
  const groupIds = reader.array('groupIds', (from) => from.string('groupIds'))
  const includeAuthorizedOperations = reader.bool('includeAuthorizedOperations')
  reader.skipTags()
  return { groupIds, includeAuthorizedOperations }
}

export function writeConsumerGroupDescribeRequest(
  writer: KafkaWriter,
  message: ConsumerGroupDescribeRequest,
  _version: number,
): void {
  writer.isFlexible = true
  writer.array(message.groupIds, (to, element) => to.string(element))
  writer.bool(message.includeAuthorizedOperations)
  writer.noTags()
}

export interface ConsumerGroupDescribeResponse {
  readonly throttleTimeMs: number
  readonly groups: readonly ConsumerGroupDescribeResponseGroup[]
}

export function readConsumerGroupDescribeResponse(
  reader: KafkaReader,
  version: number,
): ConsumerGroupDescribeResponse {
  reader.begin('ConsumerGroupDescribeResponse', true)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const groups = reader.array('groups', readConsumerGroupDescribeResponseGroup, version)
  reader.skipTags()
  return { throttleTimeMs, groups }
}

export function writeConsumerGroupDescribeResponse(
  writer: KafkaWriter,
  message: ConsumerGroupDescribeResponse,
  version: number,
): void {
  writer.isFlexible = true
  writer.int32(message.throttleTimeMs)
  writer.array(message.groups, writeConsumerGroupDescribeResponseGroup, version)
  writer.noTags()
}

export interface ConsumerGroupDescribeResponseGroup {
  readonly errorCode: number
  readonly errorMessage: string | undefined
  readonly groupId: string
  readonly groupState: string
  readonly groupEpoch: number
  readonly assignmentEpoch: number
  readonly assignorName: string
  readonly members: readonly ConsumerGroupDescribeResponseMember[]
  readonly authorizedOperations: number
}

function readConsumerGroupDescribeResponseGroup(
  reader: KafkaReader,
  version: number,
): ConsumerGroupDescribeResponseGroup {
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  const groupId = reader.string('groupId')
  const groupState = reader.string('groupState')
  const groupEpoch = reader.int32('groupEpoch')
  const assignmentEpoch = reader.int32('assignmentEpoch')
  const assignorName = reader.string('assignorName')
  const members = reader.array('members', readConsumerGroupDescribeResponseMember, version)
  const authorizedOperations = reader.int32('authorizedOperations')
  reader.skipTags()
  return {
    errorCode,
    errorMessage,
    groupId,
    groupState,
    groupEpoch,
    assignmentEpoch,
    assignorName,
    members,
    authorizedOperations,
  }
}

function writeConsumerGroupDescribeResponseGroup(
  writer: KafkaWriter,
  message: ConsumerGroupDescribeResponseGroup,
  version: number,
): void {
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writer.string(message.groupId)
  writer.string(message.groupState)
  writer.int32(message.groupEpoch)
  writer.int32(message.assignmentEpoch)
  writer.string(message.assignorName)
  writer.array(message.members, writeConsumerGroupDescribeResponseMember, version)
  writer.int32(message.authorizedOperations)
  writer.noTags()
}

export interface ConsumerGroupDescribeResponseMember {
  readonly memberId: string
  readonly instanceId: string | undefined
  readonly rackId: string | undefined
  readonly memberEpoch: number
  readonly clientId: string
  readonly clientHost: string
  readonly subscribedTopicNames: readonly string[]
  readonly subscribedTopicRegex: string | undefined
  readonly assignment: DescribedAssignment
  readonly targetAssignment: DescribedAssignment
  readonly memberType: number // from version 1
}

function readConsumerGroupDescribeResponseMember(
  reader: KafkaReader,
  version: number,
): ConsumerGroupDescribeResponseMember {
  const memberId = reader.string('memberId')
  const instanceId = reader.nullableString('instanceId')
  const rackId = reader.nullableString('rackId')
  const memberEpoch = reader.int32('memberEpoch')
  const clientId = reader.string('clientId')
  const clientHost = reader.string('clientHost')
  const subscribedTopicNames = reader.array('subscribedTopicNames', (from) =>
    from.string('subscribedTopicNames'),
  )
  const subscribedTopicRegex = reader.nullableString('subscribedTopicRegex')
  const assignment = readDescribedAssignment(reader)
  const targetAssignment = readDescribedAssignment(reader)
  const memberType = version >= 1 ? reader.int8('memberType') : -1
  reader.skipTags()
  return {
    memberId,
    instanceId,
    rackId,
    memberEpoch,
    clientId,
    clientHost,
    subscribedTopicNames,
    subscribedTopicRegex,
    assignment,
    targetAssignment,
    memberType,
  }
}

function writeConsumerGroupDescribeResponseMember(
  writer: KafkaWriter,
  message: ConsumerGroupDescribeResponseMember,
  version: number,
): void {
  writer.string(message.memberId)
  writer.nullableString(message.instanceId)
  writer.nullableString(message.rackId)
  writer.int32(message.memberEpoch)
  writer.string(message.clientId)
  writer.string(message.clientHost)
  writer.array(message.subscribedTopicNames, (to, element) => to.string(element))
  writer.nullableString(message.subscribedTopicRegex)
  writeDescribedAssignment(writer, message.assignment)
  writeDescribedAssignment(writer, message.targetAssignment)
  if (version >= 1) {
    writer.int8(message.memberType)
  }
  writer.noTags()
}
