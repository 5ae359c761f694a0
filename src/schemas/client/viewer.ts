import { isQuorateError } from '../../base/util/index.ts'
import type { Decoder, SchemaCodec } from './contract.ts'
import type { RegistryClient } from './registry-client.ts'
import { schemaIdOf } from './wire.ts'

const decodersMax = 1000

export type Viewed = { readonly schemaId: number } & (
  | { readonly json: string }
  | { readonly problem: string }
)

/** Shows keys and values as JSON, for people. Other binary data can look like the wire format, so it remembers unknown ids. */
export class RecordViewer {
  readonly #codec: SchemaCodec
  readonly #decoders = new Map<number, Decoder>()

  constructor(registry: RegistryClient, valuesMax?: number) {
    this.#codec = registry.codec({ subject: '', valuesMax, isPrinted: true })
  }

  /** Undefined if the bytes are not in the wire format. It rejects if the registry fails. */
  async view(bytes: Uint8Array | undefined): Promise<Viewed | undefined> {
    const schemaId = bytes && schemaIdOf(bytes)
    if (bytes === undefined || schemaId === undefined) return undefined
    const decode = this.#decoders.get(schemaId) ?? (await this.#codec.decoderOf(bytes))
    if (this.#decoders.size >= decodersMax) this.#decoders.clear()
    this.#decoders.set(schemaId, decode)
    try {
      return { schemaId, json: decode(bytes) as string }
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return { schemaId, problem: error.message }
    }
  }
}
