/** The headers of requests and responses, which depend on the API and its version. */
import { apiKeys, apis } from './apis.ts'
import type { KafkaReader } from './reader.ts'
import type { KafkaWriter } from './writer.ts'

/**
 * The first fields of a request. The client chooses `correlationId` and finds it in the response.
 * Shape: i16 api key | i16 version | i32 correlation id | client id; then tagged fields in flexible versions.
 */
export interface RequestHeader {
  readonly apiKey: number
  readonly apiVersion: number
  readonly correlationId: number
  readonly clientId: string | undefined
}

/** Reads the header of any API. For one that this module does not know, the tagged fields are left unread. */
export function readRequestHeader(reader: KafkaReader): RequestHeader {
  // Even in flexible versions, the client id has the old encoding.
  reader.begin('RequestHeader', false)
  const apiKey = reader.int16('apiKey')
  const apiVersion = reader.int16('apiVersion')
  const correlationId = reader.int32('correlationId')
  const clientId = reader.nullableString('clientId')
  reader.begin('RequestHeader', isFlexible(apiKey, apiVersion))
  reader.skipTags()
  return { apiKey, apiVersion, correlationId, clientId }
}

export function writeRequestHeader(writer: KafkaWriter, header: RequestHeader): void {
  writer.isFlexible = false
  writer.int16(header.apiKey)
  writer.int16(header.apiVersion)
  writer.int32(header.correlationId)
  writer.nullableString(header.clientId)
  writer.isFlexible = isFlexible(header.apiKey, header.apiVersion)
  writer.noTags()
}

/** Writes the header of the response to `request`. */
export function writeResponseHeader(writer: KafkaWriter, request: RequestHeader): void {
  writer.int32(request.correlationId)
  writer.isFlexible = isResponseFlexible(request)
  writer.noTags()
}

/** Returns the correlation id of the response to `request`. */
export function readResponseHeader(reader: KafkaReader, request: RequestHeader): number {
  reader.begin('ResponseHeader', isResponseFlexible(request))
  const correlationId = reader.int32('correlationId')
  reader.skipTags()
  return correlationId
}

function isFlexible(apiKey: number, apiVersion: number): boolean {
  const api = apis.get(apiKey)
  return api !== undefined && apiVersion >= api.flexibleVersionMin
}

/** A client reads the response to ApiVersions before it knows which versions the server has, so its header never changes. */
function isResponseFlexible(request: RequestHeader): boolean {
  return request.apiKey !== apiKeys.apiVersions && isFlexible(request.apiKey, request.apiVersion)
}
