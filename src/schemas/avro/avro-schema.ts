import type { DecodeOptions, EncodeOptions, Schema, SchemaSource } from '../values/index.ts'
import { inImport, invalid, otherType, show, Walk } from '../values/index.ts'
import { AvroDecoder } from './decode.ts'
import { defaultOf, fitsAsDefault } from './defaults.ts'
import { encodeAvro } from './encode.ts'
import { parseAvro } from './parse.ts'
import { printAvro } from './print.ts'
import { whyAvroCannotRead } from './resolution.ts'
import type { AvroType, NamedType } from './types.ts'

/**
 * The characters that the full name of a new schema may have. The rule is lax because for a long time Java did not check
 * namespaces, so connectors have put the names of hosts and topics there.
 */
const newName = /^[\p{L}\p{N}_.-]*$/u

export class AvroSchema implements Schema {
  readonly type = 'AVRO'
  readonly canonical: string
  readonly #root: AvroType
  readonly #imported: readonly string[]
  readonly #defined: readonly NamedType[]

  constructor({ text, imports = [] }: SchemaSource) {
    const named = new Map<string, NamedType>()
    // Each text is parsed once, because two references may name two types of one schema.
    for (const [importText, name] of new Map(imports.map((one) => [one.text, one.name])))
      inImport(name, () => parseAvro(importText, named))
    this.#imported = [...named.keys()]
    this.#root = parseAvro(text, named)
    this.#defined = [...named.values()].slice(this.#imported.length)
    this.canonical = printAvro(this.#root, this.#imported, 'nothing')
  }

  normalized(): string {
    return printAvro(this.#root, this.#imported, 'attributes')
  }

  identity(): string {
    return printAvro(this.#root, [], 'all')
  }

  whyNotAsNew(): string | undefined {
    const walk = new Walk()
    for (const type of this.#defined) {
      if (!newName.test(type.name))
        return `the namespace of ${show(type.name)} may have only letters, digits, "_" and "-"`
      for (const field of type.kind === 'record' ? type.fields.values() : [])
        if (field.default !== undefined && !fitsAsDefault(walk, field.type, defaultOf(field)))
          return `${type.name}.${field.name}: the default ${show(field.default)} does not fit the type`
    }
    return undefined
  }

  formatted(format: string | undefined): string {
    return format === 'resolved' ? printAvro(this.#root, [], 'nothing') : this.canonical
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
