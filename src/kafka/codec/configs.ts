// Generated from messages.txt by tools/generate-kafka-codec.ts. Do not edit.
import type { KafkaReader } from './reader.ts'
import { type KafkaWriter, refuse } from './writer.ts'

export interface DescribeConfigsRequest {
  readonly resources: readonly DescribeConfigsRequestResource[]
  readonly includeSynonyms: boolean
  readonly includeDocumentation: boolean // from version 3
}

export function readDescribeConfigsRequest(reader: KafkaReader, version: number): DescribeConfigsRequest {
  reader.begin('DescribeConfigsRequest', version >= 4)
  const resources = reader.array('resources', readDescribeConfigsRequestResource)
  const includeSynonyms = reader.bool('includeSynonyms')
  const includeDocumentation = version >= 3 ? reader.bool('includeDocumentation') : false
  reader.skipTags()
  return { resources, includeSynonyms, includeDocumentation }
}

export function writeDescribeConfigsRequest(
  writer: KafkaWriter,
  message: DescribeConfigsRequest,
  version: number,
): void {
  writer.isFlexible = version >= 4
  writer.array(message.resources, writeDescribeConfigsRequestResource)
  writer.bool(message.includeSynonyms)
  if (version >= 3) {
    writer.bool(message.includeDocumentation)
  } else if (message.includeDocumentation !== false)
    refuse('DescribeConfigsRequest.includeDocumentation', version)
  writer.noTags()
}

export interface DescribeConfigsRequestResource {
  readonly resourceType: number
  readonly resourceName: string
  readonly configurationKeys: readonly string[] | undefined
}

function readDescribeConfigsRequestResource(reader: KafkaReader): DescribeConfigsRequestResource {
  const resourceType = reader.int8('resourceType')
  const resourceName = reader.string('resourceName')
  const configurationKeys = reader.nullableArray('configurationKeys', (from) =>
    from.string('configurationKeys'),
  )
  reader.skipTags()
  return { resourceType, resourceName, configurationKeys }
}

function writeDescribeConfigsRequestResource(
  writer: KafkaWriter,
  message: DescribeConfigsRequestResource,
): void {
  writer.int8(message.resourceType)
  writer.string(message.resourceName)
  writer.array(message.configurationKeys, (to, element) => to.string(element))
  writer.noTags()
}

export interface DescribeConfigsResponse {
  readonly throttleTimeMs: number
  readonly results: readonly DescribeConfigsResponseResource[]
}

export function readDescribeConfigsResponse(reader: KafkaReader, version: number): DescribeConfigsResponse {
  reader.begin('DescribeConfigsResponse', version >= 4)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const results = reader.array('results', readDescribeConfigsResponseResource, version)
  reader.skipTags()
  return { throttleTimeMs, results }
}

export function writeDescribeConfigsResponse(
  writer: KafkaWriter,
  message: DescribeConfigsResponse,
  version: number,
): void {
  writer.isFlexible = version >= 4
  writer.int32(message.throttleTimeMs)
  writer.array(message.results, writeDescribeConfigsResponseResource, version)
  writer.noTags()
}

export interface DescribeConfigsResponseResource {
  readonly errorCode: number
  readonly errorMessage: string | undefined
  readonly resourceType: number
  readonly resourceName: string
  readonly configs: readonly DescribeConfigsResponseConfig[]
}

function readDescribeConfigsResponseResource(
  reader: KafkaReader,
  version: number,
): DescribeConfigsResponseResource {
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  const resourceType = reader.int8('resourceType')
  const resourceName = reader.string('resourceName')
  const configs = reader.array('configs', readDescribeConfigsResponseConfig, version)
  reader.skipTags()
  return { errorCode, errorMessage, resourceType, resourceName, configs }
}

function writeDescribeConfigsResponseResource(
  writer: KafkaWriter,
  message: DescribeConfigsResponseResource,
  version: number,
): void {
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writer.int8(message.resourceType)
  writer.string(message.resourceName)
  writer.array(message.configs, writeDescribeConfigsResponseConfig, version)
  writer.noTags()
}

