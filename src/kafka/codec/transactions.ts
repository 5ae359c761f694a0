// Generated from messages.txt by tools/generate-kafka-codec.ts. Do not edit.
import type { KafkaReader } from './reader.ts'
import { type KafkaWriter, refuse } from './writer.ts'

export interface InitProducerIdRequest {
  readonly transactionalId: string | undefined
  readonly transactionTimeoutMs: number
  readonly producerId: number // from version 3
  readonly producerEpoch: number // from version 3
}

export function readInitProducerIdRequest(reader: KafkaReader, version: number): InitProducerIdRequest {
  reader.begin('InitProducerIdRequest', version >= 2)
  const transactionalId = reader.nullableString('transactionalId')
  const transactionTimeoutMs = reader.int32('transactionTimeoutMs')
  const producerId = version >= 3 ? reader.int64('producerId') : -1
  const producerEpoch = version >= 3 ? reader.int16('producerEpoch') : -1
  reader.skipTags()
  return { transactionalId, transactionTimeoutMs, producerId, producerEpoch }
}

export function writeInitProducerIdRequest(
  writer: KafkaWriter,
  message: InitProducerIdRequest,
  version: number,
): void {
  writer.isFlexible = version >= 2
  writer.nullableString(message.transactionalId)
  writer.int32(message.transactionTimeoutMs)
  if (version >= 3) {
    writer.int64(message.producerId)
  } else if (message.producerId !== -1) refuse('InitProducerIdRequest.producerId', version)
  if (version >= 3) {
    writer.int16(message.producerEpoch)
  } else if (message.producerEpoch !== -1) refuse('InitProducerIdRequest.producerEpoch', version)
  writer.noTags()
}

export interface InitProducerIdResponse {
  readonly throttleTimeMs: number
  readonly errorCode: number
  readonly producerId: number
  readonly producerEpoch: number
}

export function readInitProducerIdResponse(reader: KafkaReader, version: number): InitProducerIdResponse {
  reader.begin('InitProducerIdResponse', version >= 2)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const errorCode = reader.int16('errorCode')
  const producerId = reader.int64('producerId')
  const producerEpoch = reader.int16('producerEpoch')
  reader.skipTags()
  return { throttleTimeMs, errorCode, producerId, producerEpoch }
}

export function writeInitProducerIdResponse(
  writer: KafkaWriter,
  message: InitProducerIdResponse,
  version: number,
): void {
  writer.isFlexible = version >= 2
  writer.int32(message.throttleTimeMs)
  writer.int16(message.errorCode)
  writer.int64(message.producerId)
  writer.int16(message.producerEpoch)
  writer.noTags()
}

export interface AddPartitionsToTxnRequest {
  readonly transactionalId: string
  readonly producerId: number
  readonly producerEpoch: number
  readonly topics: readonly AddPartitionsToTxnRequestTopic[]
}

export function readAddPartitionsToTxnRequest(
  reader: KafkaReader,
  version: number,
): AddPartitionsToTxnRequest {
  reader.begin('AddPartitionsToTxnRequest', version >= 3)
  const transactionalId = reader.string('transactionalId')
  const producerId = reader.int64('producerId')
  const producerEpoch = reader.int16('producerEpoch')
  const topics = reader.array('topics', readAddPartitionsToTxnRequestTopic)
  reader.skipTags()
  return { transactionalId, producerId, producerEpoch, topics }
}

export function writeAddPartitionsToTxnRequest(
  writer: KafkaWriter,
  message: AddPartitionsToTxnRequest,
  version: number,
): void {
  writer.isFlexible = version >= 3
  writer.string(message.transactionalId)
  writer.int64(message.producerId)
  writer.int16(message.producerEpoch)
  writer.array(message.topics, writeAddPartitionsToTxnRequestTopic)
  writer.noTags()
}

export interface AddPartitionsToTxnRequestTopic {
  readonly name: string
  readonly partitions: readonly number[]
}

function readAddPartitionsToTxnRequestTopic(reader: KafkaReader): AddPartitionsToTxnRequestTopic {
  const name = reader.string('name')
  const partitions = reader.array('partitions', (from) => from.int32('partitions'))
  reader.skipTags()
  return { name, partitions }
}

