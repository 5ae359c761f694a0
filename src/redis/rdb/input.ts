import {
  bytesFromLatin1,
  concatBytes,
  emptyBytes,
  latin1FromBytes,
  type Steps,
} from '../../base/util/index.ts'
import { Crc64 } from './crc64.ts'
import { damaged, unsupported } from './format.ts'
import { decompress } from './lzf.ts'

/** The longest string of V8, about Redis' own limit. */
const stringSizeDefault = 2 ** 29 - 24
const [length32, length64, firstEncoding, lzf] = [0x80, 0x81, 0xc0, 0xc3]

/**
 * Bytes that arrive in chunks, and the numbers and strings in them. A step that finds too few bytes sets `isStarved` and yields.
 *
 *     length = 00xxxxxx | 01xxxxxx u8 | 0x80 u32 | 0x81 u64, big-endian
 *     string = length bytes | 0xc0 i8 | 0xc1 i16 | 0xc2 i32 | 0xc3 length length LZF
 */
export class Input {
  /** True while the reader waits for bytes. Call `push` or `end` before the next step. */
  isStarved = false
  readonly #stringSizeMax: number
  readonly #crc = new Crc64()
  #bytes: Uint8Array
  #at = 0
  /** The number of bytes that came before `#bytes`. `#crc` covers exactly those. */
  #passedBytes = 0
  #queue: Uint8Array[] = []
  #queuedBytes = 0
  #isEnded = false

  constructor(bytes: Uint8Array = emptyBytes, stringSizeMax: number = stringSizeDefault) {
    this.#bytes = bytes
    this.#stringSizeMax = stringSizeMax
  }

  /** The number of bytes that were read. */
  get position(): number {
    return this.#passedBytes + this.#at
  }

  /** Adds a chunk, which must not change afterwards. */
  push(bytes: Uint8Array): void {
    this.#queue.push(bytes)
    this.#queuedBytes += bytes.length
    this.isStarved = false
  }

  end(): void {
    this.#isEnded = true
    this.isStarved = false
  }

  /** The checksum of the bytes that were read. */
  checksum(): string {
    this.#pass()
    return this.#crc.text
  }

  /** Whether `count` more bytes follow. */
  *has(count: number): Steps<boolean> {
    while (this.#bytes.length - this.#at + this.#queuedBytes < count) {
      if (this.#isEnded) return false
      this.isStarved = true
      yield
    }
    return true
  }

  *byte(): Steps<number> {
    if (this.#at === this.#bytes.length) yield* this.#fill(1)
    return this.#bytes[this.#at++] as number
  }

  /** A view of the next bytes. */
  *raw(count: number): Steps<Uint8Array> {
    if (this.#at + count > this.#bytes.length) yield* this.#fill(count)
    this.#at += count
    return this.#bytes.subarray(this.#at - count, this.#at)
  }

  *view(count: number): Steps<DataView> {
    return viewOf(yield* this.raw(count))
  }

  /** Unix milliseconds in eight bytes. */
  *time(): Steps<number> {
    return Number((yield* this.view(8)).getBigInt64(0, true))
  }

  /** Reads a length. A value beyond 2^53 is rounded. */
  *length(): Steps<number> {
    const first = yield* this.byte()
    return first < 0x40 ? first : Number(yield* this.#lengthAfter(first))
  }

  *bigLength(): Steps<bigint> {
    return BigInt(yield* this.#lengthAfter(yield* this.byte()))
  }

  *string(): Steps<string> {
    return latin1FromBytes(yield* this.blob())
  }

  /** The bytes of a string. */
  *blob(): Steps<Uint8Array> {
    const first = yield* this.byte()
    if (first < 0x40) return yield* this.raw(this.#allowed(first))
    if (first < firstEncoding) return yield* this.raw(this.#allowed(Number(yield* this.#lengthAfter(first))))
    if (first < lzf) {
      const size = 1 << (first - firstEncoding)
      return bytesFromLatin1(integerAt(yield* this.raw(size), 0, size))
    }
    if (first > lzf) throw damaged('a string has an unknown encoding')
    const packedSize = this.#allowed(yield* this.length())
    const size = this.#allowed(yield* this.length())
    return yield* decompress(yield* this.raw(packedSize), size)
  }

  *#lengthAfter(first: number): Steps<number | bigint> {
    if (first < 0x40) return first
    if (first < length32) return ((first & 0x3f) << 8) | (yield* this.byte())
    if (first === length32) return (yield* this.view(4)).getUint32(0)
    if (first === length64) return (yield* this.view(8)).getBigUint64(0)
    throw damaged('a length has an unknown encoding')
  }

  #allowed(size: number): number {
    if (size <= this.#stringSizeMax) return size
    throw unsupported(`a string has ${size} bytes, and the limit is ${this.#stringSizeMax}`)
  }

  *#fill(count: number): Steps<void> {
    if (!(yield* this.has(count))) throw damaged('it ends too early')
    this.#pass()
    this.#bytes = concatBytes([this.#bytes, ...this.#queue])
    this.#queue = []
    this.#queuedBytes = 0
  }

  #pass(): void {
    this.#crc.add(this.#bytes.subarray(0, this.#at))
    this.#bytes = this.#bytes.subarray(this.#at)
    this.#passedBytes += this.#at
    this.#at = 0
  }
}

export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
}

/** The digits of a signed little-endian integer of 1, 2, 3, 4 or 8 bytes. */
export function integerAt(bytes: Uint8Array, at: number, size: number): string {
  if (size === 8) return `${viewOf(bytes).getBigInt64(at, true)}`
  let number = 0
  for (let i = 0; i < size; i++) number |= (bytes[at + i] as number) << (8 * i)
  const unused = 32 - 8 * size
  return `${(number << unused) >> unused}`
}
