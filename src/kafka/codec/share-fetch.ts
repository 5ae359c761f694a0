// Generated from messages.txt by tools/generate-kafka-codec.ts. Do not edit.
import {
  type AcknowledgementBatch,
  type CurrentLeader,
  type NodeEndpoint,
  readAcknowledgementBatch,
  readCurrentLeader,
  readNodeEndpoint,
  writeAcknowledgementBatch,
  writeCurrentLeader,
  writeNodeEndpoint,
} from './common.ts'
import type { KafkaReader } from './reader.ts'
import { type KafkaWriter, refuse } from './writer.ts'

export interface ShareFetchRequest {
  readonly groupId: string | undefined
  readonly memberId: string | undefined
  readonly shareSessionEpoch: number
  readonly maxWaitMs: number
  readonly minBytes: number
  readonly maxBytes: number
  readonly maxRecords: number
  readonly batchSize: number
  readonly shareAcquireMode: number // from version 2
  readonly isRenewAck: boolean // from version 2
  readonly topics: readonly ShareFetchRequestTopic[]
  readonly forgottenTopicsData: readonly ShareFetchRequestForgottenTopic[]
}

export function readShareFetchRequest(reader: KafkaReader, version: number): ShareFetchRequest {
  reader.begin('ShareFetchRequest', true)
  const groupId = reader.nullableString('groupId')
  const memberId = reader.nullableString('memberId')
  const shareSessionEpoch = reader.int32('shareSessionEpoch')
  const maxWaitMs = reader.int32('maxWaitMs')
  const minBytes = reader.int32('minBytes')
  const maxBytes = reader.int32('maxBytes')
  const maxRecords = reader.int32('maxRecords')
  const batchSize = reader.int32('batchSize')
  const shareAcquireMode = version >= 2 ? reader.int8('shareAcquireMode') : 0
  const isRenewAck = version >= 2 ? reader.bool('isRenewAck') : false
  const topics = reader.array('topics', readShareFetchRequestTopic)
  const forgottenTopicsData = reader.array('forgottenTopicsData', readShareFetchRequestForgottenTopic)
  reader.skipTags()
  return {
    groupId,
    memberId,
    shareSessionEpoch,
    maxWaitMs,
    minBytes,
    maxBytes,
    maxRecords,
    batchSize,
    shareAcquireMode,
    isRenewAck,
    topics,
    forgottenTopicsData,
  }
}

export function writeShareFetchRequest(
  writer: KafkaWriter,
  message: ShareFetchRequest,
  version: number,
): void {
  writer.isFlexible = true
  writer.nullableString(message.groupId)
  writer.nullableString(message.memberId)
  writer.int32(message.shareSessionEpoch)
  writer.int32(message.maxWaitMs)
  writer.int32(message.minBytes)
  writer.int32(message.maxBytes)
  writer.int32(message.maxRecords)
  writer.int32(message.batchSize)
  if (version >= 2) {
    writer.int8(message.shareAcquireMode)
    writer.bool(message.isRenewAck)
  } else if (message.isRenewAck !== false) refuse('ShareFetchRequest.isRenewAck', version)
  writer.array(message.topics, writeShareFetchRequestTopic)
  writer.array(message.forgottenTopicsData, writeShareFetchRequestForgottenTopic)
  writer.noTags()
}

export interface ShareFetchRequestTopic {
  readonly topicId: string
  readonly partitions: readonly ShareFetchRequestPartition[]
}

function readShareFetchRequestTopic(reader: KafkaReader): ShareFetchRequestTopic {
  const topicId = reader.uuid('topicId')
  const partitions = reader.array('partitions', readShareFetchRequestPartition)
  reader.skipTags()
  return { topicId, partitions }
}

function writeShareFetchRequestTopic(writer: KafkaWriter, message: ShareFetchRequestTopic): void {
  writer.uuid(message.topicId)
  writer.array(message.partitions, writeShareFetchRequestPartition)
  writer.noTags()
}

