// Generated from messages.txt by tools/generate-kafka-codec.ts. Do not edit.
import type { KafkaReader } from './reader.ts'
import { zeroUuid } from './uuid.ts'
import { type KafkaWriter, refuse, required } from './writer.ts'

export interface ApiVersionsRequest {
  readonly clientSoftwareName: string // from version 3
  readonly clientSoftwareVersion: string // from version 3
}

export function readApiVersionsRequest(reader: KafkaReader, version: number): ApiVersionsRequest {
  reader.begin('ApiVersionsRequest', version >= 3)
  const clientSoftwareName = version >= 3 ? reader.string('clientSoftwareName') : ''
  const clientSoftwareVersion = version >= 3 ? reader.string('clientSoftwareVersion') : ''
  reader.skipTags()
  return { clientSoftwareName, clientSoftwareVersion }
}

export function writeApiVersionsRequest(
  writer: KafkaWriter,
  message: ApiVersionsRequest,
  version: number,
): void {
  writer.isFlexible = version >= 3
  if (version >= 3) {
    writer.string(message.clientSoftwareName)
    writer.string(message.clientSoftwareVersion)
  }
  writer.noTags()
}

export interface ApiVersionsResponse {
  readonly errorCode: number
  readonly apiKeys: readonly ApiVersionsResponseApiKey[]
  readonly throttleTimeMs: number // from version 1
  readonly supportedFeatures: readonly ApiVersionsResponseSupportedFeature[] // from version 3
  readonly finalizedFeaturesEpoch: number // from version 3
  readonly finalizedFeatures: readonly ApiVersionsResponseFinalizedFeature[] // from version 3
  readonly zkMigrationReady: boolean // from version 3
}

export function readApiVersionsResponse(reader: KafkaReader, version: number): ApiVersionsResponse {
  reader.begin('ApiVersionsResponse', version >= 3)
  const errorCode = reader.int16('errorCode')
  const apiKeys = reader.array('apiKeys', readApiVersionsResponseApiKey)
  const throttleTimeMs = version >= 1 ? reader.int32('throttleTimeMs') : 0
  let supportedFeatures: readonly ApiVersionsResponseSupportedFeature[] = []
  let finalizedFeaturesEpoch: number = -1
  let finalizedFeatures: readonly ApiVersionsResponseFinalizedFeature[] = []
  let zkMigrationReady: boolean = false
  for (let left = reader.tagCount(); left > 0; left--) {
    const end = reader.openTag()
    if (reader.tag === 0)
      supportedFeatures = reader.array('supportedFeatures', readApiVersionsResponseSupportedFeature)
    else if (reader.tag === 1) finalizedFeaturesEpoch = reader.int64('finalizedFeaturesEpoch')
    else if (reader.tag === 2)
      finalizedFeatures = reader.array('finalizedFeatures', readApiVersionsResponseFinalizedFeature)
    else if (reader.tag === 3) zkMigrationReady = reader.bool('zkMigrationReady')
    else reader.skipTo(end)
    reader.closeTag(end)
  }
  return {
    errorCode,
    apiKeys,
    throttleTimeMs,
    supportedFeatures,
    finalizedFeaturesEpoch,
    finalizedFeatures,
    zkMigrationReady,
  }
}

export function writeApiVersionsResponse(
  writer: KafkaWriter,
  message: ApiVersionsResponse,
  version: number,
): void {
  writer.isFlexible = version >= 3
  writer.int16(message.errorCode)
  writer.array(message.apiKeys, writeApiVersionsResponseApiKey)
  if (version >= 1) {
    writer.int32(message.throttleTimeMs)
  }
  const hasSupportedFeatures = version >= 3 && message.supportedFeatures.length !== 0
  const hasFinalizedFeaturesEpoch = version >= 3 && message.finalizedFeaturesEpoch !== -1
  const hasFinalizedFeatures = version >= 3 && message.finalizedFeatures.length !== 0
  const hasZkMigrationReady = version >= 3 && message.zkMigrationReady !== false
  writer.tagCount(
    Number(hasSupportedFeatures) +
      Number(hasFinalizedFeaturesEpoch) +
      Number(hasFinalizedFeatures) +
      Number(hasZkMigrationReady),
  )
  if (hasSupportedFeatures) {
    const start = writer.openTag(0)
    writer.array(message.supportedFeatures, writeApiVersionsResponseSupportedFeature)
    writer.closeTag(start)
  }
  if (hasFinalizedFeaturesEpoch) {
    const start = writer.openTag(1)
    writer.int64(message.finalizedFeaturesEpoch)
    writer.closeTag(start)
  }
  if (hasFinalizedFeatures) {
    const start = writer.openTag(2)
    writer.array(message.finalizedFeatures, writeApiVersionsResponseFinalizedFeature)
    writer.closeTag(start)
  }
  if (hasZkMigrationReady) {
    const start = writer.openTag(3)
    writer.bool(message.zkMigrationReady)
    writer.closeTag(start)
  }
}

