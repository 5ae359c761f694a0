/**
 * Turns the JSON of a request into a protobuf message.
 *
 * As in etcd: names as in the .proto files or in lowerCamelCase, 64-bit numbers also as strings, enumerations by name or number,
 * both alphabets of base64, and null for a missing field. Unknown fields and unknown names of enumeration values are ignored.
 *
 * Sources: the ProtoJSON format; the options of etcd's gateway (server/embed/serve.go). Error texts are those of protobuf-go.
 */

import { JsonError, type JsonValue, readJson } from '../../base/text/index.ts'
import { assert } from '../../base/util/index.ts'
import {
  type FieldDescriptor,
  type FieldKind,
  type MessageDescriptor,
  type MessageWriter,
  writer,
} from '../codec/index.ts'

type Scalar = Uint8Array | string | bigint | number | boolean
type Value = Scalar | readonly SetField[]
/** A field with its value, or with its values if it is repeated. */
interface SetField {
  readonly field: FieldDescriptor
  readonly values: readonly Value[]
}

const quotedCharactersMax = 100

/** Encodes the first JSON value in `text`; what follows is ignored. Without one, the message is empty. Throws a JsonError. */
export function requestFromJson(text: string, type: MessageDescriptor): Uint8Array {
  const value = readJson(text)
  const fields = value === undefined ? [] : new RequestReader(text, value.start).message(value, type)
  writer.begin()
  writeFields(writer, fields)
  return writer.finish()
}

class RequestReader {
  readonly #text: string
  /** Positions in errors count from here. */
  readonly #start: number

  constructor(text: string, start: number) {
    this.#text = text
    this.#start = start
  }

  message(value: JsonValue, type: MessageDescriptor): readonly SetField[] {
    if (value.kind !== 'object') throw this.#unexpected(value)
    const fields: SetField[] = []
    const seen = new Set<FieldDescriptor>()
    let hasOneof = false
    for (let i = 0; i < value.items.length; i += 2) {
      const [name, own] = [value.items[i] as JsonValue, value.items[i + 1] as JsonValue]
      const field = type.fields.find((one) => one.jsonName === name.text || one.name === name.text)
      if (field === undefined) continue
      if (seen.has(field)) throw this.#error(name, `duplicate field ${this.#quote(name)}`)
      seen.add(field)
      if (own.kind === 'null') continue
      if (field.rule === 'oneof') {
        if (hasOneof) throw this.#error(name, `error parsing ${this.#quote(name)}, another field excludes it`)
        hasOneof = true
      }
      const values = field.rule === 'repeated' ? this.#list(own, field) : this.#single(own, field)
      fields.push({ field, values })
    }
    return fields
  }

  #list(value: JsonValue, field: FieldDescriptor): readonly Value[] {
    if (value.kind !== 'array') throw this.#unexpected(value)
    return value.items.flatMap((item) => this.#single(item, field))
  }

  /** Returns the value as a list of one, or an empty list for an unknown name of an enumeration value. */
  #single(value: JsonValue, field: FieldDescriptor): readonly [Value] | readonly [] {
    if (field.message !== undefined) return [this.message(value, field.message)]
    if (field.enumeration !== undefined && value.kind === 'string') {
      const number = field.enumeration.values.indexOf(value.text)
      return number < 0 ? [] : [number]
    }
    const scalar = scalarOf(value, field.kind)
    if (scalar !== undefined) return [scalar]
    const text = `invalid value for ${field.kind} field ${field.jsonName}: ${this.#quote(value)}`
    throw this.#error(value, text)
  }

  #unexpected(value: JsonValue): JsonError {
    return this.#error(value, `unexpected token ${this.#quote(value)}`, 'syntax error ')
  }

  #quote({ kind, start, end }: JsonValue): string {
    const length = kind === 'object' || kind === 'array' ? 1 : end - start
    const text = this.#text.slice(start, start + Math.min(length, quotedCharactersMax))
    return length > quotedCharactersMax ? `${text}...` : text
  }

  #error({ start }: JsonValue, text: string, prefix = ''): JsonError {
    const lines = this.#text.slice(this.#start, start).split('\n')
    const column = (lines.at(-1) ?? '').length + 1
    return new JsonError(`proto: ${prefix}(line ${lines.length}:${column}): ${text}`)
  }
}

