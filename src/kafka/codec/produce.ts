// Generated from messages.txt by tools/generate-kafka-codec.ts. Do not edit.
import {
  type CurrentLeader,
  type NodeEndpoint,
  readCurrentLeader,
  readNodeEndpoint,
  writeCurrentLeader,
  writeNodeEndpoint,
} from './common.ts'
import type { KafkaReader } from './reader.ts'
import { type KafkaWriter, refuse } from './writer.ts'

export interface ProduceRequest {
  readonly transactionalId: string | undefined
  readonly acks: number
  readonly timeoutMs: number
  readonly topicData: readonly ProduceRequestTopic[]
}

export function readProduceRequest(reader: KafkaReader, version: number): ProduceRequest {
  reader.begin('ProduceRequest', version >= 9)
  const transactionalId = reader.nullableString('transactionalId')
  const acks = reader.int16('acks')
  const timeoutMs = reader.int32('timeoutMs')
  const topicData = reader.array('topicData', readProduceRequestTopic)
  reader.skipTags()
  return { transactionalId, acks, timeoutMs, topicData }
}

export function writeProduceRequest(writer: KafkaWriter, message: ProduceRequest, version: number): void {
  writer.isFlexible = version >= 9
  writer.nullableString(message.transactionalId)
  writer.int16(message.acks)
  writer.int32(message.timeoutMs)
  writer.array(message.topicData, writeProduceRequestTopic)
  writer.noTags()
}

export interface ProduceRequestTopic {
  readonly name: string
  readonly partitionData: readonly ProduceRequestPartition[]
}

function readProduceRequestTopic(reader: KafkaReader): ProduceRequestTopic {
  const name = reader.string('name')
  const partitionData = reader.array('partitionData', readProduceRequestPartition)
  reader.skipTags()
  return { name, partitionData }
}

function writeProduceRequestTopic(writer: KafkaWriter, message: ProduceRequestTopic): void {
  writer.string(message.name)
  writer.array(message.partitionData, writeProduceRequestPartition)
  writer.noTags()
}

export interface ProduceRequestPartition {
  readonly index: number
  readonly records: readonly Uint8Array[] | undefined
}

function readProduceRequestPartition(reader: KafkaReader): ProduceRequestPartition {
  const index = reader.int32('index')
  const records = reader.nullableRecords('records')
  reader.skipTags()
  return { index, records }
}

function writeProduceRequestPartition(writer: KafkaWriter, message: ProduceRequestPartition): void {
  writer.int32(message.index)
  writer.nullableRecords(message.records)
  writer.noTags()
}

export interface ProduceResponse {
  readonly responses: readonly ProduceResponseTopic[]
  readonly throttleTimeMs: number
  readonly nodeEndpoints: readonly NodeEndpoint[] // from version 10
}

export function readProduceResponse(reader: KafkaReader, version: number): ProduceResponse {
  reader.begin('ProduceResponse', version >= 9)
  const responses = reader.array('responses', readProduceResponseTopic, version)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  let nodeEndpoints: readonly NodeEndpoint[] = []
  for (let left = reader.tagCount(); left > 0; left--) {
    const end = reader.openTag()
    if (reader.tag === 0 && version >= 10) nodeEndpoints = reader.array('nodeEndpoints', readNodeEndpoint)
    else reader.skipTo(end)
    reader.closeTag(end)
  }
  return { responses, throttleTimeMs, nodeEndpoints }
}

export function writeProduceResponse(writer: KafkaWriter, message: ProduceResponse, version: number): void {
  writer.isFlexible = version >= 9
  writer.array(message.responses, writeProduceResponseTopic, version)
  writer.int32(message.throttleTimeMs)
  const hasNodeEndpoints = version >= 10 && message.nodeEndpoints.length !== 0
  writer.tagCount(Number(hasNodeEndpoints))
  if (hasNodeEndpoints) {
    const start = writer.openTag(0)
    writer.array(message.nodeEndpoints, writeNodeEndpoint)
    writer.closeTag(start)
  }
}

export interface ProduceResponseTopic {
  readonly name: string
  readonly partitionResponses: readonly ProduceResponsePartition[]
}

function readProduceResponseTopic(reader: KafkaReader, version: number): ProduceResponseTopic {
  const name = reader.string('name')
  const partitionResponses = reader.array('partitionResponses', readProduceResponsePartition, version)
  reader.skipTags()
  return { name, partitionResponses }
}

function writeProduceResponseTopic(
  writer: KafkaWriter,
  message: ProduceResponseTopic,
  version: number,
): void {
  writer.string(message.name)
  writer.array(message.partitionResponses, writeProduceResponsePartition, version)
  writer.noTags()
}

