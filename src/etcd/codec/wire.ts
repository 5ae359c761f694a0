/**
 * The wire format of protobuf: a reader and a writer for the fields of messages. The generated files call them for each field.
 *
 * Source: the protocol buffers encoding specification.
 */
import {
  assert,
  emptyBytes,
  latin1FromRange,
  putBytes,
  putLatin1,
  QuorateError,
  utf8Decode,
  utf8Encode,
} from '../../base/util/index.ts'

/** Nesting limit of embedded messages. Each nested transaction takes two levels. */
const nestingMax = 512

const varintBytesMax = 10

const notAscii = /[^\0-\x7f]/
/** Up to this size, a look at each byte is faster than a call of the decoder. Names and ids are this short. */
const shortTextSizeMax = 64

function isShortAscii(bytes: Uint8Array, first: number, size: number): boolean {
  if (size > shortTextSizeMax) return false
  for (let at = first; at < first + size; at++) if ((bytes[at] as number) > 0x7f) return false
  return true
}

/** Views of the same 8 bytes. They combine two 32-bit halves into a bigint without slow bigint arithmetic. */
const idScratch = new BigInt64Array(1)
const idScratchUnsigned = new BigUint64Array(idScratch.buffer)
const idHalves = new Uint32Array(idScratch.buffer)
const lowHalf = new Uint8Array(new Uint32Array([1]).buffer)[0] === 1 ? 0 : 1

/**
 * Reads the fields of a protobuf message. Every read is checked against the end of the innermost open message; malformed
 * input throws `frame-malformed`. Byte fields are views of the input, not copies.
 */
export class MessageReader {
  readonly bytes: Uint8Array
  position = 0
  /** End of the innermost open message. */
  end: number
  #depth = 0
  #low = 0
  #high = 0

  constructor(bytes: Uint8Array) {
    this.bytes = bytes
    this.end = bytes.length
  }

