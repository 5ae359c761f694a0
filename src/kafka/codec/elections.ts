// Generated from messages.txt by tools/generate-kafka-codec.ts. Do not edit.
import type { KafkaReader } from './reader.ts'
import { type KafkaWriter, refuse } from './writer.ts'

export interface ElectLeadersRequest {
  readonly electionType: number // from version 1
  readonly topicPartitions: readonly ElectLeadersRequestTopic[] | undefined
  readonly timeoutMs: number
}

export function readElectLeadersRequest(reader: KafkaReader, version: number): ElectLeadersRequest {
  reader.begin('ElectLeadersRequest', version >= 2)
  const electionType = version >= 1 ? reader.int8('electionType') : 0
  const topicPartitions = reader.nullableArray('topicPartitions', readElectLeadersRequestTopic)
  const timeoutMs = reader.int32('timeoutMs')
  reader.skipTags()
  return { electionType, topicPartitions, timeoutMs }
}

export function writeElectLeadersRequest(
  writer: KafkaWriter,
  message: ElectLeadersRequest,
  version: number,
): void {
  writer.isFlexible = version >= 2
  if (version >= 1) {
    writer.int8(message.electionType)
  } else if (message.electionType !== 0) refuse('ElectLeadersRequest.electionType', version)
  writer.array(message.topicPartitions, writeElectLeadersRequestTopic)
  writer.int32(message.timeoutMs)
  writer.noTags()
}

export interface ElectLeadersRequestTopic {
  readonly topic: string
  readonly partitions: readonly number[]
}

function readElectLeadersRequestTopic(reader: KafkaReader): ElectLeadersRequestTopic {
  const topic = reader.string('topic')
  const partitions = reader.array('partitions', (from) => from.int32('partitions'))
  reader.skipTags()
  return { topic, partitions }
}

function writeElectLeadersRequestTopic(writer: KafkaWriter, message: ElectLeadersRequestTopic): void {
  writer.string(message.topic)
  writer.array(message.partitions, (to, element) => to.int32(element))
  writer.noTags()
}

export interface ElectLeadersResponse {
  readonly throttleTimeMs: number
  readonly errorCode: number // from version 1
  readonly replicaElectionResults: readonly ElectLeadersResponseTopic[]
}

export function readElectLeadersResponse(reader: KafkaReader, version: number): ElectLeadersResponse {
  reader.begin('ElectLeadersResponse', version >= 2)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const errorCode = version >= 1 ? reader.int16('errorCode') : 0
  const replicaElectionResults = reader.array('replicaElectionResults', readElectLeadersResponseTopic)
  reader.skipTags()
  return { throttleTimeMs, errorCode, replicaElectionResults }
}

export function writeElectLeadersResponse(
  writer: KafkaWriter,
  message: ElectLeadersResponse,
  version: number,
): void {
  writer.isFlexible = version >= 2
  writer.int32(message.throttleTimeMs)
  if (version >= 1) {
    writer.int16(message.errorCode)
  }
  writer.array(message.replicaElectionResults, writeElectLeadersResponseTopic)
  writer.noTags()
}

export interface ElectLeadersResponseTopic {
  readonly topic: string
  readonly partitionResult: readonly ElectLeadersResponsePartition[]
}

function readElectLeadersResponseTopic(reader: KafkaReader): ElectLeadersResponseTopic {
  const topic = reader.string('topic')
  const partitionResult = reader.array('partitionResult', readElectLeadersResponsePartition)
  reader.skipTags()
  return { topic, partitionResult }
}

function writeElectLeadersResponseTopic(writer: KafkaWriter, message: ElectLeadersResponseTopic): void {
  writer.string(message.topic)
  writer.array(message.partitionResult, writeElectLeadersResponsePartition)
  writer.noTags()
}

export interface ElectLeadersResponsePartition {
  readonly partitionId: number
  readonly errorCode: number
  readonly errorMessage: string | undefined
}

function readElectLeadersResponsePartition(reader: KafkaReader): ElectLeadersResponsePartition {
  const partitionId = reader.int32('partitionId')
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  reader.skipTags()
  return { partitionId, errorCode, errorMessage }
}

function writeElectLeadersResponsePartition(
  writer: KafkaWriter,
  message: ElectLeadersResponsePartition,
): void {
  writer.int32(message.partitionId)
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writer.noTags()
}
