import {
  type Arguments,
  aborted,
  costs,
  joinStrings,
  type Machine,
  makeLibrary,
  type Result,
  Table,
  type Value,
} from '../lua/index.ts'

/** Deeper tables become nil, as in Redis. */
const levelMax = 16
const unpackLevelMax = 200

/** The library `cmsgpack`. Source: the specification of MessagePack. */
export function makeMessagePackLibrary(machine: Machine): Table {
  /**
   * Unpacks up to `limit` values from offset `first`, and returns the next offset before them.
   * If both are 0, it returns all values and no offset.
   */
  const limited = (args: Arguments, limit: number, first: number): Result => {
    const text = args.string(1)
    if (first < 0 || limit < 0)
      throw machine.error(`Invalid request to unpack with offset of ${first} and limit of ${text.length}.`)
    const count = limit === 0 && first === 0 ? Number.POSITIVE_INFINITY : limit
    const reader = new Reader(machine, text, first)
    const values: Value[] = []
    while (!reader.isAtEnd && values.length < count) values.push(reader.read(0))
    return count === Number.POSITIVE_INFINITY ? values : [reader.isAtEnd ? -1 : reader.position, ...values]
  }
  return makeLibrary(machine, {
    _NAME: 'cmsgpack',
    _VERSION: 'lua-cmsgpack 0.4.0',
    pack: (args) => {
      if (args.values.length === 0) throw args.wrong(0, 'MessagePack pack needs input.')
      const texts = args.values.map((value) => pack(machine, value, 0))
      return joinStrings(machine, texts, '')
    },
    unpack: (args) => limited(args, 0, 0),
    unpack_one: (args) => limited(args, 1, args.integer(2, 0)),
    unpack_limit: (args) => limited(args, args.integer(2), args.integer(3, 0)),
  })
}

const view = new DataView(new ArrayBuffer(9))

/** Returns the byte `first`, followed by the number in `size` bytes, big-endian. */
function withNumber(first: number, size: 1 | 2 | 4 | 8, number: number | bigint): string {
  view.setUint8(0, first)
  view.setBigInt64(1, BigInt(number) << BigInt(64 - 8 * size))
  return bytesOfView(1 + size)
}

function bytesOfView(size: number): string {
  return String.fromCharCode(...new Uint8Array(view.buffer, 0, size))
}

function pack(machine: Machine, value: Value, level: number): string {
  machine.meter.spend(2 * costs.conversion)
  if (typeof value === 'string') {
    return head(value.length, 0xa0, 32, [0xd9, 0xda, 0xdb]) + value
  }
  if (typeof value === 'number') return packNumber(value)
  if (typeof value === 'boolean') return value ? '\xc3' : '\xc2'
  if (!(value instanceof Table) || level >= levelMax) return '\xc0'
  const { list, map } = value
  machine.meter.spend(list.length)
  if ((map?.size ?? 0) === 0 && list.length > 0 && !list.includes(undefined)) {
    const items = list.map((item) => pack(machine, item, level + 1))
    return head(list.length, 0x90, 16, [undefined, 0xdc, 0xdd]) + joinStrings(machine, items, '')
  }
  const texts: string[] = []
  const next = value.entries(machine.meter)
  for (let [key, item] = next(); key !== undefined; [key, item] = next()) {
    texts.push(pack(machine, key, level + 1), pack(machine, item, level + 1))
  }
  // An empty table is a list.
  if (texts.length === 0) return '\x90'
  return head(texts.length / 2, 0x80, 16, [undefined, 0xde, 0xdf]) + joinStrings(machine, texts, '')
}

/** The type and size of a string, list or map: small sizes are part of the type. */
function head(
  size: number,
  small: number,
  smallEnd: number,
  [one, two, four]: readonly [number | undefined, number, number],
): string {
  if (size < smallEnd) return String.fromCharCode(small | size)
  if (one !== undefined && size <= 0xff) return withNumber(one, 1, size)
  return size <= 0xffff ? withNumber(two, 2, size) : withNumber(four, 4, size)
}

