/**
 * Decides which defaults are valid. The rule is that of Java's parser, which accepts any string where a symbol or bytes belong.
 */
import { isPlainObject, own, type Walk } from '../values/index.ts'
import type { AvroType, Field } from './types.ts'

const floatText = /^[+-]?(NaN|Infinity|(\d+(\.\d*)?|\.\d+)([eE][+-]?\d+)?)$/

/**
 * Returns the default of a field as JSON. The default of a float or a double may be written as a string, and becomes a number.
 */
export function defaultOf({ type, default: given }: Field): unknown {
  const isFloat = type.kind === 'float' || type.kind === 'double'
  return isFloat && typeof given === 'string' && floatText.test(given) ? Number(given) : given
}

export function fitsAsDefault(walk: Walk, type: AvroType, json: unknown): boolean {
  walk.spend(1)
  switch (type.kind) {
    case 'null':
      return json === null
    case 'boolean':
      return typeof json === 'boolean'
    case 'int':
      return isInteger(json, 32)
    case 'long':
      return isInteger(json, 64)
    case 'float':
    case 'double':
      return typeof json === 'number' || typeof json === 'bigint'
    case 'array':
      return Array.isArray(json) && json.every((item) => fitsAsDefault(walk, type.items, item))
    case 'map':
      return isPlainObject(json) && Object.values(json).every((item) => fitsAsDefault(walk, type.items, item))
    case 'union':
      return type.branches.some((branch) => fitsAsDefault(walk, branch, json))
    case 'record':
      walk.spend(type.fields.size)
      return isPlainObject(json) && [...type.fields.values()].every((field) => fitsAsField(walk, field, json))
    default:
      return typeof json === 'string'
  }
}

function fitsAsField(walk: Walk, field: Field, record: Record<string, unknown>): boolean {
  const given = own(record, field.name)
  return given === undefined ? field.default !== undefined : fitsAsDefault(walk, field.type, given)
}

function isInteger(json: unknown, bits: 32 | 64): boolean {
  if (typeof json !== 'bigint' && !(typeof json === 'number' && Number.isInteger(json))) return false
  return json >= -(2 ** (bits - 1)) && json < 2 ** (bits - 1)
}
