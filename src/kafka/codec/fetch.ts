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
import { zeroUuid } from './uuid.ts'
import { type KafkaWriter, refuse } from './writer.ts'

export interface FetchRequest {
  readonly clusterId: string | undefined // from version 12
  readonly replicaId: number // versions 4 to 14
  readonly replicaState: FetchRequestReplicaState | undefined // from version 15
  readonly maxWaitMs: number
  readonly minBytes: number
  readonly maxBytes: number
  readonly isolationLevel: number
  readonly sessionId: number // from version 7
  readonly sessionEpoch: number // from version 7
  readonly topics: readonly FetchRequestTopic[]
  readonly forgottenTopicsData: readonly FetchRequestForgottenTopic[] // from version 7
  readonly rackId: string // from version 11
}

export function readFetchRequest(reader: KafkaReader, version: number): FetchRequest {
  reader.begin('FetchRequest', version >= 12)
  const replicaId = version <= 14 ? reader.int32('replicaId') : -1
  const maxWaitMs = reader.int32('maxWaitMs')
  const minBytes = reader.int32('minBytes')
  const maxBytes = reader.int32('maxBytes')
  const isolationLevel = reader.int8('isolationLevel')
  const sessionId = version >= 7 ? reader.int32('sessionId') : 0
  const sessionEpoch = version >= 7 ? reader.int32('sessionEpoch') : -1
  const topics = reader.array('topics', readFetchRequestTopic, version)
  const forgottenTopicsData =
    version >= 7 ? reader.array('forgottenTopicsData', readFetchRequestForgottenTopic, version) : []
  const rackId = version >= 11 ? reader.string('rackId') : ''
  let clusterId: string | undefined
  let replicaState: FetchRequestReplicaState | undefined
  for (let left = reader.tagCount(); left > 0; left--) {
    const end = reader.openTag()
    if (reader.tag === 0) clusterId = reader.nullableString('clusterId')
    else if (reader.tag === 1 && version >= 15) replicaState = readFetchRequestReplicaState(reader)
    else reader.skipTo(end)
    reader.closeTag(end)
  }
  return {
    clusterId,
    replicaId,
    replicaState,
    maxWaitMs,
    minBytes,
    maxBytes,
    isolationLevel,
    sessionId,
    sessionEpoch,
    topics,
    forgottenTopicsData,
    rackId,
  }
}

export function writeFetchRequest(writer: KafkaWriter, message: FetchRequest, version: number): void {
  writer.isFlexible = version >= 12
  if (version <= 14) {
    writer.int32(message.replicaId)
  } else if (message.replicaId !== -1) refuse('FetchRequest.replicaId', version)
  writer.int32(message.maxWaitMs)
  writer.int32(message.minBytes)
  writer.int32(message.maxBytes)
  writer.int8(message.isolationLevel)
  if (version >= 7) {
    writer.int32(message.sessionId)
    writer.int32(message.sessionEpoch)
  }
  writer.array(message.topics, writeFetchRequestTopic, version)
  if (version >= 7) {
    writer.array(message.forgottenTopicsData, writeFetchRequestForgottenTopic, version)
  } else if (message.forgottenTopicsData.length !== 0) refuse('FetchRequest.forgottenTopicsData', version)
  if (version >= 11) {
    writer.string(message.rackId)
  }
  const hasClusterId = version >= 12 && message.clusterId !== undefined
  const hasReplicaState = version >= 15 && message.replicaState !== undefined
  if (!(version >= 15)) {
    if (message.replicaState !== undefined) refuse('FetchRequest.replicaState', version)
  }
  writer.tagCount(Number(hasClusterId) + Number(hasReplicaState))
  if (hasClusterId) {
    const start = writer.openTag(0)
    writer.nullableString(message.clusterId)
    writer.closeTag(start)
  }
  if (hasReplicaState) {
    const start = writer.openTag(1)
    writeFetchRequestReplicaState(writer, message.replicaState)
    writer.closeTag(start)
  }
}

export interface FetchRequestReplicaState {
  readonly replicaId: number
  readonly replicaEpoch: number
}

function readFetchRequestReplicaState(reader: KafkaReader): FetchRequestReplicaState {
  const replicaId = reader.int32('replicaId')
  const replicaEpoch = reader.int64('replicaEpoch')
  reader.skipTags()
  return { replicaId, replicaEpoch }
}

