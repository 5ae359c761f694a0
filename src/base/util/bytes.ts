/** Byte arrays: comparison, conversion to strings, the integers of our binary formats, and slab allocation for short messages. */
import { assert } from './assert.ts'
import { QuorateError } from './errors.ts'

export const emptyBytes: Uint8Array = new Uint8Array(0)

/**
 * Orders by unsigned bytes; a prefix comes before longer values. Returns a negative number, zero or a positive number.
 */
export function compareBytes(left: Uint8Array, right: Uint8Array): number {
  const length = Math.min(left.length, right.length)
  for (let i = 0; i < length; i++) {
    const difference = (left[i] as number) - (right[i] as number)
    if (difference !== 0) return difference
  }
  return left.length - right.length
}

/** Zeros are skipped by native comparison, which takes a fraction of the time of a loop. */
const zeros: Uint8Array = new Uint8Array(16 * 1024)

/** Length without trailing zeros; 0 when all bytes are zero. */
export function contentEnd(bytes: Uint8Array): number {
  let end = bytes.length
  while (end > 0) {
    const first = Math.max(0, end - zeros.length)
    if (Buffer.compare(bytes.subarray(first, end), zeros.subarray(0, end - first)) !== 0) break
    end = first
  }
  while (end > 0 && bytes[end - 1] === 0) end--
  return end
}

export function equalBytes(left: Uint8Array, right: Uint8Array): boolean {
  return left.length === right.length && compareBytes(left, right) === 0
}

/** A copy. `slice()` would not do: on a Buffer it returns a view. */
export function copyBytes(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes)
}

/** Returns the smallest key that is greater than `key`. */
export function keyAfter(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1)
  next.set(key)
  return next
}

export function concatBytes(parts: readonly Uint8Array[]): Uint8Array {
  let size = 0
  for (const part of parts) size += part.length
  const whole = allocateMemory(size)
  let position = 0
  for (const part of parts) {
    whole.set(part, position)
    position += part.length
  }
  return whole
}

const encoder = new TextEncoder()
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

export function utf8Encode(text: string): Uint8Array {
  return encoder.encode(text)
}

/** Returns undefined when the bytes are not valid UTF-8. */
export function utf8Decode(bytes: Uint8Array): string | undefined {
  try {
    return decoder.decode(bytes)
  } catch {
    return undefined
  }
}

/** Up to these lengths, a loop makes or writes a string faster than a call of a native function. */
const [shortTextSizeMax, shortWriteSizeMax] = [24, 12]
/** A reusable array of character codes for each length. A concatenated string would need more memory and a later copy. */
const shortTextCodes = Array.from({ length: shortTextSizeMax + 1 }, (_, size) =>
  new Array<number>(size).fill(0),
)

/** The methods behind `toString` and `write` of a Buffer. They take any Uint8Array, which saves making a Buffer for each call. */
export interface Latin1Methods {
  latin1Slice(this: Uint8Array, first: number, end: number): string
  latin1Write(this: Uint8Array, text: string, first: number, size: number): void
}

const { latin1Slice, latin1Write }: Latin1Methods = Buffer.prototype

/** One character for each byte (U+0000 to U+00FF). As Map keys, such strings sort like the bytes. */
export function latin1FromBytes(bytes: Uint8Array): string {
  return latin1FromRange(bytes, 0, bytes.length)
}

/** Like `latin1FromBytes`, for the bytes in [first, end). Creating a view would take longer than converting a short string. */
export function latin1FromRange(bytes: Uint8Array, first: number, end: number): string {
  if (end - first > shortTextSizeMax) {
    assert(end <= bytes.length, 'a text ends within its bytes')
    return latin1Slice.call(bytes, first, end)
  }
  const codes = shortTextCodes[end - first] as number[]
  for (let i = 0; i < codes.length; i++) codes[i] = bytes[first + i] as number
  return String.fromCharCode(...codes)
}

