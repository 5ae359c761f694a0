/**
 * The types of the Kafka protocol, written to a frame. The generated files call a method for each field.
 *
 * Source: the protocol guide of Apache Kafka, "Protocol Primitive Types"; KIP-482 for the flexible encoding.
 */
import { assert, QuorateError } from '../../base/util/index.ts'
import { putInt16, putInt32, putInt64 } from './numbers.ts'
import { elementsPerSlice } from './reader.ts'
import { uuidToBytes } from './uuid.ts'

/** Small frames share a buffer (slab) of this size. */
const slabSize = 64 * 1024
/** Record batches up to this size are copied: the socket needs more time for another part than the copy takes. */
const copiedRecordsBytesMax = 1024
/** Up to this size, an ASCII string is written by a loop, which is faster than the native encoder. */
const textByLoopBytesMax = 256
/** The size of the frame, before its first byte. */
const framePrefixBytes = 4

const encoder = new TextEncoder()

type WriteElement<Element> = (writer: KafkaWriter, element: Element, version: number) => void

/** Bytes of a frame, or the function that writes the rest of an array in a later slice. */
type Part = Uint8Array | (() => void)

/** A request or response with its size in front, ready for a socket. */
export interface Frame {
  readonly parts: readonly Uint8Array[]
  /** Bytes of all parts. */
  readonly size: number
}

/**
 * Writes one frame at a time. Fields are written to a slab that is never overwritten, so a frame stays valid as long as it is
 * used. Record batches are not copied: they become parts of the frame. Writing is synchronous, so all connections can share a
 * writer.
 */
export class KafkaWriter {
  /** Selects the encoding of lengths; structs then end with tagged fields. */
  isFlexible = false
  #slab: Uint8Array = new Uint8Array(slabSize)
  /** The open part is in [start, position) of the slab. */
  #start = 0
  #position = 0
  #parts: Part[] = []
  #sliceElementsLeft = Number.POSITIVE_INFINITY
  #openTagCount = 0

  /** Starts a frame and drops an unfinished one. */
  begin(): void {
    this.#beginSlice(Number.POSITIVE_INFINITY)
    this.#take(framePrefixBytes)
  }

  finish(): Frame {
    return frameOf(this.#finishSlice() as Uint8Array[])
  }

  /**
   * Writes the frame whose fields `write` writes. Yields between the slices of long arrays, where other frames may be written.
   */
  *writeInSlices(write: () => void): Generator<void, Frame, void> {
    this.#beginSlice(elementsPerSlice)
    this.#take(framePrefixBytes)
    write()
    const parts: Uint8Array[] = []
    const stack = this.#finishSlice().reverse()
    for (let part = stack.pop(); part !== undefined; part = stack.pop()) {
      if (typeof part !== 'function') parts.push(part)
      else {
        yield
        this.#beginSlice(elementsPerSlice)
        part()
        for (const next of this.#finishSlice().reverse()) stack.push(next)
      }
    }
    return frameOf(parts)
  }

  #beginSlice(elementCount: number): void {
    this.#parts = []
    this.#position = this.#start
    this.#sliceElementsLeft = elementCount
    this.#openTagCount = 0
  }

  #finishSlice(): Part[] {
    this.#finishPart()
    const parts = this.#parts
    this.#parts = []
    // Do not reuse the slab of a large frame, because later small frames would keep all of it in memory.
    if (this.#slab.length > slabSize) {
      this.#slab = new Uint8Array(slabSize)
      this.#start = 0
    }
    return parts
  }

  bool(value: boolean): void {
    this.int8(value ? 1 : 0)
  }

  int8(value: number): void {
    const at = this.#take(1)
    this.#slab[at] = value
  }

