/**
 * The types of the Kafka protocol, read from a message. The generated files call a method for each field. They pass its name
 * for errors.
 *
 * Source: the protocol guide of Apache Kafka, "Protocol Primitive Types"; KIP-482 for the flexible encoding.
 */
import { assert, emptyBytes, QuorateError } from '../../base/util/index.ts'
import { int16At, int32At, int64At } from './numbers.ts'
import { uuidFromBytes } from './uuid.ts'

/**
 * All arrays and tagged fields of a message together may have this many elements. One can take a byte on the wire and much more
 * in memory, so without a limit a small request could keep the server busy for long.
 */
const elementsMax = 200_000
/** Array elements that are read or written without a pause: about a millisecond. */
export const elementsPerSlice = 2_048

/** The limit for all strings of a message together. */
const textBytesMax = 16 * 1024 * 1024
/** V8 hashes a string of this length by its length alone, so many of them would make a `Map` quadratic. */
const longTextBytes = 16_384
const longTextsMax = 64

/** Thrown through the generated readers when a slice is over. */
const endOfSlice = Symbol('end of slice')

type ReadElement<Element> = (reader: KafkaReader, version: number) => Element

/** An array that was being read when a slice ended. */
interface Progress {
  readonly elements: unknown[]
  /** The start of the first element that is still missing. */
  readonly position: number
}

/** Up to this size, a loop is faster than the native decoder. */
const textByLoopBytesMax = 12

/** Like Kafka, it replaces bytes that are not UTF-8, because some clients store binary metadata in strings. */
const decoder = new TextDecoder('utf-8', { ignoreBOM: true })

/**
 * Reads in place: byte fields are views of the input. Every length is checked against the bytes that are left. Malformed input
 * throws `frame-malformed`.
 */
export class KafkaReader {
  readonly #bytes: Uint8Array
  #position: number
  readonly #end: number
  #message = 'RequestHeader'
  #isFlexible = false
  #elementsLeft: number = elementsMax
  #textBytesLeft: number = textBytesMax
  #longTextsLeft: number = longTextsMax
  #sliceElementsLeft = Number.POSITIVE_INFINITY
  /** Earlier slices have read up to here, and counted it against the limits. */
  #sliceStart = -1
  /** The arrays that a slice has interrupted, by the position of their first element. */
  #interrupted: Map<number, Progress> | undefined
  /** Number of the tagged field that `openTag` found. */
  tag = 0

  constructor(bytes: Uint8Array, start = 0, end: number = bytes.length) {
    assert(start >= 0 && start <= end && end <= bytes.length, 'a reader starts and ends within its bytes')
    this.#bytes = bytes
    this.#position = start
    this.#end = end
  }

  get position(): number {
    return this.#position
  }

  get remaining(): number {
    return this.#end - this.#position
  }

