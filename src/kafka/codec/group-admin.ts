// Generated from messages.txt by tools/generate-kafka-codec.ts. Do not edit.
import type { KafkaReader } from './reader.ts'
import { type KafkaWriter, refuse } from './writer.ts'

export interface DescribeGroupsRequest {
  readonly groups: readonly string[]
  readonly includeAuthorizedOperations: boolean // from version 3
}

export function readDescribeGroupsRequest(reader: KafkaReader, version: number): DescribeGroupsRequest {
  reader.begin('DescribeGroupsRequest', version >= 5)
  const groups = reader.array('groups', (from) => from.string('groups'))
  const includeAuthorizedOperations = version >= 3 ? reader.bool('includeAuthorizedOperations') : false
  reader.skipTags()
  return { groups, includeAuthorizedOperations }
}

export function writeDescribeGroupsRequest(
  writer: KafkaWriter,
  message: DescribeGroupsRequest,
  version: number,
): void {
  writer.isFlexible = version >= 5
  writer.array(message.groups, (to, element) => to.string(element))
  if (version >= 3) {
    writer.bool(message.includeAuthorizedOperations)
  } else if (message.includeAuthorizedOperations !== false)
    refuse('DescribeGroupsRequest.includeAuthorizedOperations', version)
  writer.noTags()
}

export interface DescribeGroupsResponse {
  readonly throttleTimeMs: number // from version 1
  readonly groups: readonly DescribeGroupsResponseGroup[]
}

export function readDescribeGroupsResponse(reader: KafkaReader, version: number): DescribeGroupsResponse {
  reader.begin('DescribeGroupsResponse', version >= 5)
  const throttleTimeMs = version >= 1 ? reader.int32('throttleTimeMs') : 0
  const groups = reader.array('groups', readDescribeGroupsResponseGroup, version)
  reader.skipTags()
  return { throttleTimeMs, groups }
}

export function writeDescribeGroupsResponse(
  writer: KafkaWriter,
  message: DescribeGroupsResponse,
  version: number,
): void {
  writer.isFlexible = version >= 5
  if (version >= 1) {
    writer.int32(message.throttleTimeMs)
  }
  writer.array(message.groups, writeDescribeGroupsResponseGroup, version)
  writer.noTags()
}

export interface DescribeGroupsResponseGroup {
  readonly errorCode: number
  readonly errorMessage: string | undefined // from version 6
  readonly groupId: string
  readonly groupState: string
  readonly protocolType: string
  readonly protocolData: string
  readonly members: readonly DescribeGroupsResponseMember[]
  readonly authorizedOperations: number // from version 3
}

function readDescribeGroupsResponseGroup(reader: KafkaReader, version: number): DescribeGroupsResponseGroup {
  const errorCode = reader.int16('errorCode')
  const errorMessage: string | undefined = version >= 6 ? reader.nullableString('errorMessage') : undefined
  const groupId = reader.string('groupId')
  const groupState = reader.string('groupState')
  const protocolType = reader.string('protocolType')
  const protocolData = reader.string('protocolData')
  const members = reader.array('members', readDescribeGroupsResponseMember, version)
  const authorizedOperations = version >= 3 ? reader.int32('authorizedOperations') : -2147483648
  reader.skipTags()
  return {
    errorCode,
    errorMessage,
    groupId,
    groupState,
    protocolType,
    protocolData,
    members,
    authorizedOperations,
  }
}

function writeDescribeGroupsResponseGroup(
  writer: KafkaWriter,
  message: DescribeGroupsResponseGroup,
  version: number,
): void {
  writer.int16(message.errorCode)
  if (version >= 6) {
    writer.nullableString(message.errorMessage)
  }
  writer.string(message.groupId)
  writer.string(message.groupState)
  writer.string(message.protocolType)
  writer.string(message.protocolData)
  writer.array(message.members, writeDescribeGroupsResponseMember, version)
  if (version >= 3) {
    writer.int32(message.authorizedOperations)
  }
  writer.noTags()
}

export interface DescribeGroupsResponseMember {
  readonly memberId: string
  readonly groupInstanceId: string | undefined // from version 4
  readonly clientId: string
  readonly clientHost: string
  readonly memberMetadata: Uint8Array
  readonly memberAssignment: Uint8Array
}

function readDescribeGroupsResponseMember(
  reader: KafkaReader,
  version: number,
): DescribeGroupsResponseMember {
  const memberId = reader.string('memberId')
  const groupInstanceId: string | undefined =
    version >= 4 ? reader.nullableString('groupInstanceId') : undefined
  const clientId = reader.string('clientId')
  const clientHost = reader.string('clientHost')
  const memberMetadata = reader.bytes('memberMetadata')
  const memberAssignment = reader.bytes('memberAssignment')
  reader.skipTags()
  return { memberId, groupInstanceId, clientId, clientHost, memberMetadata, memberAssignment }
}