  /** The tag of the next field: field number << 3 | wire type. */
  tag(): number {
    if (this.position < this.end) {
      const byte = this.bytes[this.position] as number
      if (byte < 0x80) {
        this.position++
        if (byte < 8) throw malformed('proto: illegal tag 0')
        return byte
      }
    }
    this.#varint()
    if (this.#high !== 0 || this.#low < 8) throw malformed(`proto: illegal tag ${this.#low >>> 3}`)
    return this.#low
  }

  /** An int64 as a number, clamped to +-(2^53 - 1). */
  count(): number {
    if (this.position < this.end) {
      const byte = this.bytes[this.position] as number
      if (byte < 0x80) {
        this.position++
        return byte
      }
    }
    this.#varint()
    const high = this.#high
    if (high < 0x20_0000) return high * 0x1_0000_0000 + this.#low
    if (high < 0x8000_0000) return Number.MAX_SAFE_INTEGER
    if (high < 0xffe0_0000) return Number.MIN_SAFE_INTEGER
    return Math.max((high - 0x1_0000_0000) * 0x1_0000_0000 + this.#low, Number.MIN_SAFE_INTEGER)
  }

  /** An int64 as a bigint. */
  id(): bigint {
    this.#varint()
    if (this.#low === 0 && this.#high === 0) return 0n
    idHalves[lowHalf] = this.#low
    idHalves[1 - lowHalf] = this.#high
    return idScratch[0] as bigint
  }

  /** A uint64 as a bigint. */
  uid(): bigint {
    this.#varint()
    if (this.#low === 0 && this.#high === 0) return 0n
    idHalves[lowHalf] = this.#low
    idHalves[1 - lowHalf] = this.#high
    return idScratchUnsigned[0] as bigint
  }

  u32(): number {
    this.#varint()
    return this.#low
  }

  /** Protobuf defines enumerations as int32: only the low half of the varint counts. */
  enumeration(): number {
    this.#varint()
    return this.#low | 0
  }

  bool(): boolean {
    this.#varint()
    return this.#low !== 0 || this.#high !== 0
  }

  byteString(): Uint8Array {
    const size = this.#size()
    if (size === 0) return emptyBytes
    const start = this.position
    this.position = start + size
    return new Uint8Array(this.bytes.buffer, this.bytes.byteOffset + start, size)
  }

  text(): string {
    const size = this.#size()
    const first = this.position
    this.position += size
    if (isShortAscii(this.bytes, first, size)) return latin1FromRange(this.bytes, first, this.position)
    const text = utf8Decode(this.bytes.subarray(first, this.position))
    if (text === undefined) throw malformed('proto: a string field is not UTF-8')
    return text
  }

  /** Opens an embedded message. Pass the result to `close` after its last field. */
  open(): number {
    const size = this.#size()
    const outer = this.end
    if (++this.#depth > nestingMax) throw malformed(`proto: messages are nested deeper than ${nestingMax}`)
    this.end = this.position + size
    return outer
  }

  close(outer: number): void {
    this.#depth--
    this.end = outer
  }

  /** Appends the elements of a packed repeated enumeration to `values`. */
  packedEnumerations(values: number[]): void {
    const outer = this.open()
    while (this.position < this.end) values.push(this.enumeration())
    this.close(outer)
  }

  /** Skips an unknown field. Throws for a field number in `known`, because such a field gets here only with a wrong wire type. */
  skip(tag: number, known: readonly number[]): void {
    const field = tag >>> 3
    const wireType = tag & 7
    if (known.includes(field)) throw malformed(`proto: wrong wireType = ${wireType} for field ${field}`)
    if (wireType === 0) this.#varint()
    else if (wireType === 1) this.#step(8)
    else if (wireType === 2) this.#step(this.#size())
    else if (wireType === 5) this.#step(4)
    else throw malformed(`proto: illegal wireType ${wireType}`)
  }

  #size(): number {
    const size = this.count()
    if (size < 0 || size > this.end - this.position) throw malformed('unexpected EOF')
    return size
  }

  #step(size: number): void {
    if (size > this.end - this.position) throw malformed('unexpected EOF')
    this.position += size
  }

  #varint(): void {
    const bytes = this.bytes
    const end = this.end
    let at = this.position
    let low = 0
    let high = 0
    for (let i = 0; i < varintBytesMax; i++) {
      if (at >= end) throw malformed('unexpected EOF')
      const byte = bytes[at++] as number
      const part = byte & 0x7f
      if (i < 4) low |= part << (7 * i)
      else if (i === 4) {
        low |= part << 28
        high = part >>> 4
      } else high |= part << (7 * i - 32)
      if (byte < 0x80) {
        this.position = at
        this.#low = low >>> 0
        this.#high = high >>> 0
        return
      }
    }
    throw malformed('proto: integer overflow')
  }
}

function malformed(detail: string): QuorateError {
  return new QuorateError('frame-malformed', detail)
}

/** Small messages share a buffer (slab) of this size. A larger message gets its own. */
const slabSize = 64 * 1024

/**
 * Writes protobuf messages backwards, from the last byte to the first. The length of an embedded message precedes it, so this
 * order makes it known when it is written. Callers write the fields in descending order.
 *
 * A finished message is a view of the slab, not a copy. The writer never overwrites those bytes. As in proto3, fields with
 * their default value are omitted.
 */
export class MessageWriter {
  #slab: Uint8Array = new Uint8Array(slabSize)
  /** Finished messages are in [end, slab.length), the current one in [position, end). */
  #end: number = slabSize
  #position: number = slabSize

  /** Starts a message and drops an unfinished one. */
  begin(): void {
    this.#position = this.#end
  }

  /** Returns the message. Its bytes belong to the caller. */
  finish(): Uint8Array {
    const slab = this.#slab
    const size = this.#end - this.#position
    const message = new Uint8Array(slab.buffer, this.#position, size)
    // Do not reuse the slab of a large message, because later small messages would keep all of it in memory.
    if (slab.length > slabSize) {
      this.#slab = new Uint8Array(slabSize)
      this.#position = slabSize
    }
    this.#end = this.#position
    return message
  }

  /** Marks the end of an embedded message. Pass the result to `embedded` after its fields. */
  mark(): number {
    return this.#end - this.#position
  }

  /** Writes tag and length of the embedded message whose fields were written since `mark`. */
  embedded(tag: number, mark: number): void {
    this.#varint(this.#end - this.#position - mark)
    this.#varint(tag)
  }

  count(tag: number, value: number): void {
    if (value === 0) return
    assert(Number.isSafeInteger(value), 'a count is a safe integer')
    if (value > 0) this.#varint(value)
    else this.#varint64(value >>> 0, Math.floor(value / 0x1_0000_0000) >>> 0)
    this.#varint(tag)
  }

  /** Writes 0 too, for an optional field. */
  countAlways(tag: number, value: number): void {
    if (value === 0) this.u32Always(tag, 0)
    else this.count(tag, value)
  }

  id(tag: number, value: bigint): void {
    if (value === 0n) return
    idScratch[0] = value
    this.#varint64(idHalves[lowHalf] as number, idHalves[1 - lowHalf] as number)
    this.#varint(tag)
  }

  u32(tag: number, value: number): void {
    if (value !== 0) this.u32Always(tag, value)
  }

  /** Writes 0 too, for an optional field. */
  u32Always(tag: number, value: number): void {
    this.#varint(value >>> 0)
    this.#varint(tag)
  }

  enumeration(tag: number, value: number): void {
    if (value === 0) return
    this.#enumerationValue(value)
    this.#varint(tag)
  }

  bool(tag: number, value: boolean): void {
    if (!value) return
    this.#ensureSpace(1)
    this.#slab[--this.#position] = 1
    this.#varint(tag)
  }

  boolAlways(tag: number, value: boolean): void {
    this.u32Always(tag, Number(value))
  }

  byteString(tag: number, value: Uint8Array): void {
    if (value.length !== 0) this.byteStringAlways(tag, value)
  }

  /** Writes empty values too, for the elements of a repeated field and for an optional one. */
  byteStringAlways(tag: number, value: Uint8Array): void {
    const size = value.length
    this.#ensureSpace(size)
    this.#position -= size
    putBytes(this.#slab, this.#position, value)
    this.#varint(size)
    this.#varint(tag)
  }

  text(tag: number, value: string): void {
    if (value !== '') this.textAlways(tag, value)
  }

  textAlways(tag: number, value: string): void {
    if (notAscii.test(value)) {
      this.byteStringAlways(tag, utf8Encode(value))
      return
    }
    // Most texts are ASCII, and need no buffer of their own.
    this.#ensureSpace(value.length)
    this.#position -= value.length
    putLatin1(this.#slab, this.#position, value)
    this.#varint(value.length)
    this.#varint(tag)
  }

  packedEnumerations(tag: number, values: readonly number[]): void {
    if (values.length === 0) return
    const mark = this.mark()
    for (let i = values.length - 1; i >= 0; i--) this.#enumerationValue(values[i] as number)
    this.embedded(tag, mark)
  }

  #enumerationValue(value: number): void {
    if (value >= 0) this.#varint(value)
    else this.#varint64(value >>> 0, 0xffff_ffff)
  }

  /** `value` is an integer in [0, 2^53). */
  #varint(value: number): void {
    if (value < 0x80) {
      if (this.#position === 0) this.#grow(1)
      this.#slab[--this.#position] = value
    } else if (value < 0x4000) {
      this.#ensureSpace(2)
      this.#slab[--this.#position] = value >>> 7
      this.#slab[--this.#position] = (value & 0x7f) | 0x80
    } else this.#varint64(value >>> 0, Math.floor(value / 0x1_0000_0000))
  }

  #varint64(low: number, high: number): void {
    // A varint has groups of 7 bits: four in the low half, one across both, five in the high half.
    let size = 10
    if (high === 0) {
      size = low < 0x80 ? 1 : low < 0x4000 ? 2 : low < 0x20_0000 ? 3 : low < 0x1000_0000 ? 4 : 5
    } else if (high < 0x8000_0000) {
      size = high < 8 ? 5 : high < 0x400 ? 6 : high < 0x2_0000 ? 7 : high < 0x100_0000 ? 8 : 9
    }
    this.#ensureSpace(size)
    const slab = this.#slab
    const start = this.#position - size
    for (let i = 0; i < size; i++) {
      const group = i < 4 ? low >>> (7 * i) : i === 4 ? (low >>> 28) | (high << 4) : high >>> (7 * i - 32)
      slab[start + i] = i === size - 1 ? group & 0x7f : (group & 0x7f) | 0x80
    }
    this.#position = start
  }

  #ensureSpace(size: number): void {
    if (size > this.#position) this.#grow(size)
  }

  /** Moves the current message to the end of a new slab with space for `size` more bytes before it. */
  #grow(size: number): void {
    const written = this.#end - this.#position
    const needed = written + size
    const larger = new Uint8Array(
      needed <= slabSize / 4 ? slabSize : Math.max(slabSize + 1, needed + (needed >>> 1)),
    )
    larger.set(this.#slab.subarray(this.#position, this.#end), larger.length - written)
    this.#slab = larger
    this.#end = larger.length
    this.#position = larger.length - written
  }
}

/** Shared by all encoders. They are synchronous, so only one message is written at a time. */
export const writer: MessageWriter = new MessageWriter()
