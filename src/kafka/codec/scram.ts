// Generated from messages.txt by tools/generate-kafka-codec.ts. Do not edit.
import type { KafkaReader } from './reader.ts'
import type { KafkaWriter } from './writer.ts'

export interface DescribeUserScramCredentialsRequest {
  readonly users: readonly DescribeUserScramCredentialsRequestUser[] | undefined
}

export function readDescribeUserScramCredentialsRequest(
  reader: KafkaReader,
  _version: number,
): DescribeUserScramCredentialsRequest {
  reader.begin('DescribeUserScramCredentialsRequest', true)
  const users = reader.nullableArray('users', readDescribeUserScramCredentialsRequestUser)
  reader.skipTags()
  return { users }
}

export function writeDescribeUserScramCredentialsRequest(
  writer: KafkaWriter,
  message: DescribeUserScramCredentialsRequest,
  _version: number,
): void {
  writer.isFlexible = true
  writer.array(message.users, writeDescribeUserScramCredentialsRequestUser)
  writer.noTags()
}

export interface DescribeUserScramCredentialsRequestUser {
  readonly name: string
}

function readDescribeUserScramCredentialsRequestUser(
  reader: KafkaReader,
): DescribeUserScramCredentialsRequestUser {
  const name = reader.string('name')
  reader.skipTags()
  return { name }
}

function writeDescribeUserScramCredentialsRequestUser(
  writer: KafkaWriter,
  message: DescribeUserScramCredentialsRequestUser,
): void {
  writer.string(message.name)
  writer.noTags()
}

export interface DescribeUserScramCredentialsResponse {
  readonly throttleTimeMs: number
  readonly errorCode: number
  readonly errorMessage: string | undefined
  readonly results: readonly DescribeUserScramCredentialsResponseUser[]
}

export function readDescribeUserScramCredentialsResponse(
  reader: KafkaReader,
  _version: number,
): DescribeUserScramCredentialsResponse {
  reader.begin('DescribeUserScramCredentialsResponse', true)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  const results = reader.array('results', readDescribeUserScramCredentialsResponseUser)
  reader.skipTags()
  return { throttleTimeMs, errorCode, errorMessage, results }
}

export function writeDescribeUserScramCredentialsResponse(
  writer: KafkaWriter,
  message: DescribeUserScramCredentialsResponse,
  _version: number,
): void {
  writer.isFlexible = true
  writer.int32(message.throttleTimeMs)
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writer.array(message.results, writeDescribeUserScramCredentialsResponseUser)
  writer.noTags()
}

export interface DescribeUserScramCredentialsResponseUser {
  readonly user: string
  readonly errorCode: number
  readonly errorMessage: string | undefined
  readonly credentialInfos: readonly DescribeUserScramCredentialsResponseCredential[]
}

function readDescribeUserScramCredentialsResponseUser(
  reader: KafkaReader,
): DescribeUserScramCredentialsResponseUser {
  const user = reader.string('user')
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  const credentialInfos = reader.array('credentialInfos', readDescribeUserScramCredentialsResponseCredential)
  reader.skipTags()
  return { user, errorCode, errorMessage, credentialInfos }
}

function writeDescribeUserScramCredentialsResponseUser(
  writer: KafkaWriter,
  message: DescribeUserScramCredentialsResponseUser,
): void {
  writer.string(message.user)
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writer.array(message.credentialInfos, writeDescribeUserScramCredentialsResponseCredential)
  writer.noTags()
}

export interface DescribeUserScramCredentialsResponseCredential {
  readonly mechanism: number
  readonly iterations: number
}

function readDescribeUserScramCredentialsResponseCredential(
  reader: KafkaReader,
): DescribeUserScramCredentialsResponseCredential {
  const mechanism = reader.int8('mechanism')
  const iterations = reader.int32('iterations')
  reader.skipTags()
  return { mechanism, iterations }
}

function writeDescribeUserScramCredentialsResponseCredential(
  writer: KafkaWriter,
  message: DescribeUserScramCredentialsResponseCredential,
): void {
  writer.int8(message.mechanism)
  writer.int32(message.iterations)
  writer.noTags()
}

