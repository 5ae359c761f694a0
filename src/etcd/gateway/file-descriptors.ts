/**
 * Describes the API as .proto files in their binary form, which gRPC reflection sends. They have etcd's names and numbers, but
 * neither options nor comments.
 *
 * Source: google/protobuf/descriptor.proto. Field numbers and constants in this file are from there.
 */
import { present } from '../../base/util/index.ts'
import {
  type EnumerationDescriptor,
  type FieldDescriptor,
  type FieldKind,
  type MessageDescriptor,
  type MethodDescriptor,
  writer,
} from '../codec/index.ts'

export interface ProtoFile {
  readonly name: string
  /** The file as an encoded FileDescriptorProto. */
  readonly bytes: Uint8Array
  /** Files that it imports. */
  readonly imports: readonly string[]
  /** Full names of the services, methods, messages and enumerations in the file. */
  readonly symbols: readonly string[]
}

/** etcd's names for its files. Other packages have one file with their own name. */
const fileNames: Readonly<Record<string, string>> = {
  etcdserverpb: 'etcd/api/etcdserverpb/rpc.proto',
  mvccpb: 'etcd/api/mvccpb/kv.proto',
  authpb: 'etcd/api/authpb/auth.proto',
}
/** The packages of the messages that do not belong to the package of the first message that contains them. */
const packages: Readonly<Record<string, string>> = {
  KeyValue: 'mvccpb',
  Event: 'mvccpb',
  Permission: 'authpb',
  UserAddOptions: 'authpb',
}
const oneofNames: Readonly<Record<string, string>> = {
  Compare: 'target_union',
  RequestOp: 'request',
  ResponseOp: 'response',
  WatchRequest: 'request_union',
}
const typeNumbers: Readonly<Record<FieldKind, number>> = {
  int64: 3,
  uint64: 4,
  bool: 8,
  string: 9,
  message: 11,
  bytes: 12,
  uint32: 13,
  enum: 14,
}
const [optionalLabel, repeatedLabel] = [1, 3]

/** One field of a message: its number and its value. An embedded message is already encoded. */
export type Part = readonly [number: number, value: number | string | Uint8Array]

export function encodeParts(parts: readonly Part[]): Uint8Array {
  writer.begin()
  for (const [number, value] of [...parts].reverse()) {
    // A 0 is written too, because descriptors distinguish it from a missing field.
    if (typeof value === 'number') writer.u32Always(number << 3, value)
    else if (typeof value === 'string') writer.textAlways((number << 3) | 2, value)
    else writer.byteStringAlways((number << 3) | 2, value)
  }
  return writer.finish()
}

/** Returns one file for each package. A method whose messages are unknown is left out. */
export function describeFiles(methods: readonly MethodDescriptor[]): readonly ProtoFile[] {
  const files = new Map<string, FileBuilder>()
  const owners = new Map<MessageDescriptor, string>()
  const fileOf = (name: string): FileBuilder => {
    const file = files.get(name) ?? new FileBuilder(name, owners)
    files.set(name, file)
    return file
  }
  const assign = (message: MessageDescriptor, around: string): void => {
    if (owners.has(message)) return
    const owner = packages[message.name] ?? around
    owners.set(message, owner)
    fileOf(owner).messages.push(message)
    for (const field of message.fields) if (field.message !== undefined) assign(field.message, owner)
  }
  for (const method of methods) {
    const { service, request, response } = method
    if (request === undefined || response === undefined) continue
    const owner = service.slice(0, service.lastIndexOf('.'))
    for (const message of [request, response]) assign(message, owner)
    fileOf(owner).methods.push({ ...method, request, response })
  }
  return [...files.values()].map((file) => file.build())
}

class FileBuilder {
  readonly messages: MessageDescriptor[] = []
  readonly methods: (MethodDescriptor & Readonly<Record<'request' | 'response', MessageDescriptor>>)[] = []
  readonly #package: string
  /** The package of each message. */
  readonly #owners: ReadonlyMap<MessageDescriptor, string>
  readonly #imports = new Set<string>()
  readonly #symbols: string[] = []
  readonly #enumerations = new Set<EnumerationDescriptor>()

