// Generated from messages.txt by tools/generate-kafka-codec.ts. Do not edit.
import type { KafkaReader } from './reader.ts'
import type { KafkaWriter } from './writer.ts'

export interface DescribeAclsRequest {
  readonly resourceTypeFilter: number
  readonly resourceNameFilter: string | undefined
  readonly patternTypeFilter: number
  readonly principalFilter: string | undefined
  readonly hostFilter: string | undefined
  readonly operation: number
  readonly permissionType: number
}

export function readDescribeAclsRequest(reader: KafkaReader, version: number): DescribeAclsRequest {
  reader.begin('DescribeAclsRequest', version >= 2)
  const resourceTypeFilter = reader.int8('resourceTypeFilter')
  const resourceNameFilter = reader.nullableString('resourceNameFilter')
  const patternTypeFilter = reader.int8('patternTypeFilter')
  const principalFilter = reader.nullableString('principalFilter')
  const hostFilter = reader.nullableString('hostFilter')
  const operation = reader.int8('operation')
  const permissionType = reader.int8('permissionType')
  reader.skipTags()
  return {
    resourceTypeFilter,
    resourceNameFilter,
    patternTypeFilter,
    principalFilter,
    hostFilter,
    operation,
    permissionType,
  }
}

export function writeDescribeAclsRequest(
  writer: KafkaWriter,
  message: DescribeAclsRequest,
  version: number,
): void {
  writer.isFlexible = version >= 2
  writer.int8(message.resourceTypeFilter)
  writer.nullableString(message.resourceNameFilter)
  writer.int8(message.patternTypeFilter)
  writer.nullableString(message.principalFilter)
  writer.nullableString(message.hostFilter)
  writer.int8(message.operation)
  writer.int8(message.permissionType)
  writer.noTags()
}

export interface DescribeAclsResponse {
  readonly throttleTimeMs: number
  readonly errorCode: number
  readonly errorMessage: string | undefined
  readonly resources: readonly DescribeAclsResponseResource[]
}

export function readDescribeAclsResponse(reader: KafkaReader, version: number): DescribeAclsResponse {
  reader.begin('DescribeAclsResponse', version >= 2)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  const resources = reader.array('resources', readDescribeAclsResponseResource)
  reader.skipTags()
  return { throttleTimeMs, errorCode, errorMessage, resources }
}

export function writeDescribeAclsResponse(
  writer: KafkaWriter,
  message: DescribeAclsResponse,
  version: number,
): void {
  writer.isFlexible = version >= 2
  writer.int32(message.throttleTimeMs)
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writer.array(message.resources, writeDescribeAclsResponseResource)
  writer.noTags()
}

export interface DescribeAclsResponseResource {
  readonly resourceType: number
  readonly resourceName: string
  readonly patternType: number
  readonly acls: readonly DescribeAclsResponseAcl[]
}

function readDescribeAclsResponseResource(reader: KafkaReader): DescribeAclsResponseResource {
  const resourceType = reader.int8('resourceType')
  const resourceName = reader.string('resourceName')
  const patternType = reader.int8('patternType')
  const acls = reader.array('acls', readDescribeAclsResponseAcl)
  reader.skipTags()
  return { resourceType, resourceName, patternType, acls }
}

function writeDescribeAclsResponseResource(writer: KafkaWriter, message: DescribeAclsResponseResource): void {
  writer.int8(message.resourceType)
  writer.string(message.resourceName)
  writer.int8(message.patternType)
  writer.array(message.acls, writeDescribeAclsResponseAcl)
  writer.noTags()
}

export interface DescribeAclsResponseAcl {
  readonly principal: string
  readonly host: string
  readonly operation: number
  readonly permissionType: number
}

function readDescribeAclsResponseAcl(reader: KafkaReader): DescribeAclsResponseAcl {
  const principal = reader.string('principal')
  const host = reader.string('host')
  const operation = reader.int8('operation')
  const permissionType = reader.int8('permissionType')
  reader.skipTags()
  return { principal, host, operation, permissionType }
}