function writeFetchRequestReplicaState(writer: KafkaWriter, message: FetchRequestReplicaState): void {
  writer.int32(message.replicaId)
  writer.int64(message.replicaEpoch)
  writer.noTags()
}

export interface FetchRequestTopic {
  readonly topic: string // versions 4 to 12
  readonly topicId: string // from version 13
  readonly partitions: readonly FetchRequestPartition[]
}

function readFetchRequestTopic(reader: KafkaReader, version: number): FetchRequestTopic {
  const topic = version <= 12 ? reader.string('topic') : ''
  const topicId = version >= 13 ? reader.uuid('topicId') : zeroUuid
  const partitions = reader.array('partitions', readFetchRequestPartition, version)
  reader.skipTags()
  return { topic, topicId, partitions }
}

function writeFetchRequestTopic(writer: KafkaWriter, message: FetchRequestTopic, version: number): void {
  if (version <= 12) {
    writer.string(message.topic)
  }
  if (version >= 13) {
    writer.uuid(message.topicId)
  }
  writer.array(message.partitions, writeFetchRequestPartition, version)
  writer.noTags()
}

export interface FetchRequestPartition {
  readonly partition: number
  readonly currentLeaderEpoch: number // from version 9
  readonly fetchOffset: number
  readonly lastFetchedEpoch: number // from version 12
  readonly logStartOffset: number // from version 5
  readonly partitionMaxBytes: number
  readonly replicaDirectoryId: string // from version 17
}

function readFetchRequestPartition(reader: KafkaReader, version: number): FetchRequestPartition {
  const partition = reader.int32('partition')
  const currentLeaderEpoch = version >= 9 ? reader.int32('currentLeaderEpoch') : -1
  const fetchOffset = reader.int64('fetchOffset')
  const lastFetchedEpoch = version >= 12 ? reader.int32('lastFetchedEpoch') : -1
  const logStartOffset = version >= 5 ? reader.int64('logStartOffset') : -1
  const partitionMaxBytes = reader.int32('partitionMaxBytes')
  let replicaDirectoryId: string = zeroUuid
  for (let left = reader.tagCount(); left > 0; left--) {
    const end = reader.openTag()
    if (reader.tag === 0 && version >= 17) replicaDirectoryId = reader.uuid('replicaDirectoryId')
    else reader.skipTo(end)
    reader.closeTag(end)
  }
  return {
    partition,
    currentLeaderEpoch,
    fetchOffset,
    lastFetchedEpoch,
    logStartOffset,
    partitionMaxBytes,
    replicaDirectoryId,
  }
}

function writeFetchRequestPartition(
  writer: KafkaWriter,
  message: FetchRequestPartition,
  version: number,
): void {
  writer.int32(message.partition)
  if (version >= 9) {
    writer.int32(message.currentLeaderEpoch)
  }
  writer.int64(message.fetchOffset)
  if (version >= 12) {
    writer.int32(message.lastFetchedEpoch)
  } else if (message.lastFetchedEpoch !== -1) refuse('FetchRequestPartition.lastFetchedEpoch', version)
  if (version >= 5) {
    writer.int64(message.logStartOffset)
  }
  writer.int32(message.partitionMaxBytes)
  const hasReplicaDirectoryId = version >= 17 && message.replicaDirectoryId !== zeroUuid
  writer.tagCount(Number(hasReplicaDirectoryId))
  if (hasReplicaDirectoryId) {
    const start = writer.openTag(0)
    writer.uuid(message.replicaDirectoryId)
    writer.closeTag(start)
  }
}

export interface FetchRequestForgottenTopic {
  readonly topic: string // versions 7 to 12
  readonly topicId: string // from version 13
  readonly partitions: readonly number[]
}

function readFetchRequestForgottenTopic(reader: KafkaReader, version: number): FetchRequestForgottenTopic {
  const topic = version >= 7 && version <= 12 ? reader.string('topic') : ''
  const topicId = version >= 13 ? reader.uuid('topicId') : zeroUuid
  const partitions = reader.array('partitions', (from) => from.int32('partitions'))
  reader.skipTags()
  return { topic, topicId, partitions }
}

