/** A file as a FileDescriptorProto, which is how Confluent's serializers for Node, Python and Go send and fetch schemas. */
import { invalid, ScalarReader, show, Walk } from '../values/index.ts'
import { decodeMessage } from './decode.ts'
import { encodeMessage } from './encode.ts'
import type { Declared, Enum, Field, Message, Option, ProtoFile, Range, Scope } from './file.ts'
import { camelCase, fieldNumberMax, optionOf, withEntries, within } from './file.ts'
import { quote, unquote, unquoteText } from './literals.ts'
import { literalValue, readOptions, writeOptions } from './options.ts'
import { type MessageType, scalars, type Types } from './types.ts'
import { descriptorPath } from './well-known.ts'

/** A decoded message of descriptor.proto. */
interface Part {
  readonly [field: string]: unknown
}

const valuesMax = 2_000_000

export function descriptorType(types: Types, name: string): MessageType {
  // The schema may be descriptor.proto itself, or have it as a reference of another name.
  if (types.find('google.protobuf.FileDescriptorProto') === undefined) types.import(descriptorPath)
  return types.message(`.google.protobuf.${name}`)
}

/**
 * Returns the file as an encoded FileDescriptorProto. `types` must contain the file. Options that no file defines are left out.
 */
export function encodeDescriptor(file: ProtoFile, types: Types): Uint8Array {
  const declared = (kind: string, { name, options }: Declared, scope: string): Part => {
    const { value } = readOptions(types, descriptorType(types, `${kind}Options`), scope, options)
    return { name, options: Object.keys(value).length === 0 ? undefined : value }
  }
  const reserved = (all: Message['reserved'], endOf: (last: number) => number): Part => ({
    reserved_name: all.filter((one) => typeof one === 'string'),
    reserved_range: all.flatMap((one) =>
      typeof one === 'string' ? [] : { start: one[0], end: endOf(one[1]) },
    ),
  })
  const field = (one: Field, scope: string, oneofIndex?: number): Part => {
    const type = types.resolve(one.type, scope)
    const [fallback, jsonName] = [optionOf(one, 'default'), optionOf(one, 'json_name')]
    const literal = typeof fallback === 'string' ? fallback : undefined
    const isVerbatim = ['bytes', 'float', 'double'].includes(type.kind)
    return {
      ...declared('Field', one, scope),
      number: one.number,
      label: `LABEL_${(one.label ?? 'optional').toUpperCase()}`,
      type: type.kind === 'message' ? 11 : type.kind === 'enum' ? 14 : scalars[type.kind].code,
      type_name: type.kind === 'message' || type.kind === 'enum' ? `.${type.name}` : undefined,
      extendee: one.extendee && `.${types.message(one.extendee, scope).name}`,
      default_value:
        literal && (isVerbatim ? literal.replace(/^"|"$/g, '') : String(literalValue(type, literal))),
      oneof_index: oneofIndex,
      json_name: typeof jsonName === 'string' ? unquoteText(jsonName) : camelCase(one.name),
      proto3_optional: (file.syntax === 'proto3' && one.label === 'optional') || undefined,
    }
  }
  const scoped = ({ enums, extensions }: Scope, scope: string): Part => ({
    enum_type: enums.map((one) => ({
      ...declared('Enum', one, scope),
      ...reserved(one.reserved, (last) => (last === fieldNumberMax ? 2 ** 31 - 1 : last)),
      value: one.values.map((value) => ({ ...declared('EnumValue', value, scope), number: value.number })),
    })),
    extension: extensions.map((one) => field(one, scope)),
  })
  const message = (given: Message, outer: string): Part => {
    const one = withEntries(given, file.syntax)
    const scope = within(outer, one.name)
    const oneofs = one.oneofs.map((oneof) => declared('Oneof', oneof, scope))
    const indexes = new Map(one.oneofs.map(({ name }, i) => [name, i]))
    const oneofIndex = ({ name, label, oneof }: Field): number | undefined =>
      file.syntax === 'proto3' && label === 'optional'
        ? oneofs.push({ name: `_${name}` }) - 1
        : indexes.get(oneof ?? '')
    return {
      ...declared('Message', one, scope),
      ...scoped(one, scope),
      ...reserved(one.reserved, (last) => last + 1),
      field: one.fields.map((each) => field(each, scope, oneofIndex(each))),
      oneof_decl: oneofs,
      nested_type: one.messages.map((each) => message(each, scope)),
      extension_range: one.extensionRanges.map(([start, last]) => ({ start, end: last + 1 })),
    }
  }
  const scope = file.package
  const descriptor = {
    ...declared('File', { name: 'default', options: file.options }, scope),
    ...scoped(file, scope),
    package: scope || undefined,
    syntax: file.syntax === 'proto3' ? file.syntax : undefined,
    dependency: file.imports.map(({ path }) => path),
    public_dependency: file.imports.flatMap(({ isPublic }, i) => (isPublic ? [i] : [])),
    message_type: file.messages.map((one) => message(one, scope)),
    service: file.services.map((service) => ({
      ...declared('Service', service, scope),
      method: service.methods.map((method) => ({
        ...declared('Method', method, scope),
        input_type: `.${types.message(method.input, scope).name}`,
        output_type: `.${types.message(method.output, scope).name}`,
        client_streaming: method.isInputStream || undefined,
        server_streaming: method.isOutputStream || undefined,
      })),
    })),
  }
  return encodeMessage(descriptorType(types, 'FileDescriptorProto'), descriptor)
}

