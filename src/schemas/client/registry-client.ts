import { isQuorateError, messageOf, utf8Decode } from '../../base/util/index.ts'
import { explained, parseSchema } from '../formats/index.ts'
import {
  compactJson,
  type DecodeOptions,
  decodeJson,
  invalid,
  printJson,
  type Schema,
  type SchemaSource,
  schemaLimits,
} from '../values/index.ts'
import type { CodecSettings, Decoder, Encoder, SchemaCodec, SchemaId } from './contract.ts'
import { type RegistryOptions, RegistryRequests } from './requests.ts'
import { framedDecoder, framedEncoder, headedDecoder, refusing, schemaIdOf } from './wire.ts'

/** The limit for the characters of all cached schemas. Each counts as at least `entryLengthMin`, so there are at most 1,000. */
const cachedLengthMax = 4_000_000
const entryLengthMin = 4000
const codecsMax = 100
/** The characters of JSON that are allowed for each value. Names of fields are not in a record, so its JSON can be far longer. */
const printedLengthPerValue = 20
const notFramed = refusing('it does not begin with a zero byte and the id of a schema')
const badHeader = refusing('the header for the id of its schema has no id')

interface Entry {
  readonly source: SchemaSource
  readonly length: number
  schema?: Schema
  readonly decoders: WeakMap<SchemaCodec, Decoder>
}

/** Encodes and decodes records by the schemas of one registry. It remembers the schemas, but not that an id is unknown. */
export class RegistryClient {
  readonly #requests: RegistryRequests
  readonly #lengthMax: number
  readonly #entries = new Map<SchemaId, Entry>()
  readonly #fetches = new Map<SchemaId, Promise<Entry | undefined>>()
  readonly #codecs = new Map<string, SchemaCodec>()
  #cachedLength = 0

  /** A schema with more than `lengthMax` characters is not parsed, and its records are undecodable. */
  constructor(options: RegistryOptions, lengthMax: number = Infinity) {
    this.#requests = new RegistryRequests(options)
    this.#lengthMax = lengthMax
  }