export interface ProduceResponsePartition {
  readonly index: number
  readonly errorCode: number
  readonly baseOffset: number
  readonly logAppendTimeMs: number
  readonly logStartOffset: number // from version 5
  readonly recordErrors: readonly ProduceResponseRecordError[] // from version 8
  readonly errorMessage: string | undefined // from version 8
  readonly currentLeader: CurrentLeader | undefined // from version 10
}

function readProduceResponsePartition(reader: KafkaReader, version: number): ProduceResponsePartition {
  const index = reader.int32('index')
  const errorCode = reader.int16('errorCode')
  const baseOffset = reader.int64('baseOffset')
  const logAppendTimeMs = reader.int64('logAppendTimeMs')
  const logStartOffset = version >= 5 ? reader.int64('logStartOffset') : -1
  const recordErrors = version >= 8 ? reader.array('recordErrors', readProduceResponseRecordError) : []
  const errorMessage: string | undefined = version >= 8 ? reader.nullableString('errorMessage') : undefined
  let currentLeader: CurrentLeader | undefined
  for (let left = reader.tagCount(); left > 0; left--) {
    const end = reader.openTag()
    if (reader.tag === 0 && version >= 10) currentLeader = readCurrentLeader(reader)
    else reader.skipTo(end)
    reader.closeTag(end)
  }
  return {
    index,
    errorCode,
    baseOffset,
    logAppendTimeMs,
    logStartOffset,
    recordErrors,
    errorMessage,
    currentLeader,
  }
}

function writeProduceResponsePartition(
  writer: KafkaWriter,
  message: ProduceResponsePartition,
  version: number,
): void {
  writer.int32(message.index)
  writer.int16(message.errorCode)
  writer.int64(message.baseOffset)
  writer.int64(message.logAppendTimeMs)
  if (version >= 5) {
    writer.int64(message.logStartOffset)
  }
  if (version >= 8) {
    writer.array(message.recordErrors, writeProduceResponseRecordError)
    writer.nullableString(message.errorMessage)
  }
  const hasCurrentLeader = version >= 10 && message.currentLeader !== undefined
  writer.tagCount(Number(hasCurrentLeader))
  if (hasCurrentLeader) {
    const start = writer.openTag(0)
    writeCurrentLeader(writer, message.currentLeader)
    writer.closeTag(start)
  }
}

export interface ProduceResponseRecordError {
  readonly batchIndex: number
  readonly batchIndexErrorMessage: string | undefined
}

function readProduceResponseRecordError(reader: KafkaReader): ProduceResponseRecordError {
  const batchIndex = reader.int32('batchIndex')
  const batchIndexErrorMessage = reader.nullableString('batchIndexErrorMessage')
  reader.skipTags()
  return { batchIndex, batchIndexErrorMessage }
}

function writeProduceResponseRecordError(writer: KafkaWriter, message: ProduceResponseRecordError): void {
  writer.int32(message.batchIndex)
  writer.nullableString(message.batchIndexErrorMessage)
  writer.noTags()
}

export interface ListOffsetsRequest {
  readonly replicaId: number
  readonly isolationLevel: number // from version 2
  readonly topics: readonly ListOffsetsRequestTopic[]
}

export function readListOffsetsRequest(reader: KafkaReader, version: number): ListOffsetsRequest {
  reader.begin('ListOffsetsRequest', version >= 6)
  const replicaId = reader.int32('replicaId')
  const isolationLevel = version >= 2 ? reader.int8('isolationLevel') : 0
  const topics = reader.array('topics', readListOffsetsRequestTopic, version)
  reader.skipTags()
  return { replicaId, isolationLevel, topics }
}

export function writeListOffsetsRequest(
  writer: KafkaWriter,
  message: ListOffsetsRequest,
  version: number,
): void {
  writer.isFlexible = version >= 6
  writer.int32(message.replicaId)
  if (version >= 2) {
    writer.int8(message.isolationLevel)
  } else if (message.isolationLevel !== 0) refuse('ListOffsetsRequest.isolationLevel', version)
  writer.array(message.topics, writeListOffsetsRequestTopic, version)
  writer.noTags()
}

export interface ListOffsetsRequestTopic {
  readonly name: string
  readonly partitions: readonly ListOffsetsRequestPartition[]
}

function readListOffsetsRequestTopic(reader: KafkaReader, version: number): ListOffsetsRequestTopic {
  const name = reader.string('name')
  const partitions = reader.array('partitions', readListOffsetsRequestPartition, version)
  reader.skipTags()
  return { name, partitions }
}