/** Up to this size, a loop is faster than Uint8Array.set. */
const copyByLoopBytesMax = 24

/** Copies `source` to offset `first`. The caller ensures the space. */
export function putBytes(bytes: Uint8Array, first: number, source: Uint8Array): void {
  const size = source.length
  if (size > copyByLoopBytesMax) bytes.set(source, first)
  else for (let i = 0; i < size; i++) bytes[first + i] = source[i] as number
}

/** Writes a Latin-1 string at offset `first`. */
export function putLatin1(bytes: Uint8Array, first: number, text: string): void {
  const size = text.length
  if (size > shortWriteSizeMax) {
    assert(first + size <= bytes.length, 'a text ends within its bytes')
    latin1Write.call(bytes, text, first, size)
  } else for (let i = 0; i < size; i++) bytes[first + i] = text.charCodeAt(i)
}

export function bytesFromLatin1(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length)
  putLatin1(bytes, 0, text)
  return bytes
}

/** For tests and logs: printable ASCII stays, a backslash is doubled, any other byte becomes \xNN. */
export function printableBytes(bytes: Uint8Array): string {
  let text = ''
  for (const byte of bytes) {
    if (byte === 0x5c) text += '\\\\'
    else if (byte >= 0x20 && byte < 0x7f) text += String.fromCharCode(byte)
    else text += `\\x${byte.toString(16).padStart(2, '0')}`
  }
  return text
}

export function hexFromBytes(bytes: Uint8Array): string {
  let text = ''
  for (const byte of bytes) text += byte.toString(16).padStart(2, '0')
  return text
}

export function bytesFromHex(text: string): Uint8Array {
  assert(text.length % 2 === 0 && /^[0-9a-f]*$/i.test(text), 'hexadecimal text has pairs of digits')
  const bytes = new Uint8Array(text.length / 2)
  for (let i = 0; i < bytes.length; i++) bytes[i] = Number.parseInt(text.slice(2 * i, 2 * i + 2), 16)
  return bytes
}

// ---- binary formats ---------------------------------------------------------------------------------------

/**
 * A growing buffer for binary formats. Fixed-width numbers are little-endian.
 * Bytes are set one by one, because creating a DataView costs more than writing a short message.
 */
export class ByteWriter {
  #bytes: Uint8Array
  #size = 0

  /** `memory` is an initial size, or a buffer to use until the data outgrows it. */
  constructor(memory: number | Uint8Array = 256) {
    this.#bytes = typeof memory === 'number' ? new Uint8Array(memory) : memory
  }

  /** Number of bytes written. */
  get size(): number {
    return this.#size
  }

  u8(value: number): void {
    const at = this.#take(1)
    this.#bytes[at] = value
  }

  u16(value: number): void {
    const at = this.#take(2)
    this.#bytes[at] = value
    this.#bytes[at + 1] = value >>> 8
  }

  u32(value: number): void {
    this.#putU32(this.#take(4), value)
  }

  /** An integer in [0, 2^53), in eight bytes. */
  u53(value: number): void {
    assert(Number.isSafeInteger(value) && value >= 0, 'u53 takes a safe, non-negative integer')
    const at = this.#take(8)
    this.#putU32(at, value >>> 0)
    this.#putU32(at + 4, Math.floor(value / 0x1_0000_0000))
  }

  /** The low 64 bits of `value`, signed or unsigned. */
  u64(value: bigint): void {
    const at = this.#take(8)
    this.#putU32(at, Number(value & 0xffff_ffffn))
    this.#putU32(at + 4, Number((value >> 32n) & 0xffff_ffffn))
  }

  /** An integer in [0, 2^53) in base 128, least significant group first. */
  varint(value: number): void {
    if ((value & 0x7f) === value) this.u8(value)
    else this.#longVarint(value)
  }

