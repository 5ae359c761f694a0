// Generated from messages.txt by tools/generate-kafka-codec.ts. Do not edit.
import { type QuotaEntity, readQuotaEntity, writeQuotaEntity } from './common.ts'
import type { KafkaReader } from './reader.ts'
import type { KafkaWriter } from './writer.ts'

export interface DescribeClientQuotasRequest {
  readonly components: readonly DescribeClientQuotasRequestComponent[]
  readonly strict: boolean
}

export function readDescribeClientQuotasRequest(
  reader: KafkaReader,
  version: number,
): DescribeClientQuotasRequest {
  reader.begin('DescribeClientQuotasRequest', version >= 1)
  const components = reader.array('components', readDescribeClientQuotasRequestComponent)
  const strict = reader.bool('strict')
  reader.skipTags()
  return { components, strict }
}

export function writeDescribeClientQuotasRequest(
  writer: KafkaWriter,
  message: DescribeClientQuotasRequest,
  version: number,
): void {
  writer.isFlexible = version >= 1
  writer.array(message.components, writeDescribeClientQuotasRequestComponent)
  writer.bool(message.strict)
  writer.noTags()
}

export interface DescribeClientQuotasRequestComponent {
  readonly entityType: string
  readonly matchType: number
  readonly match: string | undefined
}

function readDescribeClientQuotasRequestComponent(reader: KafkaReader): DescribeClientQuotasRequestComponent {
  const entityType = reader.string('entityType')
  const matchType = reader.int8('matchType')
  const match = reader.nullableString('match')
  reader.skipTags()
  return { entityType, matchType, match }
}

function writeDescribeClientQuotasRequestComponent(
  writer: KafkaWriter,
  message: DescribeClientQuotasRequestComponent,
): void {
  writer.string(message.entityType)
  writer.int8(message.matchType)
  writer.nullableString(message.match)
  writer.noTags()
}

export interface DescribeClientQuotasResponse {
  readonly throttleTimeMs: number
  readonly errorCode: number
  readonly errorMessage: string | undefined
  readonly entries: readonly DescribeClientQuotasResponseEntry[] | undefined
}

export function readDescribeClientQuotasResponse(
  reader: KafkaReader,
  version: number,
): DescribeClientQuotasResponse {
  reader.begin('DescribeClientQuotasResponse', version >= 1)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  const entries = reader.nullableArray('entries', readDescribeClientQuotasResponseEntry)
  reader.skipTags()
  return { throttleTimeMs, errorCode, errorMessage, entries }
}

export function writeDescribeClientQuotasResponse(
  writer: KafkaWriter,
  message: DescribeClientQuotasResponse,
  version: number,
): void {
  writer.isFlexible = version >= 1
  writer.int32(message.throttleTimeMs)
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writer.array(message.entries, writeDescribeClientQuotasResponseEntry)
  writer.noTags()
}

export interface DescribeClientQuotasResponseEntry {
  readonly entity: readonly QuotaEntity[]
  readonly values: readonly DescribeClientQuotasResponseValue[]
}

function readDescribeClientQuotasResponseEntry(reader: KafkaReader): DescribeClientQuotasResponseEntry {
  const entity = reader.array('entity', readQuotaEntity)
  const values = reader.array('values', readDescribeClientQuotasResponseValue)
  reader.skipTags()
  return { entity, values }
}

function writeDescribeClientQuotasResponseEntry(
  writer: KafkaWriter,
  message: DescribeClientQuotasResponseEntry,
): void {
  writer.array(message.entity, writeQuotaEntity)
  writer.array(message.values, writeDescribeClientQuotasResponseValue)
  writer.noTags()
}

export interface DescribeClientQuotasResponseValue {
  readonly key: string
  readonly value: number
}

function readDescribeClientQuotasResponseValue(reader: KafkaReader): DescribeClientQuotasResponseValue {
  const key = reader.string('key')
  const value = reader.float64('value')
  reader.skipTags()
  return { key, value }
}

