import { copyBytes } from '../../base/util/index.ts'
import type { DecodeOptions, Integer } from '../values/index.ts'
import { integerOf, narrow, own, ScalarReader, setOwn, type Walk } from '../values/index.ts'
import { rangeOf } from './encode.ts'
import { type FieldType, familyOf, type MessageType, type ValueType, wireOf } from './types.ts'

type Fields = Record<string, unknown>

/** Reads the rest of `input`, which `writer` describes, as a message of `reader`. */
export function decodeMessage(
  input: ScalarReader,
  writer: MessageType,
  reader: MessageType,
  { isBigint = false }: DecodeOptions,
): Fields {
  return new Decoder(input.walk, isBigint).message(input, writer, reader)
}

class Decoder {
  readonly #walk: Walk
  readonly #isBigint: boolean

  constructor(walk: Walk, isBigint: boolean) {
    this.#walk = walk
    this.#isBigint = isBigint
  }

  /** Decodes a message. If its field occurs a second time, the message is merged into the `earlier` one. */
  message(input: ScalarReader, writer: MessageType, reader: MessageType, earlier?: Fields): Fields {
    const walk: Walk = this.#walk
    const fields = earlier ?? this.#empty(reader)
    let chosen: Map<string, string> | undefined
    while (input.remaining > 0) {
      const tag = Number(input.longVarint())
      if (tag < 8 || tag >= 2 ** 32) walk.fail(`${Math.floor(tag / 8)} is no number of a field`)
      const target = reader.fields.get(tag >>> 3)
      if (target === undefined) {
        skip(input, tag & 7)
        continue
      }
      if (target.oneof !== undefined) {
        if (earlier !== undefined || chosen?.has(target.oneof)) this.#clearOthers(fields, reader, target)
        chosen = (chosen ?? new Map()).set(target.oneof, target.name)
      }
      walk.enter(target.name)
      this.#field(input, tag & 7, (writer.fields.get(target.number) ?? target).type, target, fields)
      walk.leave()
    }
    for (const { name, label } of reader.fields.values())
      if (label === 'required' && !Object.hasOwn(fields, name))
        walk.fail(`the required field ${name} is missing`)
    walk.spend(reader.fields.size)
    return fields
  }

  #empty(type: MessageType): Fields {
    const fields: Fields = {}
    for (const field of type.fields.values()) {
      if (field.hasPresence || field.name.startsWith('[')) continue
      const isList = field.label === 'repeated' && familyOf(field.type) !== 'map'
      fields[field.name] = isList ? [] : this.#zero(field.type)
    }
    return fields
  }

  #zero(type: ValueType): unknown {
    if (type.kind === 'message') return type.isMapEntry ? {} : this.#empty(type)
    if (type.kind === 'enum') return type.numbers.keys().next().value
    if (type.kind === 'string') return ''
    if (type.kind === 'bytes') return new Uint8Array(0)
    return type.kind === 'float' || type.kind === 'double' ? 0 : this.#integer(type, 0)
  }

  #clearOthers(fields: Fields, type: MessageType, kept: FieldType): void {
    this.#walk.spend(type.fields.size)
    for (const field of type.fields.values())
      if (field.oneof === kept.oneof && field !== kept) delete fields[field.name]
  }

  #field(input: ScalarReader, wire: number, writer: ValueType, target: FieldType, fields: Fields): void {
    const walk: Walk = this.#walk
    const { name, type, label } = target
    if (familyOf(writer) !== familyOf(type))
      walk.fail(`the reader's ${type.name} cannot read the writer's ${writer.name}`)
    const isPacked = wire === 2 && wireOf(type) !== 2 && label === 'repeated'
    if (wire !== wireOf(type) && !isPacked) walk.fail(`${type.name} cannot have the wire type ${wire}`)
    const earlier = own(fields, name)
    if (label !== 'repeated') fields[name] = this.#value(input, writer, type, earlier as Fields | undefined)
    else if (type.kind === 'message' && type.isMapEntry) {
      const entry = this.#value(input, writer, type) as Fields
      const [key, value] = [...type.fields.values()].map((part) => entry[part.name] ?? this.#zero(part.type))
      fields[name] = earlier ?? {}
      setOwn(fields[name] as Fields, String(key), value)
    } else {
      const list = (earlier ?? []) as unknown[]
      fields[name] = list
      const items = isPacked ? new ScalarReader(input.bytes(input.longVarint()), walk) : input
      for (let isFirst = !isPacked; isFirst || (isPacked && items.remaining > 0); isFirst = false) {
        walk.enter(list.length)
        list.push(this.#value(items, writer, type))
        walk.leave()
      }
    }
  }

  #value(input: ScalarReader, writer: ValueType, reader: ValueType, earlier?: Fields): unknown {
    switch (reader.kind) {
      case 'message': {
        const inner = new ScalarReader(input.bytes(input.longVarint()), this.#walk)
        return this.message(inner, writer as MessageType, reader, earlier)
      }
      case 'string':
        return input.text(input.longVarint())
      case 'bytes':
        return copyBytes(input.bytes(input.longVarint()))
      case 'float':
        return input.float(32)
      case 'double':
        return input.float(64)
      default:
        return this.#integer(reader, readInteger(input, writer))
    }
  }

  /** Converts an integer to the reader's type. Where Protobuf would cut a value that the type cannot hold, this fails. */
  #integer(type: ValueType, value: Integer): unknown {
    if (type.kind === 'bool')
      return value === 0 || value === 1 ? value === 1 : this.#walk.expected('a boolean', value)
    const integer = integerOf(this.#walk, value, ...rangeOf(type))
    if (type.kind === 'enum') return type.symbols.get(Number(integer)) ?? integer
    return this.#isBigint && type.kind.endsWith('64') ? BigInt(integer) : integer
  }
}

function readInteger(input: ScalarReader, type: ValueType): Integer {
  if (type.kind.startsWith('sint')) return input.zigzag()
  const [bits, isSigned] = rangeOf(type)
  const isFixed = wireOf(type) !== 0
  if (isFixed) input.need(bits / 8)
  const value = !isFixed ? input.longVarint() : bits === 32 ? input.u32() : narrow(input.u64())
  if (!isSigned || value < 2 ** 31) return value
  // Some libraries write a negative int32 in five bytes.
  return narrow(BigInt.asIntN(bits === 32 && value < 2 ** 32 ? 32 : 64, BigInt(value)))
}

function skip(input: ScalarReader, wire: number): void {
  input.walk.spend(1)
  if (wire === 0) input.longVarint()
  else if (wire === 1 || wire === 5) input.bytes(wire === 1 ? 8 : 4)
  else if (wire === 2) input.bytes(input.longVarint())
  else input.walk.fail(`the wire type ${wire} is not supported`)
}
