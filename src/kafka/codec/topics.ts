// Generated from messages.txt by tools/generate-kafka-codec.ts. Do not edit.
import type { KafkaReader } from './reader.ts'
import { zeroUuid } from './uuid.ts'
import { type KafkaWriter, refuse, required } from './writer.ts'

export interface CreateTopicsRequest {
  readonly topics: readonly CreateTopicsRequestTopic[]
  readonly timeoutMs: number
  readonly validateOnly: boolean
}

export function readCreateTopicsRequest(reader: KafkaReader, version: number): CreateTopicsRequest {
  reader.begin('CreateTopicsRequest', version >= 5)
  const topics = reader.array('topics', readCreateTopicsRequestTopic)
  const timeoutMs = reader.int32('timeoutMs')
  const validateOnly = reader.bool('validateOnly')
  reader.skipTags()
  return { topics, timeoutMs, validateOnly }
}

export function writeCreateTopicsRequest(
  writer: KafkaWriter,
  message: CreateTopicsRequest,
  version: number,
): void {
  writer.isFlexible = version >= 5
  writer.array(message.topics, writeCreateTopicsRequestTopic)
  writer.int32(message.timeoutMs)
  writer.bool(message.validateOnly)
  writer.noTags()
}

export interface CreateTopicsRequestTopic {
  readonly name: string
  readonly numPartitions: number
  readonly replicationFactor: number
  readonly assignments: readonly CreateTopicsRequestAssignment[]
  readonly configs: readonly CreateTopicsRequestConfig[]
}

function readCreateTopicsRequestTopic(reader: KafkaReader): CreateTopicsRequestTopic {
  const name = reader.string('name')
  const numPartitions = reader.int32('numPartitions')
  const replicationFactor = reader.int16('replicationFactor')
  const assignments = reader.array('assignments', readCreateTopicsRequestAssignment)
  const configs = reader.array('configs', readCreateTopicsRequestConfig)
  reader.skipTags()
  return { name, numPartitions, replicationFactor, assignments, configs }
}

function writeCreateTopicsRequestTopic(writer: KafkaWriter, message: CreateTopicsRequestTopic): void {
  writer.string(message.name)
  writer.int32(message.numPartitions)
  writer.int16(message.replicationFactor)
  writer.array(message.assignments, writeCreateTopicsRequestAssignment)
  writer.array(message.configs, writeCreateTopicsRequestConfig)
  writer.noTags()
}

export interface CreateTopicsRequestAssignment {
  readonly partitionIndex: number
  readonly brokerIds: readonly number[]
}

function readCreateTopicsRequestAssignment(reader: KafkaReader): CreateTopicsRequestAssignment {
  const partitionIndex = reader.int32('partitionIndex')
  const brokerIds = reader.array('brokerIds', (from) => from.int32('brokerIds'))
  reader.skipTags()
  return { partitionIndex, brokerIds }
}

function writeCreateTopicsRequestAssignment(
  writer: KafkaWriter,
  message: CreateTopicsRequestAssignment,
): void {
  writer.int32(message.partitionIndex)
  writer.array(message.brokerIds, (to, element) => to.int32(element))
  writer.noTags()
}

export interface CreateTopicsRequestConfig {
  readonly name: string
  readonly value: string | undefined
}

function readCreateTopicsRequestConfig(reader: KafkaReader): CreateTopicsRequestConfig {
  const name = reader.string('name')
  const value = reader.nullableString('value')
  reader.skipTags()
  return { name, value }
}

function writeCreateTopicsRequestConfig(writer: KafkaWriter, message: CreateTopicsRequestConfig): void {
  writer.string(message.name)
  writer.nullableString(message.value)
  writer.noTags()
}

export interface CreateTopicsResponse {
  readonly throttleTimeMs: number
  readonly topics: readonly CreateTopicsResponseTopic[]
}

export function readCreateTopicsResponse(reader: KafkaReader, version: number): CreateTopicsResponse {
  reader.begin('CreateTopicsResponse', version >= 5)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const topics = reader.array('topics', readCreateTopicsResponseTopic, version)
  reader.skipTags()
  return { throttleTimeMs, topics }
}

export function writeCreateTopicsResponse(
  writer: KafkaWriter,
  message: CreateTopicsResponse,
  version: number,
): void {
  writer.isFlexible = version >= 5
  writer.int32(message.throttleTimeMs)
  writer.array(message.topics, writeCreateTopicsResponseTopic, version)
  writer.noTags()
}

export interface CreateTopicsResponseTopic {
  readonly name: string
  readonly topicId: string // from version 7
  readonly errorCode: number
  readonly errorMessage: string | undefined
  readonly topicConfigErrorCode: number // from version 5
  readonly numPartitions: number // from version 5
  readonly replicationFactor: number // from version 5
  readonly configs: readonly CreateTopicsResponseConfig[] | undefined // from version 5
}

function readCreateTopicsResponseTopic(reader: KafkaReader, version: number): CreateTopicsResponseTopic {
  const name = reader.string('name')
  const topicId = version >= 7 ? reader.uuid('topicId') : zeroUuid
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  const numPartitions = version >= 5 ? reader.int32('numPartitions') : -1
  const replicationFactor = version >= 5 ? reader.int16('replicationFactor') : -1
  const configs: readonly CreateTopicsResponseConfig[] | undefined =
    version >= 5 ? reader.nullableArray('configs', readCreateTopicsResponseConfig) : undefined
  let topicConfigErrorCode: number = 0
  for (let left = reader.tagCount(); left > 0; left--) {
    const end = reader.openTag()
    if (reader.tag === 0) topicConfigErrorCode = reader.int16('topicConfigErrorCode')
    else reader.skipTo(end)
    reader.closeTag(end)
  }
  return {
    name,
    topicId,
    errorCode,
    errorMessage,
    topicConfigErrorCode,
    numPartitions,
    replicationFactor,
    configs,
  }
}

