import {
  type Arguments,
  aborted,
  costs,
  formatGeneral,
  formatNumber,
  joinStrings,
  type Machine,
  makeLibrary,
  replaceEach,
  Table,
  typeName,
  Userdata,
  type Value,
} from '../lua/index.ts'
import { decodeJson } from './json-decoder.ts'

/** The deepest nesting, whatever a script sets. The stack has no room for more. */
const levelMax = 1_000
const integerMax = 2 ** 31 - 1
const missing = new Userdata('userdata')
const arrayMark = '__is_cjson_array'
const escapes: Readonly<Record<string, string>> = {
  '"': '\\"',
  '\\': '\\\\',
  '/': '\\/',
  '\b': '\\b',
  '\f': '\\f',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
}
const special = /["\\/]|[^ -~\x80-\xff]/g

export interface JsonSettings {
  /** If true, a sparse array is encoded as an object instead of causing an error. */
  convertsSparse: boolean
  /** An array is sparse if its length exceeds both `safeSize` and this multiple of its value count. */
  sparseRatio: number
  safeSize: number
  /** The significant digits with which numbers are encoded. */
  precision: number
  encodeDepthMax: number
  decodeDepthMax: number
  /** A setting of cjson that scripts can read and write. It has no effect here. */
  keepsBuffer: boolean
  /** Whether NaN and the infinities are encoded, or with 'null' become `null`. If false, they cause an error. */
  encodesInvalidNumbers: boolean | 'null'
  decodesInvalidNumbers: boolean
  /** Decoded arrays get a metatable, so that an empty one is encoded as an array again. */
  marksArrays: boolean
}

type SettingOf<Type> = {
  [Name in keyof JsonSettings]: JsonSettings[Name] extends Type ? Name : never
}[keyof JsonSettings]

export function defaultJsonSettings(): JsonSettings {
  return {
    convertsSparse: false,
    sparseRatio: 2,
    safeSize: 10,
    precision: 14,
    encodeDepthMax: levelMax,
    decodeDepthMax: levelMax,
    keepsBuffer: true,
    encodesInvalidNumbers: false,
    decodesInvalidNumbers: true,
    marksArrays: false,
  }
}

/** The library `cjson`. */
export function makeJsonLibrary(machine: Machine, settings: () => JsonSettings): Table {
  const arrayMetatable = new Table()
  arrayMetatable.set(arrayMark, true)
  arrayMetatable.isReadonly = true
  /** `integer` and `flag` change a setting if the script passes a value, and return the setting. */
  const integer = (
    args: Arguments,
    at: number,
    name: SettingOf<number>,
    [min, max]: readonly [number, number],
  ): number => {
    const value = args.integer(at, settings()[name])
    if (value < min || value > max) throw args.wrong(1, `expected integer between ${min} and ${max}`)
    settings()[name] = value
    return value
  }
  const flag = (args: Arguments, name: SettingOf<boolean>): boolean => {
    if (args.has(1)) settings()[name] = isOn(args)
    return settings()[name]
  }
  return makeLibrary(machine, {
    _NAME: 'cjson',
    _VERSION: '2.1.0',
    null: missing,
    new: () => {
      machine.meter.spend(costs.error)
      const own = defaultJsonSettings()
      return makeJsonLibrary(machine, () => own)
    },
    encode: (args) => {
      if (args.values.length !== 1) throw args.wrong(1, 'expected 1 argument')
      const text = new Encoder(machine, settings()).encode(args.value(1), 0)
      machine.checkSize(text.length, 0)
      return text
    },
    decode: (args) => {
      if (args.values.length !== 1) throw args.wrong(1, 'expected 1 argument')
      const { decodeDepthMax, decodesInvalidNumbers: takesInvalidNumbers, marksArrays } = settings()
      return decodeJson(machine, args.string(1), {
        depthMax: decodeDepthMax,
        levelMax,
        takesInvalidNumbers,
        missing,
        arrayMetatable: marksArrays ? arrayMetatable : undefined,
      })
    },
    encode_sparse_array: (args) => [
      flag(args, 'convertsSparse'),
      integer(args, 2, 'sparseRatio', [0, integerMax]),
      integer(args, 3, 'safeSize', [0, integerMax]),
    ],
    encode_number_precision: (args) => integer(args, 1, 'precision', [1, 14]),
    encode_max_depth: (args) => integer(args, 1, 'encodeDepthMax', [1, integerMax]),
    decode_max_depth: (args) => integer(args, 1, 'decodeDepthMax', [1, integerMax]),
    encode_keep_buffer: (args) => flag(args, 'keepsBuffer'),
    decode_invalid_numbers: (args) => flag(args, 'decodesInvalidNumbers'),
    decode_array_with_array_mt: (args) => flag(args, 'marksArrays'),
    encode_invalid_numbers: (args) => {
      if (args.has(1)) settings().encodesInvalidNumbers = args.value(1) === 'null' ? 'null' : isOn(args)
      return settings().encodesInvalidNumbers
    },
  })
}

function isOn(args: Arguments): boolean {
  const value = args.value(1)
  if (typeof value === 'boolean') return value
  if (value !== 'on' && value !== 'off') throw args.wrong(1, `invalid option '${args.string(1)}'`)
  return value === 'on'
}

class Encoder {
  readonly #machine: Machine
  readonly #settings: JsonSettings

  constructor(machine: Machine, settings: JsonSettings) {
    this.#machine = machine
    this.#settings = settings
  }

  encode(value: Value, level: number): string {
    this.#machine.meter.spend(costs.conversion)
    if (typeof value === 'string') return this.#quote(value)
    if (typeof value === 'number') return this.#number(value)
    if (typeof value === 'boolean') return `${value}`
    if (value === undefined || value === missing) return 'null'
    if (!(value instanceof Table))
      throw this.#machine.error(`Cannot serialise ${typeName(value)}: type not supported`)
    if (level >= this.#settings.encodeDepthMax)
      throw this.#machine.error(`Cannot serialise, excessive nesting (${level + 1})`)
    if (level >= levelMax) throw aborted('its JSON is nested too deeply')
    const isMarked =
      value.metatable !== undefined && this.#machine.is(this.#machine.index(value.metatable, arrayMark, ''))
    const size = isMarked ? value.list.length : this.#listSize(value)
    if (isMarked || size > 0) {
      const items: string[] = []
      for (let at = 1; at <= size; at++) items.push(this.encode(value.get(at), level + 1))
      return `[${joinStrings(this.#machine, items, ',')}]`
    }
    const fields: string[] = []
    const next = value.entries(this.#machine.meter)
    for (let [key, item] = next(); key !== undefined; [key, item] = next()) {
      if (typeof key !== 'string' && typeof key !== 'number')
        throw this.#machine.error(`Cannot serialise ${typeName(key)}: table key must be a number or string`)
      const name = typeof key === 'string' ? this.#quote(key) : `"${this.#number(key)}"`
      fields.push(`${name}:${this.encode(item, level + 1)}`)
    }
    return `{${joinStrings(this.#machine, fields, ',')}}`
  }

  /** Returns the largest key if all keys are positive integers, or 0 if the table is to be encoded as an object. */
  #listSize({ list, map }: Table): number {
    let size = list.length
    let count = 0
    this.#machine.meter.spend(list.length + costs.item * (map?.size ?? 0))
    for (const item of list) if (item !== undefined) count++
    for (const key of map?.keys() ?? []) {
      if (typeof key !== 'number' || key < 1 || key % 1 !== 0) return 0
      size = Math.max(size, key)
      count++
    }
    const { convertsSparse, sparseRatio, safeSize } = this.#settings
    if (sparseRatio <= 0 || size <= count * sparseRatio || size <= safeSize) return size
    if (!convertsSparse) throw this.#machine.error('Cannot serialise table: excessively sparse array')
    return 0
  }

  #number(number: number): string {
    const { precision, encodesInvalidNumbers } = this.#settings
    if (!Number.isFinite(number) && encodesInvalidNumbers !== true) {
      if (encodesInvalidNumbers === 'null') return 'null'
      throw this.#machine.error('Cannot serialise number: must not be NaN or Inf')
    }
    if (Number.isNaN(number)) return 'nan'
    if (precision === 14 && Number.isInteger(number)) return formatNumber(number)
    this.#machine.meter.spend(6 * costs.conversion)
    return formatGeneral(number, precision, false)
  }

  #quote(text: string): string {
    const quoted = replaceEach(
      this.#machine,
      text,
      special,
      ([found]) => escapes[found] ?? `\\u${found.charCodeAt(0).toString(16).padStart(4, '0')}`,
    )
    return `"${quoted}"`
  }
}
