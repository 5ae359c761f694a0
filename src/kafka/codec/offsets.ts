// Generated from messages.txt by tools/generate-kafka-codec.ts. Do not edit.
import type { KafkaReader } from './reader.ts'
import { type KafkaWriter, refuse, required } from './writer.ts'

export interface OffsetCommitRequest {
  readonly groupId: string
  readonly generationIdOrMemberEpoch: number
  readonly memberId: string
  readonly groupInstanceId: string | undefined // from version 7
  readonly retentionTimeMs: number // versions 2 to 4
  readonly topics: readonly OffsetCommitRequestTopic[]
}

export function readOffsetCommitRequest(reader: KafkaReader, version: number): OffsetCommitRequest {
  reader.begin('OffsetCommitRequest', version >= 8)
  const groupId = reader.string('groupId')
  const generationIdOrMemberEpoch = reader.int32('generationIdOrMemberEpoch')
  const memberId = reader.string('memberId')
  const groupInstanceId: string | undefined =
    version >= 7 ? reader.nullableString('groupInstanceId') : undefined
  const retentionTimeMs = version <= 4 ? reader.int64('retentionTimeMs') : -1
  const topics = reader.array('topics', readOffsetCommitRequestTopic, version)
  reader.skipTags()
  return { groupId, generationIdOrMemberEpoch, memberId, groupInstanceId, retentionTimeMs, topics }
}

export function writeOffsetCommitRequest(
  writer: KafkaWriter,
  message: OffsetCommitRequest,
  version: number,
): void {
  writer.isFlexible = version >= 8
  writer.string(message.groupId)
  writer.int32(message.generationIdOrMemberEpoch)
  writer.string(message.memberId)
  if (version >= 7) {
    writer.nullableString(message.groupInstanceId)
  } else if (message.groupInstanceId !== undefined) refuse('OffsetCommitRequest.groupInstanceId', version)
  if (version <= 4) {
    writer.int64(message.retentionTimeMs)
  }
  writer.array(message.topics, writeOffsetCommitRequestTopic, version)
  writer.noTags()
}

export interface OffsetCommitRequestTopic {
  readonly name: string
  readonly partitions: readonly OffsetCommitRequestPartition[]
}

function readOffsetCommitRequestTopic(reader: KafkaReader, version: number): OffsetCommitRequestTopic {
  const name = reader.string('name')
  const partitions = reader.array('partitions', readOffsetCommitRequestPartition, version)
  reader.skipTags()
  return { name, partitions }
}

function writeOffsetCommitRequestTopic(
  writer: KafkaWriter,
  message: OffsetCommitRequestTopic,
  version: number,
): void {
  writer.string(message.name)
  writer.array(message.partitions, writeOffsetCommitRequestPartition, version)
  writer.noTags()
}

export interface OffsetCommitRequestPartition {
  readonly partitionIndex: number
  readonly committedOffset: number
  readonly committedLeaderEpoch: number // from version 6
  readonly committedMetadata: string | undefined
}

function readOffsetCommitRequestPartition(
  reader: KafkaReader,
  version: number,
): OffsetCommitRequestPartition {
  const partitionIndex = reader.int32('partitionIndex')
  const committedOffset = reader.int64('committedOffset')
  const committedLeaderEpoch = version >= 6 ? reader.int32('committedLeaderEpoch') : -1
  const committedMetadata = reader.nullableString('committedMetadata')
  reader.skipTags()
  return { partitionIndex, committedOffset, committedLeaderEpoch, committedMetadata }
}

function writeOffsetCommitRequestPartition(
  writer: KafkaWriter,
  message: OffsetCommitRequestPartition,
  version: number,
): void {
  writer.int32(message.partitionIndex)
  writer.int64(message.committedOffset)
  if (version >= 6) {
    writer.int32(message.committedLeaderEpoch)
  }
  writer.nullableString(message.committedMetadata)
  writer.noTags()
}

export interface OffsetCommitResponse {
  readonly throttleTimeMs: number // from version 3
  readonly topics: readonly OffsetCommitResponseTopic[]
}

export function readOffsetCommitResponse(reader: KafkaReader, version: number): OffsetCommitResponse {
  reader.begin('OffsetCommitResponse', version >= 8)
  const throttleTimeMs = version >= 3 ? reader.int32('throttleTimeMs') : 0
  const topics = reader.array('topics', readOffsetCommitResponseTopic)
  reader.skipTags()
  return { throttleTimeMs, topics }
}

export function writeOffsetCommitResponse(
  writer: KafkaWriter,
  message: OffsetCommitResponse,
  version: number,
): void {
  writer.isFlexible = version >= 8
  if (version >= 3) {
    writer.int32(message.throttleTimeMs)
  }
  writer.array(message.topics, writeOffsetCommitResponseTopic)
  writer.noTags()
}

