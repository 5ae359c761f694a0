// Generated from messages.txt by tools/generate-kafka-codec.ts. Do not edit.
import type { KafkaReader } from './reader.ts'
import { type KafkaWriter, refuse } from './writer.ts'

export interface AlterPartitionReassignmentsRequest {
  readonly timeoutMs: number
  readonly allowReplicationFactorChange: boolean // from version 1
  readonly topics: readonly AlterPartitionReassignmentsRequestTopic[]
}

export function readAlterPartitionReassignmentsRequest(
  reader: KafkaReader,
  version: number,
): AlterPartitionReassignmentsRequest {
  reader.begin('AlterPartitionReassignmentsRequest', true)
  const timeoutMs = reader.int32('timeoutMs')
  const allowReplicationFactorChange = version >= 1 ? reader.bool('allowReplicationFactorChange') : true
  const topics = reader.array('topics', readAlterPartitionReassignmentsRequestTopic)
  reader.skipTags()
  return { timeoutMs, allowReplicationFactorChange, topics }
}

export function writeAlterPartitionReassignmentsRequest(
  writer: KafkaWriter,
  message: AlterPartitionReassignmentsRequest,
  version: number,
): void {
  writer.isFlexible = true
  writer.int32(message.timeoutMs)
  if (version >= 1) {
    writer.bool(message.allowReplicationFactorChange)
  } else if (message.allowReplicationFactorChange !== true)
    refuse('AlterPartitionReassignmentsRequest.allowReplicationFactorChange', version)
  writer.array(message.topics, writeAlterPartitionReassignmentsRequestTopic)
  writer.noTags()
}

export interface AlterPartitionReassignmentsRequestTopic {
  readonly name: string
  readonly partitions: readonly AlterPartitionReassignmentsRequestPartition[]
}

function readAlterPartitionReassignmentsRequestTopic(
  reader: KafkaReader,
): AlterPartitionReassignmentsRequestTopic {
  const name = reader.string('name')
  const partitions = reader.array('partitions', readAlterPartitionReassignmentsRequestPartition)
  reader.skipTags()
  return { name, partitions }
}

function writeAlterPartitionReassignmentsRequestTopic(
  writer: KafkaWriter,
  message: AlterPartitionReassignmentsRequestTopic,
): void {
  writer.string(message.name)
  writer.array(message.partitions, writeAlterPartitionReassignmentsRequestPartition)
  writer.noTags()
}

export interface AlterPartitionReassignmentsRequestPartition {
  readonly partitionIndex: number
  readonly replicas: readonly number[] | undefined
}

function readAlterPartitionReassignmentsRequestPartition(
  reader: KafkaReader,
): AlterPartitionReassignmentsRequestPartition {
  const partitionIndex = reader.int32('partitionIndex')
  const replicas = reader.nullableArray('replicas', (from) => from.int32('replicas'))
  reader.skipTags()
  return { partitionIndex, replicas }
}

function writeAlterPartitionReassignmentsRequestPartition(
  writer: KafkaWriter,
  message: AlterPartitionReassignmentsRequestPartition,
): void {
  writer.int32(message.partitionIndex)
  writer.array(message.replicas, (to, element) => to.int32(element))
  writer.noTags()
}

export interface AlterPartitionReassignmentsResponse {
  readonly throttleTimeMs: number
  readonly allowReplicationFactorChange: boolean // from version 1
  readonly errorCode: number
  readonly errorMessage: string | undefined
  readonly responses: readonly AlterPartitionReassignmentsResponseTopic[]
}

export function readAlterPartitionReassignmentsResponse(
  reader: KafkaReader,
  version: number,
): AlterPartitionReassignmentsResponse {
  reader.begin('AlterPartitionReassignmentsResponse', true)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const allowReplicationFactorChange = version >= 1 ? reader.bool('allowReplicationFactorChange') : true
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  const responses = reader.array('responses', readAlterPartitionReassignmentsResponseTopic)
  reader.skipTags()
  return { throttleTimeMs, allowReplicationFactorChange, errorCode, errorMessage, responses }
}

export function writeAlterPartitionReassignmentsResponse(
  writer: KafkaWriter,
  message: AlterPartitionReassignmentsResponse,
  version: number,
): void {
  writer.isFlexible = true
  writer.int32(message.throttleTimeMs)
  if (version >= 1) {
    writer.bool(message.allowReplicationFactorChange)
  }
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writer.array(message.responses, writeAlterPartitionReassignmentsResponseTopic)
  writer.noTags()
}

export interface AlterPartitionReassignmentsResponseTopic {
  readonly name: string
  readonly partitions: readonly AlterPartitionReassignmentsResponsePartition[]
}

function readAlterPartitionReassignmentsResponseTopic(
  reader: KafkaReader,
): AlterPartitionReassignmentsResponseTopic {
  const name = reader.string('name')
  const partitions = reader.array('partitions', readAlterPartitionReassignmentsResponsePartition)
  reader.skipTags()
  return { name, partitions }
}

function writeAlterPartitionReassignmentsResponseTopic(
  writer: KafkaWriter,
  message: AlterPartitionReassignmentsResponseTopic,
): void {
  writer.string(message.name)
  writer.array(message.partitions, writeAlterPartitionReassignmentsResponsePartition)
  writer.noTags()
}

