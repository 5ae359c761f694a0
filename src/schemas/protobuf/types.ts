/** The types of a file and its imports, with every name resolved. */
import { inImport, invalid, show } from '../values/index.ts'
import type { Enum, Field, OptionValue, ProtoFile, Scope } from './file.ts'
import { fieldNumberMax, isMapEntry, optionOf, withEntries, within } from './file.ts'

/** For each scalar type: its wire type, its number in a descriptor, and the family within which a field may change its type. */
export const scalars = {
  double: { wire: 1, code: 1, family: 'double' },
  float: { wire: 5, code: 2, family: 'float' },
  int64: { wire: 0, code: 3, family: 'varint' },
  uint64: { wire: 0, code: 4, family: 'varint' },
  int32: { wire: 0, code: 5, family: 'varint' },
  fixed64: { wire: 1, code: 6, family: 'fixed64' },
  fixed32: { wire: 5, code: 7, family: 'fixed32' },
  bool: { wire: 0, code: 8, family: 'varint' },
  string: { wire: 2, code: 9, family: 'bytes' },
  bytes: { wire: 2, code: 12, family: 'bytes' },
  uint32: { wire: 0, code: 13, family: 'varint' },
  sfixed32: { wire: 5, code: 15, family: 'fixed32' },
  sfixed64: { wire: 1, code: 16, family: 'fixed64' },
  sint32: { wire: 0, code: 17, family: 'zigzag' },
  sint64: { wire: 0, code: 18, family: 'zigzag' },
} as const

export type Scalar = keyof typeof scalars

export interface EnumType {
  readonly kind: 'enum'
  readonly name: string
  readonly numbers: ReadonlyMap<string, number>
  readonly symbols: ReadonlyMap<number, string>
  /** True in proto2, where readers treat a number without a name as an absent field. */
  readonly isClosed: boolean
}

export interface MessageType {
  readonly kind: 'message'
  /** The full name, with the package. `localName` is without it. */
  readonly name: string
  readonly localName: string
  readonly isMapEntry: boolean
  /**
   * The fields by number, in ascending order. Other serializers write them so too, and the bytes of a key decide its partition.
   */
  readonly fields: Map<number, FieldType>
  /** The fields by name. An extension is named `[full.name]`. */
  readonly byName: Map<string, FieldType>
  /** The nested messages, in the order of their indexes. */
  readonly nested: readonly MessageType[]
}

export type ValueType = { readonly kind: Scalar; readonly name: Scalar } | EnumType | MessageType

export interface FieldType extends Pick<Field, 'name' | 'number' | 'label' | 'oneof'> {
  readonly type: ValueType
  /** True if an absent field differs from zero. Otherwise an absent field reads as zero, and zero is not written. */
  readonly hasPresence: boolean
  readonly isPacked: boolean
  /** The option `json_name`, as it is written. */
  readonly jsonName: OptionValue | undefined
}

export function wireOf({ kind }: ValueType): number {
  return kind === 'message' ? 2 : kind === 'enum' ? 0 : scalars[kind].wire
}

/** Returns the family of a type. Types of one family can read each other's bytes. */
export function familyOf(type: ValueType): string {
  if (type.kind === 'message') return type.isMapEntry ? 'map' : 'message'
  return type.kind === 'enum' ? 'varint' : scalars[type.kind].family
}

export class Types {
  readonly #named = new Map<string, MessageType | EnumType>()
  readonly #extensions = new Map<string, FieldType>()
  /** The full names of all types, and of the packages that they are in. */
  readonly #scopes = new Set<string>()
  /** The imported files by path. The value is false while a file is being added, which detects cycles. */
  readonly #isAdded = new Map<string, boolean>()
  readonly #findFile: (path: string) => ProtoFile | undefined

  constructor(findFile: (path: string) => ProtoFile | undefined) {
    this.#findFile = findFile
  }

