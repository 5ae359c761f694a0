/** Converts between options as they are written, and values of the messages of descriptor.proto, such as FieldOptions. */
import { isQuorateError } from '../../base/util/index.ts'
import { invalid, isBytes, narrow, own, setOwn } from '../values/index.ts'
import { encodeMessage, isZero } from './encode.ts'
import type { Option, OptionValue } from './file.ts'
import { quote, unquote, unquoteText } from './literals.ts'
import type { FieldType, MessageType, Types, ValueType } from './types.ts'

type Fields = Record<string, unknown>

/**
 * Returns the options that are defined and valid as a value of `type`, and the others as `unknown`. Confluent accepts those too.
 */
export function readOptions(
  types: Types,
  type: MessageType,
  scope: string,
  options: readonly Option[],
): { readonly value: Fields; readonly unknown: Option[] } {
  const fieldOf = (owner: MessageType, name: string): FieldType => {
    const field = /^[([]/.test(name) ? types.extension(name.slice(1, -1), scope) : owner.byName.get(name)
    if (field === undefined || owner.fields.get(field.number) !== field) throw invalid('an unknown option')
    return field
  }
  const assign = (
    target: Fields,
    owner: MessageType,
    [first = '', ...rest]: string[],
    given: OptionValue,
  ): Fields => {
    const { name, type: inner, label } = fieldOf(owner, first)
    const earlier = own(target, name)
    if (rest.length > 0 && inner.kind === 'message' && label !== 'repeated')
      target[name] = assign((earlier ?? {}) as Fields, inner, rest, given)
    else if (rest.length > 0) throw invalid('an option that has no fields')
    else if (label !== 'repeated') target[name] = convert(inner, given)
    else {
      const isMap = inner.kind === 'message' && inner.isMapEntry
      target[name] = earlier ?? (isMap ? {} : [])
      for (const item of [given].flat().map((one) => convert(inner, one))) {
        if (isMap) setOwn(target[name] as Fields, String((item as Fields).key), (item as Fields).value)
        else (target[name] as unknown[]).push(item)
      }
    }
    return target
  }
  const convert = (inner: ValueType, given: OptionValue): unknown => {
    if (inner.kind !== 'message' && typeof given === 'string') return literalValue(inner, given)
    if (inner.kind !== 'message' || typeof given === 'string' || !('fields' in given))
      throw invalid('a wrong value')
    return given.fields.reduce((fields, { name, value }) => assign(fields, inner, [name], value), {})
  }
  const value: Fields = {}
  const unknown = options.filter((option) => {
    const path = option.name.match(/\([^)]*\)|\w+/g) ?? []
    try {
      encodeMessage(type, assign({}, type, path, option.value))
    } catch (error) {
      if (isQuorateError(error)) return true
      throw error
    }
    assign(value, type, path, option.value)
    return false
  })
  return { value, unknown }
}

/** The reverse of `readOptions`. A repeated option is written once for each value. */
export function writeOptions(type: MessageType, value: Fields | undefined): Option[] {
  return fieldsOf(type, value ?? {}).flatMap(({ name, value: given }) =>
    [given].flat().map((one) => ({ name: name.replace(/^\[(.*)\]$/, '($1)'), value: one })),
  )
}

export function literalValue({ kind }: ValueType, text: string): unknown {
  if (text.startsWith('"')) return kind === 'bytes' ? unquote(text) : unquoteText(text)
  if (kind === 'bool') return text === 'true' || (text === 'false' ? false : text)
  if (kind === 'float' || kind === 'double') return Number(text.replace(/inf(inity)?$/i, 'Infinity'))
  const [, sign, digits] = /^([+-]?)(0[xX][\da-fA-F]+|0[0-7]*|[1-9]\d*)$/.exec(text) ?? []
  if (digits === undefined) return text
  return narrow(BigInt(digits.replace(/^0(?=\d)/, '0o')) * (sign === '-' ? -1n : 1n))
}

function fieldsOf(type: MessageType, value: Fields): Option[] {
  return Object.keys(value)
    .sort()
    .flatMap((name) => {
      const { type: inner, label, hasPresence } = type.byName.get(name) as FieldType
      const given = value[name]
      if (label !== 'repeated')
        return !hasPresence && isZero(inner, given) ? [] : { name, value: textOf(inner, given) }
      const items = Array.isArray(given)
        ? given
        : Object.entries(given as Fields).map(([key, item]) => ({ key, value: item }))
      return items.length === 0 ? [] : { name, value: items.map((item) => textOf(inner, item)) }
    })
}

function textOf(type: ValueType, value: unknown): OptionValue {
  if (type.kind === 'message') return { fields: fieldsOf(type, value as Fields) }
  if (isBytes(value) || type.kind === 'string') return quote(value as string | Uint8Array)
  return typeof value === 'number'
    ? String(value).replace('Infinity', 'inf').replace('NaN', 'nan')
    : String(value)
}
