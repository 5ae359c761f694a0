// Generated from messages.txt by tools/generate-kafka-codec.ts. Do not edit.
import type { KafkaReader } from './reader.ts'
import type { KafkaWriter } from './writer.ts'

export interface CurrentLeader {
  readonly leaderId: number
  readonly leaderEpoch: number
}

export function readCurrentLeader(reader: KafkaReader): CurrentLeader {
  const leaderId = reader.int32('leaderId')
  const leaderEpoch = reader.int32('leaderEpoch')
  reader.skipTags()
  return { leaderId, leaderEpoch }
}

export function writeCurrentLeader(writer: KafkaWriter, message: CurrentLeader): void {
  writer.int32(message.leaderId)
  writer.int32(message.leaderEpoch)
  writer.noTags()
}

export interface NodeEndpoint {
  readonly nodeId: number
  readonly host: string
  readonly port: number
  readonly rack: string | undefined
}

export function readNodeEndpoint(reader: KafkaReader): NodeEndpoint {
  const nodeId = reader.int32('nodeId')
  const host = reader.string('host')
  const port = reader.int32('port')
  const rack = reader.nullableString('rack')
  reader.skipTags()
  return { nodeId, host, port, rack }
}

export function writeNodeEndpoint(writer: KafkaWriter, message: NodeEndpoint): void {
  writer.int32(message.nodeId)
  writer.string(message.host)
  writer.int32(message.port)
  writer.nullableString(message.rack)
  writer.noTags()
}

export interface TopicPartitionCursor {
  readonly topicName: string
  readonly partitionIndex: number
}

export function readTopicPartitionCursor(reader: KafkaReader): TopicPartitionCursor {
  const topicName = reader.string('topicName')
  const partitionIndex = reader.int32('partitionIndex')
  reader.skipTags()
  return { topicName, partitionIndex }
}

export function writeTopicPartitionCursor(writer: KafkaWriter, message: TopicPartitionCursor): void {
  writer.string(message.topicName)
  writer.int32(message.partitionIndex)
  writer.noTags()
}

export interface TopicIdPartitions {
  readonly topicId: string
  readonly partitions: readonly number[]
}

export function readTopicIdPartitions(reader: KafkaReader): TopicIdPartitions {
  const topicId = reader.uuid('topicId')
  const partitions = reader.array('partitions', (from) => from.int32('partitions'))
  reader.skipTags()
  return { topicId, partitions }
}

export function writeTopicIdPartitions(writer: KafkaWriter, message: TopicIdPartitions): void {
  writer.uuid(message.topicId)
  writer.array(message.partitions, (to, element) => to.int32(element))
  writer.noTags()
}

export interface ConsumerGroupAssignment {
  readonly topicPartitions: readonly TopicIdPartitions[]
}

export function readConsumerGroupAssignment(reader: KafkaReader): ConsumerGroupAssignment {
  const topicPartitions = reader.array('topicPartitions', readTopicIdPartitions)
  reader.skipTags()
  return { topicPartitions }
}

export function writeConsumerGroupAssignment(writer: KafkaWriter, message: ConsumerGroupAssignment): void {
  writer.array(message.topicPartitions, writeTopicIdPartitions)
  writer.noTags()
}

export interface NamedTopicPartitions {
  readonly topicId: string
  readonly topicName: string
  readonly partitions: readonly number[]
}

export function readNamedTopicPartitions(reader: KafkaReader): NamedTopicPartitions {
  const topicId = reader.uuid('topicId')
  const topicName = reader.string('topicName')
  const partitions = reader.array('partitions', (from) => from.int32('partitions'))
  reader.skipTags()
  return { topicId, topicName, partitions }
}

export function writeNamedTopicPartitions(writer: KafkaWriter, message: NamedTopicPartitions): void {
  writer.uuid(message.topicId)
  writer.string(message.topicName)
  writer.array(message.partitions, (to, element) => to.int32(element))
  writer.noTags()
}

export interface DescribedAssignment {
  readonly topicPartitions: readonly NamedTopicPartitions[]
}

export function readDescribedAssignment(reader: KafkaReader): DescribedAssignment {
  const topicPartitions = reader.array('topicPartitions', readNamedTopicPartitions)
  reader.skipTags()
  return { topicPartitions }
}

export function writeDescribedAssignment(writer: KafkaWriter, message: DescribedAssignment): void {
  writer.array(message.topicPartitions, writeNamedTopicPartitions)
  writer.noTags()
}

export interface AcknowledgementBatch {
  readonly firstOffset: number
  readonly lastOffset: number
  readonly acknowledgeTypes: readonly number[]
}

export function readAcknowledgementBatch(reader: KafkaReader): AcknowledgementBatch {
  const firstOffset = reader.int64('firstOffset')
  const lastOffset = reader.int64('lastOffset')
  const acknowledgeTypes = reader.array('acknowledgeTypes', (from) => from.int8('acknowledgeTypes'))
  reader.skipTags()
  return { firstOffset, lastOffset, acknowledgeTypes }
}

export function writeAcknowledgementBatch(writer: KafkaWriter, message: AcknowledgementBatch): void {
  writer.int64(message.firstOffset)
  writer.int64(message.lastOffset)
  writer.array(message.acknowledgeTypes, (to, element) => to.int8(element))
  writer.noTags()
}

export interface QuotaEntity {
  readonly entityType: string
  readonly entityName: string | undefined
}

export function readQuotaEntity(reader: KafkaReader): QuotaEntity {
  const entityType = reader.string('entityType')
  const entityName = reader.nullableString('entityName')
  reader.skipTags()
  return { entityType, entityName }
}

export function writeQuotaEntity(writer: KafkaWriter, message: QuotaEntity): void {
  writer.string(message.entityType)
  writer.nullableString(message.entityName)
  writer.noTags()
}
