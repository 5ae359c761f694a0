// Generated from messages.txt by tools/generate-kafka-codec.ts. Do not edit.
import type { KafkaReader } from './reader.ts'
import { type KafkaWriter, refuse } from './writer.ts'

export interface DescribeProducersRequest {
  readonly topics: readonly DescribeProducersRequestTopic[]
}

export function readDescribeProducersRequest(
  reader: KafkaReader,
  _version: number,
): DescribeProducersRequest {
  reader.begin('DescribeProducersRequest', true)
  const topics = reader.array('topics', readDescribeProducersRequestTopic)
  reader.skipTags()
  return { topics }
}

export function writeDescribeProducersRequest(
  writer: KafkaWriter,
  message: DescribeProducersRequest,
  _version: number,
): void {
  writer.isFlexible = true
  writer.array(message.topics, writeDescribeProducersRequestTopic)
  writer.noTags()
}

export interface DescribeProducersRequestTopic {
  readonly name: string
  readonly partitionIndexes: readonly number[]
}

function readDescribeProducersRequestTopic(reader: KafkaReader): DescribeProducersRequestTopic {
  const name = reader.string('name')
  const partitionIndexes = reader.array('partitionIndexes', (from) => from.int32('partitionIndexes'))
  reader.skipTags()
  return { name, partitionIndexes }
}

function writeDescribeProducersRequestTopic(
  writer: KafkaWriter,
  message: DescribeProducersRequestTopic,
): void {
  writer.string(message.name)
  writer.array(message.partitionIndexes, (to, element) => to.int32(element))
  writer.noTags()
}

export interface DescribeProducersResponse {
  readonly throttleTimeMs: number
  readonly topics: readonly DescribeProducersResponseTopic[]
}

export function readDescribeProducersResponse(
  reader: KafkaReader,
  _version: number,
): DescribeProducersResponse {
  reader.begin('DescribeProducersResponse', true)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const topics = reader.array('topics', readDescribeProducersResponseTopic)
  reader.skipTags()
  return { throttleTimeMs, topics }
}

export function writeDescribeProducersResponse(
  writer: KafkaWriter,
  message: DescribeProducersResponse,
  _version: number,
): void {
  writer.isFlexible = true
  writer.int32(message.throttleTimeMs)
  writer.array(message.topics, writeDescribeProducersResponseTopic)
  writer.noTags()
}

export interface DescribeProducersResponseTopic {
  readonly name: string
  readonly partitions: readonly DescribeProducersResponsePartition[]
}

function readDescribeProducersResponseTopic(reader: KafkaReader): DescribeProducersResponseTopic {
  const name = reader.string('name')
  const partitions = reader.array('partitions', readDescribeProducersResponsePartition)
  reader.skipTags()
  return { name, partitions }
}

function writeDescribeProducersResponseTopic(
  writer: KafkaWriter,
  message: DescribeProducersResponseTopic,
): void {
  writer.string(message.name)
  writer.array(message.partitions, writeDescribeProducersResponsePartition)
  writer.noTags()
}

export interface DescribeProducersResponsePartition {
  readonly partitionIndex: number
  readonly errorCode: number
  readonly errorMessage: string | undefined
  readonly activeProducers: readonly DescribeProducersResponseActiveProducer[]
}

function readDescribeProducersResponsePartition(reader: KafkaReader): DescribeProducersResponsePartition {
  const partitionIndex = reader.int32('partitionIndex')
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  const activeProducers = reader.array('activeProducers', readDescribeProducersResponseActiveProducer)
  reader.skipTags()
  return { partitionIndex, errorCode, errorMessage, activeProducers }
}

function writeDescribeProducersResponsePartition(
  writer: KafkaWriter,
  message: DescribeProducersResponsePartition,
): void {
  writer.int32(message.partitionIndex)
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writer.array(message.activeProducers, writeDescribeProducersResponseActiveProducer)
  writer.noTags()
}

export interface DescribeProducersResponseActiveProducer {
  readonly producerId: number
  readonly producerEpoch: number
  readonly lastSequence: number
  readonly lastTimestamp: number
  readonly coordinatorEpoch: number
  readonly currentTxnStartOffset: number
}