function writeAddPartitionsToTxnRequestTopic(
  writer: KafkaWriter,
  message: AddPartitionsToTxnRequestTopic,
): void {
  writer.string(message.name)
  writer.array(message.partitions, (to, element) => to.int32(element))
  writer.noTags()
}

export interface AddPartitionsToTxnResponse {
  readonly throttleTimeMs: number
  readonly resultsByTopic: readonly AddPartitionsToTxnResponseTopic[]
}

export function readAddPartitionsToTxnResponse(
  reader: KafkaReader,
  version: number,
): AddPartitionsToTxnResponse {
  reader.begin('AddPartitionsToTxnResponse', version >= 3)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const resultsByTopic = reader.array('resultsByTopic', readAddPartitionsToTxnResponseTopic)
  reader.skipTags()
  return { throttleTimeMs, resultsByTopic }
}

export function writeAddPartitionsToTxnResponse(
  writer: KafkaWriter,
  message: AddPartitionsToTxnResponse,
  version: number,
): void {
  writer.isFlexible = version >= 3
  writer.int32(message.throttleTimeMs)
  writer.array(message.resultsByTopic, writeAddPartitionsToTxnResponseTopic)
  writer.noTags()
}

export interface AddPartitionsToTxnResponseTopic {
  readonly name: string
  readonly resultsByPartition: readonly AddPartitionsToTxnResponsePartition[]
}

function readAddPartitionsToTxnResponseTopic(reader: KafkaReader): AddPartitionsToTxnResponseTopic {
  const name = reader.string('name')
  const resultsByPartition = reader.array('resultsByPartition', readAddPartitionsToTxnResponsePartition)
  reader.skipTags()
  return { name, resultsByPartition }
}

function writeAddPartitionsToTxnResponseTopic(
  writer: KafkaWriter,
  message: AddPartitionsToTxnResponseTopic,
): void {
  writer.string(message.name)
  writer.array(message.resultsByPartition, writeAddPartitionsToTxnResponsePartition)
  writer.noTags()
}

export interface AddPartitionsToTxnResponsePartition {
  readonly partitionIndex: number
  readonly partitionErrorCode: number
}

function readAddPartitionsToTxnResponsePartition(reader: KafkaReader): AddPartitionsToTxnResponsePartition {
  const partitionIndex = reader.int32('partitionIndex')
  const partitionErrorCode = reader.int16('partitionErrorCode')
  reader.skipTags()
  return { partitionIndex, partitionErrorCode }
}

function writeAddPartitionsToTxnResponsePartition(
  writer: KafkaWriter,
  message: AddPartitionsToTxnResponsePartition,
): void {
  writer.int32(message.partitionIndex)
  writer.int16(message.partitionErrorCode)
  writer.noTags()
}

export interface AddOffsetsToTxnRequest {
  readonly transactionalId: string
  readonly producerId: number
  readonly producerEpoch: number
  readonly groupId: string
}

export function readAddOffsetsToTxnRequest(reader: KafkaReader, version: number): AddOffsetsToTxnRequest {
  reader.begin('AddOffsetsToTxnRequest', version >= 3)
  const transactionalId = reader.string('transactionalId')
  const producerId = reader.int64('producerId')
  const producerEpoch = reader.int16('producerEpoch')
  const groupId = reader.string('groupId')
  reader.skipTags()
  return { transactionalId, producerId, producerEpoch, groupId }
}

export function writeAddOffsetsToTxnRequest(
  writer: KafkaWriter,
  message: AddOffsetsToTxnRequest,
  version: number,
): void {
  writer.isFlexible = version >= 3
  writer.string(message.transactionalId)
  writer.int64(message.producerId)
  writer.int16(message.producerEpoch)
  writer.string(message.groupId)
  writer.noTags()
}

export interface AddOffsetsToTxnResponse {
  readonly throttleTimeMs: number
  readonly errorCode: number
}

export function readAddOffsetsToTxnResponse(reader: KafkaReader, version: number): AddOffsetsToTxnResponse {
  reader.begin('AddOffsetsToTxnResponse', version >= 3)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const errorCode = reader.int16('errorCode')
  reader.skipTags()
  return { throttleTimeMs, errorCode }
}

