/**
 * Converts JSON to the values that `encodeMessage` takes. The JSON may spell out each field as `decodeMessage` returns it, or
 * follow Protobuf's JSON mapping: names in lowerCamelCase, numbers in strings, and short forms for the well-known types.
 */
import {
  bytesOf,
  floatOf,
  integerOf,
  isNumeric,
  isPlainObject,
  setOwn,
  show,
  Walk,
  WrittenNumber,
} from '../values/index.ts'
import { encodeMessage, rangeOf } from './encode.ts'
import { camelCase, snakeCase } from './file.ts'
import { unquoteText } from './literals.ts'
import type { FieldType, MessageType, Types, ValueType } from './types.ts'

type Fields = Record<string, unknown>

const wrapperName = /^google\.protobuf\.(Double|Float|U?Int(32|64)|Bool|String|Bytes)Value$/
/** In the JSON mapping, these types and the wrappers have a special form instead of an object of their fields. */
const specialName = /^google\.protobuf\.(Any|Timestamp|Duration|FieldMask|Struct|Value|ListValue)$/
const valueKind = /^(null|number|string|bool|struct|list)_value$/
const timestamp = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d)$/
const duration = /^(-?)(\d{1,12})(?:\.(\d{1,9}))?s$/
/** The range of a Timestamp: from the year 1 to the year 9999. */
const [timestampSecondsMin, timestampSecondsMax] = [-62_135_596_800, 253_402_300_799]
const durationSecondsMax = 315_576_000_000

/**
 * Converts JSON to a value of the message type. A value of a wrong type is left for the encoder to refuse. Error:
 * `invalid-argument`.
 */
export function messageFromJson(types: Types, type: MessageType, json: unknown): unknown {
  return new JsonMapping(types).value(type, json)
}

class JsonMapping {
  readonly #walk: Walk = new Walk()
  readonly #types: Types

  constructor(types: Types) {
    this.#types = types
  }

  value(type: ValueType, json: unknown): unknown {
    const walk: Walk = this.#walk
    const { kind } = type
    if (kind === 'message') return this.#wellKnown(type, json) ?? this.#fields(type, json)
    if (kind === 'string' || kind === 'bool') return json
    if (kind === 'bytes')
      return bytesOf(
        walk,
        typeof json === 'string' ? json.replaceAll('-', '+').replaceAll('_', '/') : json,
        true,
      )
    if (json === null && type.name === 'google.protobuf.NullValue') return 0
    const given = typeof json === 'string' ? (WrittenNumber.of(json) ?? json) : json
    if (kind === 'float' || kind === 'double') return floatOf(walk, given, kind === 'float' ? 32 : 64, true)
    return kind === 'enum' && typeof given === 'string' ? given : integerOf(walk, given, ...rangeOf(type))
  }

