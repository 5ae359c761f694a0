import { isQuorateError } from '../../base/util/index.ts'
import { idHeaderOf, type SchemaRecord } from '../values/index.ts'
import type { Decoder, SchemaCodec, SchemaId } from './contract.ts'
import type { RegistryClient } from './registry-client.ts'
import { schemaIdOf } from './wire.ts'

const decodersMax = 1000

export type Viewed = { readonly schemaId: SchemaId } & (
  | { readonly json: string }
  | { readonly problem: string }
)

/** Shows keys and values as JSON, for people. Other binary data can look like the wire format, so it remembers unknown ids. */
export class RecordViewer {
  readonly #codec: SchemaCodec
  readonly #decoders = new Map<SchemaId, Decoder>()

  constructor(registry: RegistryClient, valuesMax?: number) {
    this.#codec = registry.codec({ subject: '', valuesMax, isPrinted: true })
  }

  /**
   * Returns the key or value as JSON, or why it cannot be decoded. Returns undefined if it is not in the wire format, and rejects
   * if the registry fails.
   */
  async view(record: SchemaRecord, part: 'key' | 'value'): Promise<Viewed | undefined> {
    const [bytes, header] = [record[part], idHeaderOf(record, part)]
    const schemaId = bytes && schemaIdOf(bytes, header)
    if (bytes === undefined || schemaId === undefined) return undefined
    const known = header === undefined ? this.#decoders.get(schemaId) : undefined
    const decode = known ?? (await this.#codec.decoderOf(bytes, header))
    if (this.#decoders.size >= decodersMax) this.#decoders.clear()
    if (header === undefined) this.#decoders.set(schemaId, decode)
    try {
      return { schemaId, json: decode(bytes) as string }
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return { schemaId, problem: error.message }
    }
  }
}