export function writeAddOffsetsToTxnResponse(
  writer: KafkaWriter,
  message: AddOffsetsToTxnResponse,
  version: number,
): void {
  writer.isFlexible = version >= 3
  writer.int32(message.throttleTimeMs)
  writer.int16(message.errorCode)
  writer.noTags()
}

export interface EndTxnRequest {
  readonly transactionalId: string
  readonly producerId: number
  readonly producerEpoch: number
  readonly committed: boolean
}

export function readEndTxnRequest(reader: KafkaReader, version: number): EndTxnRequest {
  reader.begin('EndTxnRequest', version >= 3)
  const transactionalId = reader.string('transactionalId')
  const producerId = reader.int64('producerId')
  const producerEpoch = reader.int16('producerEpoch')
  const committed = reader.bool('committed')
  reader.skipTags()
  return { transactionalId, producerId, producerEpoch, committed }
}

export function writeEndTxnRequest(writer: KafkaWriter, message: EndTxnRequest, version: number): void {
  writer.isFlexible = version >= 3
  writer.string(message.transactionalId)
  writer.int64(message.producerId)
  writer.int16(message.producerEpoch)
  writer.bool(message.committed)
  writer.noTags()
}

export interface EndTxnResponse {
  readonly throttleTimeMs: number
  readonly errorCode: number
  readonly producerId: number // from version 5
  readonly producerEpoch: number // from version 5
}

export function readEndTxnResponse(reader: KafkaReader, version: number): EndTxnResponse {
  reader.begin('EndTxnResponse', version >= 3)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const errorCode = reader.int16('errorCode')
  const producerId = version >= 5 ? reader.int64('producerId') : -1
  const producerEpoch = version >= 5 ? reader.int16('producerEpoch') : -1
  reader.skipTags()
  return { throttleTimeMs, errorCode, producerId, producerEpoch }
}

export function writeEndTxnResponse(writer: KafkaWriter, message: EndTxnResponse, version: number): void {
  writer.isFlexible = version >= 3
  writer.int32(message.throttleTimeMs)
  writer.int16(message.errorCode)
  if (version >= 5) {
    writer.int64(message.producerId)
    writer.int16(message.producerEpoch)
  }
  writer.noTags()
}

export interface TxnOffsetCommitRequest {
  readonly transactionalId: string
  readonly groupId: string
  readonly producerId: number
  readonly producerEpoch: number
  readonly generationId: number // from version 3
  readonly memberId: string // from version 3
  readonly groupInstanceId: string | undefined // from version 3
  readonly topics: readonly TxnOffsetCommitRequestTopic[]
}

export function readTxnOffsetCommitRequest(reader: KafkaReader, version: number): TxnOffsetCommitRequest {
  reader.begin('TxnOffsetCommitRequest', version >= 3)
  const transactionalId = reader.string('transactionalId')
  const groupId = reader.string('groupId')
  const producerId = reader.int64('producerId')
  const producerEpoch = reader.int16('producerEpoch')
  const generationId = version >= 3 ? reader.int32('generationId') : -1
  const memberId = version >= 3 ? reader.string('memberId') : ''
  const groupInstanceId: string | undefined =
    version >= 3 ? reader.nullableString('groupInstanceId') : undefined
  const topics = reader.array('topics', readTxnOffsetCommitRequestTopic, version)
  reader.skipTags()
  return {
    transactionalId,
    groupId,
    producerId,
    producerEpoch,
    generationId,
    memberId,
    groupInstanceId,
    topics,
  }
}

export function writeTxnOffsetCommitRequest(
  writer: KafkaWriter,
  message: TxnOffsetCommitRequest,
  version: number,
): void {
  writer.isFlexible = version >= 3
  writer.string(message.transactionalId)
  writer.string(message.groupId)
  writer.int64(message.producerId)
  writer.int16(message.producerEpoch)
  if (version >= 3) {
    writer.int32(message.generationId)
  } else if (message.generationId !== -1) refuse('TxnOffsetCommitRequest.generationId', version)
  if (version >= 3) {
    writer.string(message.memberId)
  } else if (message.memberId !== '') refuse('TxnOffsetCommitRequest.memberId', version)
  if (version >= 3) {
    writer.nullableString(message.groupInstanceId)
  } else if (message.groupInstanceId !== undefined) refuse('TxnOffsetCommitRequest.groupInstanceId', version)
  writer.array(message.topics, writeTxnOffsetCommitRequestTopic, version)
  writer.noTags()
}

