// Generated from messages.txt by tools/generate-kafka-codec.ts. Do not edit.
import type { KafkaReader } from './reader.ts'
import type { KafkaWriter } from './writer.ts'

export interface DescribeShareGroupOffsetsRequest {
  readonly groups: readonly DescribeShareGroupOffsetsRequestGroup[]
  readonly includeDelivered: boolean
}

export function readDescribeShareGroupOffsetsRequest(
  reader: KafkaReader,
  _version: number,
): DescribeShareGroupOffsetsRequest {
  reader.begin('DescribeShareGroupOffsetsRequest', true)
  const groups = reader.array('groups', readDescribeShareGroupOffsetsRequestGroup)
  let includeDelivered: boolean = false
  for (let left = reader.tagCount(); left > 0; left--) {
    const end = reader.openTag()
    if (reader.tag === 10000) includeDelivered = reader.bool('includeDelivered')
    else reader.skipTo(end)
    reader.closeTag(end)
  }
  return { groups, includeDelivered }
}

export function writeDescribeShareGroupOffsetsRequest(
  writer: KafkaWriter,
  message: DescribeShareGroupOffsetsRequest,
  _version: number,
): void {
  writer.isFlexible = true
  writer.array(message.groups, writeDescribeShareGroupOffsetsRequestGroup)
  const hasIncludeDelivered = message.includeDelivered !== false
  writer.tagCount(Number(hasIncludeDelivered))
  if (hasIncludeDelivered) {
    const start = writer.openTag(10000)
    writer.bool(message.includeDelivered)
    writer.closeTag(start)
  }
}

export interface DescribeShareGroupOffsetsRequestGroup {
  readonly groupId: string
  readonly topics: readonly DescribeShareGroupOffsetsRequestTopic[] | undefined
}

function readDescribeShareGroupOffsetsRequestGroup(
  reader: KafkaReader,
): DescribeShareGroupOffsetsRequestGroup {
  const groupId = reader.string('groupId')
  const topics = reader.nullableArray('topics', readDescribeShareGroupOffsetsRequestTopic)
  reader.skipTags()
  return { groupId, topics }
}

function writeDescribeShareGroupOffsetsRequestGroup(
  writer: KafkaWriter,
  message: DescribeShareGroupOffsetsRequestGroup,
): void {
  writer.string(message.groupId)
  writer.array(message.topics, writeDescribeShareGroupOffsetsRequestTopic)
  writer.noTags()
}

export interface DescribeShareGroupOffsetsRequestTopic {
  readonly topicName: string
  readonly partitions: readonly number[]
}

function readDescribeShareGroupOffsetsRequestTopic(
  reader: KafkaReader,
): DescribeShareGroupOffsetsRequestTopic {
  const topicName = reader.string('topicName')
  const partitions = reader.array('partitions', (from) => from.int32('partitions'))
  reader.skipTags()
  return { topicName, partitions }
}

function writeDescribeShareGroupOffsetsRequestTopic(
  writer: KafkaWriter,
  message: DescribeShareGroupOffsetsRequestTopic,
): void {
  writer.string(message.topicName)
  writer.array(message.partitions, (to, element) => to.int32(element))
  writer.noTags()
}

export interface DescribeShareGroupOffsetsResponse {
  readonly throttleTimeMs: number
  readonly groups: readonly DescribeShareGroupOffsetsResponseGroup[]
  readonly includesDelivered: boolean
}

export function readDescribeShareGroupOffsetsResponse(
  reader: KafkaReader,
  version: number,
): DescribeShareGroupOffsetsResponse {
  reader.begin('DescribeShareGroupOffsetsResponse', true)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const groups = reader.array('groups', readDescribeShareGroupOffsetsResponseGroup, version)
  let includesDelivered: boolean = false
  for (let left = reader.tagCount(); left > 0; left--) {
    const end = reader.openTag()
    if (reader.tag === 10000) includesDelivered = reader.bool('includesDelivered')
    else reader.skipTo(end)
    reader.closeTag(end)
  }
  return { throttleTimeMs, groups, includesDelivered }
}

export function writeDescribeShareGroupOffsetsResponse(
  writer: KafkaWriter,
  message: DescribeShareGroupOffsetsResponse,
  version: number,
): void {
  writer.isFlexible = true
  writer.int32(message.throttleTimeMs)
  writer.array(message.groups, writeDescribeShareGroupOffsetsResponseGroup, version)
  const hasIncludesDelivered = message.includesDelivered !== false
  writer.tagCount(Number(hasIncludesDelivered))
  if (hasIncludesDelivered) {
    const start = writer.openTag(10000)
    writer.bool(message.includesDelivered)
    writer.closeTag(start)
  }
}