function packNumber(number: number): string {
  if (!Number.isInteger(number) || number >= 2 ** 63 || number < -(2 ** 63)) {
    const isShort = Math.fround(number) === number
    view.setUint8(0, isShort ? 0xca : 0xcb)
    if (isShort) view.setFloat32(1, number)
    else view.setFloat64(1, number)
    return bytesOfView(isShort ? 5 : 9)
  }
  if (number >= 0) {
    if (number <= 0x7f) return String.fromCharCode(number)
    if (number <= 0xff) return withNumber(0xcc, 1, number)
    if (number <= 0xffff) return withNumber(0xcd, 2, number)
    return number <= 0xffff_ffff ? withNumber(0xce, 4, number) : withNumber(0xcf, 8, number)
  }
  if (number >= -32) return String.fromCharCode(0x100 + number)
  if (number >= -0x80) return withNumber(0xd0, 1, number)
  if (number >= -0x8000) return withNumber(0xd1, 2, number)
  return number >= -0x8000_0000 ? withNumber(0xd2, 4, number) : withNumber(0xd3, 8, number)
}

class Reader {
  readonly #machine: Machine
  readonly #text: string
  position: number

  constructor(machine: Machine, text: string, first: number) {
    this.#machine = machine
    this.#text = text
    this.position = first
    if (first > text.length)
      throw machine.error(`Start offset ${first} greater than input length ${text.length}.`)
  }

  get isAtEnd(): boolean {
    return this.position >= this.#text.length
  }

  read(level: number): Value {
    this.#machine.meter.spend(costs.conversion)
    if (level > unpackLevelMax) throw aborted('its MessagePack is nested too deeply')
    const type = this.#unsigned(1)
    if (type < 0x80) return type
    if (type >= 0xe0) return type - 0x100
    if (type < 0x90) return this.#map(type & 0xf, level)
    if (type < 0xa0) return this.#list(type & 0xf, level)
    if (type < 0xc0) return this.#take(type & 0x1f)
    const size = 1 << (type & 3)
    if (type === 0xc0) return undefined
    if (type === 0xc2 || type === 0xc3) return type === 0xc3
    if (type >= 0xc4 && type <= 0xc6) return this.#take(this.#unsigned(2 ** (type - 0xc4)))
    if (type === 0xca || type === 0xcb) return this.#float(type === 0xca)
    if (type >= 0xcc && type <= 0xcf) return this.#unsigned(size)
    if (type >= 0xd0 && type <= 0xd3) return this.#signed(size)
    if (type >= 0xd9 && type <= 0xdb) return this.#take(this.#unsigned(2 ** (type - 0xd9)))
    if (type === 0xdc || type === 0xdd) return this.#list(this.#unsigned(type === 0xdc ? 2 : 4), level)
    if (type === 0xde || type === 0xdf) return this.#map(this.#unsigned(type === 0xde ? 2 : 4), level)
    throw this.#machine.error('Bad data format in input.')
  }

  /** Advances by `size` bytes, and returns the position of the first of them. */
  #skip(size: number): number {
    const first = this.position
    if (first + size > this.#text.length) throw this.#machine.error('Missing bytes in input.')
    this.position += size
    return first
  }

  #take(size: number): string {
    return this.#text.slice(this.#skip(size), this.position)
  }

  #unsigned(size: number): number {
    let number = 0
    for (let at = this.#skip(size); at < this.position; at++)
      number = number * 256 + this.#text.charCodeAt(at)
    return number
  }

  #signed(size: number): number {
    let number = 0n
    for (const character of this.#take(size)) number = (number << 8n) | BigInt(character.charCodeAt(0))
    return Number(BigInt.asIntN(8 * size, number))
  }

  #float(isShort: boolean): number {
    const text = this.#take(isShort ? 4 : 8)
    for (let at = 0; at < text.length; at++) view.setUint8(at, text.charCodeAt(at))
    return isShort ? view.getFloat32(0) : view.getFloat64(0)
  }

  #list(size: number, level: number): Table {
    const items: Value[] = []
    for (let at = 0; at < size; at++) items.push(this.read(level + 1))
    return new Table(items)
  }

  #map(size: number, level: number): Table {
    const table = new Table()
    for (let at = 0; at < size; at++) {
      const key = this.read(level + 1)
      this.#machine.setRaw(table, key, this.read(level + 1))
    }
    return table
  }
}