export interface TxnOffsetCommitRequestTopic {
  readonly name: string
  readonly partitions: readonly TxnOffsetCommitRequestPartition[]
}

function readTxnOffsetCommitRequestTopic(reader: KafkaReader, version: number): TxnOffsetCommitRequestTopic {
  const name = reader.string('name')
  const partitions = reader.array('partitions', readTxnOffsetCommitRequestPartition, version)
  reader.skipTags()
  return { name, partitions }
}

function writeTxnOffsetCommitRequestTopic(
  writer: KafkaWriter,
  message: TxnOffsetCommitRequestTopic,
  version: number,
): void {
  writer.string(message.name)
  writer.array(message.partitions, writeTxnOffsetCommitRequestPartition, version)
  writer.noTags()
}

export interface TxnOffsetCommitRequestPartition {
  readonly partitionIndex: number
  readonly committedOffset: number
  readonly committedLeaderEpoch: number // from version 2
  readonly committedMetadata: string | undefined
}

function readTxnOffsetCommitRequestPartition(
  reader: KafkaReader,
  version: number,
): TxnOffsetCommitRequestPartition {
  const partitionIndex = reader.int32('partitionIndex')
  const committedOffset = reader.int64('committedOffset')
  const committedLeaderEpoch = version >= 2 ? reader.int32('committedLeaderEpoch') : -1
  const committedMetadata = reader.nullableString('committedMetadata')
  reader.skipTags()
  return { partitionIndex, committedOffset, committedLeaderEpoch, committedMetadata }
}

function writeTxnOffsetCommitRequestPartition(
  writer: KafkaWriter,
  message: TxnOffsetCommitRequestPartition,
  version: number,
): void {
  writer.int32(message.partitionIndex)
  writer.int64(message.committedOffset)
  if (version >= 2) {
    writer.int32(message.committedLeaderEpoch)
  }
  writer.nullableString(message.committedMetadata)
  writer.noTags()
}

export interface TxnOffsetCommitResponse {
  readonly throttleTimeMs: number
  readonly topics: readonly TxnOffsetCommitResponseTopic[]
}

export function readTxnOffsetCommitResponse(reader: KafkaReader, version: number): TxnOffsetCommitResponse {
  reader.begin('TxnOffsetCommitResponse', version >= 3)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const topics = reader.array('topics', readTxnOffsetCommitResponseTopic)
  reader.skipTags()
  return { throttleTimeMs, topics }
}

export function writeTxnOffsetCommitResponse(
  writer: KafkaWriter,
  message: TxnOffsetCommitResponse,
  version: number,
): void {
  writer.isFlexible = version >= 3
  writer.int32(message.throttleTimeMs)
  writer.array(message.topics, writeTxnOffsetCommitResponseTopic)
  writer.noTags()
}

export interface TxnOffsetCommitResponseTopic {
  readonly name: string
  readonly partitions: readonly TxnOffsetCommitResponsePartition[]
}

function readTxnOffsetCommitResponseTopic(reader: KafkaReader): TxnOffsetCommitResponseTopic {
  const name = reader.string('name')
  const partitions = reader.array('partitions', readTxnOffsetCommitResponsePartition)
  reader.skipTags()
  return { name, partitions }
}

function writeTxnOffsetCommitResponseTopic(writer: KafkaWriter, message: TxnOffsetCommitResponseTopic): void {
  writer.string(message.name)
  writer.array(message.partitions, writeTxnOffsetCommitResponsePartition)
  writer.noTags()
}

export interface TxnOffsetCommitResponsePartition {
  readonly partitionIndex: number
  readonly errorCode: number
}

function readTxnOffsetCommitResponsePartition(reader: KafkaReader): TxnOffsetCommitResponsePartition {
  const partitionIndex = reader.int32('partitionIndex')
  const errorCode = reader.int16('errorCode')
  reader.skipTags()
  return { partitionIndex, errorCode }
}

function writeTxnOffsetCommitResponsePartition(
  writer: KafkaWriter,
  message: TxnOffsetCommitResponsePartition,
): void {
  writer.int32(message.partitionIndex)
  writer.int16(message.errorCode)
  writer.noTags()
}
