// Generated from messages.txt by tools/generate-kafka-codec.ts. Do not edit.
import type { KafkaReader } from './reader.ts'
import type { KafkaWriter } from './writer.ts'

export interface SaslHandshakeRequest {
  readonly mechanism: string
}

export function readSaslHandshakeRequest(reader: KafkaReader, _version: number): SaslHandshakeRequest {
  reader.begin('SaslHandshakeRequest', false)
  const mechanism = reader.string('mechanism')
  reader.skipTags()
  return { mechanism }
}

export function writeSaslHandshakeRequest(
  writer: KafkaWriter,
  message: SaslHandshakeRequest,
  _version: number,
): void {
  writer.isFlexible = false
  writer.string(message.mechanism)
  writer.noTags()
}

export interface SaslHandshakeResponse {
  readonly errorCode: number
  readonly mechanisms: readonly string[]
}

export function readSaslHandshakeResponse(reader: KafkaReader, _version: number): SaslHandshakeResponse {
  reader.begin('SaslHandshakeResponse', false)
  const errorCode = reader.int16('errorCode')
  const mechanisms = reader.array('mechanisms', (from) => from.string('mechanisms'))
  reader.skipTags()
  return { errorCode, mechanisms }
}

export function writeSaslHandshakeResponse(
  writer: KafkaWriter,
  message: SaslHandshakeResponse,
  _version: number,
): void {
  writer.isFlexible = false
  writer.int16(message.errorCode)
  writer.array(message.mechanisms, (to, element) => to.string(element))
  writer.noTags()
}

export interface SaslAuthenticateRequest {
  readonly authBytes: Uint8Array
}

export function readSaslAuthenticateRequest(reader: KafkaReader, version: number): SaslAuthenticateRequest {
  reader.begin('SaslAuthenticateRequest', version >= 2)
  const authBytes = reader.bytes('authBytes')
  reader.skipTags()
  return { authBytes }
}

export function writeSaslAuthenticateRequest(
  writer: KafkaWriter,
  message: SaslAuthenticateRequest,
  version: number,
): void {
  writer.isFlexible = version >= 2
  writer.bytes(message.authBytes)
  writer.noTags()
}

export interface SaslAuthenticateResponse {
  readonly errorCode: number
  readonly errorMessage: string | undefined
  readonly authBytes: Uint8Array
  readonly sessionLifetimeMs: number // from version 1
}

export function readSaslAuthenticateResponse(reader: KafkaReader, version: number): SaslAuthenticateResponse {
  reader.begin('SaslAuthenticateResponse', version >= 2)
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  const authBytes = reader.bytes('authBytes')
  const sessionLifetimeMs = version >= 1 ? reader.int64('sessionLifetimeMs') : 0
  reader.skipTags()
  return { errorCode, errorMessage, authBytes, sessionLifetimeMs }
}

export function writeSaslAuthenticateResponse(
  writer: KafkaWriter,
  message: SaslAuthenticateResponse,
  version: number,
): void {
  writer.isFlexible = version >= 2
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writer.bytes(message.authBytes)
  if (version >= 1) {
    writer.int64(message.sessionLifetimeMs)
  }
  writer.noTags()
}