export interface DescribeShareGroupOffsetsResponseGroup {
  readonly groupId: string
  readonly topics: readonly DescribeShareGroupOffsetsResponseTopic[]
  readonly errorCode: number
  readonly errorMessage: string | undefined
}

function readDescribeShareGroupOffsetsResponseGroup(
  reader: KafkaReader,
  version: number,
): DescribeShareGroupOffsetsResponseGroup {
  const groupId = reader.string('groupId')
  const topics = reader.array('topics', readDescribeShareGroupOffsetsResponseTopic, version)
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  reader.skipTags()
  return { groupId, topics, errorCode, errorMessage }
}

function writeDescribeShareGroupOffsetsResponseGroup(
  writer: KafkaWriter,
  message: DescribeShareGroupOffsetsResponseGroup,
  version: number,
): void {
  writer.string(message.groupId)
  writer.array(message.topics, writeDescribeShareGroupOffsetsResponseTopic, version)
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writer.noTags()
}

export interface DescribeShareGroupOffsetsResponseTopic {
  readonly topicName: string
  readonly topicId: string
  readonly partitions: readonly DescribeShareGroupOffsetsResponsePartition[]
}

function readDescribeShareGroupOffsetsResponseTopic(
  reader: KafkaReader,
  version: number,
): DescribeShareGroupOffsetsResponseTopic {
  const topicName = reader.string('topicName')
  const topicId = reader.uuid('topicId')
  const partitions = reader.array('partitions', readDescribeShareGroupOffsetsResponsePartition, version)
  reader.skipTags()
  return { topicName, topicId, partitions }
}

function writeDescribeShareGroupOffsetsResponseTopic(
  writer: KafkaWriter,
  message: DescribeShareGroupOffsetsResponseTopic,
  version: number,
): void {
  writer.string(message.topicName)
  writer.uuid(message.topicId)
  writer.array(message.partitions, writeDescribeShareGroupOffsetsResponsePartition, version)
  writer.noTags()
}

export interface DescribeShareGroupOffsetsResponsePartition {
  readonly partitionIndex: number
  readonly startOffset: number
  readonly leaderEpoch: number
  readonly lag: number // from version 1
  readonly errorCode: number
  readonly errorMessage: string | undefined
  readonly delivered: readonly DescribeShareGroupOffsetsResponseRange[]
}

function readDescribeShareGroupOffsetsResponsePartition(
  reader: KafkaReader,
  version: number,
): DescribeShareGroupOffsetsResponsePartition {
  const partitionIndex = reader.int32('partitionIndex')
  const startOffset = reader.int64('startOffset')
  const leaderEpoch = reader.int32('leaderEpoch')
  const lag = version >= 1 ? reader.int64('lag') : -1
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  let delivered: readonly DescribeShareGroupOffsetsResponseRange[] = []
  for (let left = reader.tagCount(); left > 0; left--) {
    const end = reader.openTag()
    if (reader.tag === 10000)
      delivered = reader.array('delivered', readDescribeShareGroupOffsetsResponseRange)
    else reader.skipTo(end)
    reader.closeTag(end)
  }
  return { partitionIndex, startOffset, leaderEpoch, lag, errorCode, errorMessage, delivered }
}

function writeDescribeShareGroupOffsetsResponsePartition(
  writer: KafkaWriter,
  message: DescribeShareGroupOffsetsResponsePartition,
  version: number,
): void {
  writer.int32(message.partitionIndex)
  writer.int64(message.startOffset)
  writer.int32(message.leaderEpoch)
  if (version >= 1) {
    writer.int64(message.lag)
  }
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  const hasDelivered = message.delivered.length !== 0
  writer.tagCount(Number(hasDelivered))
  if (hasDelivered) {
    const start = writer.openTag(10000)
    writer.array(message.delivered, writeDescribeShareGroupOffsetsResponseRange)
    writer.closeTag(start)
  }
}

export interface DescribeShareGroupOffsetsResponseRange {
  readonly firstOffset: number
  readonly endOffset: number
  readonly isDone: boolean
}