export interface OffsetCommitResponseTopic {
  readonly name: string
  readonly partitions: readonly OffsetCommitResponsePartition[]
}

function readOffsetCommitResponseTopic(reader: KafkaReader): OffsetCommitResponseTopic {
  const name = reader.string('name')
  const partitions = reader.array('partitions', readOffsetCommitResponsePartition)
  reader.skipTags()
  return { name, partitions }
}

function writeOffsetCommitResponseTopic(writer: KafkaWriter, message: OffsetCommitResponseTopic): void {
  writer.string(message.name)
  writer.array(message.partitions, writeOffsetCommitResponsePartition)
  writer.noTags()
}

export interface OffsetCommitResponsePartition {
  readonly partitionIndex: number
  readonly errorCode: number
}

function readOffsetCommitResponsePartition(reader: KafkaReader): OffsetCommitResponsePartition {
  const partitionIndex = reader.int32('partitionIndex')
  const errorCode = reader.int16('errorCode')
  reader.skipTags()
  return { partitionIndex, errorCode }
}

function writeOffsetCommitResponsePartition(
  writer: KafkaWriter,
  message: OffsetCommitResponsePartition,
): void {
  writer.int32(message.partitionIndex)
  writer.int16(message.errorCode)
  writer.noTags()
}

export interface OffsetFetchRequest {
  readonly groupId: string // versions 1 to 7
  readonly topics: readonly OffsetFetchRequestTopic[] | undefined // versions 1 to 7
  readonly groups: readonly OffsetFetchRequestGroup[] // from version 8
  readonly requireStable: boolean // from version 7
}

export function readOffsetFetchRequest(reader: KafkaReader, version: number): OffsetFetchRequest {
  reader.begin('OffsetFetchRequest', version >= 6)
  const groupId = version <= 7 ? reader.string('groupId') : ''
  const topics: readonly OffsetFetchRequestTopic[] | undefined =
    version <= 7
      ? version >= 2
        ? reader.nullableArray('topics', readOffsetFetchRequestTopic)
        : reader.array('topics', readOffsetFetchRequestTopic)
      : undefined
  const groups = version >= 8 ? reader.array('groups', readOffsetFetchRequestGroup, version) : []
  const requireStable = version >= 7 ? reader.bool('requireStable') : false
  reader.skipTags()
  return { groupId, topics, groups, requireStable }
}

export function writeOffsetFetchRequest(
  writer: KafkaWriter,
  message: OffsetFetchRequest,
  version: number,
): void {
  writer.isFlexible = version >= 6
  if (version <= 7) {
    writer.string(message.groupId)
  } else if (message.groupId !== '') refuse('OffsetFetchRequest.groupId', version)
  if (version <= 7) {
    if (!(version >= 2)) required(message.topics, 'OffsetFetchRequest.topics')
    writer.array(message.topics, writeOffsetFetchRequestTopic)
  } else if (message.topics !== undefined && message.topics.length !== 0)
    refuse('OffsetFetchRequest.topics', version)
  if (version >= 8) {
    writer.array(message.groups, writeOffsetFetchRequestGroup, version)
  } else if (message.groups.length !== 0) refuse('OffsetFetchRequest.groups', version)
  if (version >= 7) {
    writer.bool(message.requireStable)
  } else if (message.requireStable !== false) refuse('OffsetFetchRequest.requireStable', version)
  writer.noTags()
}

export interface OffsetFetchRequestTopic {
  readonly name: string
  readonly partitionIndexes: readonly number[]
}

function readOffsetFetchRequestTopic(reader: KafkaReader): OffsetFetchRequestTopic {
  const name = reader.string('name')
  const partitionIndexes = reader.array('partitionIndexes', (from) => from.int32('partitionIndexes'))
  reader.skipTags()
  return { name, partitionIndexes }
}

function writeOffsetFetchRequestTopic(writer: KafkaWriter, message: OffsetFetchRequestTopic): void {
  writer.string(message.name)
  writer.array(message.partitionIndexes, (to, element) => to.int32(element))
  writer.noTags()
}

export interface OffsetFetchRequestGroup {
  readonly groupId: string
  readonly memberId: string | undefined // from version 9
  readonly memberEpoch: number // from version 9
  readonly topics: readonly OffsetFetchRequestTopic[] | undefined
}

function readOffsetFetchRequestGroup(reader: KafkaReader, version: number): OffsetFetchRequestGroup {
  const groupId = reader.string('groupId')
  const memberId: string | undefined = version >= 9 ? reader.nullableString('memberId') : undefined
  const memberEpoch = version >= 9 ? reader.int32('memberEpoch') : -1
  const topics = reader.nullableArray('topics', readOffsetFetchRequestTopic)
  reader.skipTags()
  return { groupId, memberId, memberEpoch, topics }
}