function writeDescribeClientQuotasResponseValue(
  writer: KafkaWriter,
  message: DescribeClientQuotasResponseValue,
): void {
  writer.string(message.key)
  writer.float64(message.value)
  writer.noTags()
}

export interface AlterClientQuotasRequest {
  readonly entries: readonly AlterClientQuotasRequestEntry[]
  readonly validateOnly: boolean
}

export function readAlterClientQuotasRequest(reader: KafkaReader, version: number): AlterClientQuotasRequest {
  reader.begin('AlterClientQuotasRequest', version >= 1)
  const entries = reader.array('entries', readAlterClientQuotasRequestEntry)
  const validateOnly = reader.bool('validateOnly')
  reader.skipTags()
  return { entries, validateOnly }
}

export function writeAlterClientQuotasRequest(
  writer: KafkaWriter,
  message: AlterClientQuotasRequest,
  version: number,
): void {
  writer.isFlexible = version >= 1
  writer.array(message.entries, writeAlterClientQuotasRequestEntry)
  writer.bool(message.validateOnly)
  writer.noTags()
}

export interface AlterClientQuotasRequestEntry {
  readonly entity: readonly QuotaEntity[]
  readonly ops: readonly AlterClientQuotasRequestOperation[]
}

function readAlterClientQuotasRequestEntry(reader: KafkaReader): AlterClientQuotasRequestEntry {
  const entity = reader.array('entity', readQuotaEntity)
  const ops = reader.array('ops', readAlterClientQuotasRequestOperation)
  reader.skipTags()
  return { entity, ops }
}

function writeAlterClientQuotasRequestEntry(
  writer: KafkaWriter,
  message: AlterClientQuotasRequestEntry,
): void {
  writer.array(message.entity, writeQuotaEntity)
  writer.array(message.ops, writeAlterClientQuotasRequestOperation)
  writer.noTags()
}

export interface AlterClientQuotasRequestOperation {
  readonly key: string
  readonly value: number
  readonly remove: boolean
}

function readAlterClientQuotasRequestOperation(reader: KafkaReader): AlterClientQuotasRequestOperation {
  const key = reader.string('key')
  const value = reader.float64('value')
  const remove = reader.bool('remove')
  reader.skipTags()
  return { key, value, remove }
}

function writeAlterClientQuotasRequestOperation(
  writer: KafkaWriter,
  message: AlterClientQuotasRequestOperation,
): void {
  writer.string(message.key)
  writer.float64(message.value)
  writer.bool(message.remove)
  writer.noTags()
}

export interface AlterClientQuotasResponse {
  readonly throttleTimeMs: number
  readonly entries: readonly AlterClientQuotasResponseEntry[]
}

export function readAlterClientQuotasResponse(
  reader: KafkaReader,
  version: number,
): AlterClientQuotasResponse {
  reader.begin('AlterClientQuotasResponse', version >= 1)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const entries = reader.array('entries', readAlterClientQuotasResponseEntry)
  reader.skipTags()
  return { throttleTimeMs, entries }
}

export function writeAlterClientQuotasResponse(
  writer: KafkaWriter,
  message: AlterClientQuotasResponse,
  version: number,
): void {
  writer.isFlexible = version >= 1
  writer.int32(message.throttleTimeMs)
  writer.array(message.entries, writeAlterClientQuotasResponseEntry)
  writer.noTags()
}

export interface AlterClientQuotasResponseEntry {
  readonly errorCode: number
  readonly errorMessage: string | undefined
  readonly entity: readonly QuotaEntity[]
}

function readAlterClientQuotasResponseEntry(reader: KafkaReader): AlterClientQuotasResponseEntry {
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  const entity = reader.array('entity', readQuotaEntity)
  reader.skipTags()
  return { errorCode, errorMessage, entity }
}

function writeAlterClientQuotasResponseEntry(
  writer: KafkaWriter,
  message: AlterClientQuotasResponseEntry,
): void {
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writer.array(message.entity, writeQuotaEntity)
  writer.noTags()
}