function writeListOffsetsRequestTopic(
  writer: KafkaWriter,
  message: ListOffsetsRequestTopic,
  version: number,
): void {
  writer.string(message.name)
  writer.array(message.partitions, writeListOffsetsRequestPartition, version)
  writer.noTags()
}

export interface ListOffsetsRequestPartition {
  readonly partitionIndex: number
  readonly currentLeaderEpoch: number // from version 4
  readonly timestamp: number
}

function readListOffsetsRequestPartition(reader: KafkaReader, version: number): ListOffsetsRequestPartition {
  const partitionIndex = reader.int32('partitionIndex')
  const currentLeaderEpoch = version >= 4 ? reader.int32('currentLeaderEpoch') : -1
  const timestamp = reader.int64('timestamp')
  reader.skipTags()
  return { partitionIndex, currentLeaderEpoch, timestamp }
}

function writeListOffsetsRequestPartition(
  writer: KafkaWriter,
  message: ListOffsetsRequestPartition,
  version: number,
): void {
  writer.int32(message.partitionIndex)
  if (version >= 4) {
    writer.int32(message.currentLeaderEpoch)
  }
  writer.int64(message.timestamp)
  writer.noTags()
}

export interface ListOffsetsResponse {
  readonly throttleTimeMs: number // from version 2
  readonly topics: readonly ListOffsetsResponseTopic[]
}

export function readListOffsetsResponse(reader: KafkaReader, version: number): ListOffsetsResponse {
  reader.begin('ListOffsetsResponse', version >= 6)
  const throttleTimeMs = version >= 2 ? reader.int32('throttleTimeMs') : 0
  const topics = reader.array('topics', readListOffsetsResponseTopic, version)
  reader.skipTags()
  return { throttleTimeMs, topics }
}

export function writeListOffsetsResponse(
  writer: KafkaWriter,
  message: ListOffsetsResponse,
  version: number,
): void {
  writer.isFlexible = version >= 6
  if (version >= 2) {
    writer.int32(message.throttleTimeMs)
  }
  writer.array(message.topics, writeListOffsetsResponseTopic, version)
  writer.noTags()
}

export interface ListOffsetsResponseTopic {
  readonly name: string
  readonly partitions: readonly ListOffsetsResponsePartition[]
}

function readListOffsetsResponseTopic(reader: KafkaReader, version: number): ListOffsetsResponseTopic {
  const name = reader.string('name')
  const partitions = reader.array('partitions', readListOffsetsResponsePartition, version)
  reader.skipTags()
  return { name, partitions }
}

function writeListOffsetsResponseTopic(
  writer: KafkaWriter,
  message: ListOffsetsResponseTopic,
  version: number,
): void {
  writer.string(message.name)
  writer.array(message.partitions, writeListOffsetsResponsePartition, version)
  writer.noTags()
}

export interface ListOffsetsResponsePartition {
  readonly partitionIndex: number
  readonly errorCode: number
  readonly timestamp: number
  readonly offset: number
  readonly leaderEpoch: number // from version 4
}

function readListOffsetsResponsePartition(
  reader: KafkaReader,
  version: number,
): ListOffsetsResponsePartition {
  const partitionIndex = reader.int32('partitionIndex')
  const errorCode = reader.int16('errorCode')
  const timestamp = reader.int64('timestamp')
  const offset = reader.int64('offset')
  const leaderEpoch = version >= 4 ? reader.int32('leaderEpoch') : -1
  reader.skipTags()
  return { partitionIndex, errorCode, timestamp, offset, leaderEpoch }
}

function writeListOffsetsResponsePartition(
  writer: KafkaWriter,
  message: ListOffsetsResponsePartition,
  version: number,
): void {
  writer.int32(message.partitionIndex)
  writer.int16(message.errorCode)
  writer.int64(message.timestamp)
  writer.int64(message.offset)
  if (version >= 4) {
    writer.int32(message.leaderEpoch)
  }
  writer.noTags()
}

export interface OffsetForLeaderEpochRequest {
  readonly replicaId: number // from version 3
  readonly topics: readonly OffsetForLeaderEpochRequestTopic[]
}

export function readOffsetForLeaderEpochRequest(
  reader: KafkaReader,
  version: number,
): OffsetForLeaderEpochRequest {
  reader.begin('OffsetForLeaderEpochRequest', version >= 4)
  const replicaId = version >= 3 ? reader.int32('replicaId') : -2
  const topics = reader.array('topics', readOffsetForLeaderEpochRequestTopic)
  reader.skipTags()
  return { replicaId, topics }
}

