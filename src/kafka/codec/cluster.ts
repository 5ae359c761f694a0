// Generated from messages.txt by tools/generate-kafka-codec.ts. Do not edit.
import { readTopicPartitionCursor, type TopicPartitionCursor, writeTopicPartitionCursor } from './common.ts'
import type { KafkaReader } from './reader.ts'
import { type KafkaWriter, refuse } from './writer.ts'

export interface DescribeClusterRequest {
  readonly includeClusterAuthorizedOperations: boolean
  readonly endpointType: number // from version 1
  readonly includeFencedBrokers: boolean // from version 2
}

export function readDescribeClusterRequest(reader: KafkaReader, version: number): DescribeClusterRequest {
  reader.begin('DescribeClusterRequest', true)
  const includeClusterAuthorizedOperations = reader.bool('includeClusterAuthorizedOperations')
  const endpointType = version >= 1 ? reader.int8('endpointType') : 1
  const includeFencedBrokers = version >= 2 ? reader.bool('includeFencedBrokers') : false
  reader.skipTags()
  return { includeClusterAuthorizedOperations, endpointType, includeFencedBrokers }
}

export function writeDescribeClusterRequest(
  writer: KafkaWriter,
  message: DescribeClusterRequest,
  version: number,
): void {
  writer.isFlexible = true
  writer.bool(message.includeClusterAuthorizedOperations)
  if (version >= 1) {
    writer.int8(message.endpointType)
  } else if (message.endpointType !== 1) refuse('DescribeClusterRequest.endpointType', version)
  if (version >= 2) {
    writer.bool(message.includeFencedBrokers)
  } else if (message.includeFencedBrokers !== false)
    refuse('DescribeClusterRequest.includeFencedBrokers', version)
  writer.noTags()
}

export interface DescribeClusterResponse {
  readonly throttleTimeMs: number
  readonly errorCode: number
  readonly errorMessage: string | undefined
  readonly endpointType: number // from version 1
  readonly clusterId: string
  readonly controllerId: number
  readonly brokers: readonly DescribeClusterResponseBroker[]
  readonly clusterAuthorizedOperations: number
}

export function readDescribeClusterResponse(reader: KafkaReader, version: number): DescribeClusterResponse {
  reader.begin('DescribeClusterResponse', true)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  const endpointType = version >= 1 ? reader.int8('endpointType') : 1
  const clusterId = reader.string('clusterId')
  const controllerId = reader.int32('controllerId')
  const brokers = reader.array('brokers', readDescribeClusterResponseBroker, version)
  const clusterAuthorizedOperations = reader.int32('clusterAuthorizedOperations')
  reader.skipTags()
  return {
    throttleTimeMs,
    errorCode,
    errorMessage,
    endpointType,
    clusterId,
    controllerId,
    brokers,
    clusterAuthorizedOperations,
  }
}

export function writeDescribeClusterResponse(
  writer: KafkaWriter,
  message: DescribeClusterResponse,
  version: number,
): void {
  writer.isFlexible = true
  writer.int32(message.throttleTimeMs)
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  if (version >= 1) {
    writer.int8(message.endpointType)
  }
  writer.string(message.clusterId)
  writer.int32(message.controllerId)
  writer.array(message.brokers, writeDescribeClusterResponseBroker, version)
  writer.int32(message.clusterAuthorizedOperations)
  writer.noTags()
}

export interface DescribeClusterResponseBroker {
  readonly brokerId: number
  readonly host: string
  readonly port: number
  readonly rack: string | undefined
  readonly isFenced: boolean // from version 2
}

function readDescribeClusterResponseBroker(
  reader: KafkaReader,
  version: number,
): DescribeClusterResponseBroker {
  const brokerId = reader.int32('brokerId')
  const host = reader.string('host')
  const port = reader.int32('port')
  const rack = reader.nullableString('rack')
  const isFenced = version >= 2 ? reader.bool('isFenced') : false
  reader.skipTags()
  return { brokerId, host, port, rack, isFenced }
}

function writeDescribeClusterResponseBroker(
  writer: KafkaWriter,
  message: DescribeClusterResponseBroker,
  version: number,
): void {
  writer.int32(message.brokerId)
  writer.string(message.host)
  writer.int32(message.port)
  writer.nullableString(message.rack)
  if (version >= 2) {
    writer.bool(message.isFenced)
  }
  writer.noTags()
}

export interface DescribeTopicPartitionsRequest {
  readonly topics: readonly DescribeTopicPartitionsRequestTopic[]
  readonly responsePartitionLimit: number
  readonly cursor: TopicPartitionCursor | undefined
}

export function readDescribeTopicPartitionsRequest(
  reader: KafkaReader,
  _version: number,
): DescribeTopicPartitionsRequest {
  reader.begin('DescribeTopicPartitionsRequest', true)
  const topics = reader.array('topics', readDescribeTopicPartitionsRequestTopic)
  const responsePartitionLimit = reader.int32('responsePartitionLimit')
  const cursor = reader.isPresent('cursor') ? readTopicPartitionCursor(reader) : undefined
  reader.skipTags()
  return { topics, responsePartitionLimit, cursor }
}

export function writeDescribeTopicPartitionsRequest(
  writer: KafkaWriter,
  message: DescribeTopicPartitionsRequest,
  _version: number,
): void {
  writer.isFlexible = true
  writer.array(message.topics, writeDescribeTopicPartitionsRequestTopic)
  writer.int32(message.responsePartitionLimit)
  writer.int8(message.cursor === undefined ? -1 : 1)
  if (message.cursor !== undefined) writeTopicPartitionCursor(writer, message.cursor)
  writer.noTags()
}