export interface ApiVersionsResponseApiKey {
  readonly apiKey: number
  readonly minVersion: number
  readonly maxVersion: number
}

function readApiVersionsResponseApiKey(reader: KafkaReader): ApiVersionsResponseApiKey {
  const apiKey = reader.int16('apiKey')
  const minVersion = reader.int16('minVersion')
  const maxVersion = reader.int16('maxVersion')
  reader.skipTags()
  return { apiKey, minVersion, maxVersion }
}

function writeApiVersionsResponseApiKey(writer: KafkaWriter, message: ApiVersionsResponseApiKey): void {
  writer.int16(message.apiKey)
  writer.int16(message.minVersion)
  writer.int16(message.maxVersion)
  writer.noTags()
}

export interface ApiVersionsResponseSupportedFeature {
  readonly name: string
  readonly minVersion: number
  readonly maxVersion: number
}

function readApiVersionsResponseSupportedFeature(reader: KafkaReader): ApiVersionsResponseSupportedFeature {
  const name = reader.string('name')
  const minVersion = reader.int16('minVersion')
  const maxVersion = reader.int16('maxVersion')
  reader.skipTags()
  return { name, minVersion, maxVersion }
}

function writeApiVersionsResponseSupportedFeature(
  writer: KafkaWriter,
  message: ApiVersionsResponseSupportedFeature,
): void {
  writer.string(message.name)
  writer.int16(message.minVersion)
  writer.int16(message.maxVersion)
  writer.noTags()
}

export interface ApiVersionsResponseFinalizedFeature {
  readonly name: string
  readonly maxVersionLevel: number
  readonly minVersionLevel: number
}

function readApiVersionsResponseFinalizedFeature(reader: KafkaReader): ApiVersionsResponseFinalizedFeature {
  const name = reader.string('name')
  const maxVersionLevel = reader.int16('maxVersionLevel')
  const minVersionLevel = reader.int16('minVersionLevel')
  reader.skipTags()
  return { name, maxVersionLevel, minVersionLevel }
}

function writeApiVersionsResponseFinalizedFeature(
  writer: KafkaWriter,
  message: ApiVersionsResponseFinalizedFeature,
): void {
  writer.string(message.name)
  writer.int16(message.maxVersionLevel)
  writer.int16(message.minVersionLevel)
  writer.noTags()
}

export interface MetadataRequest {
  readonly topics: readonly MetadataRequestTopic[] | undefined
  readonly allowAutoTopicCreation: boolean // from version 4
  readonly includeClusterAuthorizedOperations: boolean // versions 8 to 10
  readonly includeTopicAuthorizedOperations: boolean // from version 8
}

export function readMetadataRequest(reader: KafkaReader, version: number): MetadataRequest {
  reader.begin('MetadataRequest', version >= 9)
  const topics =
    version >= 1
      ? reader.nullableArray('topics', readMetadataRequestTopic, version)
      : reader.array('topics', readMetadataRequestTopic, version)
  const allowAutoTopicCreation = version >= 4 ? reader.bool('allowAutoTopicCreation') : true
  const includeClusterAuthorizedOperations =
    version >= 8 && version <= 10 ? reader.bool('includeClusterAuthorizedOperations') : false
  const includeTopicAuthorizedOperations =
    version >= 8 ? reader.bool('includeTopicAuthorizedOperations') : false
  reader.skipTags()
  return {
    topics,
    allowAutoTopicCreation,
    includeClusterAuthorizedOperations,
    includeTopicAuthorizedOperations,
  }
}