export interface ShareFetchRequestPartition {
  readonly partitionIndex: number
  readonly acknowledgementBatches: readonly AcknowledgementBatch[]
}

function readShareFetchRequestPartition(reader: KafkaReader): ShareFetchRequestPartition {
  const partitionIndex = reader.int32('partitionIndex')
  const acknowledgementBatches = reader.array('acknowledgementBatches', readAcknowledgementBatch)
  reader.skipTags()
  return { partitionIndex, acknowledgementBatches }
}

function writeShareFetchRequestPartition(writer: KafkaWriter, message: ShareFetchRequestPartition): void {
  writer.int32(message.partitionIndex)
  writer.array(message.acknowledgementBatches, writeAcknowledgementBatch)
  writer.noTags()
}

export interface ShareFetchRequestForgottenTopic {
  readonly topicId: string
  readonly partitions: readonly number[]
}

function readShareFetchRequestForgottenTopic(reader: KafkaReader): ShareFetchRequestForgottenTopic {
  const topicId = reader.uuid('topicId')
  const partitions = reader.array('partitions', (from) => from.int32('partitions'))
  reader.skipTags()
  return { topicId, partitions }
}

function writeShareFetchRequestForgottenTopic(
  writer: KafkaWriter,
  message: ShareFetchRequestForgottenTopic,
): void {
  writer.uuid(message.topicId)
  writer.array(message.partitions, (to, element) => to.int32(element))
  writer.noTags()
}

export interface ShareFetchResponse {
  readonly throttleTimeMs: number
  readonly errorCode: number
  readonly errorMessage: string | undefined
  readonly acquisitionLockTimeoutMs: number
  readonly responses: readonly ShareFetchResponseTopic[]
  readonly nodeEndpoints: readonly NodeEndpoint[]
}

export function readShareFetchResponse(reader: KafkaReader, _version: number): ShareFetchResponse {
  reader.begin('ShareFetchResponse', true)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  const acquisitionLockTimeoutMs = reader.int32('acquisitionLockTimeoutMs')
  const responses = reader.array('responses', readShareFetchResponseTopic)
  const nodeEndpoints = reader.array('nodeEndpoints', readNodeEndpoint)
  reader.skipTags()
  return { throttleTimeMs, errorCode, errorMessage, acquisitionLockTimeoutMs, responses, nodeEndpoints }
}

export function writeShareFetchResponse(
  writer: KafkaWriter,
  message: ShareFetchResponse,
  _version: number,
): void {
  writer.isFlexible = true
  writer.int32(message.throttleTimeMs)
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writer.int32(message.acquisitionLockTimeoutMs)
  writer.array(message.responses, writeShareFetchResponseTopic)
  writer.array(message.nodeEndpoints, writeNodeEndpoint)
  writer.noTags()
}

export interface ShareFetchResponseTopic {
  readonly topicId: string
  readonly partitions: readonly ShareFetchResponsePartition[]
}

function readShareFetchResponseTopic(reader: KafkaReader): ShareFetchResponseTopic {
  const topicId = reader.uuid('topicId')
  const partitions = reader.array('partitions', readShareFetchResponsePartition)
  reader.skipTags()
  return { topicId, partitions }
}

function writeShareFetchResponseTopic(writer: KafkaWriter, message: ShareFetchResponseTopic): void {
  writer.uuid(message.topicId)
  writer.array(message.partitions, writeShareFetchResponsePartition)
  writer.noTags()
}

export interface ShareFetchResponsePartition {
  readonly partitionIndex: number
  readonly errorCode: number
  readonly errorMessage: string | undefined
  readonly acknowledgeErrorCode: number
  readonly acknowledgeErrorMessage: string | undefined
  readonly currentLeader: CurrentLeader
  readonly records: readonly Uint8Array[]
  readonly acquiredRecords: readonly ShareFetchResponseAcquiredRecord[]
}