export function writeOffsetForLeaderEpochRequest(
  writer: KafkaWriter,
  message: OffsetForLeaderEpochRequest,
  version: number,
): void {
  writer.isFlexible = version >= 4
  if (version >= 3) {
    writer.int32(message.replicaId)
  }
  writer.array(message.topics, writeOffsetForLeaderEpochRequestTopic)
  writer.noTags()
}

export interface OffsetForLeaderEpochRequestTopic {
  readonly topic: string
  readonly partitions: readonly OffsetForLeaderEpochRequestPartition[]
}

function readOffsetForLeaderEpochRequestTopic(reader: KafkaReader): OffsetForLeaderEpochRequestTopic {
  const topic = reader.string('topic')
  const partitions = reader.array('partitions', readOffsetForLeaderEpochRequestPartition)
  reader.skipTags()
  return { topic, partitions }
}

function writeOffsetForLeaderEpochRequestTopic(
  writer: KafkaWriter,
  message: OffsetForLeaderEpochRequestTopic,
): void {
  writer.string(message.topic)
  writer.array(message.partitions, writeOffsetForLeaderEpochRequestPartition)
  writer.noTags()
}

export interface OffsetForLeaderEpochRequestPartition {
  readonly partition: number
  readonly currentLeaderEpoch: number
  readonly leaderEpoch: number
}

function readOffsetForLeaderEpochRequestPartition(reader: KafkaReader): OffsetForLeaderEpochRequestPartition {
  const partition = reader.int32('partition')
  const currentLeaderEpoch = reader.int32('currentLeaderEpoch')
  const leaderEpoch = reader.int32('leaderEpoch')
  reader.skipTags()
  return { partition, currentLeaderEpoch, leaderEpoch }
}

function writeOffsetForLeaderEpochRequestPartition(
  writer: KafkaWriter,
  message: OffsetForLeaderEpochRequestPartition,
): void {
  writer.int32(message.partition)
  writer.int32(message.currentLeaderEpoch)
  writer.int32(message.leaderEpoch)
  writer.noTags()
}

export interface OffsetForLeaderEpochResponse {
  readonly throttleTimeMs: number
  readonly topics: readonly OffsetForLeaderEpochResponseTopic[]
}

export function readOffsetForLeaderEpochResponse(
  reader: KafkaReader,
  version: number,
): OffsetForLeaderEpochResponse {
  reader.begin('OffsetForLeaderEpochResponse', version >= 4)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const topics = reader.array('topics', readOffsetForLeaderEpochResponseTopic)
  reader.skipTags()
  return { throttleTimeMs, topics }
}

export function writeOffsetForLeaderEpochResponse(
  writer: KafkaWriter,
  message: OffsetForLeaderEpochResponse,
  version: number,
): void {
  writer.isFlexible = version >= 4
  writer.int32(message.throttleTimeMs)
  writer.array(message.topics, writeOffsetForLeaderEpochResponseTopic)
  writer.noTags()
}

export interface OffsetForLeaderEpochResponseTopic {
  readonly topic: string
  readonly partitions: readonly OffsetForLeaderEpochResponsePartition[]
}

function readOffsetForLeaderEpochResponseTopic(reader: KafkaReader): OffsetForLeaderEpochResponseTopic {
  const topic = reader.string('topic')
  const partitions = reader.array('partitions', readOffsetForLeaderEpochResponsePartition)
  reader.skipTags()
  return { topic, partitions }
}

function writeOffsetForLeaderEpochResponseTopic(
  writer: KafkaWriter,
  message: OffsetForLeaderEpochResponseTopic,
): void {
  writer.string(message.topic)
  writer.array(message.partitions, writeOffsetForLeaderEpochResponsePartition)
  writer.noTags()
}

export interface OffsetForLeaderEpochResponsePartition {
  readonly errorCode: number
  readonly partition: number
  readonly leaderEpoch: number
  readonly endOffset: number
}

function readOffsetForLeaderEpochResponsePartition(
  reader: KafkaReader,
): OffsetForLeaderEpochResponsePartition {
  const errorCode = reader.int16('errorCode')
  const partition = reader.int32('partition')
  const leaderEpoch = reader.int32('leaderEpoch')
  const endOffset = reader.int64('endOffset')
  reader.skipTags()
  return { errorCode, partition, leaderEpoch, endOffset }
}

function writeOffsetForLeaderEpochResponsePartition(
  writer: KafkaWriter,
  message: OffsetForLeaderEpochResponsePartition,
): void {
  writer.int16(message.errorCode)
  writer.int32(message.partition)
  writer.int32(message.leaderEpoch)
  writer.int64(message.endOffset)
  writer.noTags()
}