function readDescribeProducersResponseActiveProducer(
  reader: KafkaReader,
): DescribeProducersResponseActiveProducer {
  const producerId = reader.int64('producerId')
  const producerEpoch = reader.int32('producerEpoch')
  const lastSequence = reader.int32('lastSequence')
  const lastTimestamp = reader.int64('lastTimestamp')
  const coordinatorEpoch = reader.int32('coordinatorEpoch')
  const currentTxnStartOffset = reader.int64('currentTxnStartOffset')
  reader.skipTags()
  return { producerId, producerEpoch, lastSequence, lastTimestamp, coordinatorEpoch, currentTxnStartOffset }
}

function writeDescribeProducersResponseActiveProducer(
  writer: KafkaWriter,
  message: DescribeProducersResponseActiveProducer,
): void {
  writer.int64(message.producerId)
  writer.int32(message.producerEpoch)
  writer.int32(message.lastSequence)
  writer.int64(message.lastTimestamp)
  writer.int32(message.coordinatorEpoch)
  writer.int64(message.currentTxnStartOffset)
  writer.noTags()
}

export interface DescribeTransactionsRequest {
  readonly transactionalIds: readonly string[]
}

export function readDescribeTransactionsRequest(
  reader: KafkaReader,
  _version: number,
): DescribeTransactionsRequest {
  reader.begin('DescribeTransactionsRequest', true)
  const transactionalIds = reader.array('transactionalIds', (from) => from.string('transactionalIds'))
  reader.skipTags()
  return { transactionalIds }
}

export function writeDescribeTransactionsRequest(
  writer: KafkaWriter,
  message: DescribeTransactionsRequest,
  _version: number,
): void {
  writer.isFlexible = true
  writer.array(message.transactionalIds, (to, element) => to.string(element))
  writer.noTags()
}

export interface DescribeTransactionsResponse {
  readonly throttleTimeMs: number
  readonly transactionStates: readonly DescribeTransactionsResponseTransaction[]
}

export function readDescribeTransactionsResponse(
  reader: KafkaReader,
  _version: number,
): DescribeTransactionsResponse {
  reader.begin('DescribeTransactionsResponse', true)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const transactionStates = reader.array('transactionStates', readDescribeTransactionsResponseTransaction)
  reader.skipTags()
  return { throttleTimeMs, transactionStates }
}

export function writeDescribeTransactionsResponse(
  writer: KafkaWriter,
  message: DescribeTransactionsResponse,
  _version: number,
): void {
  writer.isFlexible = true
  writer.int32(message.throttleTimeMs)
  writer.array(message.transactionStates, writeDescribeTransactionsResponseTransaction)
  writer.noTags()
}

export interface DescribeTransactionsResponseTransaction {
  readonly errorCode: number
  readonly transactionalId: string
  readonly transactionState: string
  readonly transactionTimeoutMs: number
  readonly transactionStartTimeMs: number
  readonly producerId: number
  readonly producerEpoch: number
  readonly topics: readonly DescribeTransactionsResponseTopic[]
}

function readDescribeTransactionsResponseTransaction(
  reader: KafkaReader,
): DescribeTransactionsResponseTransaction {
  const errorCode = reader.int16('errorCode')
  const transactionalId = reader.string('transactionalId')
  const transactionState = reader.string('transactionState')
  const transactionTimeoutMs = reader.int32('transactionTimeoutMs')
  const transactionStartTimeMs = reader.int64('transactionStartTimeMs')
  const producerId = reader.int64('producerId')
  const producerEpoch = reader.int16('producerEpoch')
  const topics = reader.array('topics', readDescribeTransactionsResponseTopic)
  reader.skipTags()
  return {
    errorCode,
    transactionalId,
    transactionState,
    transactionTimeoutMs,
    transactionStartTimeMs,
    producerId,
    producerEpoch,
    topics,
  }
}

function writeDescribeTransactionsResponseTransaction(
  writer: KafkaWriter,
  message: DescribeTransactionsResponseTransaction,
): void {
  writer.int16(message.errorCode)
  writer.string(message.transactionalId)
  writer.string(message.transactionState)
  writer.int32(message.transactionTimeoutMs)
  writer.int64(message.transactionStartTimeMs)
  writer.int64(message.producerId)
  writer.int16(message.producerEpoch)
  writer.array(message.topics, writeDescribeTransactionsResponseTopic)
  writer.noTags()
}