export interface DescribeConfigsResponseConfig {
  readonly name: string
  readonly value: string | undefined
  readonly readOnly: boolean
  readonly configSource: number
  readonly isSensitive: boolean
  readonly synonyms: readonly DescribeConfigsResponseSynonym[]
  readonly configType: number // from version 3
  readonly documentation: string | undefined // from version 3
}

function readDescribeConfigsResponseConfig(
  reader: KafkaReader,
  version: number,
): DescribeConfigsResponseConfig {
  const name = reader.string('name')
  const value = reader.nullableString('value')
  const readOnly = reader.bool('readOnly')
  const configSource = reader.int8('configSource')
  const isSensitive = reader.bool('isSensitive')
  const synonyms = reader.array('synonyms', readDescribeConfigsResponseSynonym)
  const configType = version >= 3 ? reader.int8('configType') : 0
  const documentation: string | undefined = version >= 3 ? reader.nullableString('documentation') : undefined
  reader.skipTags()
  return { name, value, readOnly, configSource, isSensitive, synonyms, configType, documentation }
}

function writeDescribeConfigsResponseConfig(
  writer: KafkaWriter,
  message: DescribeConfigsResponseConfig,
  version: number,
): void {
  writer.string(message.name)
  writer.nullableString(message.value)
  writer.bool(message.readOnly)
  writer.int8(message.configSource)
  writer.bool(message.isSensitive)
  writer.array(message.synonyms, writeDescribeConfigsResponseSynonym)
  if (version >= 3) {
    writer.int8(message.configType)
    writer.nullableString(message.documentation)
  }
  writer.noTags()
}

export interface DescribeConfigsResponseSynonym {
  readonly name: string
  readonly value: string | undefined
  readonly source: number
}

function readDescribeConfigsResponseSynonym(reader: KafkaReader): DescribeConfigsResponseSynonym {
  const name = reader.string('name')
  const value = reader.nullableString('value')
  const source = reader.int8('source')
  reader.skipTags()
  return { name, value, source }
}

function writeDescribeConfigsResponseSynonym(
  writer: KafkaWriter,
  message: DescribeConfigsResponseSynonym,
): void {
  writer.string(message.name)
  writer.nullableString(message.value)
  writer.int8(message.source)
  writer.noTags()
}

export interface AlterConfigsRequest {
  readonly resources: readonly AlterConfigsRequestResource[]
  readonly validateOnly: boolean
}

export function readAlterConfigsRequest(reader: KafkaReader, version: number): AlterConfigsRequest {
  reader.begin('AlterConfigsRequest', version >= 2)
  const resources = reader.array('resources', readAlterConfigsRequestResource)
  const validateOnly = reader.bool('validateOnly')
  reader.skipTags()
  return { resources, validateOnly }
}

export function writeAlterConfigsRequest(
  writer: KafkaWriter,
  message: AlterConfigsRequest,
  version: number,
): void {
  writer.isFlexible = version >= 2
  writer.array(message.resources, writeAlterConfigsRequestResource)
  writer.bool(message.validateOnly)
  writer.noTags()
}

export interface AlterConfigsRequestResource {
  readonly resourceType: number
  readonly resourceName: string
  readonly configs: readonly AlterConfigsRequestConfig[]
}

function readAlterConfigsRequestResource(reader: KafkaReader): AlterConfigsRequestResource {
  const resourceType = reader.int8('resourceType')
  const resourceName = reader.string('resourceName')
  const configs = reader.array('configs', readAlterConfigsRequestConfig)
  reader.skipTags()
  return { resourceType, resourceName, configs }
}

function writeAlterConfigsRequestResource(writer: KafkaWriter, message: AlterConfigsRequestResource): void {
  writer.int8(message.resourceType)
  writer.string(message.resourceName)
  writer.array(message.configs, writeAlterConfigsRequestConfig)
  writer.noTags()
}

export interface AlterConfigsRequestConfig {
  readonly name: string
  readonly value: string | undefined
}

function readAlterConfigsRequestConfig(reader: KafkaReader): AlterConfigsRequestConfig {
  const name = reader.string('name')
  const value = reader.nullableString('value')
  reader.skipTags()
  return { name, value }
}

