// Generated from messages.txt by tools/generate-kafka-codec.ts. Do not edit.
import type { KafkaReader } from './reader.ts'
import { zeroUuid } from './uuid.ts'
import type { KafkaWriter } from './writer.ts'

export interface CreatePartitionsRequest {
  readonly topics: readonly CreatePartitionsRequestTopic[]
  readonly timeoutMs: number
  readonly validateOnly: boolean
}

export function readCreatePartitionsRequest(reader: KafkaReader, version: number): CreatePartitionsRequest {
  reader.begin('CreatePartitionsRequest', version >= 2)
  const topics = reader.array('topics', readCreatePartitionsRequestTopic)
  const timeoutMs = reader.int32('timeoutMs')
  const validateOnly = reader.bool('validateOnly')
  reader.skipTags()
  return { topics, timeoutMs, validateOnly }
}

export function writeCreatePartitionsRequest(
  writer: KafkaWriter,
  message: CreatePartitionsRequest,
  version: number,
): void {
  writer.isFlexible = version >= 2
  writer.array(message.topics, writeCreatePartitionsRequestTopic)
  writer.int32(message.timeoutMs)
  writer.bool(message.validateOnly)
  writer.noTags()
}

export interface CreatePartitionsRequestTopic {
  readonly name: string
  readonly count: number
  readonly assignments: readonly CreatePartitionsRequestAssignment[] | undefined
}

function readCreatePartitionsRequestTopic(reader: KafkaReader): CreatePartitionsRequestTopic {
  const name = reader.string('name')
  const count = reader.int32('count')
  const assignments = reader.nullableArray('assignments', readCreatePartitionsRequestAssignment)
  reader.skipTags()
  return { name, count, assignments }
}

function writeCreatePartitionsRequestTopic(writer: KafkaWriter, message: CreatePartitionsRequestTopic): void {
  writer.string(message.name)
  writer.int32(message.count)
  writer.array(message.assignments, writeCreatePartitionsRequestAssignment)
  writer.noTags()
}

export interface CreatePartitionsRequestAssignment {
  readonly brokerIds: readonly number[]
}

function readCreatePartitionsRequestAssignment(reader: KafkaReader): CreatePartitionsRequestAssignment {
  const brokerIds = reader.array('brokerIds', (from) => from.int32('brokerIds'))
  reader.skipTags()
  return { brokerIds }
}

function writeCreatePartitionsRequestAssignment(
  writer: KafkaWriter,
  message: CreatePartitionsRequestAssignment,
): void {
  writer.array(message.brokerIds, (to, element) => to.int32(element))
  writer.noTags()
}

export interface CreatePartitionsResponse {
  readonly throttleTimeMs: number
  readonly results: readonly CreatePartitionsResponseTopic[]
}

export function readCreatePartitionsResponse(reader: KafkaReader, version: number): CreatePartitionsResponse {
  reader.begin('CreatePartitionsResponse', version >= 2)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const results = reader.array('results', readCreatePartitionsResponseTopic)
  reader.skipTags()
  return { throttleTimeMs, results }
}

export function writeCreatePartitionsResponse(
  writer: KafkaWriter,
  message: CreatePartitionsResponse,
  version: number,
): void {
  writer.isFlexible = version >= 2
  writer.int32(message.throttleTimeMs)
  writer.array(message.results, writeCreatePartitionsResponseTopic)
  writer.noTags()
}

export interface CreatePartitionsResponseTopic {
  readonly name: string
  readonly errorCode: number
  readonly errorMessage: string | undefined
}

function readCreatePartitionsResponseTopic(reader: KafkaReader): CreatePartitionsResponseTopic {
  const name = reader.string('name')
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  reader.skipTags()
  return { name, errorCode, errorMessage }
}

function writeCreatePartitionsResponseTopic(
  writer: KafkaWriter,
  message: CreatePartitionsResponseTopic,
): void {
  writer.string(message.name)
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writer.noTags()
}

export interface DescribeLogDirsRequest {
  readonly topics: readonly DescribeLogDirsRequestTopic[] | undefined
}

export function readDescribeLogDirsRequest(reader: KafkaReader, version: number): DescribeLogDirsRequest {
  reader.begin('DescribeLogDirsRequest', version >= 2)
  const topics = reader.nullableArray('topics', readDescribeLogDirsRequestTopic)
  reader.skipTags()
  return { topics }
}

export function writeDescribeLogDirsRequest(
  writer: KafkaWriter,
  message: DescribeLogDirsRequest,
  version: number,
): void {
  writer.isFlexible = version >= 2
  writer.array(message.topics, writeDescribeLogDirsRequestTopic)
  writer.noTags()
}

export interface DescribeLogDirsRequestTopic {
  readonly topic: string
  readonly partitions: readonly number[]
}