function writeDescribeAclsResponseAcl(writer: KafkaWriter, message: DescribeAclsResponseAcl): void {
  writer.string(message.principal)
  writer.string(message.host)
  writer.int8(message.operation)
  writer.int8(message.permissionType)
  writer.noTags()
}

export interface CreateAclsRequest {
  readonly creations: readonly CreateAclsRequestCreation[]
}

export function readCreateAclsRequest(reader: KafkaReader, version: number): CreateAclsRequest {
  reader.begin('CreateAclsRequest', version >= 2)
  const creations = reader.array('creations', readCreateAclsRequestCreation)
  reader.skipTags()
  return { creations }
}

export function writeCreateAclsRequest(
  writer: KafkaWriter,
  message: CreateAclsRequest,
  version: number,
): void {
  writer.isFlexible = version >= 2
  writer.array(message.creations, writeCreateAclsRequestCreation)
  writer.noTags()
}

export interface CreateAclsRequestCreation {
  readonly resourceType: number
  readonly resourceName: string
  readonly resourcePatternType: number
  readonly principal: string
  readonly host: string
  readonly operation: number
  readonly permissionType: number
}

function readCreateAclsRequestCreation(reader: KafkaReader): CreateAclsRequestCreation {
  const resourceType = reader.int8('resourceType')
  const resourceName = reader.string('resourceName')
  const resourcePatternType = reader.int8('resourcePatternType')
  const principal = reader.string('principal')
  const host = reader.string('host')
  const operation = reader.int8('operation')
  const permissionType = reader.int8('permissionType')
  reader.skipTags()
  return { resourceType, resourceName, resourcePatternType, principal, host, operation, permissionType }
}

function writeCreateAclsRequestCreation(writer: KafkaWriter, message: CreateAclsRequestCreation): void {
  writer.int8(message.resourceType)
  writer.string(message.resourceName)
  writer.int8(message.resourcePatternType)
  writer.string(message.principal)
  writer.string(message.host)
  writer.int8(message.operation)
  writer.int8(message.permissionType)
  writer.noTags()
}

export interface CreateAclsResponse {
  readonly throttleTimeMs: number
  readonly results: readonly CreateAclsResponseResult[]
}

export function readCreateAclsResponse(reader: KafkaReader, version: number): CreateAclsResponse {
  reader.begin('CreateAclsResponse', version >= 2)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const results = reader.array('results', readCreateAclsResponseResult)
  reader.skipTags()
  return { throttleTimeMs, results }
}

export function writeCreateAclsResponse(
  writer: KafkaWriter,
  message: CreateAclsResponse,
  version: number,
): void {
  writer.isFlexible = version >= 2
  writer.int32(message.throttleTimeMs)
  writer.array(message.results, writeCreateAclsResponseResult)
  writer.noTags()
}

export interface CreateAclsResponseResult {
  readonly errorCode: number
  readonly errorMessage: string | undefined
}

function readCreateAclsResponseResult(reader: KafkaReader): CreateAclsResponseResult {
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  reader.skipTags()
  return { errorCode, errorMessage }
}

function writeCreateAclsResponseResult(writer: KafkaWriter, message: CreateAclsResponseResult): void {
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writer.noTags()
}

export interface DeleteAclsRequest {
  readonly filters: readonly DeleteAclsRequestFilter[]
}

export function readDeleteAclsRequest(reader: KafkaReader, version: number): DeleteAclsRequest {
  reader.begin('DeleteAclsRequest', version >= 2)
  const filters = reader.array('filters', readDeleteAclsRequestFilter)
  reader.skipTags()
  return { filters }
}

export function writeDeleteAclsRequest(
  writer: KafkaWriter,
  message: DeleteAclsRequest,
  version: number,
): void {
  writer.isFlexible = version >= 2
  writer.array(message.filters, writeDeleteAclsRequestFilter)
  writer.noTags()
}

export interface DeleteAclsRequestFilter {
  readonly resourceTypeFilter: number
  readonly resourceNameFilter: string | undefined
  readonly patternTypeFilter: number
  readonly principalFilter: string | undefined
  readonly hostFilter: string | undefined
  readonly operation: number
  readonly permissionType: number
}