export interface AlterPartitionReassignmentsResponsePartition {
  readonly partitionIndex: number
  readonly errorCode: number
  readonly errorMessage: string | undefined
}

function readAlterPartitionReassignmentsResponsePartition(
  reader: KafkaReader,
): AlterPartitionReassignmentsResponsePartition {
  const partitionIndex = reader.int32('partitionIndex')
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  reader.skipTags()
  return { partitionIndex, errorCode, errorMessage }
}

function writeAlterPartitionReassignmentsResponsePartition(
  writer: KafkaWriter,
  message: AlterPartitionReassignmentsResponsePartition,
): void {
  writer.int32(message.partitionIndex)
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writer.noTags()
}

export interface ListPartitionReassignmentsRequest {
  readonly timeoutMs: number
  readonly topics: readonly ListPartitionReassignmentsRequestTopic[] | undefined
}

export function readListPartitionReassignmentsRequest(
  reader: KafkaReader,
  _version: number,
): ListPartitionReassignmentsRequest {
  reader.begin('ListPartitionReassignmentsRequest', true)
  const timeoutMs = reader.int32('timeoutMs')
  const topics = reader.nullableArray('topics', readListPartitionReassignmentsRequestTopic)
  reader.skipTags()
  return { timeoutMs, topics }
}

export function writeListPartitionReassignmentsRequest(
  writer: KafkaWriter,
  message: ListPartitionReassignmentsRequest,
  _version: number,
): void {
  writer.isFlexible = true
  writer.int32(message.timeoutMs)
  writer.array(message.topics, writeListPartitionReassignmentsRequestTopic)
  writer.noTags()
}

export interface ListPartitionReassignmentsRequestTopic {
  readonly name: string
  readonly partitionIndexes: readonly number[]
}

function readListPartitionReassignmentsRequestTopic(
  reader: KafkaReader,
): ListPartitionReassignmentsRequestTopic {
  const name = reader.string('name')
  const partitionIndexes = reader.array('partitionIndexes', (from) => from.int32('partitionIndexes'))
  reader.skipTags()
  return { name, partitionIndexes }
}

function writeListPartitionReassignmentsRequestTopic(
  writer: KafkaWriter,
  message: ListPartitionReassignmentsRequestTopic,
): void {
  writer.string(message.name)
  writer.array(message.partitionIndexes, (to, element) => to.int32(element))
  writer.noTags()
}

export interface ListPartitionReassignmentsResponse {
  readonly throttleTimeMs: number
  readonly errorCode: number
  readonly errorMessage: string | undefined
  readonly topics: readonly ListPartitionReassignmentsResponseTopic[]
}

export function readListPartitionReassignmentsResponse(
  reader: KafkaReader,
  _version: number,
): ListPartitionReassignmentsResponse {
  reader.begin('ListPartitionReassignmentsResponse', true)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  const topics = reader.array('topics', readListPartitionReassignmentsResponseTopic)
  reader.skipTags()
  return { throttleTimeMs, errorCode, errorMessage, topics }
}

export function writeListPartitionReassignmentsResponse(
  writer: KafkaWriter,
  message: ListPartitionReassignmentsResponse,
  _version: number,
): void {
  writer.isFlexible = true
  writer.int32(message.throttleTimeMs)
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writer.array(message.topics, writeListPartitionReassignmentsResponseTopic)
  writer.noTags()
}

export interface ListPartitionReassignmentsResponseTopic {
  readonly name: string
  readonly partitions: readonly ListPartitionReassignmentsResponsePartition[]
}

function readListPartitionReassignmentsResponseTopic(
  reader: KafkaReader,
): ListPartitionReassignmentsResponseTopic {
  const name = reader.string('name')
  const partitions = reader.array('partitions', readListPartitionReassignmentsResponsePartition)
  reader.skipTags()
  return { name, partitions }
}

function writeListPartitionReassignmentsResponseTopic(
  writer: KafkaWriter,
  message: ListPartitionReassignmentsResponseTopic,
): void {
  writer.string(message.name)
  writer.array(message.partitions, writeListPartitionReassignmentsResponsePartition)
  writer.noTags()
}

export interface ListPartitionReassignmentsResponsePartition {
  readonly partitionIndex: number
  readonly replicas: readonly number[]
  readonly addingReplicas: readonly number[]
  readonly removingReplicas: readonly number[]
}

function readListPartitionReassignmentsResponsePartition(
  reader: KafkaReader,
): ListPartitionReassignmentsResponsePartition {
  const partitionIndex = reader.int32('partitionIndex')
  const replicas = reader.array('replicas', (from) => from.int32('replicas'))
  const addingReplicas = reader.array('addingReplicas', (from) => from.int32('addingReplicas'))
  const removingReplicas = reader.array('removingReplicas', (from) => from.int32('removingReplicas'))
  reader.skipTags()
  return { partitionIndex, replicas, addingReplicas, removingReplicas }
}

function writeListPartitionReassignmentsResponsePartition(
  writer: KafkaWriter,
  message: ListPartitionReassignmentsResponsePartition,
): void {
  writer.int32(message.partitionIndex)
  writer.array(message.replicas, (to, element) => to.int32(element))
  writer.array(message.addingReplicas, (to, element) => to.int32(element))
  writer.array(message.removingReplicas, (to, element) => to.int32(element))
  writer.noTags()
}
