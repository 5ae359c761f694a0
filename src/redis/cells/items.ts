/**
 * The packed form of the items of collections. It is never stored or sent.
 *
 *   size   = varint
 *   text   = size | bytes
 *   number = size, which is 4n for an integer n >= 0 and -4n - 2 for n < 0, below 2^28 | 0x01 f64
 *
 * Each `put` function returns the offset after what it wrote. The caller ensures the space.
 */
import {
  emptyBytes,
  latin1FromRange,
  type MemoryView,
  putCharacters,
  type Span,
  type Text,
} from '../../base/util/index.ts'

const shortNumberMax = 2 ** 26 - 1
const doubleMark = 1
const wordSize = 4
const double = new Float64Array(1)
const doubleBytes = new Uint8Array(double.buffer)

export function sizeOfSize(size: number): number {
  return size < 0x80 ? 1 : ((38 - Math.clz32(size)) / 7) | 0
}

export function putSize(bytes: Uint8Array, first: number, size: number): number {
  let at = first
  let rest = size
  for (; rest >= 0x80; rest >>>= 7) bytes[at++] = rest | 0x80
  bytes[at] = rest
  return at + 1
}

export function sizeOfText(text: Text): number {
  return sizeOfSize(text.length) + text.length
}

export function putText(memory: MemoryView, first: number, text: Text): number {
  const at = putSize(memory.bytes, first, text.length)
  putCharacters(memory, at, text)
  return at + text.length
}

/** Returns the offset of the first character of the text whose size is at `first`. */
export function startOfText(bytes: Uint8Array, first: number): number {
  let at = first
  while ((bytes[at++] as number) >= 0x80);
  return at
}

/** The offset after the text that begins at `first`. */
export function endOfText(bytes: Uint8Array, first: number): number {
  const size = bytes[first] as number
  if (size < 0x80) return first + 1 + size
  const reader = new ItemReader().moveTo(bytes, first)
  reader.skipText()
  return reader.at
}

/** Whether the text that begins at `first` is this one. */
export function isTextAt({ bytes, numbers }: MemoryView, first: number, text: Text): boolean {
  if (text.length < 0x80) {
    if (bytes[first] !== text.length) return false
    const hasWords = typeof text !== 'string' && text.length >= wordSize
    return hasWords ? hasSameWords(numbers, first + 1, text) : hasCharacters(bytes, first + 1, text)
  }
  const start = startOfText(bytes, first)
  return endOfText(bytes, first) - start === text.length && hasCharacters(bytes, start, text)
}

function hasCharacters(bytes: Uint8Array, first: number, text: Text): boolean {
  if (typeof text !== 'string') return compareSpan(bytes, first, text, text.length) === 0
  // Names differ more often at their end.
  for (let i = text.length - 1; i >= 0; i--) if (bytes[first + i] !== text.charCodeAt(i)) return false
  return true
}

/** Like `hasCharacters`, for a span of at least one word. The last word may overlap the one before. */
function hasSameWords(numbers: DataView, first: number, span: Span): boolean {
  const other = span.load().numbers
  const last = span.length - wordSize
  for (let i = 0; i < last; i += wordSize)
    if (numbers.getInt32(first + i, true) !== other.getInt32(span.first + i, true)) return false
  return numbers.getInt32(first + last, true) === other.getInt32(span.first + last, true)
}

/** Returns the first difference between `count` bytes and those of a span, or 0. */
function compareSpan(bytes: Uint8Array, first: number, span: Span, count: number): number {
  const other = span.load().bytes
  for (let i = 0, otherFirst = span.first; i < count; i++) {
    const difference = (bytes[first + i] as number) - (other[otherFirst + i] as number)
    if (difference !== 0) return difference
  }
  return 0
}

export function sizeOfNumber(number: number): number {
  return isShort(number) ? sizeOfSize(codeOf(number)) : 1 + doubleBytes.length
}

export function putNumber(bytes: Uint8Array, first: number, number: number): number {
  if (isShort(number)) return putSize(bytes, first, codeOf(number))
  bytes[first] = doubleMark
  double[0] = number
  for (let i = 0; i < doubleBytes.length; i++) bytes[first + 1 + i] = doubleBytes[i] as number
  return first + 1 + doubleBytes.length
}

function isShort(number: number): boolean {
  return Object.is(number | 0, number) && Math.abs(number) <= shortNumberMax
}

function codeOf(integer: number): number {
  return integer < 0 ? -4 * integer - 2 : 4 * integer
}

/** Reads packed items. Each method moves past what it has looked at. One reader can be used again and again. */
export class ItemReader {
  bytes: Uint8Array = emptyBytes
  at = 0

  moveTo(bytes: Uint8Array, at: number): this {
    this.bytes = bytes
    this.at = at
    return this
  }

  size(): number {
    let byte = this.bytes[this.at++] as number
    let size = byte & 0x7f
    for (let shift = 7; byte >= 0x80; shift += 7) {
      byte = this.bytes[this.at++] as number
      size |= (byte & 0x7f) << shift
    }
    return size
  }

  text(): string {
    const first = this.skipText()
    return latin1FromRange(this.bytes, first, this.at)
  }

  /** Skips a text, and returns the offset of its first character. */
  skipText(): number {
    const size = this.size()
    this.at += size
    return this.at - size
  }

  isText(text: Text): boolean {
    const first = this.skipText()
    return this.at - first === text.length && hasCharacters(this.bytes, first, text)
  }

  /** Negative if the packed text comes first, positive if `text` does, 0 if they are equal. */
  compareText(text: Text): number {
    const first = this.skipText()
    const size = this.at - first
    const { bytes } = this
    const count = Math.min(size, text.length)
    if (typeof text !== 'string') return compareSpan(bytes, first, text, count) || size - text.length
    for (let i = 0; i < count; i++) {
      const difference = (bytes[first + i] as number) - text.charCodeAt(i)
      if (difference !== 0) return difference
    }
    return size - text.length
  }

  number(): number {
    const code = this.size()
    if (code !== doubleMark) return (code & 2) === 0 ? code >> 2 : ~(code >> 2)
    for (let i = 0; i < doubleBytes.length; i++) doubleBytes[i] = this.bytes[this.at++] as number
    return double[0] as number
  }

  skipNumber(): void {
    if (this.size() === doubleMark) this.at += doubleBytes.length
  }
}