function readDescribeLogDirsRequestTopic(reader: KafkaReader): DescribeLogDirsRequestTopic {
  const topic = reader.string('topic')
  const partitions = reader.array('partitions', (from) => from.int32('partitions'))
  reader.skipTags()
  return { topic, partitions }
}

function writeDescribeLogDirsRequestTopic(writer: KafkaWriter, message: DescribeLogDirsRequestTopic): void {
  writer.string(message.topic)
  writer.array(message.partitions, (to, element) => to.int32(element))
  writer.noTags()
}

export interface DescribeLogDirsResponse {
  readonly throttleTimeMs: number
  readonly errorCode: number // from version 3
  readonly results: readonly DescribeLogDirsResponseResult[]
}

export function readDescribeLogDirsResponse(reader: KafkaReader, version: number): DescribeLogDirsResponse {
  reader.begin('DescribeLogDirsResponse', version >= 2)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const errorCode = version >= 3 ? reader.int16('errorCode') : 0
  const results = reader.array('results', readDescribeLogDirsResponseResult, version)
  reader.skipTags()
  return { throttleTimeMs, errorCode, results }
}

export function writeDescribeLogDirsResponse(
  writer: KafkaWriter,
  message: DescribeLogDirsResponse,
  version: number,
): void {
  writer.isFlexible = version >= 2
  writer.int32(message.throttleTimeMs)
  if (version >= 3) {
    writer.int16(message.errorCode)
  }
  writer.array(message.results, writeDescribeLogDirsResponseResult, version)
  writer.noTags()
}

export interface DescribeLogDirsResponseResult {
  readonly errorCode: number
  readonly logDir: string
  readonly topics: readonly DescribeLogDirsResponseTopic[]
  readonly totalBytes: number // from version 4
  readonly usableBytes: number // from version 4
}

function readDescribeLogDirsResponseResult(
  reader: KafkaReader,
  version: number,
): DescribeLogDirsResponseResult {
  const errorCode = reader.int16('errorCode')
  const logDir = reader.string('logDir')
  const topics = reader.array('topics', readDescribeLogDirsResponseTopic)
  const totalBytes = version >= 4 ? reader.int64('totalBytes') : -1
  const usableBytes = version >= 4 ? reader.int64('usableBytes') : -1
  reader.skipTags()
  return { errorCode, logDir, topics, totalBytes, usableBytes }
}

function writeDescribeLogDirsResponseResult(
  writer: KafkaWriter,
  message: DescribeLogDirsResponseResult,
  version: number,
): void {
  writer.int16(message.errorCode)
  writer.string(message.logDir)
  writer.array(message.topics, writeDescribeLogDirsResponseTopic)
  if (version >= 4) {
    writer.int64(message.totalBytes)
    writer.int64(message.usableBytes)
  }
  writer.noTags()
}

export interface DescribeLogDirsResponseTopic {
  readonly name: string
  readonly partitions: readonly DescribeLogDirsResponsePartition[]
}

function readDescribeLogDirsResponseTopic(reader: KafkaReader): DescribeLogDirsResponseTopic {
  const name = reader.string('name')
  const partitions = reader.array('partitions', readDescribeLogDirsResponsePartition)
  reader.skipTags()
  return { name, partitions }
}

function writeDescribeLogDirsResponseTopic(writer: KafkaWriter, message: DescribeLogDirsResponseTopic): void {
  writer.string(message.name)
  writer.array(message.partitions, writeDescribeLogDirsResponsePartition)
  writer.noTags()
}

export interface DescribeLogDirsResponsePartition {
  readonly partitionIndex: number
  readonly partitionSize: number
  readonly offsetLag: number
  readonly isFutureKey: boolean
}

function readDescribeLogDirsResponsePartition(reader: KafkaReader): DescribeLogDirsResponsePartition {
  const partitionIndex = reader.int32('partitionIndex')
  const partitionSize = reader.int64('partitionSize')
  const offsetLag = reader.int64('offsetLag')
  const isFutureKey = reader.bool('isFutureKey')
  reader.skipTags()
  return { partitionIndex, partitionSize, offsetLag, isFutureKey }
}

function writeDescribeLogDirsResponsePartition(
  writer: KafkaWriter,
  message: DescribeLogDirsResponsePartition,
): void {
  writer.int32(message.partitionIndex)
  writer.int64(message.partitionSize)
  writer.int64(message.offsetLag)
  writer.bool(message.isFutureKey)
  writer.noTags()
}

export interface DeleteRecordsRequest {
  readonly topics: readonly DeleteRecordsRequestTopic[]
  readonly timeoutMs: number
}