function writeAlterConfigsRequestConfig(writer: KafkaWriter, message: AlterConfigsRequestConfig): void {
  writer.string(message.name)
  writer.nullableString(message.value)
  writer.noTags()
}

export interface AlterConfigsResponse {
  readonly throttleTimeMs: number
  readonly responses: readonly AlterConfigsResponseResource[]
}

export function readAlterConfigsResponse(reader: KafkaReader, version: number): AlterConfigsResponse {
  reader.begin('AlterConfigsResponse', version >= 2)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const responses = reader.array('responses', readAlterConfigsResponseResource)
  reader.skipTags()
  return { throttleTimeMs, responses }
}

export function writeAlterConfigsResponse(
  writer: KafkaWriter,
  message: AlterConfigsResponse,
  version: number,
): void {
  writer.isFlexible = version >= 2
  writer.int32(message.throttleTimeMs)
  writer.array(message.responses, writeAlterConfigsResponseResource)
  writer.noTags()
}

export interface AlterConfigsResponseResource {
  readonly errorCode: number
  readonly errorMessage: string | undefined
  readonly resourceType: number
  readonly resourceName: string
}

function readAlterConfigsResponseResource(reader: KafkaReader): AlterConfigsResponseResource {
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  const resourceType = reader.int8('resourceType')
  const resourceName = reader.string('resourceName')
  reader.skipTags()
  return { errorCode, errorMessage, resourceType, resourceName }
}

function writeAlterConfigsResponseResource(writer: KafkaWriter, message: AlterConfigsResponseResource): void {
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writer.int8(message.resourceType)
  writer.string(message.resourceName)
  writer.noTags()
}

export interface IncrementalAlterConfigsRequest {
  readonly resources: readonly IncrementalAlterConfigsRequestResource[]
  readonly validateOnly: boolean
}

export function readIncrementalAlterConfigsRequest(
  reader: KafkaReader,
  version: number,
): IncrementalAlterConfigsRequest {
  reader.begin('IncrementalAlterConfigsRequest', version >= 1)
  const resources = reader.array('resources', readIncrementalAlterConfigsRequestResource)
  const validateOnly = reader.bool('validateOnly')
  reader.skipTags()
  return { resources, validateOnly }
}

export function writeIncrementalAlterConfigsRequest(
  writer: KafkaWriter,
  message: IncrementalAlterConfigsRequest,
  version: number,
): void {
  writer.isFlexible = version >= 1
  writer.array(message.resources, writeIncrementalAlterConfigsRequestResource)
  writer.bool(message.validateOnly)
  writer.noTags()
}

export interface IncrementalAlterConfigsRequestResource {
  readonly resourceType: number
  readonly resourceName: string
  readonly configs: readonly IncrementalAlterConfigsRequestConfig[]
}

function readIncrementalAlterConfigsRequestResource(
  reader: KafkaReader,
): IncrementalAlterConfigsRequestResource {
  const resourceType = reader.int8('resourceType')
  const resourceName = reader.string('resourceName')
  const configs = reader.array('configs', readIncrementalAlterConfigsRequestConfig)
  reader.skipTags()
  return { resourceType, resourceName, configs }
}

function writeIncrementalAlterConfigsRequestResource(
  writer: KafkaWriter,
  message: IncrementalAlterConfigsRequestResource,
): void {
  writer.int8(message.resourceType)
  writer.string(message.resourceName)
  writer.array(message.configs, writeIncrementalAlterConfigsRequestConfig)
  writer.noTags()
}

export interface IncrementalAlterConfigsRequestConfig {
  readonly name: string
  readonly configOperation: number
  readonly value: string | undefined
}

function readIncrementalAlterConfigsRequestConfig(reader: KafkaReader): IncrementalAlterConfigsRequestConfig {
  const name = reader.string('name')
  const configOperation = reader.int8('configOperation')
  const value = reader.nullableString('value')
  reader.skipTags()
  return { name, configOperation, value }
}

function writeIncrementalAlterConfigsRequestConfig(
  writer: KafkaWriter,
  message: IncrementalAlterConfigsRequestConfig,
): void {
  writer.string(message.name)
  writer.int8(message.configOperation)
  writer.nullableString(message.value)
  writer.noTags()
}