function readShareFetchResponsePartition(reader: KafkaReader): ShareFetchResponsePartition {
  const partitionIndex = reader.int32('partitionIndex')
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  const acknowledgeErrorCode = reader.int16('acknowledgeErrorCode')
  const acknowledgeErrorMessage = reader.nullableString('acknowledgeErrorMessage')
  const currentLeader = readCurrentLeader(reader)
  const records = reader.records('records')
  const acquiredRecords = reader.array('acquiredRecords', readShareFetchResponseAcquiredRecord)
  reader.skipTags()
  return {
    partitionIndex,
    errorCode,
    errorMessage,
    acknowledgeErrorCode,
    acknowledgeErrorMessage,
    currentLeader,
    records,
    acquiredRecords,
  }
}

function writeShareFetchResponsePartition(writer: KafkaWriter, message: ShareFetchResponsePartition): void {
  writer.int32(message.partitionIndex)
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writer.int16(message.acknowledgeErrorCode)
  writer.nullableString(message.acknowledgeErrorMessage)
  writeCurrentLeader(writer, message.currentLeader)
  writer.records(message.records)
  writer.array(message.acquiredRecords, writeShareFetchResponseAcquiredRecord)
  writer.noTags()
}

export interface ShareFetchResponseAcquiredRecord {
  readonly firstOffset: number
  readonly lastOffset: number
  readonly deliveryCount: number
}

function readShareFetchResponseAcquiredRecord(reader: KafkaReader): ShareFetchResponseAcquiredRecord {
  const firstOffset = reader.int64('firstOffset')
  const lastOffset = reader.int64('lastOffset')
  const deliveryCount = reader.int16('deliveryCount')
  reader.skipTags()
  return { firstOffset, lastOffset, deliveryCount }
}

function writeShareFetchResponseAcquiredRecord(
  writer: KafkaWriter,
  message: ShareFetchResponseAcquiredRecord,
): void {
  writer.int64(message.firstOffset)
  writer.int64(message.lastOffset)
  writer.int16(message.deliveryCount)
  writer.noTags()
}

export interface ShareAcknowledgeRequest {
  readonly groupId: string | undefined
  readonly memberId: string | undefined
  readonly shareSessionEpoch: number
  readonly isRenewAck: boolean // from version 2
  readonly topics: readonly ShareAcknowledgeRequestTopic[]
}

export function readShareAcknowledgeRequest(reader: KafkaReader, version: number): ShareAcknowledgeRequest {
  reader.begin('ShareAcknowledgeRequest', true)
  const groupId = reader.nullableString('groupId')
  const memberId = reader.nullableString('memberId')
  const shareSessionEpoch = reader.int32('shareSessionEpoch')
  const isRenewAck = version >= 2 ? reader.bool('isRenewAck') : false
  const topics = reader.array('topics', readShareAcknowledgeRequestTopic)
  reader.skipTags()
  return { groupId, memberId, shareSessionEpoch, isRenewAck, topics }
}

export function writeShareAcknowledgeRequest(
  writer: KafkaWriter,
  message: ShareAcknowledgeRequest,
  version: number,
): void {
  writer.isFlexible = true
  writer.nullableString(message.groupId)
  writer.nullableString(message.memberId)
  writer.int32(message.shareSessionEpoch)
  if (version >= 2) {
    writer.bool(message.isRenewAck)
  } else if (message.isRenewAck !== false) refuse('ShareAcknowledgeRequest.isRenewAck', version)
  writer.array(message.topics, writeShareAcknowledgeRequestTopic)
  writer.noTags()
}

export interface ShareAcknowledgeRequestTopic {
  readonly topicId: string
  readonly partitions: readonly ShareAcknowledgeRequestPartition[]
}

function readShareAcknowledgeRequestTopic(reader: KafkaReader): ShareAcknowledgeRequestTopic {
  const topicId = reader.uuid('topicId')
  const partitions = reader.array('partitions', readShareAcknowledgeRequestPartition)
  reader.skipTags()
  return { topicId, partitions }
}

function writeShareAcknowledgeRequestTopic(writer: KafkaWriter, message: ShareAcknowledgeRequestTopic): void {
  writer.uuid(message.topicId)
  writer.array(message.partitions, writeShareAcknowledgeRequestPartition)
  writer.noTags()
}

