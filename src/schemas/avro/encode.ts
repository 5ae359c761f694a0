import { ByteWriter, bytesFromLatin1 } from '../../base/util/index.ts'
import {
  bytesOf,
  fieldOf,
  floatOf,
  integerOf,
  isBytes,
  isNumeric,
  isPlainObject,
  show,
  tagOf,
  utf8Of,
  Walk,
  writeFloat,
  writeZigzag,
} from '../values/index.ts'
import { decimalBytes } from './decimal.ts'
import { defaultOf, fitsAsDefault } from './defaults.ts'
import { isInAvroEncoding, namedChoice, namedJsonChoice } from './json-encoding.ts'
import {
  type AvroType,
  type Field,
  nameOf,
  type RecordType,
  shapeOf,
  shapeOfValue,
  type UnionType,
} from './types.ts'

const unitsPerMs = new Map([
  ['timestamp-millis', 1n],
  ['timestamp-micros', 1000n],
  ['timestamp-nanos', 1_000_000n],
])

/**
 * How a value is spelled. `json-encoding.ts` explains the two kinds of JSON. In the default of a field, bytes are Latin-1, and
 * unions are not wrapped.
 */
type Form = 'program' | 'json' | 'avro-json' | 'default'

export function encodeAvro(type: AvroType, value: unknown, isJson: boolean): Uint8Array {
  const encoder = new Encoder(new Walk())
  encoder.write(type, value, !isJson ? 'program' : isInAvroEncoding(type, value) ? 'avro-json' : 'json')
  return encoder.out.view()
}

/** The encoded default of a field. Error: `invalid-argument`. */
export function defaultBytes(walk: Walk, field: Field): Uint8Array {
  const encoder = new Encoder(walk)
  encoder.write(field.type, defaultOf(field), 'default')
  return encoder.out.view()
}

class Encoder {
  readonly out = new ByteWriter(64)
  readonly #walk: Walk

  constructor(walk: Walk) {
    this.#walk = walk
  }