export interface IncrementalAlterConfigsResponse {
  readonly throttleTimeMs: number
  readonly responses: readonly IncrementalAlterConfigsResponseResource[]
}

export function readIncrementalAlterConfigsResponse(
  reader: KafkaReader,
  version: number,
): IncrementalAlterConfigsResponse {
  reader.begin('IncrementalAlterConfigsResponse', version >= 1)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const responses = reader.array('responses', readIncrementalAlterConfigsResponseResource)
  reader.skipTags()
  return { throttleTimeMs, responses }
}

export function writeIncrementalAlterConfigsResponse(
  writer: KafkaWriter,
  message: IncrementalAlterConfigsResponse,
  version: number,
): void {
  writer.isFlexible = version >= 1
  writer.int32(message.throttleTimeMs)
  writer.array(message.responses, writeIncrementalAlterConfigsResponseResource)
  writer.noTags()
}

export interface IncrementalAlterConfigsResponseResource {
  readonly errorCode: number
  readonly errorMessage: string | undefined
  readonly resourceType: number
  readonly resourceName: string
}

function readIncrementalAlterConfigsResponseResource(
  reader: KafkaReader,
): IncrementalAlterConfigsResponseResource {
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  const resourceType = reader.int8('resourceType')
  const resourceName = reader.string('resourceName')
  reader.skipTags()
  return { errorCode, errorMessage, resourceType, resourceName }
}

function writeIncrementalAlterConfigsResponseResource(
  writer: KafkaWriter,
  message: IncrementalAlterConfigsResponseResource,
): void {
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writer.int8(message.resourceType)
  writer.string(message.resourceName)
  writer.noTags()
}

export interface ListConfigResourcesRequest {
  readonly resourceTypes: readonly number[] // from version 1
}

export function readListConfigResourcesRequest(
  reader: KafkaReader,
  version: number,
): ListConfigResourcesRequest {
  reader.begin('ListConfigResourcesRequest', true)
  const resourceTypes =
    version >= 1 ? reader.array('resourceTypes', (from) => from.int8('resourceTypes')) : []
  reader.skipTags()
  return { resourceTypes }
}

export function writeListConfigResourcesRequest(
  writer: KafkaWriter,
  message: ListConfigResourcesRequest,
  version: number,
): void {
  writer.isFlexible = true
  if (version >= 1) {
    writer.array(message.resourceTypes, (to, element) => to.int8(element))
  } else if (message.resourceTypes.length !== 0) refuse('ListConfigResourcesRequest.resourceTypes', version)
  writer.noTags()
}

export interface ListConfigResourcesResponse {
  readonly throttleTimeMs: number
  readonly errorCode: number
  readonly configResources: readonly ListedConfigResource[]
}

export function readListConfigResourcesResponse(
  reader: KafkaReader,
  version: number,
): ListConfigResourcesResponse {
  reader.begin('ListConfigResourcesResponse', true)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const errorCode = reader.int16('errorCode')
  const configResources = reader.array('configResources', readListedConfigResource, version)
  reader.skipTags()
  return { throttleTimeMs, errorCode, configResources }
}

export function writeListConfigResourcesResponse(
  writer: KafkaWriter,
  message: ListConfigResourcesResponse,
  version: number,
): void {
  writer.isFlexible = true
  writer.int32(message.throttleTimeMs)
  writer.int16(message.errorCode)
  writer.array(message.configResources, writeListedConfigResource, version)
  writer.noTags()
}

export interface ListedConfigResource {
  readonly resourceName: string
  readonly resourceType: number // from version 1
}

function readListedConfigResource(reader: KafkaReader, version: number): ListedConfigResource {
  const resourceName = reader.string('resourceName')
  const resourceType = version >= 1 ? reader.int8('resourceType') : 16
  reader.skipTags()
  return { resourceName, resourceType }
}

function writeListedConfigResource(
  writer: KafkaWriter,
  message: ListedConfigResource,
  version: number,
): void {
  writer.string(message.resourceName)
  if (version >= 1) {
    writer.int8(message.resourceType)
  }
  writer.noTags()
}