function writeDescribeGroupsResponseMember(
  writer: KafkaWriter,
  message: DescribeGroupsResponseMember,
  version: number,
): void {
  writer.string(message.memberId)
  if (version >= 4) {
    writer.nullableString(message.groupInstanceId)
  }
  writer.string(message.clientId)
  writer.string(message.clientHost)
  writer.bytes(message.memberMetadata)
  writer.bytes(message.memberAssignment)
  writer.noTags()
}

export interface ListGroupsRequest {
  readonly statesFilter: readonly string[] // from version 4
  readonly typesFilter: readonly string[] // from version 5
}

export function readListGroupsRequest(reader: KafkaReader, version: number): ListGroupsRequest {
  reader.begin('ListGroupsRequest', version >= 3)
  const statesFilter = version >= 4 ? reader.array('statesFilter', (from) => from.string('statesFilter')) : []
  const typesFilter = version >= 5 ? reader.array('typesFilter', (from) => from.string('typesFilter')) : []
  reader.skipTags()
  return { statesFilter, typesFilter }
}

export function writeListGroupsRequest(
  writer: KafkaWriter,
  message: ListGroupsRequest,
  version: number,
): void {
  writer.isFlexible = version >= 3
  if (version >= 4) {
    writer.array(message.statesFilter, (to, element) => to.string(element))
  } else if (message.statesFilter.length !== 0) refuse('ListGroupsRequest.statesFilter', version)
  if (version >= 5) {
    writer.array(message.typesFilter, (to, element) => to.string(element))
  } else if (message.typesFilter.length !== 0) refuse('ListGroupsRequest.typesFilter', version)
  writer.noTags()
}

export interface ListGroupsResponse {
  readonly throttleTimeMs: number // from version 1
  readonly errorCode: number
  readonly groups: readonly ListGroupsResponseGroup[]
}

export function readListGroupsResponse(reader: KafkaReader, version: number): ListGroupsResponse {
  reader.begin('ListGroupsResponse', version >= 3)
  const throttleTimeMs = version >= 1 ? reader.int32('throttleTimeMs') : 0
  const errorCode = reader.int16('errorCode')
  const groups = reader.array('groups', readListGroupsResponseGroup, version)
  reader.skipTags()
  return { throttleTimeMs, errorCode, groups }
}

export function writeListGroupsResponse(
  writer: KafkaWriter,
  message: ListGroupsResponse,
  version: number,
): void {
  writer.isFlexible = version >= 3
  if (version >= 1) {
    writer.int32(message.throttleTimeMs)
  }
  writer.int16(message.errorCode)
  writer.array(message.groups, writeListGroupsResponseGroup, version)
  writer.noTags()
}

export interface ListGroupsResponseGroup {
  readonly groupId: string
  readonly protocolType: string
  readonly groupState: string // from version 4
  readonly groupType: string // from version 5
}

function readListGroupsResponseGroup(reader: KafkaReader, version: number): ListGroupsResponseGroup {
  const groupId = reader.string('groupId')
  const protocolType = reader.string('protocolType')
  const groupState = version >= 4 ? reader.string('groupState') : ''
  const groupType = version >= 5 ? reader.string('groupType') : ''
  reader.skipTags()
  return { groupId, protocolType, groupState, groupType }
}

function writeListGroupsResponseGroup(
  writer: KafkaWriter,
  message: ListGroupsResponseGroup,
  version: number,
): void {
  writer.string(message.groupId)
  writer.string(message.protocolType)
  if (version >= 4) {
    writer.string(message.groupState)
  }
  if (version >= 5) {
    writer.string(message.groupType)
  }
  writer.noTags()
}

export interface DeleteGroupsRequest {
  readonly groupsNames: readonly string[]
}

export function readDeleteGroupsRequest(reader: KafkaReader, version: number): DeleteGroupsRequest {
  reader.begin('DeleteGroupsRequest', version >= 2)
  const groupsNames = reader.array('groupsNames', (from) => from.string('groupsNames'))
  reader.skipTags()
  return { groupsNames }
}

export function writeDeleteGroupsRequest(
  writer: KafkaWriter,
  message: DeleteGroupsRequest,
  version: number,
): void {
  writer.isFlexible = version >= 2
  writer.array(message.groupsNames, (to, element) => to.string(element))
  writer.noTags()
}

export interface DeleteGroupsResponse {
  readonly throttleTimeMs: number
  readonly results: readonly DeleteGroupsResponseGroup[]
}

export function readDeleteGroupsResponse(reader: KafkaReader, version: number): DeleteGroupsResponse {
  reader.begin('DeleteGroupsResponse', version >= 2)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const results = reader.array('results', readDeleteGroupsResponseGroup)
  reader.skipTags()
  return { throttleTimeMs, results }
}

export function writeDeleteGroupsResponse(
  writer: KafkaWriter,
  message: DeleteGroupsResponse,
  version: number,
): void {
  writer.isFlexible = version >= 2
  writer.int32(message.throttleTimeMs)
  writer.array(message.results, writeDeleteGroupsResponseGroup)
  writer.noTags()
}

