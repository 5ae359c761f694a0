import { ByteWriter, concatBytes } from '../../base/util/index.ts'
import type { DecodeOptions, EncodeOptions, Schema, SchemaSource } from '../values/index.ts'
import {
  base64Of,
  bytesFromBase64,
  invalid,
  otherType,
  ScalarReader,
  show,
  Walk,
  writeZigzag,
} from '../values/index.ts'
import { type Compared, whyProtobufCannotRead } from './compare.ts'
import { decodeMessage } from './decode.ts'
import { decodeDescriptor, encodeDescriptor } from './descriptor.ts'
import { encodeMessage } from './encode.ts'
import { type ProtoFile, within } from './file.ts'
import { messageFromJson } from './json-mapping.ts'
import { normalize } from './normalize.ts'
import { parseProto } from './parse.ts'
import { printProto } from './print.ts'
import { type MessageType, Types } from './types.ts'
import { wellKnownFile } from './well-known.ts'

export class ProtobufSchema implements Schema {
  readonly type = 'PROTOBUF'
  readonly canonical: string
  readonly #file: ProtoFile
  readonly #types: Types
  readonly #top: Compared

  constructor({ text, imports = [] }: SchemaSource) {
    const texts = new Map(imports.map((one) => [one.name, one.text]))
    const files = new Map<string, ProtoFile>()
    const findFile = (path: string): ProtoFile | undefined => {
      const found = texts.get(path)
      if (found !== undefined && !files.has(path)) files.set(path, read(found, new Types(wellKnownFile)))
      return files.get(path) ?? wellKnownFile(path)
    }
    this.#types = new Types(findFile)
    this.#file = read(text, new Types(wellKnownFile))
    this.#top = { package: this.#file.package, messages: this.#types.add(this.#file) }
    // A descriptor is read again, because its custom options are known only now that its types are added.
    if (descriptorBytes(text) !== undefined) this.#file = read(text, this.#types)
    this.canonical = printProto(this.#file)
  }

  normalized(): string {
    return printProto(normalize(this.#file, this.#types))
  }

  identity(): string {
    return this.normalized()
  }

  whyNotAsNew(): undefined {
    return undefined
  }

  formatted(format: string | undefined): string {
    return format === 'serialized' ? base64Of(encodeDescriptor(this.#file, this.#types)) : this.canonical
  }

  whyCannotRead(writer: Schema): string[] {
    return #top in writer ? whyProtobufCannotRead(this.#top, writer.#top) : [otherType(this, writer)]
  }

  encoder({ message: name, isJson = false }: EncodeOptions): (value: unknown) => Uint8Array {
    const { messages } = this.#top
    const names = name === undefined ? [messages[0]?.name] : [name, within(this.#file.package, name)]
    const found = search(messages, (type) => names.includes(type.name))
    if (found === undefined)
      throw invalid(`the schema has no message${name === undefined ? '' : ` ${show(name)}`}`)
    const { type, indexes } = found
    const head = new ByteWriter()
    const isFirst = indexes.length === 1 && indexes[0] === 0
    for (const number of isFirst ? [0] : [indexes.length, ...indexes]) writeZigzag(head, number)
    return (value) => {
      const message = isJson ? messageFromJson(this.#types, type, value) : value
      return concatBytes([head.view(), encodeMessage(type, message)])
    }
  }

  decoder(options: DecodeOptions): (bytes: Uint8Array) => unknown {
    const { reader = this } = options
    if (!(#types in reader)) throw invalid(otherType(reader, this))
    return (bytes) => {
      const input = new ScalarReader(bytes, new Walk(options.valuesMax))
      const writer = messageAt(input, this.#top.messages, options.message)
      const wanted = reader.#types.find(writer.name)
      if (wanted?.kind !== 'message') throw invalid(`the reader lacks the message ${writer.name}`)
      return decodeMessage(input, writer, wanted, options)
    }
  }
}

function descriptorBytes(text: string): Uint8Array | undefined {
  return /^[A-Za-z\d+/]{4,}={0,2}$/.test(text.trim()) ? bytesFromBase64(text) : undefined
}

function read(text: string, types: Types): ProtoFile {
  const bytes = descriptorBytes(text)
  return parseProto(bytes === undefined ? text : printProto(decodeDescriptor(bytes, types)))
}

function search(
  messages: readonly MessageType[],
  isWanted: (type: MessageType) => boolean,
): { readonly type: MessageType; readonly indexes: readonly number[] } | undefined {
  for (const [i, type] of messages.entries()) {
    const found = isWanted(type) && !type.isMapEntry ? { type, indexes: [] } : search(type.nested, isWanted)
    if (found !== undefined) return { type: found.type, indexes: [i, ...found.indexes] }
  }
  return undefined
}

/**
 * indexes := count index*    Zigzag varints: the path to the message through the nested ones. The count 0 is short for [0].
 *
 * Confluent's serializer for Python counts the entries of maps among the nested messages, and that for Node does not. Where both
 * ways lead to a message, only the name that the reader expects can tell.
 */
function messageAt(
  input: ScalarReader,
  top: readonly MessageType[],
  expected: string | undefined,
): MessageType {
  const count = input.zigzag()
  let found = top.slice(0, count === 0 ? 1 : 0)
  for (let i = 0; i < count && (i === 0 || found.length > 0); i++) {
    const index = Number(input.zigzag())
    const lists =
      i === 0 ? [top] : found.flatMap(({ nested }) => [nested, nested.filter((one) => !one.isMapEntry)])
    input.walk.spend(lists.reduce((sum, list) => sum + list.length, 0))
    found = [...new Set(lists.flatMap((list) => list[index] ?? []))].filter((one) => !one.isMapEntry)
  }
  const type =
    found.length === 1
      ? found[0]
      : found.find(({ name, localName }) => expected === name || expected === localName)
  if (type !== undefined) return type
  if (found.length === 0) throw invalid('its message indexes name no message of the schema')
  throw invalid(
    `its message indexes mean ${found[0]?.name} or ${found[1]?.name}, depending on the serializer; set the option "message"`,
  )
}