function writeCreateTopicsResponseTopic(
  writer: KafkaWriter,
  message: CreateTopicsResponseTopic,
  version: number,
): void {
  writer.string(message.name)
  if (version >= 7) {
    writer.uuid(message.topicId)
  }
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  if (version >= 5) {
    writer.int32(message.numPartitions)
    writer.int16(message.replicationFactor)
    writer.array(message.configs, writeCreateTopicsResponseConfig)
  }
  const hasTopicConfigErrorCode = version >= 5 && message.topicConfigErrorCode !== 0
  writer.tagCount(Number(hasTopicConfigErrorCode))
  if (hasTopicConfigErrorCode) {
    const start = writer.openTag(0)
    writer.int16(message.topicConfigErrorCode)
    writer.closeTag(start)
  }
}

export interface CreateTopicsResponseConfig {
  readonly name: string
  readonly value: string | undefined
  readonly readOnly: boolean
  readonly configSource: number
  readonly isSensitive: boolean
}

function readCreateTopicsResponseConfig(reader: KafkaReader): CreateTopicsResponseConfig {
  const name = reader.string('name')
  const value = reader.nullableString('value')
  const readOnly = reader.bool('readOnly')
  const configSource = reader.int8('configSource')
  const isSensitive = reader.bool('isSensitive')
  reader.skipTags()
  return { name, value, readOnly, configSource, isSensitive }
}

function writeCreateTopicsResponseConfig(writer: KafkaWriter, message: CreateTopicsResponseConfig): void {
  writer.string(message.name)
  writer.nullableString(message.value)
  writer.bool(message.readOnly)
  writer.int8(message.configSource)
  writer.bool(message.isSensitive)
  writer.noTags()
}

export interface DeleteTopicsRequest {
  readonly topics: readonly DeleteTopicsRequestTopic[] // from version 6
  readonly topicNames: readonly string[] // versions 1 to 5
  readonly timeoutMs: number
}

export function readDeleteTopicsRequest(reader: KafkaReader, version: number): DeleteTopicsRequest {
  reader.begin('DeleteTopicsRequest', version >= 4)
  const topics = version >= 6 ? reader.array('topics', readDeleteTopicsRequestTopic) : []
  const topicNames = version <= 5 ? reader.array('topicNames', (from) => from.string('topicNames')) : []
  const timeoutMs = reader.int32('timeoutMs')
  reader.skipTags()
  return { topics, topicNames, timeoutMs }
}

export function writeDeleteTopicsRequest(
  writer: KafkaWriter,
  message: DeleteTopicsRequest,
  version: number,
): void {
  writer.isFlexible = version >= 4
  if (version >= 6) {
    writer.array(message.topics, writeDeleteTopicsRequestTopic)
  } else if (message.topics.length !== 0) refuse('DeleteTopicsRequest.topics', version)
  if (version <= 5) {
    writer.array(message.topicNames, (to, element) => to.string(element))
  }
  writer.int32(message.timeoutMs)
  writer.noTags()
}

export interface DeleteTopicsRequestTopic {
  readonly name: string | undefined
  readonly topicId: string
}

function readDeleteTopicsRequestTopic(reader: KafkaReader): DeleteTopicsRequestTopic {
  const name = reader.nullableString('name')
  const topicId = reader.uuid('topicId')
  reader.skipTags()
  return { name, topicId }
}

function writeDeleteTopicsRequestTopic(writer: KafkaWriter, message: DeleteTopicsRequestTopic): void {
  writer.nullableString(message.name)
  writer.uuid(message.topicId)
  writer.noTags()
}

export interface DeleteTopicsResponse {
  readonly throttleTimeMs: number
  readonly responses: readonly DeleteTopicsResponseTopic[]
}

export function readDeleteTopicsResponse(reader: KafkaReader, version: number): DeleteTopicsResponse {
  reader.begin('DeleteTopicsResponse', version >= 4)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const responses = reader.array('responses', readDeleteTopicsResponseTopic, version)
  reader.skipTags()
  return { throttleTimeMs, responses }
}

export function writeDeleteTopicsResponse(
  writer: KafkaWriter,
  message: DeleteTopicsResponse,
  version: number,
): void {
  writer.isFlexible = version >= 4
  writer.int32(message.throttleTimeMs)
  writer.array(message.responses, writeDeleteTopicsResponseTopic, version)
  writer.noTags()
}

export interface DeleteTopicsResponseTopic {
  readonly name: string | undefined
  readonly topicId: string // from version 6
  readonly errorCode: number
  readonly errorMessage: string | undefined // from version 5
}

function readDeleteTopicsResponseTopic(reader: KafkaReader, version: number): DeleteTopicsResponseTopic {
  const name = version >= 6 ? reader.nullableString('name') : reader.string('name')
  const topicId = version >= 6 ? reader.uuid('topicId') : zeroUuid
  const errorCode = reader.int16('errorCode')
  const errorMessage: string | undefined = version >= 5 ? reader.nullableString('errorMessage') : undefined
  reader.skipTags()
  return { name, topicId, errorCode, errorMessage }
}

function writeDeleteTopicsResponseTopic(
  writer: KafkaWriter,
  message: DeleteTopicsResponseTopic,
  version: number,
): void {
  if (version >= 6) writer.nullableString(message.name)
  else writer.string(required(message.name, 'DeleteTopicsResponseTopic.name'))
  if (version >= 6) {
    writer.uuid(message.topicId)
  }
  writer.int16(message.errorCode)
  if (version >= 5) {
    writer.nullableString(message.errorMessage)
  }
  writer.noTags()
}