function writeOffsetFetchRequestGroup(
  writer: KafkaWriter,
  message: OffsetFetchRequestGroup,
  version: number,
): void {
  writer.string(message.groupId)
  if (version >= 9) {
    writer.nullableString(message.memberId)
    writer.int32(message.memberEpoch)
  }
  writer.array(message.topics, writeOffsetFetchRequestTopic)
  writer.noTags()
}

export interface OffsetFetchResponse {
  readonly throttleTimeMs: number // from version 3
  readonly topics: readonly OffsetFetchResponseTopic[] // versions 1 to 7
  readonly errorCode: number // versions 2 to 7
  readonly groups: readonly OffsetFetchResponseGroup[] // from version 8
}

export function readOffsetFetchResponse(reader: KafkaReader, version: number): OffsetFetchResponse {
  reader.begin('OffsetFetchResponse', version >= 6)
  const throttleTimeMs = version >= 3 ? reader.int32('throttleTimeMs') : 0
  const topics = version <= 7 ? reader.array('topics', readOffsetFetchResponseTopic, version) : []
  const errorCode = version >= 2 && version <= 7 ? reader.int16('errorCode') : 0
  const groups = version >= 8 ? reader.array('groups', readOffsetFetchResponseGroup, version) : []
  reader.skipTags()
  return { throttleTimeMs, topics, errorCode, groups }
}

export function writeOffsetFetchResponse(
  writer: KafkaWriter,
  message: OffsetFetchResponse,
  version: number,
): void {
  writer.isFlexible = version >= 6
  if (version >= 3) {
    writer.int32(message.throttleTimeMs)
  }
  if (version <= 7) {
    writer.array(message.topics, writeOffsetFetchResponseTopic, version)
  }
  if (version >= 2 && version <= 7) {
    writer.int16(message.errorCode)
  }
  if (version >= 8) {
    writer.array(message.groups, writeOffsetFetchResponseGroup, version)
  }
  writer.noTags()
}

export interface OffsetFetchResponseTopic {
  readonly name: string
  readonly partitions: readonly OffsetFetchResponsePartition[]
}

function readOffsetFetchResponseTopic(reader: KafkaReader, version: number): OffsetFetchResponseTopic {
  const name = reader.string('name')
  const partitions = reader.array('partitions', readOffsetFetchResponsePartition, version)
  reader.skipTags()
  return { name, partitions }
}

function writeOffsetFetchResponseTopic(
  writer: KafkaWriter,
  message: OffsetFetchResponseTopic,
  version: number,
): void {
  writer.string(message.name)
  writer.array(message.partitions, writeOffsetFetchResponsePartition, version)
  writer.noTags()
}

export interface OffsetFetchResponsePartition {
  readonly partitionIndex: number
  readonly committedOffset: number
  readonly committedLeaderEpoch: number // from version 5
  readonly metadata: string | undefined
  readonly errorCode: number
}

function readOffsetFetchResponsePartition(
  reader: KafkaReader,
  version: number,
): OffsetFetchResponsePartition {
  const partitionIndex = reader.int32('partitionIndex')
  const committedOffset = reader.int64('committedOffset')
  const committedLeaderEpoch = version >= 5 ? reader.int32('committedLeaderEpoch') : -1
  const metadata = reader.nullableString('metadata')
  const errorCode = reader.int16('errorCode')
  reader.skipTags()
  return { partitionIndex, committedOffset, committedLeaderEpoch, metadata, errorCode }
}

function writeOffsetFetchResponsePartition(
  writer: KafkaWriter,
  message: OffsetFetchResponsePartition,
  version: number,
): void {
  writer.int32(message.partitionIndex)
  writer.int64(message.committedOffset)
  if (version >= 5) {
    writer.int32(message.committedLeaderEpoch)
  }
  writer.nullableString(message.metadata)
  writer.int16(message.errorCode)
  writer.noTags()
}

export interface OffsetFetchResponseGroup {
  readonly groupId: string
  readonly topics: readonly OffsetFetchResponseTopic[]
  readonly errorCode: number
}

function readOffsetFetchResponseGroup(reader: KafkaReader, version: number): OffsetFetchResponseGroup {
  const groupId = reader.string('groupId')
  const topics = reader.array('topics', readOffsetFetchResponseTopic, version)
  const errorCode = reader.int16('errorCode')
  reader.skipTags()
  return { groupId, topics, errorCode }
}

function writeOffsetFetchResponseGroup(
  writer: KafkaWriter,
  message: OffsetFetchResponseGroup,
  version: number,
): void {
  writer.string(message.groupId)
  writer.array(message.topics, writeOffsetFetchResponseTopic, version)
  writer.int16(message.errorCode)
  writer.noTags()
}