export function writeMetadataRequest(writer: KafkaWriter, message: MetadataRequest, version: number): void {
  writer.isFlexible = version >= 9
  if (!(version >= 1)) required(message.topics, 'MetadataRequest.topics')
  writer.array(message.topics, writeMetadataRequestTopic, version)
  if (version >= 4) {
    writer.bool(message.allowAutoTopicCreation)
  } else if (message.allowAutoTopicCreation !== true)
    refuse('MetadataRequest.allowAutoTopicCreation', version)
  if (version >= 8 && version <= 10) {
    writer.bool(message.includeClusterAuthorizedOperations)
  } else if (message.includeClusterAuthorizedOperations !== false)
    refuse('MetadataRequest.includeClusterAuthorizedOperations', version)
  if (version >= 8) {
    writer.bool(message.includeTopicAuthorizedOperations)
  } else if (message.includeTopicAuthorizedOperations !== false)
    refuse('MetadataRequest.includeTopicAuthorizedOperations', version)
  writer.noTags()
}

export interface MetadataRequestTopic {
  readonly topicId: string // from version 10
  readonly name: string | undefined
}

function readMetadataRequestTopic(reader: KafkaReader, version: number): MetadataRequestTopic {
  const topicId = version >= 10 ? reader.uuid('topicId') : zeroUuid
  const name = version >= 10 ? reader.nullableString('name') : reader.string('name')
  reader.skipTags()
  return { topicId, name }
}

function writeMetadataRequestTopic(
  writer: KafkaWriter,
  message: MetadataRequestTopic,
  version: number,
): void {
  if (version >= 10) {
    writer.uuid(message.topicId)
  }
  if (version >= 10) writer.nullableString(message.name)
  else writer.string(required(message.name, 'MetadataRequestTopic.name'))
  writer.noTags()
}

export interface MetadataResponse {
  readonly throttleTimeMs: number // from version 3
  readonly brokers: readonly MetadataResponseBroker[]
  readonly clusterId: string | undefined // from version 2
  readonly controllerId: number // from version 1
  readonly topics: readonly MetadataResponseTopic[]
  readonly clusterAuthorizedOperations: number // versions 8 to 10
  readonly errorCode: number // from version 13
}

export function readMetadataResponse(reader: KafkaReader, version: number): MetadataResponse {
  reader.begin('MetadataResponse', version >= 9)
  const throttleTimeMs = version >= 3 ? reader.int32('throttleTimeMs') : 0
  const brokers = reader.array('brokers', readMetadataResponseBroker, version)
  const clusterId: string | undefined = version >= 2 ? reader.nullableString('clusterId') : undefined
  const controllerId = version >= 1 ? reader.int32('controllerId') : -1
  const topics = reader.array('topics', readMetadataResponseTopic, version)
  const clusterAuthorizedOperations =
    version >= 8 && version <= 10 ? reader.int32('clusterAuthorizedOperations') : -2147483648
  const errorCode = version >= 13 ? reader.int16('errorCode') : 0
  reader.skipTags()
  return { throttleTimeMs, brokers, clusterId, controllerId, topics, clusterAuthorizedOperations, errorCode }
}

export function writeMetadataResponse(writer: KafkaWriter, message: MetadataResponse, version: number): void {
  writer.isFlexible = version >= 9
  if (version >= 3) {
    writer.int32(message.throttleTimeMs)
  }
  writer.array(message.brokers, writeMetadataResponseBroker, version)
  if (version >= 2) {
    writer.nullableString(message.clusterId)
  }
  if (version >= 1) {
    writer.int32(message.controllerId)
  }
  writer.array(message.topics, writeMetadataResponseTopic, version)
  if (version >= 8 && version <= 10) {
    writer.int32(message.clusterAuthorizedOperations)
  }
  if (version >= 13) {
    writer.int16(message.errorCode)
  }
  writer.noTags()
}

export interface MetadataResponseBroker {
  readonly nodeId: number
  readonly host: string
  readonly port: number
  readonly rack: string | undefined // from version 1
}

