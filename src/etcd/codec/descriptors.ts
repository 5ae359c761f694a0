/**
 * Describes the messages and methods of the API in etcd's own words. The JSON gateway and gRPC reflection read it. The codecs do
 * not need it.
 */
import { assert } from '../../base/util/index.ts'
import { schemaText } from './schema-text.ts'

export type FieldKind = 'bool' | 'bytes' | 'enum' | 'int64' | 'message' | 'string' | 'uint32' | 'uint64'

export interface FieldDescriptor {
  readonly number: number
  /** The name in etcd's .proto files, such as `range_end`. */
  readonly name: string
  /** Its standard name in JSON, such as `rangeEnd`. */
  readonly jsonName: string
  readonly kind: FieldKind
  readonly rule: 'single' | 'optional' | 'repeated' | 'oneof'
  /** Set for a field with the kind `message`. */
  readonly message: MessageDescriptor | undefined
  /** Set for a field with the kind `enum`. */
  readonly enumeration: EnumerationDescriptor | undefined
}

export interface MessageDescriptor {
  readonly name: string
  readonly fields: readonly FieldDescriptor[]
}

export interface EnumerationDescriptor {
  /** The name, qualified by the enclosing message, such as `RangeRequest.SortOrder`. */
  readonly name: string
  /** The names of the values 0, 1, 2 and so on. */
  readonly values: readonly string[]
}

export interface MethodDescriptor {
  /** The full name of the service, such as `etcdserverpb.KV`. */
  readonly service: string
  readonly name: string
  /** Undefined if Quorate does not know the message. Then it does not have the method either. */
  readonly request: MessageDescriptor | undefined
  readonly response: MessageDescriptor | undefined
  readonly hasRequestStream: boolean
  readonly hasResponseStream: boolean
  /** Paths in the JSON gateway, such as `/v3/kv/range`. */
  readonly httpPaths: readonly string[]
}

const scalarKinds: readonly string[] = ['bool', 'bytes', 'int64', 'string', 'uint32', 'uint64']

interface Types {
  readonly messages: Map<string, { readonly name: string; readonly fields: FieldDescriptor[] }>
  readonly enumerations: Map<string, EnumerationDescriptor>
}

/** Returns all methods of the API. Reads the text of the schema, so call it once. */
export function describeApi(): readonly MethodDescriptor[] {
  return readSchema(schemaText)
}

/** Returns the methods of a schema in the format of schema-text.ts. */
export function readSchema(text: string): readonly MethodDescriptor[] {
  const types: Types = { messages: new Map(), enumerations: new Map() }
  const lines = text.trim().split('\n')
  // Messages refer to later ones, so all names come first.
  for (const line of lines) {
    const [word, name = '', ...rest] = line.split(' ')
    if (word === 'enumeration') types.enumerations.set(name, { name, values: rest })
    if (word !== 'message') continue
    for (const one of [name, ...rest]) types.messages.set(one, { name: one, fields: [] })
  }
  const methods: MethodDescriptor[] = []
  let names: readonly string[] = []
  let service: string | undefined
  for (const line of lines) {
    const [word, ...rest] = line.split(' ')
    if (word === 'message') names = rest
    else if (word === 'service') service = rest[0]
    else if (word !== '') continue
    else if (service !== undefined) methods.push(readMethod(service, line.trim(), types))
    else {
      const fields = line
        .trim()
        .split('; ')
        .map((text) => readField(text, types))
      for (const name of names) types.messages.get(name)?.fields.push(...fields)
    }
  }
  return methods
}

/** Reads a field, such as "repeated string peerURLs 3". */
function readField(text: string, { messages, enumerations }: Types): FieldDescriptor {
  const [number = '', name = '', type = '', rule = 'single'] = text.split(' ').reverse()
  const message = messages.get(type)
  const enumeration = enumerations.get(type)
  const kind = message ? 'message' : enumeration ? 'enum' : type
  assert(kind === 'message' || kind === 'enum' || scalarKinds.includes(kind), `${type} is a type`)
  return {
    number: Number(number),
    name,
    jsonName: name.replace(/_(\w)/g, (_, letter: string) => letter.toUpperCase()),
    kind: kind as FieldKind,
    rule: rule as FieldDescriptor['rule'],
    message,
    enumeration,
  }
}

/** Reads a method, such as "Watch stream WatchRequest stream WatchResponse watch". */
function readMethod(service: string, text: string, { messages }: Types): MethodDescriptor {
  const [, name = '', requests, request = '', responses, response = '', paths = ''] =
    /^(\w+) (stream )?(\w+) (stream )?(\w+)(.*)$/.exec(text) ?? []
  return {
    service,
    name,
    request: messages.get(request),
    response: messages.get(response),
    hasRequestStream: requests !== undefined,
    hasResponseStream: responses !== undefined,
    httpPaths: paths.split(' ').flatMap((path) => (path === '' ? [] : [`/v3/${path}`])),
  }
}