export function readDeleteRecordsRequest(reader: KafkaReader, version: number): DeleteRecordsRequest {
  reader.begin('DeleteRecordsRequest', version >= 2)
  const topics = reader.array('topics', readDeleteRecordsRequestTopic, version)
  const timeoutMs = reader.int32('timeoutMs')
  reader.skipTags()
  return { topics, timeoutMs }
}

export function writeDeleteRecordsRequest(
  writer: KafkaWriter,
  message: DeleteRecordsRequest,
  version: number,
): void {
  writer.isFlexible = version >= 2
  writer.array(message.topics, writeDeleteRecordsRequestTopic, version)
  writer.int32(message.timeoutMs)
  writer.noTags()
}

export interface DeleteRecordsRequestTopic {
  readonly name: string
  readonly partitions: readonly DeleteRecordsRequestPartition[]
  readonly topicId: string // from version 2
}

function readDeleteRecordsRequestTopic(reader: KafkaReader, _version: number): DeleteRecordsRequestTopic {
  const name = reader.string('name')
  const partitions = reader.array('partitions', readDeleteRecordsRequestPartition)
  let topicId: string = zeroUuid
  for (let left = reader.tagCount(); left > 0; left--) {
    const end = reader.openTag()
    if (reader.tag === 10000) topicId = reader.uuid('topicId')
    else reader.skipTo(end)
    reader.closeTag(end)
  }
  return { name, partitions, topicId }
}

function writeDeleteRecordsRequestTopic(
  writer: KafkaWriter,
  message: DeleteRecordsRequestTopic,
  version: number,
): void {
  writer.string(message.name)
  writer.array(message.partitions, writeDeleteRecordsRequestPartition)
  const hasTopicId = version >= 2 && message.topicId !== zeroUuid
  writer.tagCount(Number(hasTopicId))
  if (hasTopicId) {
    const start = writer.openTag(10000)
    writer.uuid(message.topicId)
    writer.closeTag(start)
  }
}

export interface DeleteRecordsRequestPartition {
  readonly partitionIndex: number
  readonly offset: number
}

function readDeleteRecordsRequestPartition(reader: KafkaReader): DeleteRecordsRequestPartition {
  const partitionIndex = reader.int32('partitionIndex')
  const offset = reader.int64('offset')
  reader.skipTags()
  return { partitionIndex, offset }
}

function writeDeleteRecordsRequestPartition(
  writer: KafkaWriter,
  message: DeleteRecordsRequestPartition,
): void {
  writer.int32(message.partitionIndex)
  writer.int64(message.offset)
  writer.noTags()
}

export interface DeleteRecordsResponse {
  readonly throttleTimeMs: number
  readonly topics: readonly DeleteRecordsResponseTopic[]
}

export function readDeleteRecordsResponse(reader: KafkaReader, version: number): DeleteRecordsResponse {
  reader.begin('DeleteRecordsResponse', version >= 2)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const topics = reader.array('topics', readDeleteRecordsResponseTopic)
  reader.skipTags()
  return { throttleTimeMs, topics }
}

export function writeDeleteRecordsResponse(
  writer: KafkaWriter,
  message: DeleteRecordsResponse,
  version: number,
): void {
  writer.isFlexible = version >= 2
  writer.int32(message.throttleTimeMs)
  writer.array(message.topics, writeDeleteRecordsResponseTopic)
  writer.noTags()
}

export interface DeleteRecordsResponseTopic {
  readonly name: string
  readonly partitions: readonly DeleteRecordsResponsePartition[]
}

function readDeleteRecordsResponseTopic(reader: KafkaReader): DeleteRecordsResponseTopic {
  const name = reader.string('name')
  const partitions = reader.array('partitions', readDeleteRecordsResponsePartition)
  reader.skipTags()
  return { name, partitions }
}

function writeDeleteRecordsResponseTopic(writer: KafkaWriter, message: DeleteRecordsResponseTopic): void {
  writer.string(message.name)
  writer.array(message.partitions, writeDeleteRecordsResponsePartition)
  writer.noTags()
}

export interface DeleteRecordsResponsePartition {
  readonly partitionIndex: number
  readonly lowWatermark: number
  readonly errorCode: number
}

function readDeleteRecordsResponsePartition(reader: KafkaReader): DeleteRecordsResponsePartition {
  const partitionIndex = reader.int32('partitionIndex')
  const lowWatermark = reader.int64('lowWatermark')
  const errorCode = reader.int16('errorCode')
  reader.skipTags()
  return { partitionIndex, lowWatermark, errorCode }
}

function writeDeleteRecordsResponsePartition(
  writer: KafkaWriter,
  message: DeleteRecordsResponsePartition,
): void {
  writer.int32(message.partitionIndex)
  writer.int64(message.lowWatermark)
  writer.int16(message.errorCode)
  writer.noTags()
}