/** Converts a JSON value to a scalar of this kind. Returns undefined if it does not fit. */
function scalarOf(value: JsonValue, kind: FieldKind): Scalar | undefined {
  switch (kind) {
    case 'bool':
      return value.kind === 'boolean' ? value.text === 'true' : undefined
    case 'string':
      return value.kind === 'string' && value.text.isWellFormed() ? value.text : undefined
    case 'bytes':
      return value.kind === 'string' ? bytesFromBase64(value.text) : undefined
    case 'int64':
      return integerOf(value, -(2n ** 63n), 2n ** 63n - 1n)
    case 'uint64':
      return integerOf(value, 0n, 2n ** 64n - 1n)
    case 'uint32':
      return toNumber(integerOf(value, 0n, 2n ** 32n - 1n))
    case 'enum':
      return toNumber(value.kind === 'number' ? integerOf(value, -(2n ** 31n), 2n ** 31n - 1n) : undefined)
    case 'message':
      return undefined
  }
}

function toNumber(value: bigint | undefined): number | undefined {
  return value === undefined ? undefined : Number(value)
}

/** Digits of the largest uint64. */
const digitsMax = 20
const numberCharactersMax = 100

/** Returns the integer in a value such as 12, "12", 12.0 or 1.2e1, or undefined if it has none within [min, max]. */
function integerOf({ kind, text }: JsonValue, min: bigint, max: bigint): bigint | undefined {
  if ((kind !== 'number' && kind !== 'string') || text.length > numberCharactersMax) return undefined
  const parts = /^(-?)(0|[1-9][0-9]*)(?:\.([0-9]+))?(?:[eE]([+-]?[0-9]+))?$/.exec(text)
  if (parts === null) return undefined
  const [, sign = '', whole = '', fraction = '', exponent = '0'] = parts
  const decimals = fraction.replace(/0+$/, '')
  const digits = (whole + decimals).replace(/^0+/, '')
  const zeros = Number(exponent) - decimals.length
  if (digits === '') return 0n
  if (digits.length + zeros > digitsMax) return undefined
  const kept = zeros < 0 ? digits.slice(0, zeros) : digits + '0'.repeat(zeros)
  if (zeros < 0 && !/^0+$/.test(digits.slice(zeros))) return undefined
  const value = BigInt(`${sign}${kept || '0'}`)
  return value >= min && value <= max ? value : undefined
}

/** Decodes base64 in the standard or the URL alphabet, but not a mix. Padding may be left out. Undefined: the text is invalid. */
export function bytesFromBase64(text: string): Uint8Array | undefined {
  const isUrl = /[-_]/.test(text)
  const compact = /[\r\n]/.test(text) ? text.replace(/[\r\n]/g, '') : text
  const contents = text.length % 4 === 0 ? compact.replace(/={1,2}$/, '') : compact
  if (!(isUrl ? /^[A-Za-z0-9_-]*$/ : /^[A-Za-z0-9+/]*$/).test(contents)) return undefined
  if (contents.length % 4 === 1 || (text.length % 4 === 0 && compact.length % 4 !== 0)) return undefined
  return Buffer.from(contents, 'base64')
}

/** Writes the fields from last to first, because `MessageWriter` writes backwards. */
function writeFields(to: MessageWriter, fields: readonly SetField[]): void {
  for (let i = fields.length - 1; i >= 0; i--) {
    const { field, values } = fields[i] as SetField
    if (field.kind === 'enum' && field.rule === 'repeated') {
      to.packedEnumerations((field.number << 3) | 2, values as readonly number[])
      continue
    }
    for (let j = values.length - 1; j >= 0; j--) writeValue(to, field, values[j] as Value)
  }
}

function writeValue(to: MessageWriter, { number, kind, rule }: FieldDescriptor, value: Value): void {
  const isSized = kind === 'bytes' || kind === 'string' || kind === 'message'
  const tag = (number << 3) | (isSized ? 2 : 0)
  assert(isSized || rule !== 'repeated', 'etcd has no requests with lists of numbers')
  switch (kind) {
    case 'message': {
      const mark = to.mark()
      writeFields(to, value as readonly SetField[])
      to.embedded(tag, mark)
      return
    }
    case 'bytes':
      to.byteStringAlways(tag, value as Uint8Array)
      return
    case 'string':
      to.textAlways(tag, value as string)
      return
    case 'bool':
      to.bool(tag, value as boolean)
      return
    case 'enum':
      to.enumeration(tag, value as number)
      return
    case 'uint32':
      to.u32(tag, value as number)
      return
    default:
      to.id(tag, value as bigint)
  }
}
