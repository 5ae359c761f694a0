import type { RegistryClient } from '../../schemas/client/index.ts'
import type { Encoding, ValueCodec } from '../plan/index.ts'
import { throwOutage } from './failures.ts'

export type Schemas = Pick<RegistryClient, 'codec'>

/** The codec of a source or sink. No failure or refusal of the registry is blamed on a record. */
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
    decode: (bytes) => apply(bound.decoderOf(bytes), bytes),
  }
}
