import type { DecodeOptions, EncodeOptions, Schema, SchemaSource } from '../values/index.ts'
import { inImport, invalid, otherType } from '../values/index.ts'
import { AvroDecoder } from './decode.ts'
import { encodeAvro } from './encode.ts'
import { parseAvro } from './parse.ts'
import { printAvro } from './print.ts'
import { whyAvroCannotRead } from './resolution.ts'
import type { AvroType, NamedType } from './types.ts'

export class AvroSchema implements Schema {
  readonly type = 'AVRO'
  readonly canonical: string
  readonly #root: AvroType
  readonly #imported: readonly string[]

  constructor({ text, imports = [] }: SchemaSource) {
    const named = new Map<string, NamedType>()
    // Two references may name two types of one schema.
    for (const [importText, name] of new Map(imports.map((one) => [one.text, one.name])))
      inImport(name, () => parseAvro(importText, named))
    this.#imported = [...named.keys()]
    this.#root = parseAvro(text, named)
    this.canonical = printAvro(this.#root, this.#imported, false)
  }

  normalized(): string {
    return printAvro(this.#root, this.#imported, true)
  }

  formatted(format: string | undefined): string {
    return format === 'resolved' ? printAvro(this.#root, [], false) : this.canonical
  }

  whyCannotRead(writer: Schema): string[] {
    return #root in writer ? whyAvroCannotRead(this.#root, writer.#root) : [otherType(this, writer)]
  }

  encoder({ isJson = false }: EncodeOptions): (value: unknown) => Uint8Array {
    return (value) => encodeAvro(this.#root, value, isJson)
  }

  decoder(options: DecodeOptions): (bytes: Uint8Array) => unknown {
    const { reader = this } = options
    if (!(#root in reader)) throw invalid(otherType(reader, this))
    const decoder = new AvroDecoder(options)
    const isSame = reader.canonical === this.canonical && this.#imported.length === 0
    const wanted = isSame ? this.#root : reader.#root
    return (bytes) => decoder.decode(bytes, this.#root, wanted)
  }
}