  #fields(type: MessageType, json: unknown): Fields {
    const walk: Walk = this.#walk
    if (!isPlainObject(json)) walk.expected('an object', json)
    const fields: Fields = {}
    for (const [name, given] of Object.entries(json)) {
      const field = type.byName.get(name) ?? [...type.fields.values()].find((one) => jsonNameOf(one) === name)
      if (field === undefined) walk.fail(`${type.name} has no field ${show(name)}`)
      if (Object.hasOwn(fields, field.name)) walk.fail(`the field ${field.name} is given under two names`)
      setOwn(
        fields,
        field.name,
        this.#inside(name, () => this.#field(field, given)),
      )
    }
    return fields
  }

  #field({ type, label }: FieldType, json: unknown): unknown {
    const holdsNull = label !== 'repeated' && /^google\.protobuf\.(Null)?Value$/.test(type.name)
    if (json === null && !holdsNull) return undefined
    if (label !== 'repeated') return this.value(type, json)
    const values = type.kind === 'message' && type.isMapEntry ? type.byName.get('value') : undefined
    if (values !== undefined) return this.#map(json, (item) => this.value(values.type, item))
    return this.#list(json, (item) => this.value(type, item))
  }

  /** Returns the fields for the short form of a well-known type, or undefined if the JSON is no such form. */
  #wellKnown(type: MessageType, json: unknown): Fields | undefined {
    if (wrapperName.test(type.name))
      return isPlainObject(json) ? undefined : this.#fields(type, { value: json })
    switch (type.name) {
      case 'google.protobuf.Timestamp':
        return typeof json === 'string' ? this.#timestamp(json) : undefined
      case 'google.protobuf.Duration':
        return typeof json === 'string' ? this.#duration(json) : undefined
      case 'google.protobuf.FieldMask':
        return typeof json === 'string'
          ? { paths: json === '' ? [] : json.split(',').map(snakeCase) }
          : undefined
      case 'google.protobuf.Struct':
        return isSpelledStruct(json) ? undefined : this.#struct(json)
      case 'google.protobuf.Value':
        return isSpelledValue(json) ? undefined : this.#dynamic(json)
      case 'google.protobuf.ListValue':
        return Array.isArray(json) ? this.#listValue(json) : undefined
      case 'google.protobuf.Any':
        return isPlainObject(json) && '@type' in json ? this.#any(json) : undefined
      default:
        return undefined
    }
  }

  #timestamp(text: string): Fields {
    const [, local, fraction = '', zone] = timestamp.exec(text) ?? []
    const seconds = Date.parse(`${local}${zone}`) / 1000
    // `Date.parse` takes February 30 for a day of March.
    const exists = new Date(`${local}Z`).toJSON() === `${local}.000Z`
    if (!exists || !(seconds >= timestampSecondsMin && seconds <= timestampSecondsMax))
      this.#walk.expected('a time such as "2026-12-24T08:00:00Z"', text)
    return { seconds, nanos: Number(fraction.padEnd(9, '0')) }
  }

  #duration(text: string): Fields {
    const [, sign, seconds, fraction = ''] = duration.exec(text) ?? []
    if (!(Number(seconds) <= durationSecondsMax)) this.#walk.expected('a duration such as "1.5s"', text)
    return { seconds: BigInt(`${sign}${seconds}`), nanos: BigInt(`${sign}${fraction.padEnd(9, '0')}`) }
  }

  #struct(json: unknown): Fields {
    return { fields: this.#map(json, (item) => this.#dynamic(item)) }
  }

  #listValue(json: unknown): Fields {
    return { values: this.#list(json, (item) => this.#dynamic(item)) }
  }

  #dynamic(json: unknown): Fields {
    if (json === null) return { null_value: 0 }
    if (isNumeric(json)) return { number_value: floatOf(this.#walk, json, 64, true) }
    if (typeof json === 'string') return { string_value: json }
    if (typeof json === 'boolean') return { bool_value: json }
    return Array.isArray(json) ? { list_value: this.#listValue(json) } : { struct_value: this.#struct(json) }
  }

  #any({ '@type': url, ...rest }: Fields): Fields {
    const walk: Walk = this.#walk
    const type = typeof url === 'string' ? this.#types.find(url.slice(url.lastIndexOf('/') + 1)) : undefined
    if (type?.kind !== 'message') walk.expected('the URL of a message that the schema has or imports', url)
    const isSpecial = wrapperName.test(type.name) || specialName.test(type.name)
    if (isSpecial && Object.keys(rest).join() !== 'value') walk.fail('expected only "value" beside "@type"')
    const message = this.#inside('value', () => this.value(type, isSpecial ? rest.value : rest))
    return { type_url: url, value: encodeMessage(type, message) }
  }

  #map(json: unknown, convert: (item: unknown) => unknown): Fields {
    const entries = isPlainObject(json) ? Object.entries(json) : this.#walk.expected('an object', json)
    return Object.fromEntries(entries.map(([key, item]) => [key, this.#inside(key, () => convert(item))]))
  }

  #list(json: unknown, convert: (item: unknown) => unknown): unknown[] {
    const items: unknown[] = Array.isArray(json) ? json : this.#walk.expected('an array', json)
    return items.map((item, i) => this.#inside(i, () => convert(item)))
  }

  #inside(step: string | number, convert: () => unknown): unknown {
    this.#walk.enter(step)
    const value = convert()
    this.#walk.leave()
    return value
  }
}

function jsonNameOf({ name, jsonName }: FieldType): string {
  return typeof jsonName === 'string' ? unquoteText(jsonName) : camelCase(name)
}

/**
 * Whether the JSON looks exactly like a decoded Struct. It is then taken as that Struct, although the mapping would read any
 * object as the content of one.
 */
function isSpelledStruct(json: unknown): boolean {
  if (!isPlainObject(json) || Object.keys(json).join() !== 'fields') return false
  return isPlainObject(json.fields) && Object.values(json.fields).every(isSpelledValue)
}

function isSpelledValue(json: unknown): boolean {
  return isPlainObject(json) && valueKind.test(Object.keys(json).join())
}