export interface ShareAcknowledgeRequestPartition {
  readonly partitionIndex: number
  readonly acknowledgementBatches: readonly AcknowledgementBatch[]
}

function readShareAcknowledgeRequestPartition(reader: KafkaReader): ShareAcknowledgeRequestPartition {
  const partitionIndex = reader.int32('partitionIndex')
  const acknowledgementBatches = reader.array('acknowledgementBatches', readAcknowledgementBatch)
  reader.skipTags()
  return { partitionIndex, acknowledgementBatches }
}

function writeShareAcknowledgeRequestPartition(
  writer: KafkaWriter,
  message: ShareAcknowledgeRequestPartition,
): void {
  writer.int32(message.partitionIndex)
  writer.array(message.acknowledgementBatches, writeAcknowledgementBatch)
  writer.noTags()
}

export interface ShareAcknowledgeResponse {
  readonly throttleTimeMs: number
  readonly errorCode: number
  readonly errorMessage: string | undefined
  readonly acquisitionLockTimeoutMs: number // from version 2
  readonly responses: readonly ShareAcknowledgeResponseTopic[]
  readonly nodeEndpoints: readonly NodeEndpoint[]
}

export function readShareAcknowledgeResponse(reader: KafkaReader, version: number): ShareAcknowledgeResponse {
  reader.begin('ShareAcknowledgeResponse', true)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  const acquisitionLockTimeoutMs = version >= 2 ? reader.int32('acquisitionLockTimeoutMs') : 0
  const responses = reader.array('responses', readShareAcknowledgeResponseTopic)
  const nodeEndpoints = reader.array('nodeEndpoints', readNodeEndpoint)
  reader.skipTags()
  return { throttleTimeMs, errorCode, errorMessage, acquisitionLockTimeoutMs, responses, nodeEndpoints }
}

export function writeShareAcknowledgeResponse(
  writer: KafkaWriter,
  message: ShareAcknowledgeResponse,
  version: number,
): void {
  writer.isFlexible = true
  writer.int32(message.throttleTimeMs)
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  if (version >= 2) {
    writer.int32(message.acquisitionLockTimeoutMs)
  }
  writer.array(message.responses, writeShareAcknowledgeResponseTopic)
  writer.array(message.nodeEndpoints, writeNodeEndpoint)
  writer.noTags()
}

export interface ShareAcknowledgeResponseTopic {
  readonly topicId: string
  readonly partitions: readonly ShareAcknowledgeResponsePartition[]
}

function readShareAcknowledgeResponseTopic(reader: KafkaReader): ShareAcknowledgeResponseTopic {
  const topicId = reader.uuid('topicId')
  const partitions = reader.array('partitions', readShareAcknowledgeResponsePartition)
  reader.skipTags()
  return { topicId, partitions }
}

function writeShareAcknowledgeResponseTopic(
  writer: KafkaWriter,
  message: ShareAcknowledgeResponseTopic,
): void {
  writer.uuid(message.topicId)
  writer.array(message.partitions, writeShareAcknowledgeResponsePartition)
  writer.noTags()
}

export interface ShareAcknowledgeResponsePartition {
  readonly partitionIndex: number
  readonly errorCode: number
  readonly errorMessage: string | undefined
  readonly currentLeader: CurrentLeader
}

function readShareAcknowledgeResponsePartition(reader: KafkaReader): ShareAcknowledgeResponsePartition {
  const partitionIndex = reader.int32('partitionIndex')
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  const currentLeader = readCurrentLeader(reader)
  reader.skipTags()
  return { partitionIndex, errorCode, errorMessage, currentLeader }
}

function writeShareAcknowledgeResponsePartition(
  writer: KafkaWriter,
  message: ShareAcknowledgeResponsePartition,
): void {
  writer.int32(message.partitionIndex)
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writeCurrentLeader(writer, message.currentLeader)
  writer.noTags()
}
