import { ByteWriter } from '../../base/util/index.ts'
import {
  bytesOf,
  fieldOf,
  floatOf,
  integerOf,
  isPlainObject,
  show,
  utf8Of,
  Walk,
  writeFloat,
  writeVarint,
  writeZigzag,
} from '../values/index.ts'
import { type FieldType, type MessageType, type ValueType, wireOf } from './types.ts'

export function encodeMessage(type: MessageType, value: unknown): Uint8Array {
  return new Encoder().message(type, value)
}

/** The width and sign of an integer type. */
export function rangeOf({ kind }: ValueType): [bits: 32 | 64, isSigned: boolean] {
  return [kind.endsWith('64') ? 64 : 32, !kind.startsWith('u') && !kind.startsWith('f')]
}

class Encoder {
  readonly #walk: Walk = new Walk()

  message(type: MessageType, value: unknown): Uint8Array {
    const walk: Walk = this.#walk
    if (!isPlainObject(value)) walk.expected('an object', value)
    for (const name of Object.keys(value))
      if (!type.byName.has(name) && value[name] !== undefined)
        walk.fail(`${type.name} has no field ${show(name)}`)
    const out = new ByteWriter(64)
    let chosen: Map<string, string> | undefined
    for (const field of type.fields.values()) {
      const given = fieldOf(value, field.name) ?? undefined
      if (given === undefined && field.label !== 'required' && !type.isMapEntry) continue
      if (field.oneof !== undefined) {
        const other = chosen?.get(field.oneof)
        if (other !== undefined) walk.fail(`only one of ${other} and ${field.name} can be set`)
        chosen = (chosen ?? new Map()).set(field.oneof, field.name)
      }
      walk.enter(field.name)
      if (field.label === 'repeated') this.#repeated(out, field, given)
      else if (field.hasPresence || type.isMapEntry || !isZero(field.type, given))
        this.#tagged(out, field, given)
      walk.leave()
    }
    return out.view()
  }

  #repeated(out: ByteWriter, field: FieldType, given: unknown): void {
    const walk: Walk = this.#walk
    const { type } = field
    let items = given
    if (type.kind === 'message' && type.isMapEntry) {
      if (!isPlainObject(given)) walk.expected('an object', given)
      const kind = type.fields.get(1)?.type.kind
      items = Object.entries(given).map(([key, value]) => ({
        key: kind === 'string' ? key : keyOf(key),
        value,
      }))
    }
    if (!Array.isArray(items)) walk.expected('an array', given)
    const packed = field.isPacked && items.length > 0 ? new ByteWriter(64) : undefined
    for (const [i, item] of items.entries()) {
      walk.enter(i)
      if (packed === undefined) this.#tagged(out, field, item)
      else this.#value(packed, type, item)
      walk.leave()
    }
    if (packed === undefined) return
    out.varint(field.number * 8 + 2)
    out.sized(packed.view())
  }

  #tagged(out: ByteWriter, { number, type }: FieldType, value: unknown): void {
    out.varint(number * 8 + wireOf(type))
    this.#value(out, type, value)
  }

  #value(out: ByteWriter, type: ValueType, value: unknown): void {
    const walk: Walk = this.#walk
    const { kind } = type
    if (kind === 'message') out.sized(this.message(type, value))
    else if (kind === 'string') out.sized(utf8Of(walk, value))
    else if (kind === 'bytes') out.sized(bytesOf(walk, value, false))
    else if (kind === 'bool')
      out.u8(typeof value === 'boolean' ? Number(value) : walk.expected('a boolean', value))
    else if (kind === 'float' || kind === 'double') {
      const bits = kind === 'float' ? 32 : 64
      writeFloat(out, floatOf(walk, value, bits, false), bits)
    } else if (kind === 'enum' && typeof value === 'string')
      writeVarint(out, type.numbers.get(value) ?? walk.expected(`a value of ${type.name}`, value))
    else {
      const integer = integerOf(walk, value, ...rangeOf(type))
      if (kind === 'enum' && type.isClosed && !type.symbols.has(Number(integer)))
        walk.expected(`a value of ${type.name}`, value)
      if (kind.startsWith('sint')) writeZigzag(out, integer)
      else if (kind.endsWith('fixed32')) out.u32(Number(integer))
      else if (kind.endsWith('fixed64')) out.u64(BigInt(integer))
      else writeVarint(out, integer)
    }
  }
}

function keyOf(text: string): unknown {
  if (/^(0|-?[1-9]\d{0,19})$/.test(text)) return BigInt(text)
  return text === 'true' || text === 'false' ? text === 'true' : text
}

export function isZero(type: ValueType, value: unknown): boolean {
  if (type.kind === 'enum') {
    // An absent field means the enum's first value, so 0 must be written if the first value is not 0.
    const number = typeof value === 'string' ? type.numbers.get(value) : value
    return number === 0 && type.numbers.values().next().value === 0
  }
  if (type.kind === 'string') return value === ''
  if (type.kind === 'bytes') return value instanceof Uint8Array && value.length === 0
  return type.kind === 'bool' ? value === false : Object.is(value, 0) || value === 0n
}
