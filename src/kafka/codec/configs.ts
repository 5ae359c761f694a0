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
  const resources: DescribeConfigsRequestResource[] = []
  for (let left = reader.count('resources'); left > 0; left--)
    resources.push(readDescribeConfigsRequestResource(reader))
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
  writer.count(message.resources.length)
  for (const element of message.resources) writeDescribeConfigsRequestResource(writer, element)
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
  const configurationKeysCount = reader.nullableCount('configurationKeys')
  const configurationKeys: string[] | undefined = configurationKeysCount < 0 ? undefined : []
  for (let left = configurationKeysCount; left > 0; left--)
    configurationKeys?.push(reader.string('configurationKeys'))
  reader.skipTags()
  return { resourceType, resourceName, configurationKeys }
}

function writeDescribeConfigsRequestResource(
  writer: KafkaWriter,
  message: DescribeConfigsRequestResource,
): void {
  writer.int8(message.resourceType)
  writer.string(message.resourceName)
  writer.count(message.configurationKeys === undefined ? -1 : message.configurationKeys.length)
  if (message.configurationKeys !== undefined) {
    for (const element of message.configurationKeys) writer.string(element)
  }
  writer.noTags()
}

export interface DescribeConfigsResponse {
  readonly throttleTimeMs: number
  readonly results: readonly DescribeConfigsResponseResource[]
}

export function readDescribeConfigsResponse(reader: KafkaReader, version: number): DescribeConfigsResponse {
  reader.begin('DescribeConfigsResponse', version >= 4)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const results: DescribeConfigsResponseResource[] = []
  for (let left = reader.count('results'); left > 0; left--)
    results.push(readDescribeConfigsResponseResource(reader, version))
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
  writer.count(message.results.length)
  for (const element of message.results) writeDescribeConfigsResponseResource(writer, element, version)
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
  const configs: DescribeConfigsResponseConfig[] = []
  for (let left = reader.count('configs'); left > 0; left--)
    configs.push(readDescribeConfigsResponseConfig(reader, version))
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
  writer.count(message.configs.length)
  for (const element of message.configs) writeDescribeConfigsResponseConfig(writer, element, version)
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
  const synonyms: DescribeConfigsResponseSynonym[] = []
  for (let left = reader.count('synonyms'); left > 0; left--)
    synonyms.push(readDescribeConfigsResponseSynonym(reader))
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
  writer.count(message.synonyms.length)
  for (const element of message.synonyms) writeDescribeConfigsResponseSynonym(writer, element)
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
  const resources: AlterConfigsRequestResource[] = []
  for (let left = reader.count('resources'); left > 0; left--)
    resources.push(readAlterConfigsRequestResource(reader))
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
  writer.count(message.resources.length)
  for (const element of message.resources) writeAlterConfigsRequestResource(writer, element)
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
  const configs: AlterConfigsRequestConfig[] = []
  for (let left = reader.count('configs'); left > 0; left--)
    configs.push(readAlterConfigsRequestConfig(reader))
  reader.skipTags()
  return { resourceType, resourceName, configs }
}

function writeAlterConfigsRequestResource(writer: KafkaWriter, message: AlterConfigsRequestResource): void {
  writer.int8(message.resourceType)
  writer.string(message.resourceName)
  writer.count(message.configs.length)
  for (const element of message.configs) writeAlterConfigsRequestConfig(writer, element)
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
  const responses: AlterConfigsResponseResource[] = []
  for (let left = reader.count('responses'); left > 0; left--)
    responses.push(readAlterConfigsResponseResource(reader))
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
  writer.count(message.responses.length)
  for (const element of message.responses) writeAlterConfigsResponseResource(writer, element)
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
  const resources: IncrementalAlterConfigsRequestResource[] = []
  for (let left = reader.count('resources'); left > 0; left--)
    resources.push(readIncrementalAlterConfigsRequestResource(reader))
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
  writer.count(message.resources.length)
  for (const element of message.resources) writeIncrementalAlterConfigsRequestResource(writer, element)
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
  const configs: IncrementalAlterConfigsRequestConfig[] = []
  for (let left = reader.count('configs'); left > 0; left--)
    configs.push(readIncrementalAlterConfigsRequestConfig(reader))
  reader.skipTags()
  return { resourceType, resourceName, configs }
}

function writeIncrementalAlterConfigsRequestResource(
  writer: KafkaWriter,
  message: IncrementalAlterConfigsRequestResource,
): void {
  writer.int8(message.resourceType)
  writer.string(message.resourceName)
  writer.count(message.configs.length)
  for (const element of message.configs) writeIncrementalAlterConfigsRequestConfig(writer, element)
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
  const responses: IncrementalAlterConfigsResponseResource[] = []
  for (let left = reader.count('responses'); left > 0; left--)
    responses.push(readIncrementalAlterConfigsResponseResource(reader))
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
  writer.count(message.responses.length)
  for (const element of message.responses) writeIncrementalAlterConfigsResponseResource(writer, element)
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
  const resourceTypes: number[] = []
  if (version >= 1) {
    for (let left = reader.count('resourceTypes'); left > 0; left--)
      resourceTypes.push(reader.int8('resourceTypes'))
  }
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
    writer.count(message.resourceTypes.length)
    for (const element of message.resourceTypes) writer.int8(element)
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
  const configResources: ListedConfigResource[] = []
  for (let left = reader.count('configResources'); left > 0; left--)
    configResources.push(readListedConfigResource(reader, version))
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
  writer.count(message.configResources.length)
  for (const element of message.configResources) writeListedConfigResource(writer, element, version)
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
