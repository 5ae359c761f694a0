// Generated from messages.txt by tools/generate-kafka-codec.ts. Do not edit.
import type { KafkaReader } from './reader.ts'
import type { KafkaWriter } from './writer.ts'

export interface AlterReplicaLogDirsRequest {
  readonly dirs: readonly AlterReplicaLogDirsRequestDir[]
}

export function readAlterReplicaLogDirsRequest(
  reader: KafkaReader,
  version: number,
): AlterReplicaLogDirsRequest {
  reader.begin('AlterReplicaLogDirsRequest', version >= 2)
  const dirs = reader.array('dirs', readAlterReplicaLogDirsRequestDir)
  reader.skipTags()
  return { dirs }
}

export function writeAlterReplicaLogDirsRequest(
  writer: KafkaWriter,
  message: AlterReplicaLogDirsRequest,
  version: number,
): void {
  writer.isFlexible = version >= 2
  writer.array(message.dirs, writeAlterReplicaLogDirsRequestDir)
  writer.noTags()
}

export interface AlterReplicaLogDirsRequestDir {
  readonly path: string
  readonly topics: readonly AlterReplicaLogDirsRequestTopic[]
}

function readAlterReplicaLogDirsRequestDir(reader: KafkaReader): AlterReplicaLogDirsRequestDir {
  const path = reader.string('path')
  const topics = reader.array('topics', readAlterReplicaLogDirsRequestTopic)
  reader.skipTags()
  return { path, topics }
}

function writeAlterReplicaLogDirsRequestDir(
  writer: KafkaWriter,
  message: AlterReplicaLogDirsRequestDir,
): void {
  writer.string(message.path)
  writer.array(message.topics, writeAlterReplicaLogDirsRequestTopic)
  writer.noTags()
}

export interface AlterReplicaLogDirsRequestTopic {
  readonly name: string
  readonly partitions: readonly number[]
}

function readAlterReplicaLogDirsRequestTopic(reader: KafkaReader): AlterReplicaLogDirsRequestTopic {
  const name = reader.string('name')
  const partitions = reader.array('partitions', (from) => from.int32('partitions'))
  reader.skipTags()
  return { name, partitions }
}

function writeAlterReplicaLogDirsRequestTopic(
  writer: KafkaWriter,
  message: AlterReplicaLogDirsRequestTopic,
): void {
  writer.string(message.name)
  writer.array(message.partitions, (to, element) => to.int32(element))
  writer.noTags()
}

export interface AlterReplicaLogDirsResponse {
  readonly throttleTimeMs: number
  readonly results: readonly AlterReplicaLogDirsResponseTopic[]
}

export function readAlterReplicaLogDirsResponse(
  reader: KafkaReader,
  version: number,
): AlterReplicaLogDirsResponse {
  reader.begin('AlterReplicaLogDirsResponse', version >= 2)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const results = reader.array('results', readAlterReplicaLogDirsResponseTopic)
  reader.skipTags()
  return { throttleTimeMs, results }
}

export function writeAlterReplicaLogDirsResponse(
  writer: KafkaWriter,
  message: AlterReplicaLogDirsResponse,
  version: number,
): void {
  writer.isFlexible = version >= 2
  writer.int32(message.throttleTimeMs)
  writer.array(message.results, writeAlterReplicaLogDirsResponseTopic)
  writer.noTags()
}

export interface AlterReplicaLogDirsResponseTopic {
  readonly topicName: string
  readonly partitions: readonly AlterReplicaLogDirsResponsePartition[]
}

function readAlterReplicaLogDirsResponseTopic(reader: KafkaReader): AlterReplicaLogDirsResponseTopic {
  const topicName = reader.string('topicName')
  const partitions = reader.array('partitions', readAlterReplicaLogDirsResponsePartition)
  reader.skipTags()
  return { topicName, partitions }
}

function writeAlterReplicaLogDirsResponseTopic(
  writer: KafkaWriter,
  message: AlterReplicaLogDirsResponseTopic,
): void {
  writer.string(message.topicName)
  writer.array(message.partitions, writeAlterReplicaLogDirsResponsePartition)
  writer.noTags()
}

export interface AlterReplicaLogDirsResponsePartition {
  readonly partitionIndex: number
  readonly errorCode: number
}

function readAlterReplicaLogDirsResponsePartition(reader: KafkaReader): AlterReplicaLogDirsResponsePartition {
  const partitionIndex = reader.int32('partitionIndex')
  const errorCode = reader.int16('errorCode')
  reader.skipTags()
  return { partitionIndex, errorCode }
}

function writeAlterReplicaLogDirsResponsePartition(
  writer: KafkaWriter,
  message: AlterReplicaLogDirsResponsePartition,
): void {
  writer.int32(message.partitionIndex)
  writer.int16(message.errorCode)
  writer.noTags()
}