export interface DescribeTransactionsResponseTopic {
  readonly topic: string
  readonly partitions: readonly number[]
}

function readDescribeTransactionsResponseTopic(reader: KafkaReader): DescribeTransactionsResponseTopic {
  const topic = reader.string('topic')
  const partitions = reader.array('partitions', (from) => from.int32('partitions'))
  reader.skipTags()
  return { topic, partitions }
}

function writeDescribeTransactionsResponseTopic(
  writer: KafkaWriter,
  message: DescribeTransactionsResponseTopic,
): void {
  writer.string(message.topic)
  writer.array(message.partitions, (to, element) => to.int32(element))
  writer.noTags()
}

export interface ListTransactionsRequest {
  readonly stateFilters: readonly string[]
  readonly producerIdFilters: readonly number[]
  readonly durationFilter: number // from version 1
  readonly transactionalIdPattern: string | undefined // from version 2
}

export function readListTransactionsRequest(reader: KafkaReader, version: number): ListTransactionsRequest {
  reader.begin('ListTransactionsRequest', true)
  const stateFilters = reader.array('stateFilters', (from) => from.string('stateFilters'))
  const producerIdFilters = reader.array('producerIdFilters', (from) => from.int64('producerIdFilters'))
  const durationFilter = version >= 1 ? reader.int64('durationFilter') : -1
  const transactionalIdPattern: string | undefined =
    version >= 2 ? reader.nullableString('transactionalIdPattern') : undefined
  reader.skipTags()
  return { stateFilters, producerIdFilters, durationFilter, transactionalIdPattern }
}

export function writeListTransactionsRequest(
  writer: KafkaWriter,
  message: ListTransactionsRequest,
  version: number,
): void {
  writer.isFlexible = true
  writer.array(message.stateFilters, (to, element) => to.string(element))
  writer.array(message.producerIdFilters, (to, element) => to.int64(element))
  if (version >= 1) {
    writer.int64(message.durationFilter)
  } else if (message.durationFilter !== -1) refuse('ListTransactionsRequest.durationFilter', version)
  if (version >= 2) {
    writer.nullableString(message.transactionalIdPattern)
  } else if (message.transactionalIdPattern !== undefined)
    refuse('ListTransactionsRequest.transactionalIdPattern', version)
  writer.noTags()
}

export interface ListTransactionsResponse {
  readonly throttleTimeMs: number
  readonly errorCode: number
  readonly unknownStateFilters: readonly string[]
  readonly transactionStates: readonly ListTransactionsResponseTransaction[]
}

export function readListTransactionsResponse(
  reader: KafkaReader,
  _version: number,
): ListTransactionsResponse {
  reader.begin('ListTransactionsResponse', true)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const errorCode = reader.int16('errorCode')
  const unknownStateFilters = reader.array('unknownStateFilters', (from) =>
    from.string('unknownStateFilters'),
  )
  const transactionStates = reader.array('transactionStates', readListTransactionsResponseTransaction)
  reader.skipTags()
  return { throttleTimeMs, errorCode, unknownStateFilters, transactionStates }
}

export function writeListTransactionsResponse(
  writer: KafkaWriter,
  message: ListTransactionsResponse,
  _version: number,
): void {
  writer.isFlexible = true
  writer.int32(message.throttleTimeMs)
  writer.int16(message.errorCode)
  writer.array(message.unknownStateFilters, (to, element) => to.string(element))
  writer.array(message.transactionStates, writeListTransactionsResponseTransaction)
  writer.noTags()
}

export interface ListTransactionsResponseTransaction {
  readonly transactionalId: string
  readonly producerId: number
  readonly transactionState: string
}

function readListTransactionsResponseTransaction(reader: KafkaReader): ListTransactionsResponseTransaction {
  const transactionalId = reader.string('transactionalId')
  const producerId = reader.int64('producerId')
  const transactionState = reader.string('transactionState')
  reader.skipTags()
  return { transactionalId, producerId, transactionState }
}

function writeListTransactionsResponseTransaction(
  writer: KafkaWriter,
  message: ListTransactionsResponseTransaction,
): void {
  writer.string(message.transactionalId)
  writer.int64(message.producerId)
  writer.string(message.transactionState)
  writer.noTags()
}