function readDescribeShareGroupOffsetsResponseRange(
  reader: KafkaReader,
): DescribeShareGroupOffsetsResponseRange {
  const firstOffset = reader.int64('firstOffset')
  const endOffset = reader.int64('endOffset')
  const isDone = reader.bool('isDone')
  reader.skipTags()
  return { firstOffset, endOffset, isDone }
}

function writeDescribeShareGroupOffsetsResponseRange(
  writer: KafkaWriter,
  message: DescribeShareGroupOffsetsResponseRange,
): void {
  writer.int64(message.firstOffset)
  writer.int64(message.endOffset)
  writer.bool(message.isDone)
  writer.noTags()
}

export interface AlterShareGroupOffsetsRequest {
  readonly groupId: string
  readonly topics: readonly AlterShareGroupOffsetsRequestTopic[]
}

export function readAlterShareGroupOffsetsRequest(
  reader: KafkaReader,
  _version: number,
): AlterShareGroupOffsetsRequest {
  reader.begin('AlterShareGroupOffsetsRequest', true)
  const groupId = reader.string('groupId')
  const topics = reader.array('topics', readAlterShareGroupOffsetsRequestTopic)
  reader.skipTags()
  return { groupId, topics }
}

export function writeAlterShareGroupOffsetsRequest(
  writer: KafkaWriter,
  message: AlterShareGroupOffsetsRequest,
  _version: number,
): void {
  writer.isFlexible = true
  writer.string(message.groupId)
  writer.array(message.topics, writeAlterShareGroupOffsetsRequestTopic)
  writer.noTags()
}

export interface AlterShareGroupOffsetsRequestTopic {
  readonly topicName: string
  readonly partitions: readonly AlterShareGroupOffsetsRequestPartition[]
}

function readAlterShareGroupOffsetsRequestTopic(reader: KafkaReader): AlterShareGroupOffsetsRequestTopic {
  const topicName = reader.string('topicName')
  const partitions = reader.array('partitions', readAlterShareGroupOffsetsRequestPartition)
  reader.skipTags()
  return { topicName, partitions }
}

function writeAlterShareGroupOffsetsRequestTopic(
  writer: KafkaWriter,
  message: AlterShareGroupOffsetsRequestTopic,
): void {
  writer.string(message.topicName)
  writer.array(message.partitions, writeAlterShareGroupOffsetsRequestPartition)
  writer.noTags()
}

export interface AlterShareGroupOffsetsRequestPartition {
  readonly partitionIndex: number
  readonly startOffset: number
}

function readAlterShareGroupOffsetsRequestPartition(
  reader: KafkaReader,
): AlterShareGroupOffsetsRequestPartition {
  const partitionIndex = reader.int32('partitionIndex')
  const startOffset = reader.int64('startOffset')
  reader.skipTags()
  return { partitionIndex, startOffset }
}

function writeAlterShareGroupOffsetsRequestPartition(
  writer: KafkaWriter,
  message: AlterShareGroupOffsetsRequestPartition,
): void {
  writer.int32(message.partitionIndex)
  writer.int64(message.startOffset)
  writer.noTags()
}

export interface AlterShareGroupOffsetsResponse {
  readonly throttleTimeMs: number
  readonly errorCode: number
  readonly errorMessage: string | undefined
  readonly responses: readonly AlterShareGroupOffsetsResponseTopic[]
}

export function readAlterShareGroupOffsetsResponse(
  reader: KafkaReader,
  _version: number,
): AlterShareGroupOffsetsResponse {
  reader.begin('AlterShareGroupOffsetsResponse', true)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  const responses = reader.array('responses', readAlterShareGroupOffsetsResponseTopic)
  reader.skipTags()
  return { throttleTimeMs, errorCode, errorMessage, responses }
}

export function writeAlterShareGroupOffsetsResponse(
  writer: KafkaWriter,
  message: AlterShareGroupOffsetsResponse,
  _version: number,
): void {
  writer.isFlexible = true
  writer.int32(message.throttleTimeMs)
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writer.array(message.responses, writeAlterShareGroupOffsetsResponseTopic)
  writer.noTags()
}

export interface AlterShareGroupOffsetsResponseTopic {
  readonly topicName: string
  readonly topicId: string
  readonly partitions: readonly AlterShareGroupOffsetsResponsePartition[]
}

function readAlterShareGroupOffsetsResponseTopic(reader: KafkaReader): AlterShareGroupOffsetsResponseTopic {
  const topicName = reader.string('topicName')
  const topicId = reader.uuid('topicId')
  const partitions = reader.array('partitions', readAlterShareGroupOffsetsResponsePartition)
  reader.skipTags()
  return { topicName, topicId, partitions }
}