export interface DescribeTopicPartitionsRequestTopic {
  readonly name: string
}

function readDescribeTopicPartitionsRequestTopic(reader: KafkaReader): DescribeTopicPartitionsRequestTopic {
  const name = reader.string('name')
  reader.skipTags()
  return { name }
}

function writeDescribeTopicPartitionsRequestTopic(
  writer: KafkaWriter,
  message: DescribeTopicPartitionsRequestTopic,
): void {
  writer.string(message.name)
  writer.noTags()
}

export interface DescribeTopicPartitionsResponse {
  readonly throttleTimeMs: number
  readonly topics: readonly DescribeTopicPartitionsResponseTopic[]
  readonly nextCursor: TopicPartitionCursor | undefined
}

export function readDescribeTopicPartitionsResponse(
  reader: KafkaReader,
  _version: number,
): DescribeTopicPartitionsResponse {
  reader.begin('DescribeTopicPartitionsResponse', true)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const topics = reader.array('topics', readDescribeTopicPartitionsResponseTopic)
  const nextCursor = reader.isPresent('nextCursor') ? readTopicPartitionCursor(reader) : undefined
  reader.skipTags()
  return { throttleTimeMs, topics, nextCursor }
}

export function writeDescribeTopicPartitionsResponse(
  writer: KafkaWriter,
  message: DescribeTopicPartitionsResponse,
  _version: number,
): void {
  writer.isFlexible = true
  writer.int32(message.throttleTimeMs)
  writer.array(message.topics, writeDescribeTopicPartitionsResponseTopic)
  writer.int8(message.nextCursor === undefined ? -1 : 1)
  if (message.nextCursor !== undefined) writeTopicPartitionCursor(writer, message.nextCursor)
  writer.noTags()
}

export interface DescribeTopicPartitionsResponseTopic {
  readonly errorCode: number
  readonly name: string | undefined
  readonly topicId: string
  readonly isInternal: boolean
  readonly partitions: readonly DescribeTopicPartitionsResponsePartition[]
  readonly topicAuthorizedOperations: number
}

function readDescribeTopicPartitionsResponseTopic(reader: KafkaReader): DescribeTopicPartitionsResponseTopic {
  const errorCode = reader.int16('errorCode')
  const name = reader.nullableString('name')
  const topicId = reader.uuid('topicId')
  const isInternal = reader.bool('isInternal')
  const partitions = reader.array('partitions', readDescribeTopicPartitionsResponsePartition)
  const topicAuthorizedOperations = reader.int32('topicAuthorizedOperations')
  reader.skipTags()
  return { errorCode, name, topicId, isInternal, partitions, topicAuthorizedOperations }
}

function writeDescribeTopicPartitionsResponseTopic(
  writer: KafkaWriter,
  message: DescribeTopicPartitionsResponseTopic,
): void {
  writer.int16(message.errorCode)
  writer.nullableString(message.name)
  writer.uuid(message.topicId)
  writer.bool(message.isInternal)
  writer.array(message.partitions, writeDescribeTopicPartitionsResponsePartition)
  writer.int32(message.topicAuthorizedOperations)
  writer.noTags()
}

export interface DescribeTopicPartitionsResponsePartition {
  readonly errorCode: number
  readonly partitionIndex: number
  readonly leaderId: number
  readonly leaderEpoch: number
  readonly replicaNodes: readonly number[]
  readonly isrNodes: readonly number[]
  readonly eligibleLeaderReplicas: readonly number[] | undefined
  readonly lastKnownElr: readonly number[] | undefined
  readonly offlineReplicas: readonly number[]
}

function readDescribeTopicPartitionsResponsePartition(
  reader: KafkaReader,
): DescribeTopicPartitionsResponsePartition {
  const errorCode = reader.int16('errorCode')
  const partitionIndex = reader.int32('partitionIndex')
  const leaderId = reader.int32('leaderId')
  const leaderEpoch = reader.int32('leaderEpoch')
  const replicaNodes = reader.array('replicaNodes', (from) => from.int32('replicaNodes'))
  const isrNodes = reader.array('isrNodes', (from) => from.int32('isrNodes'))
  const eligibleLeaderReplicas = reader.nullableArray('eligibleLeaderReplicas', (from) =>
    from.int32('eligibleLeaderReplicas'),
  )
  const lastKnownElr = reader.nullableArray('lastKnownElr', (from) => from.int32('lastKnownElr'))
  const offlineReplicas = reader.array('offlineReplicas', (from) => from.int32('offlineReplicas'))
  reader.skipTags()
  return {
    errorCode,
    partitionIndex,
    leaderId,
    leaderEpoch,
    replicaNodes,
    isrNodes,
    eligibleLeaderReplicas,
    lastKnownElr,
    offlineReplicas,
  }
}

function writeDescribeTopicPartitionsResponsePartition(
  writer: KafkaWriter,
  message: DescribeTopicPartitionsResponsePartition,
): void {
  writer.int16(message.errorCode)
  writer.int32(message.partitionIndex)
  writer.int32(message.leaderId)
  writer.int32(message.leaderEpoch)
  writer.array(message.replicaNodes, (to, element) => to.int32(element))
  writer.array(message.isrNodes, (to, element) => to.int32(element))
  writer.array(message.eligibleLeaderReplicas, (to, element) => to.int32(element))
  writer.array(message.lastKnownElr, (to, element) => to.int32(element))
  writer.array(message.offlineReplicas, (to, element) => to.int32(element))
  writer.noTags()
}