function readMetadataResponseBroker(reader: KafkaReader, version: number): MetadataResponseBroker {
  const nodeId = reader.int32('nodeId')
  const host = reader.string('host')
  const port = reader.int32('port')
  const rack: string | undefined = version >= 1 ? reader.nullableString('rack') : undefined
  reader.skipTags()
  return { nodeId, host, port, rack }
}

function writeMetadataResponseBroker(
  writer: KafkaWriter,
  message: MetadataResponseBroker,
  version: number,
): void {
  writer.int32(message.nodeId)
  writer.string(message.host)
  writer.int32(message.port)
  if (version >= 1) {
    writer.nullableString(message.rack)
  }
  writer.noTags()
}

export interface MetadataResponseTopic {
  readonly errorCode: number
  readonly name: string | undefined
  readonly topicId: string // from version 10
  readonly isInternal: boolean // from version 1
  readonly partitions: readonly MetadataResponsePartition[]
  readonly topicAuthorizedOperations: number // from version 8
}

function readMetadataResponseTopic(reader: KafkaReader, version: number): MetadataResponseTopic {
  const errorCode = reader.int16('errorCode')
  const name = version >= 12 ? reader.nullableString('name') : reader.string('name')
  const topicId = version >= 10 ? reader.uuid('topicId') : zeroUuid
  const isInternal = version >= 1 ? reader.bool('isInternal') : false
  const partitions = reader.array('partitions', readMetadataResponsePartition, version)
  const topicAuthorizedOperations = version >= 8 ? reader.int32('topicAuthorizedOperations') : -2147483648
  reader.skipTags()
  return { errorCode, name, topicId, isInternal, partitions, topicAuthorizedOperations }
}

function writeMetadataResponseTopic(
  writer: KafkaWriter,
  message: MetadataResponseTopic,
  version: number,
): void {
  writer.int16(message.errorCode)
  if (version >= 12) writer.nullableString(message.name)
  else writer.string(required(message.name, 'MetadataResponseTopic.name'))
  if (version >= 10) {
    writer.uuid(message.topicId)
  }
  if (version >= 1) {
    writer.bool(message.isInternal)
  }
  writer.array(message.partitions, writeMetadataResponsePartition, version)
  if (version >= 8) {
    writer.int32(message.topicAuthorizedOperations)
  }
  writer.noTags()
}

export interface MetadataResponsePartition {
  readonly errorCode: number
  readonly partitionIndex: number
  readonly leaderId: number
  readonly leaderEpoch: number // from version 7
  readonly replicaNodes: readonly number[]
  readonly isrNodes: readonly number[]
  readonly offlineReplicas: readonly number[] // from version 5
}

function readMetadataResponsePartition(reader: KafkaReader, version: number): MetadataResponsePartition {
  const errorCode = reader.int16('errorCode')
  const partitionIndex = reader.int32('partitionIndex')
  const leaderId = reader.int32('leaderId')
  const leaderEpoch = version >= 7 ? reader.int32('leaderEpoch') : -1
  const replicaNodes = reader.array('replicaNodes', (from) => from.int32('replicaNodes'))
  const isrNodes = reader.array('isrNodes', (from) => from.int32('isrNodes'))
  const offlineReplicas =
    version >= 5 ? reader.array('offlineReplicas', (from) => from.int32('offlineReplicas')) : []
  reader.skipTags()
  return { errorCode, partitionIndex, leaderId, leaderEpoch, replicaNodes, isrNodes, offlineReplicas }
}

function writeMetadataResponsePartition(
  writer: KafkaWriter,
  message: MetadataResponsePartition,
  version: number,
): void {
  writer.int16(message.errorCode)
  writer.int32(message.partitionIndex)
  writer.int32(message.leaderId)
  if (version >= 7) {
    writer.int32(message.leaderEpoch)
  }
  writer.array(message.replicaNodes, (to, element) => to.int32(element))
  writer.array(message.isrNodes, (to, element) => to.int32(element))
  if (version >= 5) {
    writer.array(message.offlineReplicas, (to, element) => to.int32(element))
  }
  writer.noTags()
}