  /** Starts a message. `isFlexible` selects the encoding of lengths; structs then end with tagged fields. */
  begin(message: string, isFlexible: boolean): void {
    this.#message = message
    this.#isFlexible = isFlexible
    if (this.#position <= this.#sliceStart) return
    this.#elementsLeft = elementsMax
    this.#textBytesLeft = textBytesMax
    this.#longTextsLeft = longTextsMax
  }

  /**
   * Reads a slice of a message. Undefined: it is not complete, so call this again. Each call begins at the start of the message
   * and continues the arrays that were interrupted, so the generated readers stay plain functions.
   */
  readSlice<Message>(read: ReadElement<Message>, version: number): Message | undefined {
    const start = this.#position
    this.#sliceElementsLeft = elementsPerSlice
    try {
      return read(this, version)
    } catch (error) {
      if (error !== endOfSlice) throw error
      this.#sliceStart = this.#position
      this.#position = start
      return undefined
    }
  }

  bool(field: string): boolean {
    return this.#bytes[this.#take(1, field)] !== 0
  }

  int8(field: string): number {
    return ((this.#bytes[this.#take(1, field)] as number) << 24) >> 24
  }

  int16(field: string): number {
    return int16At(this.#bytes, this.#take(2, field))
  }

  int32(field: string): number {
    return int32At(this.#bytes, this.#take(4, field))
  }

  /** Reads an int64. Beyond 2^53 it loses precision. */
  int64(field: string): number {
    return int64At(this.#bytes, this.#take(8, field))
  }

  float64(field: string): number {
    const at = this.#take(8, field)
    return new DataView(this.#bytes.buffer, this.#bytes.byteOffset + at, 8).getFloat64(0)
  }

  uuid(field: string): string {
    return uuidFromBytes(this.#bytes, this.#take(16, field))
  }

  string(field: string): string {
    const size = this.#stringSize(field)
    if (size < 0) throw this.#unexpectedNull(field)
    // Long strings are refused: strings are names, and many of them become keys of a `Map` that outlives the request.
    if (size >= longTextBytes)
      throw this.#malformed(field, `a name of ${size} bytes, at most ${longTextBytes - 1} are allowed`)
    return this.#text(size, field)
  }

  nullableString(field: string): string | undefined {
    const size = this.#stringSize(field)
    return size < 0 ? undefined : this.#text(size, field)
  }

  bytes(field: string): Uint8Array {
    const size = this.#size(field)
    if (size < 0) throw this.#unexpectedNull(field)
    return this.#view(size, field)
  }

  /** Record batches as one part, or no part when there are no bytes. */
  records(field: string): readonly Uint8Array[] {
    const records = this.nullableRecords(field)
    if (records === undefined) throw this.#unexpectedNull(field)
    return records
  }

  nullableRecords(field: string): readonly Uint8Array[] | undefined {
    const size = this.#size(field)
    if (size < 0) return undefined
    return size === 0 ? [] : [this.#view(size, field)]
  }

  array<Element>(field: string, read: ReadElement<Element>, version = 0): Element[] {
    const elements = this.nullableArray(field, read, version)
    if (elements === undefined) throw this.#unexpectedNull(field)
    return elements
  }

  nullableArray<Element>(field: string, read: ReadElement<Element>, version = 0): Element[] | undefined {
    const count = this.#count(field)
    if (count <= 0) return count < 0 ? undefined : []
    const start = this.#position
    const progress = this.#interrupted?.get(start)
    const elements = (progress?.elements ?? []) as Element[]
    this.#position = progress?.position ?? start
    let position = this.#position
    try {
      for (; elements.length < count; position = this.#position) {
        if (position >= this.#sliceStart && this.#sliceElementsLeft-- <= 0) throw endOfSlice
        elements.push(read(this, version))
      }
    } finally {
      if (progress !== undefined || elements.length < count) {
        this.#interrupted ??= new Map()
        this.#interrupted.set(start, { elements, position })
      }
    }
    return elements
  }

  /** The number of elements of an array, or -1 for null. */
  #count(field: string): number {
    const count = this.#size(field)
    if (count <= 0) return count
    // An element takes at least one byte.
    if (count > this.remaining)
      throw this.#malformed(field, `${count} elements, ${this.remaining} bytes left`)
    return this.#takeElements(count, field)
  }

  #takeElements(count: number, field: string): number {
    if (this.#position > this.#sliceStart) this.#elementsLeft -= count
    if (this.#elementsLeft < 0)
      throw this.#malformed(field, `more than ${elementsMax} elements in one message`)
    return count
  }

  /** Whether a nullable struct follows. */
  isPresent(field: string): boolean {
    return this.int8(field) >= 0
  }

  // ---- tagged fields ----------------------------------------------------------------------------------------

  /** The number of tagged fields at the end of a struct. */
  tagCount(): number {
    return this.#isFlexible ? this.#takeElements(this.#varint('tagged fields'), 'tagged fields') : 0
  }

  /** Sets `tag` to the number of the next tagged field and returns the end of its value. */
  openTag(): number {
    this.tag = this.#varint('tagged fields')
    const size = this.#varint('tagged fields')
    return this.#take(size, 'tagged fields', 0) + size
  }

  skipTo(end: number): void {
    this.#position = end
  }

  /** Checks that the value of a tagged field ended where its size says. */
  closeTag(end: number): void {
    if (this.#position !== end) throw this.#malformed(`tagged field ${this.tag}`, 'its size is wrong')
  }

  skipTags(): void {
    for (let left = this.tagCount(); left > 0; left--) this.skipTo(this.openTag())
  }

  // ---- lengths ----------------------------------------------------------------------------------------------

  /** The length of bytes, records or an array, or -1 for null. */
  #size(field: string): number {
    const size = this.#isFlexible ? this.#varint(field) - 1 : this.int32(field)
    if (size < -1) throw this.#malformed(field, `a length of ${size}`)
    return size
  }

  #stringSize(field: string): number {
    const size = this.#isFlexible ? this.#varint(field) - 1 : this.int16(field)
    if (size < -1) throw this.#malformed(field, `a length of ${size}`)
    return size
  }

  /** An unsigned number of 32 bits in groups of 7, the lowest first. */
  #varint(field: string): number {
    let value = 0
    for (let shift = 0; shift < 35; shift += 7) {
      const byte = this.#bytes[this.#take(1, field)] as number
      value |= (byte & 0x7f) << shift
      if (byte < 0x80) return value >>> 0
    }
    throw this.#malformed(field, 'a variable-length number of more than 5 bytes')
  }

  #view(size: number, field: string): Uint8Array {
    const at = this.#take(size, field)
    if (size === 0) return emptyBytes
    return new Uint8Array(this.#bytes.buffer, this.#bytes.byteOffset + at, size)
  }

  #text(size: number, field: string): string {
    const start = this.#take(size, field)
    if (this.#position > this.#sliceStart) this.#takeText(size, field)
    if (size > textByLoopBytesMax) return this.#decode(start, size)
    let text = ''
    for (let i = start; i < start + size; i++) {
      const byte = this.#bytes[i] as number
      if (byte >= 0x80) return this.#decode(start, size)
      text += String.fromCharCode(byte)
    }
    return text
  }

  #takeText(size: number, field: string): void {
    this.#textBytesLeft -= size
    if (this.#textBytesLeft < 0)
      throw this.#malformed(field, `more than ${textBytesMax} bytes of strings in one message`)
    if (size >= longTextBytes && --this.#longTextsLeft < 0)
      throw this.#malformed(
        field,
        `more than ${longTextsMax} strings of ${longTextBytes} bytes in one message`,
      )
  }

  #decode(start: number, size: number): string {
    return decoder.decode(new Uint8Array(this.#bytes.buffer, this.#bytes.byteOffset + start, size))
  }

  /** Checks that `size` bytes are left, and steps over them or over `step` of them. Returns their position. */
  #take(size: number, field: string, step: number = size): number {
    const at = this.#position
    if (size > this.#end - at) throw this.#malformed(field, `${size} bytes needed, ${this.#end - at} left`)
    this.#position = at + step
    return at
  }

  #unexpectedNull(field: string): QuorateError {
    return this.#malformed(field, 'it must not be null')
  }

  #malformed(field: string, problem: string): QuorateError {
    return new QuorateError('frame-malformed', `${this.#message}: ${field}: ${problem}`)
  }
}
