import { equalBytes } from '../../base/util/index.ts'
import type { RegistryClient } from '../../schemas/client/index.ts'
import { idHeaderOf, type SchemaRecord, withoutIdHeader } from '../../schemas/values/index.ts'
import type { Encoding, ValueCodec } from '../plan/index.ts'
import { throwOutage } from './failures.ts'

export type Schemas = Pick<RegistryClient, 'codec'>

/**
 * Returns the codec of a source or sink. A failure or refusal of the schema registry is thrown as an outage, so that no record is
 * blamed for it.
 */
export function codecOf({ codec, schema }: Encoding, schemas: Schemas): ValueCodec {
  if (schema === undefined) return codec
  const bound = schemas.codec(schema)
  const apply = <In, Out>(
    convert: ((given: In) => Out) | Promise<(given: In) => Out>,
    given: In,
  ): Out | Promise<Out> =>
    typeof convert === 'function' ? convert(given) : convert.then((fetched) => fetched(given), throwOutage)
  return {
    encode: (value) => apply(bound.encoder(), value),
    decode: (bytes, record) => apply(bound.decoderOf(bytes, record && idHeaderOf(record, 'value')), bytes),
  }
}

/**
 * Returns the headers that output inherits from its source record. A header that names a schema is kept only if the bytes that it
 * describes are unchanged.
 */
export function inheritedHeaders(
  source: SchemaRecord,
  key: unknown,
  value: unknown,
): SchemaRecord['headers'] {
  return keptFor(keptFor(source.headers, source, 'key', key), source, 'value', value)
}

function keptFor(
  headers: SchemaRecord['headers'],
  source: SchemaRecord,
  part: 'key' | 'value',
  output: unknown,
): SchemaRecord['headers'] {
  if (idHeaderOf(source, part) === undefined) return headers
  const input = source[part]
  const isSame = input !== undefined && typeof output === 'object' && equalBytes(input, output as Uint8Array)
  return isSame ? headers : withoutIdHeader(headers, part)
}