  constructor(name: string, owners: ReadonlyMap<MessageDescriptor, string>) {
    this.#package = name
    this.#owners = owners
  }

  build(): ProtoFile {
    const name = fileNameOf(this.#package)
    const messages = this.messages.map((message): Part => [4, this.#message(message)])
    const services = [...new Set(this.methods.map(({ service }) => service))].map(
      (service): Part => [6, this.#service(service)],
    )
    // Nested enumerations, whose names have a dot, are already part of their messages.
    const enumerations = [...this.#enumerations].filter((one) => !one.name.includes('.'))
    const bytes = encodeParts([
      [1, name],
      [2, this.#package],
      ...[...this.#imports].map((file): Part => [3, file]),
      ...messages,
      ...enumerations.map((one): Part => [5, this.#enumeration(one)]),
      ...services,
      [12, 'proto3'],
    ])
    return { name, bytes, imports: [...this.#imports], symbols: this.#symbols }
  }

  #message(message: MessageDescriptor): Uint8Array {
    this.#symbols.push(`${this.#package}.${message.name}`)
    const oneofs: string[] = []
    const fields = message.fields.map((field): Part => {
      // An optional field is a oneof with one member.
      const oneof =
        field.rule === 'oneof'
          ? (oneofNames[message.name] ?? 'value')
          : field.rule === 'optional'
            ? `_${field.name}`
            : ''
      if (oneof !== '' && !oneofs.includes(oneof)) oneofs.push(oneof)
      return [2, this.#field(field, oneofs.indexOf(oneof))]
    })
    const inner = new Set(message.fields.flatMap(({ enumeration }) => enumeration ?? []))
    return encodeParts([
      [1, message.name],
      ...fields,
      ...[...inner].flatMap((one): Part[] => (one.name.includes('.') ? [[4, this.#enumeration(one)]] : [])),
      ...oneofs.map((name): Part => [8, encodeParts([[1, name]])]),
    ])
  }

  #field(field: FieldDescriptor, oneof: number): Uint8Array {
    const { number, name, jsonName, kind, rule, message, enumeration } = field
    if (enumeration !== undefined) this.#enumerations.add(enumeration)
    const type = message
      ? this.#typeName(message)
      : enumeration
        ? `.${this.#package}.${enumeration.name}`
        : undefined
    return encodeParts([
      [1, name],
      [3, number],
      [4, rule === 'repeated' ? repeatedLabel : optionalLabel],
      [5, typeNumbers[kind]],
      ...(type === undefined ? [] : [[6, type] as const]),
      ...(oneof < 0 ? [] : [[9, oneof] as const]),
      [10, jsonName],
      ...(rule === 'optional' ? [[17, 1] as const] : []),
    ])
  }

  #enumeration({ name, values }: EnumerationDescriptor): Uint8Array {
    this.#symbols.push(`${this.#package}.${name}`)
    return encodeParts([
      [1, name.slice(name.indexOf('.') + 1)],
      ...values.map(
        (value, number): Part => [
          2,
          encodeParts([
            [1, value],
            [2, number],
          ]),
        ],
      ),
    ])
  }

  #service(service: string): Uint8Array {
    this.#symbols.push(service)
    const methods = this.methods.filter((method) => method.service === service)
    return encodeParts([
      [1, service.slice(service.lastIndexOf('.') + 1)],
      ...methods.map((method): Part => {
        this.#symbols.push(`${service}.${method.name}`)
        return [
          2,
          encodeParts([
            [1, method.name],
            [2, this.#typeName(method.request)],
            [3, this.#typeName(method.response)],
            [5, Number(method.hasRequestStream)],
            [6, Number(method.hasResponseStream)],
          ]),
        ]
      }),
    ])
  }

  /** Returns the full name of a message, and adds its file to the imports. */
  #typeName(message: MessageDescriptor): string {
    const owner = present(this.#owners.get(message), 'every message has a package')
    if (owner !== this.#package) this.#imports.add(fileNameOf(owner))
    return `.${owner}.${message.name}`
  }
}

function fileNameOf(name: string): string {
  return fileNames[name] ?? `${name.replaceAll('.', '/')}.proto`
}