function writeFetchRequestForgottenTopic(
  writer: KafkaWriter,
  message: FetchRequestForgottenTopic,
  version: number,
): void {
  if (version >= 7 && version <= 12) {
    writer.string(message.topic)
  }
  if (version >= 13) {
    writer.uuid(message.topicId)
  }
  writer.array(message.partitions, (to, element) => to.int32(element))
  writer.noTags()
}

export interface FetchResponse {
  readonly throttleTimeMs: number
  readonly errorCode: number // from version 7
  readonly sessionId: number // from version 7
  readonly responses: readonly FetchResponseTopic[]
  readonly nodeEndpoints: readonly NodeEndpoint[] // from version 16
}

export function readFetchResponse(reader: KafkaReader, version: number): FetchResponse {
  reader.begin('FetchResponse', version >= 12)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const errorCode = version >= 7 ? reader.int16('errorCode') : 0
  const sessionId = version >= 7 ? reader.int32('sessionId') : 0
  const responses = reader.array('responses', readFetchResponseTopic, version)
  let nodeEndpoints: readonly NodeEndpoint[] = []
  for (let left = reader.tagCount(); left > 0; left--) {
    const end = reader.openTag()
    if (reader.tag === 0 && version >= 16) nodeEndpoints = reader.array('nodeEndpoints', readNodeEndpoint)
    else reader.skipTo(end)
    reader.closeTag(end)
  }
  return { throttleTimeMs, errorCode, sessionId, responses, nodeEndpoints }
}

export function writeFetchResponse(writer: KafkaWriter, message: FetchResponse, version: number): void {
  writer.isFlexible = version >= 12
  writer.int32(message.throttleTimeMs)
  if (version >= 7) {
    writer.int16(message.errorCode)
    writer.int32(message.sessionId)
  }
  writer.array(message.responses, writeFetchResponseTopic, version)
  const hasNodeEndpoints = version >= 16 && message.nodeEndpoints.length !== 0
  writer.tagCount(Number(hasNodeEndpoints))
  if (hasNodeEndpoints) {
    const start = writer.openTag(0)
    writer.array(message.nodeEndpoints, writeNodeEndpoint)
    writer.closeTag(start)
  }
}

export interface FetchResponseTopic {
  readonly topic: string // versions 4 to 12
  readonly topicId: string // from version 13
  readonly partitions: readonly FetchResponsePartition[]
}

function readFetchResponseTopic(reader: KafkaReader, version: number): FetchResponseTopic {
  const topic = version <= 12 ? reader.string('topic') : ''
  const topicId = version >= 13 ? reader.uuid('topicId') : zeroUuid
  const partitions = reader.array('partitions', readFetchResponsePartition, version)
  reader.skipTags()
  return { topic, topicId, partitions }
}

function writeFetchResponseTopic(writer: KafkaWriter, message: FetchResponseTopic, version: number): void {
  if (version <= 12) {
    writer.string(message.topic)
  }
  if (version >= 13) {
    writer.uuid(message.topicId)
  }
  writer.array(message.partitions, writeFetchResponsePartition, version)
  writer.noTags()
}

export interface FetchResponsePartition {
  readonly partitionIndex: number
  readonly errorCode: number
  readonly highWatermark: number
  readonly lastStableOffset: number
  readonly logStartOffset: number // from version 5
  readonly divergingEpoch: FetchResponseDivergingEpoch | undefined // from version 12
  readonly currentLeader: CurrentLeader | undefined // from version 12
  readonly snapshotId: FetchResponseSnapshotId | undefined // from version 12
  readonly abortedTransactions: readonly FetchResponseAbortedTransaction[] | undefined
  readonly preferredReadReplica: number // from version 11
  readonly records: readonly Uint8Array[] | undefined
}