export interface AlterUserScramCredentialsRequest {
  readonly deletions: readonly AlterUserScramCredentialsRequestDeletion[]
  readonly upsertions: readonly AlterUserScramCredentialsRequestUpsertion[]
}

export function readAlterUserScramCredentialsRequest(
  reader: KafkaReader,
  _version: number,
): AlterUserScramCredentialsRequest {
  reader.begin('AlterUserScramCredentialsRequest', true)
  const deletions = reader.array('deletions', readAlterUserScramCredentialsRequestDeletion)
  const upsertions = reader.array('upsertions', readAlterUserScramCredentialsRequestUpsertion)
  reader.skipTags()
  return { deletions, upsertions }
}

export function writeAlterUserScramCredentialsRequest(
  writer: KafkaWriter,
  message: AlterUserScramCredentialsRequest,
  _version: number,
): void {
  writer.isFlexible = true
  writer.array(message.deletions, writeAlterUserScramCredentialsRequestDeletion)
  writer.array(message.upsertions, writeAlterUserScramCredentialsRequestUpsertion)
  writer.noTags()
}

export interface AlterUserScramCredentialsRequestDeletion {
  readonly name: string
  readonly mechanism: number
}

function readAlterUserScramCredentialsRequestDeletion(
  reader: KafkaReader,
): AlterUserScramCredentialsRequestDeletion {
  const name = reader.string('name')
  const mechanism = reader.int8('mechanism')
  reader.skipTags()
  return { name, mechanism }
}

function writeAlterUserScramCredentialsRequestDeletion(
  writer: KafkaWriter,
  message: AlterUserScramCredentialsRequestDeletion,
): void {
  writer.string(message.name)
  writer.int8(message.mechanism)
  writer.noTags()
}

export interface AlterUserScramCredentialsRequestUpsertion {
  readonly name: string
  readonly mechanism: number
  readonly iterations: number
  readonly salt: Uint8Array
  readonly saltedPassword: Uint8Array
}

function readAlterUserScramCredentialsRequestUpsertion(
  reader: KafkaReader,
): AlterUserScramCredentialsRequestUpsertion {
  const name = reader.string('name')
  const mechanism = reader.int8('mechanism')
  const iterations = reader.int32('iterations')
  const salt = reader.bytes('salt')
  const saltedPassword = reader.bytes('saltedPassword')
  reader.skipTags()
  return { name, mechanism, iterations, salt, saltedPassword }
}

function writeAlterUserScramCredentialsRequestUpsertion(
  writer: KafkaWriter,
  message: AlterUserScramCredentialsRequestUpsertion,
): void {
  writer.string(message.name)
  writer.int8(message.mechanism)
  writer.int32(message.iterations)
  writer.bytes(message.salt)
  writer.bytes(message.saltedPassword)
  writer.noTags()
}

export interface AlterUserScramCredentialsResponse {
  readonly throttleTimeMs: number
  readonly results: readonly AlterUserScramCredentialsResponseUser[]
}

export function readAlterUserScramCredentialsResponse(
  reader: KafkaReader,
  _version: number,
): AlterUserScramCredentialsResponse {
  reader.begin('AlterUserScramCredentialsResponse', true)
  const throttleTimeMs = reader.int32('throttleTimeMs')
  const results = reader.array('results', readAlterUserScramCredentialsResponseUser)
  reader.skipTags()
  return { throttleTimeMs, results }
}

export function writeAlterUserScramCredentialsResponse(
  writer: KafkaWriter,
  message: AlterUserScramCredentialsResponse,
  _version: number,
): void {
  writer.isFlexible = true
  writer.int32(message.throttleTimeMs)
  writer.array(message.results, writeAlterUserScramCredentialsResponseUser)
  writer.noTags()
}

export interface AlterUserScramCredentialsResponseUser {
  readonly user: string
  readonly errorCode: number
  readonly errorMessage: string | undefined
}

function readAlterUserScramCredentialsResponseUser(
  reader: KafkaReader,
): AlterUserScramCredentialsResponseUser {
  const user = reader.string('user')
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  reader.skipTags()
  return { user, errorCode, errorMessage }
}

function writeAlterUserScramCredentialsResponseUser(
  writer: KafkaWriter,
  message: AlterUserScramCredentialsResponseUser,
): void {
  writer.string(message.user)
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writer.noTags()
}
