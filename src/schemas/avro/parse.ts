import { isPlainObject, parseJson, printJson, show, Walk } from '../values/index.ts'
import type { Attributes, AvroType, Decimal, Field, NamedType, RecordType, UnionType } from './types.ts'
import { lastName, nameOf, namespaceOf, primitives, shapeOf } from './types.ts'

const simpleName = /^[\p{L}_][\p{L}\p{N}_]*$/u
const stringOrComment = /"[^"\\]*(?:\\.[^"\\]*)*"?|\/\/[^\r\n]*|\/\*.*?(?:\*\/|$)/gs
const nameLengthMax = 1000
/** A decimal with more digits is treated as plain bytes, because converting it takes quadratic time. */
const precisionMax = 1000

type Json = Readonly<Record<string, unknown>>

/** Returns the type of a schema, and adds those that it names to `named`. Error: `invalid-argument`. */
export function parseAvro(text: string, named: Map<string, NamedType>): AvroType {
  return new Parser(named).type(parseJson(withoutComments(text)), '')
}

/**
 * Removes comments, which `.avsc` files have because Java's parser allows them. An unterminated one stays, so the text is no
 * JSON.
 */
function withoutComments(text: string): string {
  return text.replace(stringOrComment, (part) => (/^\/\/|^\/\*.*\*\/$/s.test(part) ? ' ' : part))
}

class Parser {
  readonly #walk: Walk = new Walk()
  readonly #named: Map<string, NamedType>
  /** The names that this text defines. The others come from references. */
  readonly #ownNames = new Set<string>()

  constructor(named: Map<string, NamedType>) {
    this.#named = named
  }

  type(json: unknown, namespace: string): AvroType {
    if (Array.isArray(json)) return this.#union(json.map((branch) => this.type(branch, namespace)))
    if (typeof json === 'string') return this.#byName(json, {}, namespace)
    if (!isPlainObject(json)) return this.#walk.expected('a type', json)
    const { type, ...rest } = json
    if (type === 'record' || type === 'error') return this.#record(rest, namespace, type === 'error')
    if (type === 'enum') return this.#enum(rest, namespace)
    if (type === 'fixed') return this.#fixed(rest, namespace)
    if (type === 'array') {
      const { items, ...attributes } = rest
      return { kind: type, items: this.type(items ?? this.#missing('items'), namespace), attributes }
    }
    if (type === 'map') {
      const { values, ...attributes } = rest
      return { kind: type, items: this.type(values ?? this.#missing('values'), namespace), attributes }
    }
    if (typeof type === 'string') return this.#byName(type, rest, namespace)
    return this.#walk.expected('the name of a type in "type"', type)
  }

  #byName(name: string, attributes: Attributes, namespace: string): AvroType {
    const kind = primitives.find((primitive) => primitive === name)
    if (kind !== undefined)
      return { kind, attributes, decimal: kind === 'bytes' ? decimalOf(attributes) : undefined }
    const found = this.#named.get(fullName(name, namespace)) ?? this.#named.get(name)
    return found ?? this.#walk.fail(`the type ${show(name)} is not defined before it, nor by a reference`)
  }

  #union(branches: AvroType[]): UnionType {
    if (branches.some(({ kind }) => kind === 'union')) this.#walk.fail('a union contains a union')
    const indexes = this.#indexes(branches.map(nameOf), 'the union has the branch')
    const shapes = new Map(branches.map((branch, i) => [shapeOf(branch), i]))
    const isDistinct = shapes.size === branches.length
    return { kind: 'union', branches, indexes, shapes: isDistinct ? shapes : undefined, attributes: {} }
  }

  #record({ fields, ...rest }: Json, namespace: string, isError: boolean): NamedType {
    const record: RecordType = {
      kind: 'record',
      ...this.#naming(rest, namespace),
      isError,
      fields: new Map(),
    }
    // The record is declared before its fields are parsed, because they may name it.
    this.#declare(record)
    for (const json of this.#list(fields, 'fields')) {
      const field = this.#field(json, namespaceOf(record.name))
      if (record.fields.has(field.name)) this.#walk.fail(`${record.name} has the field ${field.name} twice`)
      record.fields.set(field.name, field)
    }
    return this.#settled(record)
  }

  #field(json: unknown, namespace: string): Field {
    if (!isPlainObject(json)) return this.#walk.expected('a field', json)
    const { name: given, type: typeJson, aliases, doc, default: fallback, order, ...attributes } = json
    const name = this.#name(given)
    this.#walk.enter(name)
    const type = this.type(typeJson ?? this.#missing('type'), namespace)
    const isOrder = typeof order === 'string' && /^(ascending|descending|ignore)$/i.test(order)
    if (order !== undefined && !isOrder) this.#walk.expected('an order', order)
    const field = { name, type, aliases: this.#aliases(aliases), doc, default: fallback, attributes }
    this.#walk.leave()
    return { ...field, order: isOrder && !/^a/i.test(order) ? order.toLowerCase() : undefined }
  }

  #enum({ symbols: given, default: fallback, ...rest }: Json, namespace: string): NamedType {
    const naming = this.#naming(rest, namespace)
    const symbols = this.#list(given, 'symbols').map((symbol) => this.#name(symbol))
    const indexes = this.#indexes(symbols, `${naming.name} has the symbol`)
    const symbol = symbols.find((other) => other === fallback)
    if (symbol === undefined && typeof fallback === 'string')
      this.#walk.expected(`a symbol as the default of ${naming.name}`, fallback)
    return this.#define({ kind: 'enum', ...naming, symbols, indexes, default: symbol })
  }

  #fixed({ size, ...rest }: Json, namespace: string): NamedType {
    if (!isCount(size)) return this.#walk.expected('a number of bytes in "size"', size)
    const decimal = decimalOf(rest)
    const fits = decimal !== undefined && decimal.precision <= (8 * size - 1) * Math.log10(2)
    const usable = fits && size <= precisionMax ? decimal : undefined
    return this.#define({ kind: 'fixed', ...this.#naming(rest, namespace), size, decimal: usable })
  }

  #naming(json: Json, outer: string): Pick<NamedType, 'name' | 'aliases' | 'doc' | 'attributes'> {
    const { name: given, namespace, aliases, doc, ...attributes } = json
    if (typeof given !== 'string') return this.#walk.expected('a name', given)
    const name = fullName(given, typeof namespace === 'string' ? namespace : outer)
    this.#name(lastName(name))
    if (name.length > nameLengthMax) this.#walk.expected('a name with its namespace', name)
    const fullAliases = this.#aliases(aliases).map((alias) => fullName(alias, namespaceOf(name)))
    return { name, aliases: fullAliases, doc, attributes }
  }

  #define(type: NamedType): NamedType {
    this.#declare(type)
    return this.#settled(type)
  }

  #declare(type: NamedType): void {
    if (this.#ownNames.has(type.name) || primitives.some((primitive) => primitive === type.name))
      this.#walk.fail(`the type ${type.name} is defined twice`)
    this.#ownNames.add(type.name)
    if (!this.#named.has(type.name)) this.#named.set(type.name, type)
  }

  /**
   * Returns the first definition of the type's name, and fails if this one differs. A text may repeat a definition of a
   * reference: Confluent's texts do so for the types that are nested in one.
   */
  #settled(type: NamedType): NamedType {
    const first = this.#named.get(type.name) ?? type
    if (first !== type && definitionOf(first) !== definitionOf(type))
      this.#walk.fail(`the type ${type.name} is defined twice, in different ways`)
    return first
  }

  #name(json: unknown): string {
    if (typeof json === 'string' && simpleName.test(json)) return json
    return this.#walk.expected('a name of letters, digits and "_"', json)
  }

  #aliases(json: unknown): string[] {
    return this.#list(json ?? [], 'aliases').map((alias) =>
      typeof alias === 'string' ? alias : this.#walk.expected('an alias', alias),
    )
  }

  #list(json: unknown, name: string): unknown[] {
    return Array.isArray(json) ? json : this.#walk.expected(`an array in "${name}"`, json)
  }

  #indexes(names: readonly string[], owner: string): Map<string, number> {
    const indexes = new Map(names.map((name, i) => [name, i]))
    const repeated = names.find((name, i) => indexes.get(name) !== i)
    return repeated === undefined ? indexes : this.#walk.fail(`${owner} ${repeated} twice`)
  }

  #missing(name: string): never {
    this.#walk.fail(`"${name}" is missing`)
  }
}