function writeAlterShareGroupOffsetsResponseTopic(
  writer: KafkaWriter,
  message: AlterShareGroupOffsetsResponseTopic,
): void {
  writer.string(message.topicName)
  writer.uuid(message.topicId)
  writer.array(message.partitions, writeAlterShareGroupOffsetsResponsePartition)
  writer.noTags()
}

export interface AlterShareGroupOffsetsResponsePartition {
  readonly partitionIndex: number
  readonly errorCode: number
  readonly errorMessage: string | undefined
}

function readAlterShareGroupOffsetsResponsePartition(
  reader: KafkaReader,
): AlterShareGroupOffsetsResponsePartition {
  const partitionIndex = reader.int32('partitionIndex')
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  reader.skipTags()
  return { partitionIndex, errorCode, errorMessage }
}

function writeAlterShareGroupOffsetsResponsePartition(
  writer: KafkaWriter,
  message: AlterShareGroupOffsetsResponsePartition,
): void {
  writer.int32(message.partitionIndex)
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writer.noTags()
}

export interface DeleteShareGroupOffsetsRequest {
  readonly groupId: string
  readonly topics: readonly DeleteShareGroupOffsetsRequestTopic[]
}

export function readDeleteShareGroupOffsetsRequest(
  reader: KafkaReader,
  _version: number,
): DeleteShareGroupOffsetsRequest {
  reader.begin('DeleteShareGroupOffsetsRequest', true)
  const groupId = reader.string('groupId')
  const topics = reader.array('topics', readDeleteShareGroupOffsetsRequestTopic)
  reader.skipTags()
  return { groupId, topics }
}

export function writeDeleteShareGroupOffsetsRequest(
  writer: KafkaWriter,
  message: DeleteShareGroupOffsetsRequest,
  _version: number,
): void {
  writer.isFlexible = true
  writer.string(message.groupId)
  writer.array(message.topics, writeDeleteShareGroupOffsetsRequestTopic)
  writer.noTags()
}

export interface DeleteShareGroupOffsetsRequestTopic {
  readonly topicName: string
}

function readDeleteShareGroupOffsetsRequestTopic(reader: KafkaReader): DeleteShareGroupOffsetsRequestTopic {
  const topicName = reader.string('topicName')
  reader.skipTags()
  return { topicName }
}

function writeDeleteShareGroupOffsetsRequestTopic(
  writer: KafkaWriter,
  message: DeleteShareGroupOffsetsRequestTopic,
): void {
  writer.string(message.topicName)
  writer.noTags()
}

export interface DeleteShareGroupOffsetsResponse {
  readonly throttleTimeMs: number
  readonly errorCode: number
  readonly errorMessage: string | undefined
  readonly responses: readonly DeleteShareGroupOffsetsResponseTopic[]
}

export function readDeleteShareGroupOffsetsResponse(
  reader: KafkaReader,
  _version: number,
): DeleteShareGroupOffsetsResponse {
  reader.begin('DeleteShareGroupOffsetsResponse', true)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  const responses = reader.array('responses', readDeleteShareGroupOffsetsResponseTopic)
  reader.skipTags()
  return { throttleTimeMs, errorCode, errorMessage, responses }
}

export function writeDeleteShareGroupOffsetsResponse(
  writer: KafkaWriter,
  message: DeleteShareGroupOffsetsResponse,
  _version: number,
): void {
  writer.isFlexible = true
  writer.int32(message.throttleTimeMs)
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writer.array(message.responses, writeDeleteShareGroupOffsetsResponseTopic)
  writer.noTags()
}

export interface DeleteShareGroupOffsetsResponseTopic {
  readonly topicName: string
  readonly topicId: string
  readonly errorCode: number
  readonly errorMessage: string | undefined
}

function readDeleteShareGroupOffsetsResponseTopic(reader: KafkaReader): DeleteShareGroupOffsetsResponseTopic {
  const topicName = reader.string('topicName')
  const topicId = reader.uuid('topicId')
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  reader.skipTags()
  return { topicName, topicId, errorCode, errorMessage }
}

function writeDeleteShareGroupOffsetsResponseTopic(
  writer: KafkaWriter,
  message: DeleteShareGroupOffsetsResponseTopic,
): void {
  writer.string(message.topicName)
  writer.uuid(message.topicId)
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writer.noTags()
}
