// Generated from messages.txt by tools/generate-kafka-codec.ts. Do not edit.
import {
  type ConsumerGroupAssignment,
  type DescribedAssignment,
  readConsumerGroupAssignment,
  readDescribedAssignment,
  writeConsumerGroupAssignment,
  writeDescribedAssignment,
} from './common.ts'
import type { KafkaReader } from './reader.ts'
import type { KafkaWriter } from './writer.ts'

export interface ShareGroupHeartbeatRequest {
  readonly groupId: string
  readonly memberId: string
  readonly memberEpoch: number
  readonly rackId: string | undefined
  readonly subscribedTopicNames: readonly string[] | undefined
}

export function readShareGroupHeartbeatRequest(
  reader: KafkaReader,
  _version: number,
): ShareGroupHeartbeatRequest {
  reader.begin('ShareGroupHeartbeatRequest', true)
  const groupId = reader.string('groupId')
  const memberId = reader.string('memberId')
  const memberEpoch = reader.int32('memberEpoch')
  const rackId = reader.nullableString('rackId')
  const subscribedTopicNames = reader.nullableArray('subscribedTopicNames', (from) =>
    from.string('subscribedTopicNames'),
  )
  reader.skipTags()
  return { groupId, memberId, memberEpoch, rackId, subscribedTopicNames }
}

export function writeShareGroupHeartbeatRequest(
  writer: KafkaWriter,
  message: ShareGroupHeartbeatRequest,
  _version: number,
): void {
  writer.isFlexible = true
  writer.string(message.groupId)
  writer.string(message.memberId)
  writer.int32(message.memberEpoch)
  writer.nullableString(message.rackId)
  writer.array(message.subscribedTopicNames, (to, element) => to.string(element))
  writer.noTags()
}

export interface ShareGroupHeartbeatResponse {
  readonly throttleTimeMs: number
  readonly errorCode: number
  readonly errorMessage: string | undefined
  readonly memberId: string | undefined
  readonly memberEpoch: number
  readonly heartbeatIntervalMs: number
  readonly assignment: ConsumerGroupAssignment | undefined
}

export function readShareGroupHeartbeatResponse(
  reader: KafkaReader,
  _version: number,
): ShareGroupHeartbeatResponse {
  reader.begin('ShareGroupHeartbeatResponse', true)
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

export function writeShareGroupHeartbeatResponse(
  writer: KafkaWriter,
  message: ShareGroupHeartbeatResponse,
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

export interface ShareGroupDescribeRequest {
  readonly groupIds: readonly string[]
  readonly includeAuthorizedOperations: boolean
}

export function readShareGroupDescribeRequest(
  reader: KafkaReader,
  _version: number,
): ShareGroupDescribeRequest {
  reader.begin('ShareGroupDescribeRequest', true)
  const groupIds = reader.array('groupIds', (from) => from.string('groupIds'))
  const includeAuthorizedOperations = reader.bool('includeAuthorizedOperations')
  reader.skipTags()
  return { groupIds, includeAuthorizedOperations }
}

export function writeShareGroupDescribeRequest(
  writer: KafkaWriter,
  message: ShareGroupDescribeRequest,
  _version: number,
): void {
  writer.isFlexible = true
  writer.array(message.groupIds, (to, element) => to.string(element))
  writer.bool(message.includeAuthorizedOperations)
  writer.noTags()
}

export interface ShareGroupDescribeResponse {
  readonly throttleTimeMs: number
  readonly groups: readonly ShareGroupDescribeResponseGroup[]
}

export function readShareGroupDescribeResponse(
  reader: KafkaReader,
  _version: number,
): ShareGroupDescribeResponse {
  reader.begin('ShareGroupDescribeResponse', true)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const groups = reader.array('groups', readShareGroupDescribeResponseGroup)
  reader.skipTags()
  return { throttleTimeMs, groups }
}

export function writeShareGroupDescribeResponse(
  writer: KafkaWriter,
  message: ShareGroupDescribeResponse,
  _version: number,
): void {
  writer.isFlexible = true
  writer.int32(message.throttleTimeMs)
  writer.array(message.groups, writeShareGroupDescribeResponseGroup)
  writer.noTags()
}

export interface ShareGroupDescribeResponseGroup {
  readonly errorCode: number
  readonly errorMessage: string | undefined
  readonly groupId: string
  readonly groupState: string
  readonly groupEpoch: number
  readonly assignmentEpoch: number
  readonly assignorName: string
  readonly members: readonly ShareGroupDescribeResponseMember[]
  readonly authorizedOperations: number
}

function readShareGroupDescribeResponseGroup(reader: KafkaReader): ShareGroupDescribeResponseGroup {
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  const groupId = reader.string('groupId')
  const groupState = reader.string('groupState')
  const groupEpoch = reader.int32('groupEpoch')
  const assignmentEpoch = reader.int32('assignmentEpoch')
  const assignorName = reader.string('assignorName')
  const members = reader.array('members', readShareGroupDescribeResponseMember)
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

function writeShareGroupDescribeResponseGroup(
  writer: KafkaWriter,
  message: ShareGroupDescribeResponseGroup,
): void {
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writer.string(message.groupId)
  writer.string(message.groupState)
  writer.int32(message.groupEpoch)
  writer.int32(message.assignmentEpoch)
  writer.string(message.assignorName)
  writer.array(message.members, writeShareGroupDescribeResponseMember)
  writer.int32(message.authorizedOperations)
  writer.noTags()
}

export interface ShareGroupDescribeResponseMember {
  readonly memberId: string
  readonly rackId: string | undefined
  readonly memberEpoch: number
  readonly clientId: string
  readonly clientHost: string
  readonly subscribedTopicNames: readonly string[]
  readonly assignment: DescribedAssignment
}

function readShareGroupDescribeResponseMember(reader: KafkaReader): ShareGroupDescribeResponseMember {
  const memberId = reader.string('memberId')
  const rackId = reader.nullableString('rackId')
  const memberEpoch = reader.int32('memberEpoch')
  const clientId = reader.string('clientId')
  const clientHost = reader.string('clientHost')
  const subscribedTopicNames = reader.array('subscribedTopicNames', (from) =>
    from.string('subscribedTopicNames'),
  )
  const assignment = readDescribedAssignment(reader)
  reader.skipTags()
  return { memberId, rackId, memberEpoch, clientId, clientHost, subscribedTopicNames, assignment }
}

function writeShareGroupDescribeResponseMember(
  writer: KafkaWriter,
  message: ShareGroupDescribeResponseMember,
): void {
  writer.string(message.memberId)
  writer.nullableString(message.rackId)
  writer.int32(message.memberEpoch)
  writer.string(message.clientId)
  writer.string(message.clientHost)
  writer.array(message.subscribedTopicNames, (to, element) => to.string(element))
  writeDescribedAssignment(writer, message.assignment)
  writer.noTags()
}