/**
 * Returns the file in an encoded FileDescriptorProto, with the options that `types` define. The result is not checked, so the
 * caller should print and parse it.
 */
export function decodeDescriptor(bytes: Uint8Array, types: Types): ProtoFile {
  const fileType = descriptorType(types, 'FileDescriptorProto')
  const file: Part = decodeMessage(new ScalarReader(bytes, new Walk(valuesMax)), fileType, fileType, {})
  const syntax = file.syntax || 'proto2'
  if (syntax !== 'proto2' && syntax !== 'proto3') throw invalid(`the syntax ${show(syntax)} is not supported`)
  const optionsOf = (kind: string, part: Part): Option[] =>
    writeOptions(descriptorType(types, `${kind}Options`), part.options as Part | undefined)
  const declared = (kind: string, part: Part): Declared => ({
    name: word(part.name),
    options: optionsOf(kind, part),
  })
  const reserved = (part: Part, past: number): (string | Range)[] => [
    ...ranges(part.reserved_range, past),
    ...(part.reserved_name as string[]),
  ]
  const field = (part: Part, oneofs: readonly Declared[]): Field => {
    const { name, options } = declared('Field', part)
    if (part.type === 'TYPE_GROUP') throw invalid('groups are not supported; use a message')
    const type = word(part.type_name || String(part.type).replace('TYPE_', '').toLowerCase())
    const oneof = part.proto3_optional ? undefined : oneofs[Number(part.oneof_index)]?.name
    const label = word(part.label ?? 'LABEL_OPTIONAL')
      .replace('LABEL_', '')
      .toLowerCase() as Field['label']
    const isImplicit =
      label === 'optional' && !part.proto3_optional && (syntax === 'proto3' || oneof !== undefined)
    const fallback = part.default_value as string | undefined
    const jsonName = part.json_name as string | undefined
    const special: Option[] = []
    if (fallback !== undefined) special.push({ name: 'default', value: defaultText(type, fallback) })
    if (jsonName && jsonName !== camelCase(name)) special.push({ name: 'json_name', value: quote(jsonName) })
    const extendee = part.extendee ? word(part.extendee) : undefined
    const number = Number(part.number)
    return {
      name,
      number,
      type,
      oneof,
      extendee,
      label: isImplicit ? undefined : label,
      options: [...options, ...special],
    }
  }
  const enumOf = (part: Part): Enum => ({
    ...declared('Enum', part),
    reserved: reserved(part, 0),
    values: list(part.value).map((value) => ({
      ...declared('EnumValue', value),
      number: Number(value.number ?? 0),
    })),
  })
  const scoped = (part: Part, messages: unknown): Scope => ({
    messages: list(messages).map(message),
    enums: list(part.enum_type).map(enumOf),
    extensions: list(part.extension).map((one) => field(one, [])),
  })
  const message = (part: Part): Message => {
    const oneofs = list(part.oneof_decl).map((one) => declared('Oneof', one))
    const fields = list(part.field).map((one) => field(one, oneofs))
    const used = new Set(fields.map(({ oneof }) => oneof))
    return {
      ...declared('Message', part),
      ...scoped(part, part.nested_type),
      fields,
      oneofs: oneofs.filter(({ name }) => used.has(name)),
      reserved: reserved(part, 1),
      extensionRanges: ranges(part.extension_range, 1),
    }
  }
  const publics = new Set(file.public_dependency as number[])
  return {
    ...scoped(file, file.message_type),
    syntax,
    package: file.package ? word(file.package) : '',
    options: optionsOf('File', file),
    imports: (file.dependency as string[]).map((path, i) => ({ path, isPublic: publics.has(i) })),
    services: list(file.service).map((service) => ({
      ...declared('Service', service),
      methods: list(service.method).map((method) => ({
        ...declared('Method', method),
        input: word(method.input_type),
        output: word(method.output_type),
        isInputStream: method.client_streaming === true,
        isOutputStream: method.server_streaming === true,
      })),
    })),
  }
}

function list(value: unknown): Part[] {
  return value as Part[]
}

/** Returns ranges that include both ends. `past` is 1 if the descriptor's ends are exclusive, and otherwise 0. */
function ranges(value: unknown, past: number): Range[] {
  return list(value).map(({ start = 0, end = 0 }) => [Number(start), Number(end) - past])
}

/** Returns the name, and throws unless it is one token. Otherwise it could become several when it is printed. */
function word(value: unknown): string {
  if (typeof value === 'string' && /^[\w.+-]+$/.test(value)) return value
  throw invalid(`${show(value)} is no name`)
}

function defaultText(type: string, text: string): string {
  return type === 'string' ? quote(text) : type === 'bytes' ? quote(unquote(`"${text}"`)) : word(text)
}