  import(path: string): void {
    if (this.#isAdded.get(path) === false) throw invalid(`${show(path)} imports itself`)
    if (this.#isAdded.has(path)) return
    this.#isAdded.set(path, false)
    const file = inImport(path, () => this.#findFile(path))
    if (file === undefined) throw invalid(`the import ${show(path)} is neither a reference nor well known`)
    inImport(path, () => this.add(file))
    this.#isAdded.set(path, true)
  }

  /** Adds the types of a file and its imports, and returns the file's top-level messages. Error: `invalid-argument`. */
  add(file: ProtoFile): MessageType[] {
    for (const { path } of file.imports) this.import(path)
    // Fields are resolved after all types are declared, because they may name types that come later.
    const later: (() => void)[] = []
    const declare = ({ messages, enums, extensions }: Scope, scope: string): MessageType[] => {
      for (const declaration of enums) this.#define(enumType(declaration, scope, file))
      for (const field of extensions) later.push(() => this.#extend(field, scope, file))
      return messages.map((declaration) => {
        const message = withEntries(declaration, file.syntax)
        const name = within(scope, message.name)
        const type = this.#define<MessageType>({
          kind: 'message',
          name,
          localName: file.package === '' ? name : name.slice(file.package.length + 1),
          isMapEntry: isMapEntry(message),
          fields: new Map(),
          byName: new Map(),
          nested: declare(message, name),
        })
        if (type.isMapEntry && !isEntry(message.fields)) throw invalid(`${name} is no valid entry of a map`)
        for (const field of message.fields.toSorted((a, b) => a.number - b.number))
          later.push(() => addField(type, this.#field(field, name, file)))
        return type
      })
    }
    const top = declare(file, file.package)
    for (const step of later) step()
    for (const { input, output } of file.services.flatMap(({ methods }) => methods))
      for (const name of [input, output]) this.message(name, file.package)
    return top
  }

  /** Returns the type that a name means in a scope. As in C++, the innermost scope comes first. */
  resolve(name: string, scope: string): ValueType {
    if (Object.hasOwn(scalars, name)) return { kind: name as Scalar, name: name as Scalar }
    const found = lookUp(this.#named, name, scope)
    if (found === undefined) throw invalid(`the type ${show(name)}${scope && ` in ${scope}`} is not defined`)
    return found
  }

  message(name: string, scope = ''): MessageType {
    const type = this.resolve(name, scope)
    if (type.kind !== 'message') throw invalid(`${show(name)} is no message`)
    return type
  }

  find(fullName: string): ValueType | undefined {
    return this.#named.get(fullName)
  }

  extension(name: string, scope: string): FieldType | undefined {
    return lookUp(this.#extensions, name, scope)
  }

  /** Whether `protoc` needs a leading dot to find a full name from the scope. It looks up the first part, from the inside out. */
  isShadowed(fullName: string, scope: string): boolean {
    const [first = ''] = fullName.split('.')
    for (let outer = scope; outer !== ''; outer = outerOf(outer))
      if (this.#scopes.has(within(outer, first))) return true
    return false
  }

  #define<Type extends MessageType | EnumType>(type: Type): Type {
    if (this.#named.has(type.name)) throw invalid(`${type.name} is defined twice`)
    if (type.name.length > 1000) throw invalid(`the name ${show(type.name)} is too long`)
    this.#named.set(type.name, type)
    for (let name = type.name; name !== '' && !this.#scopes.has(name); name = outerOf(name))
      this.#scopes.add(name)
    return type
  }

  #field(field: Field, scope: string, { syntax }: ProtoFile): FieldType {
    const { name, number, label, oneof } = field
    if (number < 1 || number > fieldNumberMax || (number >= 19_000 && number <= 19_999))
      throw invalid(`${within(scope, name)} cannot have the number ${number}`)
    const type = this.resolve(field.type, scope)
    const isRepeated = label === 'repeated'
    if (familyOf(type) === 'map' && !isRepeated) throw invalid(`${within(scope, name)} must be repeated`)
    const isExplicit = label !== undefined || oneof !== undefined || field.extendee !== undefined
    const isPacked = (optionOf(field, 'packed') ?? String(syntax === 'proto3')) === 'true'
    return {
      name,
      number,
      label,
      oneof,
      type,
      hasPresence: !isRepeated && (isExplicit || type.kind === 'message'),
      isPacked: isRepeated && isPacked && wireOf(type) !== 2,
      jsonName: optionOf(field, 'json_name'),
    }
  }

  #extend(field: Field, scope: string, file: ProtoFile): void {
    const name = within(scope, field.name)
    const extension = { ...this.#field(field, scope, file), name: `[${name}]` }
    addField(this.message(field.extendee ?? '', scope), extension)
    this.#extensions.set(name, extension)
  }
}

function lookUp<Value>(named: ReadonlyMap<string, Value>, name: string, scope: string): Value | undefined {
  if (name.startsWith('.')) return named.get(name.slice(1))
  for (let outer = scope; ; outer = outerOf(outer)) {
    const found = named.get(within(outer, name))
    if (found !== undefined || outer === '') return found
  }
}

function outerOf(scope: string): string {
  return scope.slice(0, Math.max(0, scope.lastIndexOf('.')))
}

function addField(message: MessageType, field: FieldType): void {
  if (message.fields.has(field.number)) throw invalid(`${message.name} has the number ${field.number} twice`)
  message.fields.set(field.number, field)
  message.byName.set(field.name, field)
}

function isEntry([key, value, more]: readonly Field[]): boolean {
  const isKey =
    key?.name === 'key' && key.number === 1 && /^(string|bool|[us]?(int|fixed)(32|64))$/.test(key.type)
  const isSingle = key?.label !== 'repeated' && value?.label !== 'repeated' && more === undefined
  return isKey && isSingle && value?.name === 'value' && value.number === 2
}

function enumType({ name: local, values }: Enum, scope: string, { syntax }: ProtoFile): EnumType {
  const name = within(scope, local)
  // The first value is not checked: protoc demands that it is 0 in proto3, but Confluent does not.
  if (values.length === 0) throw invalid(`the enum ${name} needs a value`)
  if (values.some(({ number }) => (number | 0) !== number))
    throw invalid(`a value of ${name} exceeds 32 bits`)
  const numbers = new Map(values.map((value) => [value.name, value.number]))
  const symbols = new Map(values.toReversed().map((value) => [value.number, value.name]))
  return { kind: 'enum', name, numbers, symbols, isClosed: syntax === 'proto2' }
}