  /** Returns a codec, without any I/O. Error: `invalid-argument` for an invalid definition that has no references. */
  codec(settings: CodecSettings): SchemaCodec {
    // A codec without a definition is not cached, so that each new one asks again which version is the latest.
    if (settings.definition === undefined) return this.#newCodec(settings)
    const key = JSON.stringify(settings)
    const codec = this.#codecs.get(key) ?? this.#newCodec(settings)
    if (this.#codecs.size >= codecsMax) this.#codecs.clear()
    this.#codecs.set(key, codec)
    return codec
  }

  #newCodec(settings: CodecSettings): SchemaCodec {
    const { subject, definition, isRegistering = true, version } = settings
    const own = definition?.references.length === 0 ? parseSchema(definition) : undefined
    const readerOf = once(
      async () => own ?? (definition && parseSchema(await this.#requests.resolve(definition))),
    )
    const encoder = once(async (): Promise<Encoder> => {
      await readerOf()
      const id = await (definition === undefined
        ? this.#requests.idOfVersion(subject, version)
        : this.#requests.idOf(subject, definition, isRegistering))
      // The encoder uses the registry's text, which may have its nested messages at other indexes than the definition.
      const entry = await this.#entry(id)
      if (entry === undefined) throw invalid(`the registry has lost the schema ${id} of ${subject}`)
      return framedEncoder(id, subject, encoderOf(this.#schemaOf(entry), settings))
    })
    const fetchDecoder = async (id: SchemaId): Promise<Decoder> => {
      const reader = await readerOf()
      const entry = await this.#entry(id)
      if (entry === undefined) return refusing(`the registry has no schema with its id ${id}`)
      const decoder = entry.decoders.get(codec) ?? this.#decoder(id, entry, { ...settings, reader })
      entry.decoders.set(codec, decoder)
      return decoder
    }
    const codec: SchemaCodec = {
      encoder,
      decoderOf: (bytes, header) => {
        const id = schemaIdOf(bytes, header)
        if (id === undefined) return header === undefined ? notFramed : badHeader
        const framed = this.#entries.get(id)?.decoders.get(codec) ?? heeded(fetchDecoder(id))
        if (header === undefined) return framed
        return typeof framed === 'function'
          ? headedDecoder(header, framed)
          : heeded(framed.then((fetched) => headedDecoder(header, fetched)))
      },
    }
    return codec
  }

  #decoder(id: SchemaId, entry: Entry, options: CodecSettings & DecodeOptions): Decoder {
    const { reader, isPrinted } = options
    if (entry.source.type === 'JSON' && reader === undefined)
      return framedDecoder(id, isPrinted ? jsonText : decodeJson)
    try {
      const decode = this.#schemaOf(entry).decoder(options)
      const lengthMax = printedLengthPerValue * (options.valuesMax ?? schemaLimits.valuesMax)
      return framedDecoder(id, isPrinted ? (bytes) => printJson(decode(bytes), { lengthMax }) : decode)
    } catch (error) {
      const known = explained(`its schema ${id} cannot be used`, error)
      if (!isQuorateError(known)) throw error
      return refusing(messageOf(known))
    }
  }

  #schemaOf(entry: Entry): Schema {
    if (entry.length > this.#lengthMax) throw invalid(`it has more than ${this.#lengthMax} characters`)
    entry.schema ??= parseSchema(entry.source)
    return entry.schema
  }

  async #entry(id: SchemaId): Promise<Entry | undefined> {
    const known = this.#entries.get(id) ?? this.#fetches.get(id)
    if (known !== undefined) return await known
    const fetched = this.#fetch(id).finally(() => this.#fetches.delete(id))
    this.#fetches.set(id, fetched)
    return await fetched
  }

  async #fetch(id: SchemaId): Promise<Entry | undefined> {
    const definition = await this.#requests.byId(id)
    if (definition === undefined) return undefined
    const source = await this.#requests.resolve(definition)
    const length = [source, ...(source.imports ?? [])].reduce((sum, { text }) => sum + text.length, 0)
    const entry: Entry = { source, length: Math.max(length, entryLengthMin), decoders: new WeakMap() }
    this.#cachedLength += entry.length
    for (const [oldest, evicted] of this.#entries) {
      if (this.#cachedLength <= cachedLengthMax) break
      this.#entries.delete(oldest)
      this.#cachedLength -= evicted.length
    }
    this.#entries.set(id, entry)
    return entry
  }
}

/**
 * Codecs for tests of programs without a registry. A schema that would need one is replaced by a JSON Schema that allows
 * everything. All schemas have the id 0.
 */
export const testSchemas: Pick<RegistryClient, 'codec'> = {
  codec(settings) {
    const { definition, subject } = settings
    const isOwn = definition?.references.length === 0
    const schema = parseSchema(isOwn ? definition : { type: 'JSON', text: 'true' })
    const encoder = framedEncoder(0, subject, encoderOf(schema, isOwn ? settings : { subject }))
    const decoder = framedDecoder(0, schema.decoder(settings))
    return {
      encoder: () => encoder,
      decoderOf: (bytes) => (schemaIdOf(bytes) === undefined ? notFramed : decoder),
    }
  },
}

/** Returns valid JSON without its layout, with its numbers as they are written. */
function jsonText(bytes: Uint8Array): string {
  decodeJson(bytes)
  return compactJson(utf8Decode(bytes) ?? '')
}

function encoderOf(schema: Schema, settings: CodecSettings): Encoder {
  if (settings.message !== undefined && schema.type !== 'PROTOBUF')
    throw invalid(`the schema of ${settings.subject} is not Protobuf, so it has no messages`)
  try {
    return schema.encoder(settings)
  } catch (error) {
    throw explained(settings.subject, error)
  }
}

/**
 * Returns a function that runs `work` until it has succeeded once, and then keeps the result. Callers share one attempt at a
 * time.
 */
function once<Result>(work: () => Promise<Result>): () => Result | Promise<Result> {
  let done: { readonly result: Result } | undefined
  let pending: Promise<Result> | undefined
  const attempt = async (): Promise<Result> => {
    try {
      done = { result: await work() }
      return done.result
    } finally {
      pending = undefined
    }
  }
  return () => {
    if (done !== undefined) return done.result
    pending ??= heeded(attempt())
    return pending
  }
}

/**
 * Keeps a rejection from counting as unhandled. A caller may drop the promise, if it only wants to know whether it would have to
 * wait.
 */
function heeded<Result>(promise: Promise<Result>): Promise<Result> {
  promise.catch(() => undefined)
  return promise
}
