/**
 * Tells the two kinds of JSON for an Avro value apart. In plain JSON, a union is its value, bytes are base64, and a decimal is
 * its digits. The JSON encoding of the specification names the branch of each union, as in `{ "string": "Oslo" }`, and has each
 * byte as one character, also those of a decimal.
 */
import { isNumeric, isPlainObject, own } from '../values/index.ts'
import { type AvroType, shapeOf, shapeOfValue, type UnionType } from './types.ts'

export interface Choice {
  /** The index of the union's branch. */
  readonly index: number
  readonly inner: unknown
}

/** Returns the branch that a value names, or undefined unless the value is an object whose only key is the name of a branch. */
export function namedChoice(union: UnionType, value: unknown): Choice | undefined {
  const [entry, second] = isPlainObject(value) ? Object.entries(value) : []
  if (entry === undefined || second !== undefined) return undefined
  const index = union.indexes.get(entry[0])
  return index === undefined ? undefined : { index, inner: entry[1] }
}

/** Like `namedChoice`, but an object is plain JSON if its content cannot be of the branch that its key names. */
export function namedJsonChoice(union: UnionType, value: unknown): Choice | undefined {
  const choice = namedChoice(union, value)
  const branch = union.branches[choice?.index ?? -1]
  if (choice === undefined || branch === undefined || branch.kind === 'null') return undefined
  const { inner } = choice
  const isSpelledFloat =
    shapeOf(branch) === 'number' && typeof inner === 'string' && /^(NaN|-?Infinity)$/.test(inner)
  const isDecimal = branch.decimal !== undefined && isNumeric(inner)
  return isSpelledFloat || isDecimal || shapeOf(branch) === shapeOfValue(inner) ? choice : undefined
}

/** Whether the value names a branch that plain JSON does not name, so that it is in the specification's encoding. */
export function isInAvroEncoding(type: AvroType, value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false
  switch (type.kind) {
    case 'array':
    case 'map':
      return Object.values(value).some((item) => isInAvroEncoding(type.items, item))
    case 'record':
      return (
        isPlainObject(value) &&
        [...type.fields.values()].some((field) => isInAvroEncoding(field.type, own(value, field.name)))
      )
    case 'union': {
      const choice = namedJsonChoice(type, value)
      if (choice !== undefined && !needsName(type, choice.inner)) return true
      const branch = type.branches[choice?.index ?? type.shapes?.get(shapeOfValue(value)) ?? -1]
      return branch !== undefined && isInAvroEncoding(branch, choice === undefined ? value : choice.inner)
    }
    default:
      return false
  }
}

/** Whether plain JSON must name the branch: if two branches look alike, or if the value itself would be read as naming one. */
export function needsName(union: UnionType, inner: unknown): boolean {
  return union.shapes === undefined || namedJsonChoice(union, inner) !== undefined
}