  int16(value: number): void {
    const at = this.#take(2)
    putInt16(this.#slab, at, value)
  }

  int32(value: number): void {
    const at = this.#take(4)
    putInt32(this.#slab, at, value)
  }

  int64(value: number): void {
    const at = this.#take(8)
    putInt64(this.#slab, at, value)
  }

  float64(value: number): void {
    const at = this.#take(8)
    new DataView(this.#slab.buffer, at, 8).setFloat64(0, value)
  }

  uuid(value: string): void {
    const at = this.#take(16)
    uuidToBytes(value, this.#slab, at)
  }

  string(value: string): void {
    const isWritten = value.length <= textByLoopBytesMax && this.#ascii(value)
    if (isWritten) return
    const bytes = encoder.encode(value)
    this.#stringSize(bytes.length)
    this.#raw(bytes)
  }

  nullableString(value: string | undefined): void {
    if (value === undefined) this.#stringSize(-1)
    else this.string(value)
  }

  bytes(value: Uint8Array): void {
    this.#count(value.length)
    this.#raw(value)
  }

  nullableRecords(value: readonly Uint8Array[] | undefined): void {
    if (value === undefined) this.#count(-1)
    else this.records(value)
  }

  /** Appends the parts in their order. */
  records(value: readonly Uint8Array[]): void {
    let size = 0
    for (const part of value) size += part.length
    this.#count(size)
    for (const part of value) {
      if (part.length <= copiedRecordsBytesMax) this.#raw(part)
      else {
        this.#finishPart()
        this.#parts.push(part)
      }
    }
  }

  /** Writes an array; undefined is written as null. */
  array<Element>(elements: readonly Element[] | undefined, write: WriteElement<Element>, version = 0): void {
    this.#count(elements?.length ?? -1)
    if (elements !== undefined) this.#elements(elements, 0, write, version)
  }

  #elements<Element>(
    elements: readonly Element[],
    first: number,
    write: WriteElement<Element>,
    version: number,
  ): void {
    for (let i = first; i < elements.length; i++) {
      // A tagged field has its size in front, so it cannot be interrupted.
      if (this.#sliceElementsLeft-- <= 0 && this.#openTagCount === 0) {
        const { isFlexible } = this
        // The count is written, so later slices use a copy of the array, which cannot change.
        const all = first === 0 ? [...elements] : elements
        this.#finishPart()
        this.#parts.push(() => {
          this.isFlexible = isFlexible
          this.#elements(all, i, write, version)
        })
        return
      }
      write(this, elements[i] as Element, version)
    }
  }

  /** The length of an array or of bytes, or -1 for null. */
  #count(count: number): void {
    if (this.isFlexible) this.#varint(count + 1)
    else this.int32(count)
  }

  // ---- tagged fields ----------------------------------------------------------------------------------------

  noTags(): void {
    if (this.isFlexible) this.int8(0)
  }

  tagCount(count: number): void {
    if (this.isFlexible) this.#varint(count)
  }

  /** Starts a tagged field. Pass the result to `closeTag` after its value. */
  openTag(tag: number): number {
    this.#openTagCount++
    this.#varint(tag)
    // The size comes before the value, which is usually shorter than 128 bytes.
    this.#take(1)
    return this.#position - this.#start
  }

  closeTag(start: number): void {
    this.#openTagCount--
    const size = this.#position - this.#start - start
    assert(size >= 0, 'a tagged field has no record batches')
    const sizeBytes = varintBytes(size)
    this.#take(sizeBytes - 1)
    const at = this.#start + start
    if (sizeBytes > 1) this.#slab.copyWithin(at - 1 + sizeBytes, at, at + size)
    putVarint(this.#slab, at - 1, size)
  }

  // ---- parts ------------------------------------------------------------------------------------------------

  /** Writes the string if it is ASCII, and returns whether it did. */
  #ascii(value: string): boolean {
    const size = value.length
    const before = this.#position - this.#start
    this.#stringSize(size)
    const at = this.#take(size)
    const slab = this.#slab
    for (let i = 0; i < size; i++) {
      const code = value.charCodeAt(i)
      if (code >= 0x80) {
        this.#position = this.#start + before
        return false
      }
      slab[at + i] = code
    }
    return true
  }

  #stringSize(size: number): void {
    if (this.isFlexible) this.#varint(size + 1)
    else if (size <= 0x7fff) this.int16(size)
    else
      throw new QuorateError(
        'invalid-argument',
        `a string of ${size} bytes is longer than Kafka allows here, 32767`,
      )
  }

  #varint(value: number): void {
    const at = this.#take(varintBytes(value))
    putVarint(this.#slab, at, value)
  }

  #raw(bytes: Uint8Array): void {
    const at = this.#take(bytes.length)
    this.#slab.set(bytes, at)
  }

  #finishPart(): void {
    if (this.#position === this.#start) return
    this.#parts.push(new Uint8Array(this.#slab.buffer, this.#start, this.#position - this.#start))
    this.#start = this.#position
  }

  /** Returns the position of the next `size` bytes. */
  #take(size: number): number {
    if (size > this.#slab.length - this.#position) this.#grow(size)
    const at = this.#position
    this.#position = at + size
    return at
  }

  /** Moves the open part to a new slab with space for `size` more bytes. */
  #grow(size: number): void {
    const written = this.#position - this.#start
    const needed = written + size
    const larger = new Uint8Array(needed <= slabSize / 4 ? slabSize : Math.max(slabSize + 1, 2 * needed))
    larger.set(this.#slab.subarray(this.#start, this.#position))
    this.#slab = larger
    this.#start = 0
    this.#position = written
  }
}

/** Throws `invalid-argument`: `version` lacks a field whose value matters, so the request cannot be sent in it. */
export function refuse(field: string, version: number): never {
  throw new QuorateError('invalid-argument', `${field} does not exist in version ${version}`)
}

/** Returns the value of a field that must not be null in the version to write. */
export function required<T>(value: T | undefined, field: string): T {
  if (value === undefined)
    throw new QuorateError('invalid-argument', `${field} must not be null in this version`)
  return value
}

function frameOf(parts: readonly Uint8Array[]): Frame {
  let size = 0
  for (const part of parts) size += part.length
  putInt32(parts[0] as Uint8Array, 0, size - framePrefixBytes)
  return { parts, size }
}

function varintBytes(value: number): number {
  return value < 0x80 ? 1 : value < 0x4000 ? 2 : value < 0x20_0000 ? 3 : value < 0x1000_0000 ? 4 : 5
}

function putVarint(bytes: Uint8Array, start: number, value: number): void {
  let at = start
  let rest = value
  while (rest >= 0x80) {
    bytes[at++] = (rest & 0x7f) | 0x80
    rest >>>= 7
  }
  bytes[at] = rest
}