  #longVarint(value: number): void {
    assert(Number.isSafeInteger(value) && value >= 0, 'varint takes a safe, non-negative integer')
    // The low 28 bits are handled apart from the rest. Then each half fits into 32 bits, where no division is needed.
    const high = (value / 0x1000_0000) | 0
    let rest = high === 0 ? value | 0 : high
    let at = this.#take((high === 0 ? 0 : 4) + (((38 - Math.clz32(rest)) / 7) | 0))
    const bytes = this.#bytes
    if (high !== 0) {
      this.#putU32(at, spread(value | 0))
      at += 4
    }
    for (; rest >= 0x80; rest >>>= 7) bytes[at++] = rest | 0x80
    bytes[at] = rest
  }

  /** Leaves out `count` bytes, whose content is undefined. */
  skip(count: number): void {
    this.#take(count)
  }

  raw(bytes: Uint8Array): void {
    const at = this.#take(bytes.length)
    this.#bytes.set(bytes, at)
  }

  /** The length as varint, then the bytes. */
  sized(bytes: Uint8Array): void {
    this.varint(bytes.length)
    this.raw(bytes)
  }

  /** Like `sized`, for a Latin-1 string. */
  sizedLatin1(text: string): void {
    this.varint(text.length)
    const at = this.#take(text.length)
    putLatin1(this.#bytes, at, text)
  }

  /** Overwrites four earlier bytes, for a length or checksum that is known only at the end. */
  setU32(position: number, value: number): void {
    assert(position + 4 <= this.#size, 'setU32 overwrites bytes that are written already')
    this.#putU32(position, value)
  }

  /** The written bytes as a view, valid until the next write or reset. */
  view(): Uint8Array {
    const bytes = this.#bytes
    return this.#size === bytes.length ? bytes : new Uint8Array(bytes.buffer, bytes.byteOffset, this.#size)
  }

  /** A copy of the written bytes. */
  copy(): Uint8Array {
    return this.#bytes.slice(0, this.#size)
  }

  reset(): void {
    this.#size = 0
  }

  #take(count: number): number {
    const at = this.#size
    this.#size += count
    if (this.#size > this.#bytes.length) this.#grow()
    return at
  }

  #putU32(at: number, value: number): void {
    const bytes = this.#bytes
    bytes[at] = value
    bytes[at + 1] = value >>> 8
    bytes[at + 2] = value >>> 16
    bytes[at + 3] = value >>> 24
  }

  #grow(): void {
    const larger = new Uint8Array(Math.max(this.#size, this.#bytes.length * 2))
    larger.set(this.#bytes)
    this.#bytes = larger
  }
}

/** The low 28 bits as the first four bytes of a longer varint. */
function spread(bits: number): number {
  return (
    (bits & 0x7f) |
    ((bits << 1) & 0x7f00) |
    ((bits << 2) & 0x7f_0000) |
    ((bits << 3) & 0x7f00_0000) |
    0x8080_8080
  )
}

/**
 * Reads the formats of ByteWriter. Each step checks how many bytes are left, so malformed input ends in
 * `frame-malformed` and never causes a large allocation.
 */
export class ByteReader {
  readonly #bytes: Uint8Array
  readonly #end: number
  #position: number

  constructor(bytes: Uint8Array, start = 0, end: number = bytes.length) {
    this.#bytes = bytes
    assert(end <= bytes.length, 'a reader ends within its bytes')
    this.#position = start
    this.#end = end
  }

  /** The whole input, into which `position` points. */
  get input(): Uint8Array {
    return this.#bytes
  }

  get position(): number {
    return this.#position
  }

  get remaining(): number {
    return this.#end - this.#position
  }

  u8(): number {
    return this.#bytes[this.#take(1)] as number
  }

  /** Returns the next byte without consuming it, or undefined at the end. */
  peek(): number | undefined {
    return this.#position < this.#end ? this.#bytes[this.#position] : undefined
  }

  u16(): number {
    const at = this.#take(2)
    return (this.#bytes[at] as number) | ((this.#bytes[at + 1] as number) << 8)
  }

  u32(): number {
    return this.#u32At(this.#take(4))
  }

  u53(): number {
    const at = this.#take(8)
    const high = this.#u32At(at + 4)
    if (high >= 0x20_0000) throw new QuorateError('frame-malformed', 'a counter is larger than 2^53')
    return high * 0x1_0000_0000 + this.#u32At(at)
  }

  u64(): bigint {
    const at = this.#take(8)
    return (BigInt(this.#u32At(at + 4)) << 32n) | BigInt(this.#u32At(at))
  }

  varint(): number {
    let value = 0
    let scale = 1
    for (let count = 0; count < 8; count++) {
      const byte = this.u8()
      value += (byte & 0x7f) * scale
      if (byte < 0x80) {
        if (!Number.isSafeInteger(value)) break
        return value
      }
      scale *= 0x80
    }
    throw new QuorateError('frame-malformed', 'a variable-length number is longer than 53 bits')
  }

  /** The next `count` bytes, as a view of the input. */
  raw(count: number): Uint8Array {
    const at = this.#take(count)
    const { buffer, byteOffset } = this.#bytes
    return new Uint8Array(buffer, byteOffset + at, count)
  }

  /** A varint length and that many bytes, as a view of the input. */
  sized(): Uint8Array {
    return this.raw(this.varint())
  }

  /** Like `sized`, but returns a Latin-1 string. */
  sizedLatin1(): string {
    const size = this.varint()
    this.skip(size)
    return latin1FromRange(this.#bytes, this.position - size, this.position)
  }

  skip(count: number): void {
    this.#take(count)
  }

  /** Throws when bytes are left. `what` names the message in the error. */
  finish(what: string): void {
    if (this.remaining !== 0) {
      throw new QuorateError('frame-malformed', `${what} has ${this.remaining} bytes after its end`)
    }
  }

  #u32At(at: number): number {
    const bytes = this.#bytes
    const [a, b, c, d] = [bytes[at], bytes[at + 1], bytes[at + 2], bytes[at + 3]]
    return (((d as number) << 24) | ((c as number) << 16) | ((b as number) << 8) | (a as number)) >>> 0
  }

  #take(count: number): number {
    const at = this.#position
    if (count > this.#end - at) {
      throw new QuorateError('frame-malformed', `${count} bytes needed, ${this.#end - at} left`)
    }
    this.#position = at + count
    return at
  }
}

// ---- memory -----------------------------------------------------------------------------------------------

/** Smaller buffers are filled with zeros, which costs less than the call that avoids it. */
const unfilledBytesMin = 8 * 1024

/**
 * Returns bytes with a buffer of their own that may be uninitialized, and hold earlier data of this process. So the caller must
 * overwrite every byte that it passes on. Zeroing them would take almost as long as writing them.
 */
export function allocateMemory(size: number): Uint8Array {
  return size < unfilledBytesMin ? new Uint8Array(size) : new Uint8Array(Buffer.allocUnsafeSlow(size).buffer)
}

const slabSize = 16 * 1024
/** Larger requests get their own buffer, so at most an eighth of a slab is wasted at its end. */
const sharedSizeMax: number = slabSize / 8

/**
 * Allocates memory for many small messages from shared buffers. A Uint8Array with its own buffer costs several times
 * what filling it takes, and each one adds work for the garbage collector.
 * A single message keeps its whole slab alive. Use it only for messages that are released in about the order in which
 * they were allocated.
 */
export class Slab {
  #bytes: Uint8Array = new Uint8Array(0)
  #used = 0

  /** `size` zero bytes that no other call returns. */
  take(size: number): Uint8Array {
    if (size > sharedSizeMax) return new Uint8Array(size)
    if (this.#used + size > this.#bytes.length) {
      this.#bytes = new Uint8Array(slabSize)
      this.#used = 0
    }
    const taken = new Uint8Array(this.#bytes.buffer, this.#used, size)
    this.#used += size
    return taken
  }
}