export interface DeleteGroupsResponseGroup {
  readonly groupId: string
  readonly errorCode: number
}

function readDeleteGroupsResponseGroup(reader: KafkaReader): DeleteGroupsResponseGroup {
  const groupId = reader.string('groupId')
  const errorCode = reader.int16('errorCode')
  reader.skipTags()
  return { groupId, errorCode }
}

function writeDeleteGroupsResponseGroup(writer: KafkaWriter, message: DeleteGroupsResponseGroup): void {
  writer.string(message.groupId)
  writer.int16(message.errorCode)
  writer.noTags()
}

export interface OffsetDeleteRequest {
  readonly groupId: string
  readonly topics: readonly OffsetDeleteRequestTopic[]
}

export function readOffsetDeleteRequest(reader: KafkaReader, _version: number): OffsetDeleteRequest {
  reader.begin('OffsetDeleteRequest', false)
  const groupId = reader.string('groupId')
  const topics = reader.array('topics', readOffsetDeleteRequestTopic)
  reader.skipTags()
  return { groupId, topics }
}

export function writeOffsetDeleteRequest(
  writer: KafkaWriter,
  message: OffsetDeleteRequest,
  _version: number,
): void {
  writer.isFlexible = false
  writer.string(message.groupId)
  writer.array(message.topics, writeOffsetDeleteRequestTopic)
  writer.noTags()
}

export interface OffsetDeleteRequestTopic {
  readonly name: string
  readonly partitions: readonly OffsetDeleteRequestPartition[]
}

function readOffsetDeleteRequestTopic(reader: KafkaReader): OffsetDeleteRequestTopic {
  const name = reader.string('name')
  const partitions = reader.array('partitions', readOffsetDeleteRequestPartition)
  reader.skipTags()
  return { name, partitions }
}

function writeOffsetDeleteRequestTopic(writer: KafkaWriter, message: OffsetDeleteRequestTopic): void {
  writer.string(message.name)
  writer.array(message.partitions, writeOffsetDeleteRequestPartition)
  writer.noTags()
}

export interface OffsetDeleteRequestPartition {
  readonly partitionIndex: number
}

function readOffsetDeleteRequestPartition(reader: KafkaReader): OffsetDeleteRequestPartition {
  const partitionIndex = reader.int32('partitionIndex')
  reader.skipTags()
  return { partitionIndex }
}

function writeOffsetDeleteRequestPartition(writer: KafkaWriter, message: OffsetDeleteRequestPartition): void {
  writer.int32(message.partitionIndex)
  writer.noTags()
}

export interface OffsetDeleteResponse {
  readonly errorCode: number
  readonly throttleTimeMs: number
  readonly topics: readonly OffsetDeleteResponseTopic[]
}

export function readOffsetDeleteResponse(reader: KafkaReader, _version: number): OffsetDeleteResponse {
  reader.begin('OffsetDeleteResponse', false)
  const errorCode = reader.int16('errorCode')
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const topics = reader.array('topics', readOffsetDeleteResponseTopic)
  reader.skipTags()
  return { errorCode, throttleTimeMs, topics }
}

export function writeOffsetDeleteResponse(
  writer: KafkaWriter,
  message: OffsetDeleteResponse,
  _version: number,
): void {
  writer.isFlexible = false
  writer.int16(message.errorCode)
  writer.int32(message.throttleTimeMs)
  writer.array(message.topics, writeOffsetDeleteResponseTopic)
  writer.noTags()
}

export interface OffsetDeleteResponseTopic {
  readonly name: string
  readonly partitions: readonly OffsetDeleteResponsePartition[]
}

function readOffsetDeleteResponseTopic(reader: KafkaReader): OffsetDeleteResponseTopic {
  const name = reader.string('name')
  const partitions = reader.array('partitions', readOffsetDeleteResponsePartition)
  reader.skipTags()
  return { name, partitions }
}

function writeOffsetDeleteResponseTopic(writer: KafkaWriter, message: OffsetDeleteResponseTopic): void {
  writer.string(message.name)
  writer.array(message.partitions, writeOffsetDeleteResponsePartition)
  writer.noTags()
}

export interface OffsetDeleteResponsePartition {
  readonly partitionIndex: number
  readonly errorCode: number
}

function readOffsetDeleteResponsePartition(reader: KafkaReader): OffsetDeleteResponsePartition {
  const partitionIndex = reader.int32('partitionIndex')
  const errorCode = reader.int16('errorCode')
  reader.skipTags()
  return { partitionIndex, errorCode }
}

function writeOffsetDeleteResponsePartition(
  writer: KafkaWriter,
  message: OffsetDeleteResponsePartition,
): void {
  writer.int32(message.partitionIndex)
  writer.int16(message.errorCode)
  writer.noTags()
}
