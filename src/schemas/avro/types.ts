import { isBytes, isNumeric, tagOf } from '../values/index.ts'

/** Attributes that do not change the encoding, such as `logicalType`. */
export type Attributes = Readonly<Record<string, unknown>>

export const primitives = ['null', 'boolean', 'int', 'long', 'float', 'double', 'bytes', 'string'] as const

export interface Decimal {
  readonly precision: number
  readonly scale: number
}

interface Common {
  readonly attributes: Attributes
  readonly decimal?: Decimal | undefined
}

interface Named extends Common {
  /** The full name, with the namespace. The aliases are full names too. */
  readonly name: string
  readonly aliases: readonly string[]
  readonly doc: unknown
}

export interface Field {
  readonly name: string
  readonly type: AvroType
  readonly aliases: readonly string[]
  readonly doc: unknown
  /** The default as JSON. It may not fit the type: Confluent accepts such schemas, so they exist. */
  readonly default: unknown
  readonly order: unknown
  readonly attributes: Attributes
}

export interface RecordType extends Named {
  readonly kind: 'record'
  readonly isError: boolean
  readonly fields: Map<string, Field>
}

export interface EnumType extends Named {
  readonly kind: 'enum'
  readonly symbols: readonly string[]
  readonly indexes: ReadonlyMap<string, number>
  readonly default: string | undefined
}

export interface UnionType extends Common {
  readonly kind: 'union'
  readonly branches: readonly AvroType[]
  /** The index of each branch, by its `nameOf`. */
  readonly indexes: ReadonlyMap<string, number>
  /**
   * The index of each branch, by its `shapeOf`. Undefined if two branches have the same shape: then a value is wrapped as `{
   * [name of the branch]: value }`.
   */
  readonly shapes: ReadonlyMap<string, number> | undefined
}

export type NamedType = RecordType | EnumType | (Named & { readonly kind: 'fixed'; readonly size: number })

export type AvroType =
  | (Common & { readonly kind: (typeof primitives)[number] })
  | (Common & { readonly kind: 'array' | 'map'; readonly items: AvroType })
  | UnionType
  | NamedType

export function nameOf(type: AvroType): string {
  return 'name' in type ? type.name : type.kind
}

export function lastName(name: string): string {
  return name.slice(name.lastIndexOf('.') + 1)
}

export function namespaceOf(name: string): string {
  return name.slice(0, Math.max(0, name.lastIndexOf('.')))
}

/** Returns the JSON type that the values of an Avro type have. */
export function shapeOf({ kind }: AvroType): string {
  if (kind === 'int' || kind === 'long' || kind === 'float' || kind === 'double') return 'number'
  if (kind === 'bytes' || kind === 'fixed' || kind === 'enum') return 'string'
  return kind === 'record' || kind === 'map' ? 'object' : kind
}

/** The result of `shapeOf` for the types that the value can have. */
export function shapeOfValue(value: unknown): string {
  if (isNumeric(value)) return 'number'
  if (typeof value !== 'object') return typeof value
  if (value === null) return 'null'
  if (Array.isArray(value)) return 'array'
  if (isBytes(value)) return 'string'
  return tagOf(value) === 'Date' ? 'number' : 'object'
}
