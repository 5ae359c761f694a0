/**
 * schemas/client: records in Confluent's wire format, by the schemas of any registry with Confluent's REST API.
 *
 * Invariant: a registry that fails or refuses is never taken for a bad record. Only its reply that no schema has an id makes a
 * record undecodable.
 *
 * Files in reading order: `contract`, `wire`, `registry-client` (codecs and the cache), `requests` (retries), `http`,
 * `addresses`, `viewer` (records as JSON).
 */
export type { SchemaReference } from '../values/index.ts'
export { readRegistryUrls, registryOfMembers } from './addresses.ts'
export type {
  CodecSettings,
  Decoder,
  RegistryCall,
  SchemaCodec,
  SchemaId,
} from './contract.ts'
export { callOverHttp, type RemoteRegistry } from './http.ts'
export { RegistryClient, testSchemas } from './registry-client.ts'
export { definitionOf, RegistryRequests } from './requests.ts'
export { RecordViewer, type Viewed } from './viewer.ts'
export { schemaIdOf } from './wire.ts'
