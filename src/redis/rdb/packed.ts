/** The items of one of the compact encodings in which Redis keeps several items in one string. Integers are given as digits. */
import { latin1FromRange } from '../../base/util/index.ts'
import { damaged } from './format.ts'
import { integerAt, viewOf } from './input.ts'

export type Items = Generator<string, void, void>

const endMark = 0xff
/** The count in the header of a listpack or ziplist that has too many items for 16 bits. */
const countUnknown = 0xffff
/** The sizes of integers, by their first byte. */
const listpackIntegers: Readonly<Record<number, number>> = { 241: 2, 242: 3, 243: 4, 244: 8 }
const ziplistIntegers: Readonly<Record<number, number>> = { 192: 2, 208: 4, 224: 8, 240: 3, 254: 1 }

/** Reads within the bytes of one encoding. */
class Cursor {
  at = 0
  readonly #bytes: Uint8Array
  readonly #name: string

  constructor(bytes: Uint8Array, name: string) {
    this.#bytes = bytes
    this.#name = name
  }

  expect(isRight: boolean): void {
    if (!isRight) throw damaged(`${this.#name} is malformed`)
  }

  /** Returns the position of the skipped bytes. */
  skip(count: number): number {
    this.expect(this.at + count <= this.#bytes.length)
    this.at += count
    return this.at - count
  }

  u8(): number {
    return this.#bytes[this.skip(1)] as number
  }

  u16(): number {
    return this.u8() | (this.u8() << 8)
  }

  u32(isLittleEndian = true): number {
    return viewOf(this.#bytes).getUint32(this.skip(4), isLittleEndian)
  }

  string(size: number): string {
    return latin1FromRange(this.#bytes, this.skip(size), this.at)
  }

  integer(size: number | undefined): string {
    this.expect(size !== undefined)
    return integerAt(this.#bytes, this.skip(size ?? 0), size ?? 0)
  }

  expectEnd(): void {
    this.expect(this.at === this.#bytes.length)
  }
}

/** listpack = u32 size, u16 count, (item, its size backwards)*, 0xff */
export function* listpackItems(bytes: Uint8Array): Items {
  const cursor = new Cursor(bytes, 'a listpack')
  cursor.expect(cursor.u32() === bytes.length)
  const expected = cursor.u16()
  let count = 0
  for (let first = cursor.u8(); first !== endMark; first = cursor.u8()) {
    const start = cursor.at - 1
    const item = listpackItem(cursor, first)
    const size = cursor.at - start
    // The backward size is skipped.
    // For sizes such as 2^14 - 1, Redis 7.0 writes it with a leading zero byte, and later versions write one byte less.
    cursor.skip(backwardSizeBytes(bytes[cursor.at] === 0 ? size : size - Number(size > 128)))
    count++
    yield item
  }
  cursor.expect(count === expected || expected === countUnknown)
  cursor.expectEnd()
}

function listpackItem(cursor: Cursor, first: number): string {
  if (first < 0x80) return `${first}`
  if (first < 0xc0) return cursor.string(first & 0x3f)
  if (first < 0xe0) return `${((((first & 0x1f) << 8) | cursor.u8()) << 19) >> 19}`
  if (first < 0xf0) return cursor.string(((first & 0x0f) << 8) | cursor.u8())
  return first === 0xf0 ? cursor.string(cursor.u32()) : cursor.integer(listpackIntegers[first])
}

/**
 * Returns how many bytes the backward size of a listpack item takes.
 * Each holds seven bits, but Redis 7.0 adds a byte one number earlier than it must.
 */
export function backwardSizeBytes(size: number): number {
  return size < 128 ? 1 : size < 2 ** 14 - 1 ? 2 : size < 2 ** 21 - 1 ? 3 : size < 2 ** 28 - 1 ? 4 : 5
}

/** ziplist = u32 size, u32 position of the last item, u16 count, (size of the previous item, item)*, 0xff */
export function* ziplistItems(bytes: Uint8Array): Items {
  const cursor = new Cursor(bytes, 'a ziplist')
  cursor.expect(cursor.u32() === bytes.length)
  cursor.skip(4)
  const expected = cursor.u16()
  let [count, previousSize] = [0, 0]
  for (let first = cursor.u8(); first !== endMark; first = cursor.u8()) {
    const start = cursor.at - 1
    cursor.expect((first === 254 ? cursor.u32() : first) === previousSize)
    const item = ziplistItem(cursor, cursor.u8())
    previousSize = cursor.at - start
    count++
    yield item
  }
  cursor.expect(count === expected || expected === countUnknown)
  cursor.expectEnd()
}

function ziplistItem(cursor: Cursor, first: number): string {
  if (first < 0x40) return cursor.string(first)
  if (first < 0x80) return cursor.string(((first & 0x3f) << 8) | cursor.u8())
  if (first < 0xc0) return cursor.string(cursor.u32(false))
  return first > 0xf0 && first < 0xfe ? `${first - 0xf1}` : cursor.integer(ziplistIntegers[first])
}

/** intset = u32 size of an integer, u32 count, integer* */
export function* intsetItems(bytes: Uint8Array): Items {
  const cursor = new Cursor(bytes, 'an intset')
  const [size, count] = [cursor.u32(), cursor.u32()]
  cursor.expect([2, 4, 8].includes(size) && cursor.at + size * count === bytes.length)
  for (let i = 0; i < count; i++) yield cursor.integer(size)
}

/** zipmap = u8 count, (size, field, size, u8 unused, value, unused bytes)*, 0xff */
export function* zipmapItems(bytes: Uint8Array): Items {
  const cursor = new Cursor(bytes, 'a zipmap')
  const sizeAfter = (first: number): number => (first < 254 ? first : cursor.u32())
  cursor.skip(1)
  for (let first = cursor.u8(); first !== endMark; first = cursor.u8()) {
    yield cursor.string(sizeAfter(first))
    const [size, unused] = [sizeAfter(cursor.u8()), cursor.u8()]
    yield cursor.string(size)
    cursor.skip(unused)
  }
  cursor.expectEnd()
}

/** The next item, which must be there. */
export function nextOf(items: Items): string {
  const { done, value } = items.next()
  if (done === true) throw damaged('a compact encoding lacks an item')
  return value
}

export function nextInteger(items: Items): bigint {
  const digits = nextOf(items)
  if (!/^-?[0-9]{1,19}$/.test(digits)) throw damaged('a compact encoding lacks an integer')
  return BigInt(digits)
}