function readDeleteAclsRequestFilter(reader: KafkaReader): DeleteAclsRequestFilter {
  const resourceTypeFilter = reader.int8('resourceTypeFilter')
  const resourceNameFilter = reader.nullableString('resourceNameFilter')
  const patternTypeFilter = reader.int8('patternTypeFilter')
  const principalFilter = reader.nullableString('principalFilter')
  const hostFilter = reader.nullableString('hostFilter')
  const operation = reader.int8('operation')
  const permissionType = reader.int8('permissionType')
  reader.skipTags()
  return {
    resourceTypeFilter,
    resourceNameFilter,
    patternTypeFilter,
    principalFilter,
    hostFilter,
    operation,
    permissionType,
  }
}

function writeDeleteAclsRequestFilter(writer: KafkaWriter, message: DeleteAclsRequestFilter): void {
  writer.int8(message.resourceTypeFilter)
  writer.nullableString(message.resourceNameFilter)
  writer.int8(message.patternTypeFilter)
  writer.nullableString(message.principalFilter)
  writer.nullableString(message.hostFilter)
  writer.int8(message.operation)
  writer.int8(message.permissionType)
  writer.noTags()
}

export interface DeleteAclsResponse {
  readonly throttleTimeMs: number
  readonly filterResults: readonly DeleteAclsResponseFilter[]
}

export function readDeleteAclsResponse(reader: KafkaReader, version: number): DeleteAclsResponse {
  reader.begin('DeleteAclsResponse', version >= 2)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const filterResults = reader.array('filterResults', readDeleteAclsResponseFilter)
  reader.skipTags()
  return { throttleTimeMs, filterResults }
}

export function writeDeleteAclsResponse(
  writer: KafkaWriter,
  message: DeleteAclsResponse,
  version: number,
): void {
  writer.isFlexible = version >= 2
  writer.int32(message.throttleTimeMs)
  writer.array(message.filterResults, writeDeleteAclsResponseFilter)
  writer.noTags()
}

export interface DeleteAclsResponseFilter {
  readonly errorCode: number
  readonly errorMessage: string | undefined
  readonly matchingAcls: readonly DeleteAclsResponseAcl[]
}

function readDeleteAclsResponseFilter(reader: KafkaReader): DeleteAclsResponseFilter {
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  const matchingAcls = reader.array('matchingAcls', readDeleteAclsResponseAcl)
  reader.skipTags()
  return { errorCode, errorMessage, matchingAcls }
}

function writeDeleteAclsResponseFilter(writer: KafkaWriter, message: DeleteAclsResponseFilter): void {
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writer.array(message.matchingAcls, writeDeleteAclsResponseAcl)
  writer.noTags()
}

export interface DeleteAclsResponseAcl {
  readonly errorCode: number
  readonly errorMessage: string | undefined
  readonly resourceType: number
  readonly resourceName: string
  readonly patternType: number
  readonly principal: string
  readonly host: string
  readonly operation: number
  readonly permissionType: number
}

function readDeleteAclsResponseAcl(reader: KafkaReader): DeleteAclsResponseAcl {
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  const resourceType = reader.int8('resourceType')
  const resourceName = reader.string('resourceName')
  const patternType = reader.int8('patternType')
  const principal = reader.string('principal')
  const host = reader.string('host')
  const operation = reader.int8('operation')
  const permissionType = reader.int8('permissionType')
  reader.skipTags()
  return {
    errorCode,
    errorMessage,
    resourceType,
    resourceName,
    patternType,
    principal,
    host,
    operation,
    permissionType,
  }
}

function writeDeleteAclsResponseAcl(writer: KafkaWriter, message: DeleteAclsResponseAcl): void {
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writer.int8(message.resourceType)
  writer.string(message.resourceName)
  writer.int8(message.patternType)
  writer.string(message.principal)
  writer.string(message.host)
  writer.int8(message.operation)
  writer.int8(message.permissionType)
  writer.noTags()
}