/**
 * Returns a text that is the same for two definitions that differ only in their documentation. Named types in them count by name.
 */
function definitionOf(type: NamedType): string {
  const use = (inner: AvroType): unknown => {
    if ('name' in inner) return inner.name
    if (inner.kind === 'union') return inner.branches.map(use)
    return { kind: inner.kind, attributes: inner.attributes, items: 'items' in inner && use(inner.items) }
  }
  const fields = type.kind === 'record' ? [...type.fields.values()] : []
  const outlines = fields.map((field) => ({ ...field, doc: undefined, type: use(field.type) }))
  return printJson({ ...type, doc: undefined, indexes: undefined, fields: outlines }, { isSorted: true })
}

function fullName(name: string, namespace: string): string {
  return name.includes('.') || namespace === '' ? name.replace(/^\./, '') : `${namespace}.${name}`
}

/**
 * Returns the precision and scale of a decimal type. An invalid one gives undefined, because the specification says to ignore it.
 */
function decimalOf({ logicalType, precision, scale = 0 }: Attributes): Decimal | undefined {
  if (logicalType !== 'decimal' || !isCount(precision) || !isCount(scale)) return undefined
  return precision > 0 && precision <= precisionMax && scale <= precision ? { precision, scale } : undefined
}

function isCount(json: unknown): json is number {
  return typeof json === 'number' && Number.isInteger(json) && json >= 0 && json < 2 ** 31
}