  write(type: AvroType, value: unknown, form: Form): void {
    const walk: Walk = this.#walk
    switch (type.kind) {
      case 'null':
        if (value !== null && value !== undefined) walk.expected('null', value)
        break
      case 'boolean':
        this.out.u8(typeof value === 'boolean' ? Number(value) : walk.expected('a boolean', value))
        break
      case 'int':
        writeZigzag(this.out, integerOf(walk, value, 32, true))
        break
      case 'long':
        writeZigzag(this.out, integerOf(walk, timestampOf(type, value), 64, true))
        break
      case 'float':
      case 'double': {
        const bits = type.kind === 'float' ? 32 : 64
        writeFloat(this.out, floatOf(walk, value, bits, form !== 'program'), bits)
        break
      }
      case 'string':
        this.#sized(utf8Of(walk, value))
        break
      case 'bytes':
        this.#sized(this.#bytes(type, value, form))
        break
      case 'fixed': {
        const bytes = this.#bytes(type, value, form, type.size)
        if (bytes.length !== type.size) walk.fail(`expected ${type.size} bytes, not ${bytes.length}`)
        walk.spend(bytes.length / 128)
        this.out.raw(bytes)
        break
      }
      case 'enum':
        writeZigzag(
          this.out,
          type.indexes.get(value as string) ?? walk.expected(`a symbol of ${type.name}`, value),
        )
        break
      case 'array':
        this.#block(
          type.items,
          Array.isArray(value) ? [...value.entries()] : walk.expected('an array', value),
          form,
        )
        break
      case 'map':
        this.#block(type.items, Object.entries(this.#object(value)), form)
        break
      case 'record':
        this.#record(type, this.#object(value), form)
        break
      case 'union':
        this.#union(type, value, form)
    }
  }

  #sized(bytes: Uint8Array): void {
    this.#walk.spend(bytes.length / 128)
    writeZigzag(this.out, bytes.length)
    this.out.raw(bytes)
  }

  #bytes({ decimal }: AvroType, value: unknown, form: Form, size?: number): Uint8Array {
    if (
      form === 'avro-json' &&
      decimal !== undefined &&
      /^[+-]?\d+(\.\d+)?$/.test(typeof value === 'string' ? value : '')
    )
      this.#walk.fail(
        `beside named branches, ${show(value)} may be digits or bytes; write the decimal as a number`,
      )
    if (form === 'default' || (form === 'avro-json' && !isNumeric(value))) {
      const isLatin1 = typeof value === 'string' && !/[\u0100-\uffff]/.test(value)
      return isLatin1 ? bytesFromLatin1(value) : this.#walk.expected('a string of bytes', value)
    }
    if (decimal !== undefined && !isBytes(value)) return decimalBytes(this.#walk, value, decimal, size)
    return bytesOf(this.#walk, value, form === 'json')
  }

  #object(value: unknown): Record<string, unknown> {
    return isPlainObject(value) ? value : this.#walk.expected('an object', value)
  }

  #block(items: AvroType, entries: readonly (readonly [string | number, unknown])[], form: Form): void {
    if (entries.length > 0) writeZigzag(this.out, entries.length)
    for (const [key, item] of entries) {
      this.#walk.enter(key)
      if (typeof key === 'string') this.#sized(utf8Of(this.#walk, key))
      this.write(items, item, form)
      this.#walk.leave()
    }
    this.out.u8(0)
  }

  #record(type: RecordType, value: Record<string, unknown>, form: Form): void {
    for (const name of form === 'default' ? [] : Object.keys(value))
      if (!type.fields.has(name) && value[name] !== undefined)
        this.#walk.fail(`${type.name} has no field ${show(name)}`)
    for (const field of type.fields.values()) {
      this.#walk.enter(field.name)
      const given = fieldOf(value, field.name)
      if (given === undefined && field.default !== undefined)
        this.write(field.type, defaultOf(field), 'default')
      else this.write(field.type, given, form)
      this.#walk.leave()
    }
  }

  #union(union: UnionType, value: unknown, form: Form): void {
    let named = form === 'json' || form === 'avro-json' ? namedJsonChoice(union, value) : undefined
    if (form !== 'default' && union.shapes === undefined) named = namedChoice(union, value)
    let index: number | undefined
    if (named !== undefined) index = named.index
    else if (value === null || value === undefined) index = union.indexes.get('null')
    else if (form === 'default') {
      index = union.branches.findIndex((branch) => fitsAsDefault(this.#walk, branch, value))
      // An invalid default may still have a meaning, such as a record that leaves out a field that can be null.
      if (index < 0) index = union.branches.findIndex((branch) => shapeOf(branch) === shapeOfValue(value))
    } else if (union.shapes !== undefined) {
      // A decimal may be given as a number, and NaN in JSON as a string.
      const shape = shapeOfValue(value)
      const other = shape === 'number' ? 'string' : shape === 'string' ? 'number' : shape
      index = union.shapes.get(shape) ?? union.shapes.get(other)
    }
    const branch = union.branches[index ?? -1]
    if (index === undefined || branch === undefined) {
      const isWrapped = union.shapes === undefined && form !== 'default'
      const names = union.branches.slice(0, 10).map(nameOf)
      const forms = names.map((name) => (isWrapped && name !== 'null' ? `{ "${name}": ... }` : name))
      this.#walk.expected(forms.join(' or ') || 'no value', value)
    }
    writeZigzag(this.out, index)
    this.write(branch, named === undefined ? value : named.inner, form)
  }
}

/** Converts a Date to the unit of a timestamp type. Returns any other value as it is. */
function timestampOf(type: AvroType, value: unknown): unknown {
  if (typeof value !== 'object' || tagOf(value) !== 'Date') return value
  const units = unitsPerMs.get(type.attributes.logicalType as string)
  const timeMs = Number(value)
  return units === undefined || Number.isNaN(timeMs) ? value : BigInt(timeMs) * units
}