function readFetchResponsePartition(reader: KafkaReader, version: number): FetchResponsePartition {
  const partitionIndex = reader.int32('partitionIndex')
  const errorCode = reader.int16('errorCode')
  const highWatermark = reader.int64('highWatermark')
  const lastStableOffset = reader.int64('lastStableOffset')
  const logStartOffset = version >= 5 ? reader.int64('logStartOffset') : -1
  const abortedTransactions = reader.nullableArray('abortedTransactions', readFetchResponseAbortedTransaction)
  const preferredReadReplica = version >= 11 ? reader.int32('preferredReadReplica') : -1
  const records = reader.nullableRecords('records')
  let divergingEpoch: FetchResponseDivergingEpoch | undefined
  let currentLeader: CurrentLeader | undefined
  let snapshotId: FetchResponseSnapshotId | undefined
  for (let left = reader.tagCount(); left > 0; left--) {
    const end = reader.openTag()
    if (reader.tag === 0) divergingEpoch = readFetchResponseDivergingEpoch(reader)
    else if (reader.tag === 1) currentLeader = readCurrentLeader(reader)
    else if (reader.tag === 2) snapshotId = readFetchResponseSnapshotId(reader)
    else reader.skipTo(end)
    reader.closeTag(end)
  }
  return {
    partitionIndex,
    errorCode,
    highWatermark,
    lastStableOffset,
    logStartOffset,
    divergingEpoch,
    currentLeader,
    snapshotId,
    abortedTransactions,
    preferredReadReplica,
    records,
  }
}

function writeFetchResponsePartition(
  writer: KafkaWriter,
  message: FetchResponsePartition,
  version: number,
): void {
  writer.int32(message.partitionIndex)
  writer.int16(message.errorCode)
  writer.int64(message.highWatermark)
  writer.int64(message.lastStableOffset)
  if (version >= 5) {
    writer.int64(message.logStartOffset)
  }
  writer.array(message.abortedTransactions, writeFetchResponseAbortedTransaction)
  if (version >= 11) {
    writer.int32(message.preferredReadReplica)
  }
  writer.nullableRecords(message.records)
  const hasDivergingEpoch = version >= 12 && message.divergingEpoch !== undefined
  const hasCurrentLeader = version >= 12 && message.currentLeader !== undefined
  const hasSnapshotId = version >= 12 && message.snapshotId !== undefined
  writer.tagCount(Number(hasDivergingEpoch) + Number(hasCurrentLeader) + Number(hasSnapshotId))
  if (hasDivergingEpoch) {
    const start = writer.openTag(0)
    writeFetchResponseDivergingEpoch(writer, message.divergingEpoch)
    writer.closeTag(start)
  }
  if (hasCurrentLeader) {
    const start = writer.openTag(1)
    writeCurrentLeader(writer, message.currentLeader)
    writer.closeTag(start)
  }
  if (hasSnapshotId) {
    const start = writer.openTag(2)
    writeFetchResponseSnapshotId(writer, message.snapshotId)
    writer.closeTag(start)
  }
}

export interface FetchResponseDivergingEpoch {
  readonly epoch: number
  readonly endOffset: number
}

function readFetchResponseDivergingEpoch(reader: KafkaReader): FetchResponseDivergingEpoch {
  const epoch = reader.int32('epoch')
  const endOffset = reader.int64('endOffset')
  reader.skipTags()
  return { epoch, endOffset }
}

function writeFetchResponseDivergingEpoch(writer: KafkaWriter, message: FetchResponseDivergingEpoch): void {
  writer.int32(message.epoch)
  writer.int64(message.endOffset)
  writer.noTags()
}

export interface FetchResponseSnapshotId {
  readonly endOffset: number
  readonly epoch: number
}

function readFetchResponseSnapshotId(reader: KafkaReader): FetchResponseSnapshotId {
  const endOffset = reader.int64('endOffset')
  const epoch = reader.int32('epoch')
  reader.skipTags()
  return { endOffset, epoch }
}

function writeFetchResponseSnapshotId(writer: KafkaWriter, message: FetchResponseSnapshotId): void {
  writer.int64(message.endOffset)
  writer.int32(message.epoch)
  writer.noTags()
}

export interface FetchResponseAbortedTransaction {
  readonly producerId: number
  readonly firstOffset: number
}

function readFetchResponseAbortedTransaction(reader: KafkaReader): FetchResponseAbortedTransaction {
  const producerId = reader.int64('producerId')
  const firstOffset = reader.int64('firstOffset')
  reader.skipTags()
  return { producerId, firstOffset }
}

function writeFetchResponseAbortedTransaction(
  writer: KafkaWriter,
  message: FetchResponseAbortedTransaction,
): void {
  writer.int64(message.producerId)
  writer.int64(message.firstOffset)
  writer.noTags()
}
