/** Builds a `ProtoFile` from the objects of protobufjs. Its parser generates no code; only its encoders and decoders would. */
import protobuf from 'protobufjs'
import { messageOf } from '../../base/util/index.ts'
import { invalid, show } from '../values/index.ts'
import type { Enum, Field, Message, Option, ProtoFile, Range, Scope } from './file.ts'
import { snakeCase } from './file.ts'
import { type Prepared, prepare, unescapedType } from './prepare.ts'

type Options = Readonly<Record<string, unknown>> | undefined

/** Parses a .proto file. It checks the grammar, and the names and numbers within each declaration. Error: `invalid-argument`. */
export function parseProto(source: string): ProtoFile {
  const { text, masked, extendees, ...head } = prepare(source)
  let root: protobuf.Root
  try {
    root = protobuf.parse(text, { keepCase: true }).root
  } catch (error) {
    throw invalid(messageOf(error))
  }
  const reader = new Reader({ syntax: head.syntax, masked, extendees })
  const services = root.nestedArray
    .filter((nested) => nested instanceof protobuf.Service)
    .map(({ name, options, methodsArray }) => ({
      name,
      options: reader.options(options),
      methods: methodsArray.map((method) => ({
        name: method.name,
        options: reader.options(method.options),
        input: method.requestType,
        output: method.responseType,
        isInputStream: method.requestStream === true,
        isOutputStream: method.responseStream === true,
      })),
    }))
  const file = { ...head, ...reader.scope(root), services }
  const [lost] = reader.unused
  if (lost !== undefined) throw invalid(`the option ${show(lost.name)} is not supported at its place`)
  return file
}

/** The declarations of a file that protobufjs ships as JSON, where it has changed the names of fields to camel case. */
export function readShipped(json: protobuf.INamespace, syntax: ProtoFile['syntax']): Scope {
  // `Root.fromJSON` would resolve the names, and some belong to other files.
  const namespace = new protobuf.Root()
    .addJSON(json.nested ?? {})
    .lookup('.google.protobuf') as protobuf.Namespace
  return new Reader({ syntax, masked: [], extendees: new Map() }, snakeCase).scope(namespace)
}

class Reader {
  readonly unused: Set<Option>
  readonly #syntax: ProtoFile['syntax']
  readonly #masked: readonly Option[]
  readonly #extendees: Prepared['extendees']
  readonly #fieldName: (name: string) => string

  constructor(
    { syntax, masked, extendees }: Pick<Prepared, 'syntax' | 'masked' | 'extendees'>,
    fieldName = (name: string) => name,
  ) {
    this.unused = new Set(masked)
    this.#syntax = syntax
    this.#masked = masked
    this.#extendees = extendees
    this.#fieldName = fieldName
  }

  scope({ nestedArray }: protobuf.NamespaceBase): Scope {
    const types = nestedArray.filter((one) => one instanceof protobuf.Type)
    return {
      messages: types.filter(({ name }) => !this.#extendees.has(name)).map((one) => this.#message(one)),
      enums: nestedArray.filter((one) => one instanceof protobuf.Enum).map((one) => this.#enum(one)),
      extensions: types.flatMap((one) => this.#extensions(one)),
    }
  }

  options(options: Options): Option[] {
    const found = Object.keys(options ?? {}).flatMap((name) => this.#masked[Number(name.slice(1))] ?? [])
    for (const option of found) this.unused.delete(option)
    return found
  }

  #extensions({ name, fieldsArray, nestedArray }: protobuf.Type): Field[] {
    const extendee = this.#extendees.get(name)
    if (extendee === undefined) return []
    const fields = fieldsArray.map((field) => ({ ...this.#field(field), extendee }))
    if (nestedArray.length > 0 || fields.some(({ keyType, oneof }) => keyType ?? oneof))
      throw invalid(`an extension of ${show(extendee)} can only have plain fields`)
    return fields
  }

  #message(type: protobuf.Type): Message {
    const fields = type.fieldsArray.map((field) => this.#field(field))
    // Only the oneofs that fields use are kept, because protobufjs adds one for each optional field.
    const used = new Set(fields.map(({ oneof }) => oneof))
    const oneofs = type.oneofsArray.filter(({ name }) => used.has(name))
    return {
      name: type.name,
      options: this.options(type.options),
      fields,
      oneofs: oneofs.map(({ name, options }) => ({ name, options: this.options(options) })),
      reserved: (type.reserved ?? []) as (string | Range)[],
      extensionRanges: (type.extensions ?? []) as unknown as Range[],
      ...this.scope(type),
    }
  }

  #field(field: protobuf.Field): Field {
    const isOptional = field.options?.proto3_optional === true
    const keyType = field instanceof protobuf.MapField ? field.keyType : undefined
    const oneof = isOptional ? undefined : field.partOf?.name
    const hasLabel = isOptional || (this.#syntax === 'proto2' && keyType === undefined && oneof === undefined)
    const { rule } = field as { rule?: Field['label'] }
    return {
      name: this.#fieldName(field.name),
      options: this.options(field.options),
      number: field.id,
      label: rule ?? (hasLabel ? 'optional' : undefined),
      type: unescapedType(field.type),
      keyType,
      oneof,
    }
  }

  #enum({ name, options, values, valuesOptions, reserved }: protobuf.Enum): Enum {
    return {
      name,
      options: this.options(options),
      values: Object.entries(values).map(([symbol, number]) => ({
        name: symbol,
        number,
        options: this.options(valuesOptions?.[symbol]),
      })),
      reserved: (reserved ?? []) as (string | Range)[],
    }
  }
}
