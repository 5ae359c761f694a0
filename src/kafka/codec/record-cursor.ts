import { QuorateError } from '../../base/util/index.ts'
import type { BatchHeader } from './record-batch.ts'

/**
 * Walks over the records of a batch, uncompressed, and creates no objects. So a server can look at the keys of millions of
 * records. `record-batch` has the shape of a record.
 *
 *   for (const cursor = new RecordCursor(header, records); cursor.next(); ) ...
 */
export class RecordCursor {
  /** The present record with its size is at [start, end). */
  start = 0
  end = 0
  offset = -1
  /** Milliseconds since 1970. */
  timestamp = -1
  keyStart = 0
  /** -1: the record has no key. */
  keyBytes = -1
  /** -1: the record has no value, and so deletes its key. */
  valueBytes = -1
  readonly #header: BatchHeader
  readonly #bytes: Uint8Array
  #position = 0
  #left: number

  constructor(header: BatchHeader, records: Uint8Array) {
    this.#header = header
    this.#bytes = records
    this.#left = header.recordCount
  }

  /** Moves to the next record. Returns false after the last one. Error: `frame-malformed`. */
  next(): boolean {
    if (this.#left === 0) {
      if (this.end < this.#bytes.length) throw malformed('bytes follow the last record')
      return false
    }
    this.#left--
    this.start = this.end
    this.#position = this.start
    const size = this.#varint()
    this.end = this.#position + size
    if (size < 0 || this.end > this.#bytes.length) throw malformed('a record is cut short')
    this.#position++
    const timestamp = this.#header.baseTimestamp + this.#varlong()
    this.timestamp = this.#header.isLogAppendTime ? this.#header.maxTimestamp : timestamp
    const offset = this.#header.baseOffset + this.#varint()
    if (offset <= this.offset || offset < this.#header.baseOffset || offset > this.#header.lastOffset)
      throw malformed(`a record has the impossible offset ${offset}`)
    this.offset = offset
    this.keyBytes = this.#varint()
    this.keyStart = this.#position
    this.#position += Math.max(this.keyBytes, 0)
    this.valueBytes = this.#varint()
    this.#position += Math.max(this.valueBytes, 0)
    if (this.#position > this.end) throw malformed('a record is too small')
    return true
  }

  /** Returns the number of headers of the present record. Call `skipHeader` for each of them to check the whole record. */
  openHeaders(): number {
    const count = this.#varint()
    if (count < 0 || this.keyBytes < -1 || this.valueBytes < -1) throw malformed('a length is negative')
    this.#checkPosition(count === 0)
    return count
  }

  /** Skips the next header, and returns the size of its name. */
  skipHeader(isLast: boolean): number {
    const keyBytes = this.#varint()
    if (keyBytes < 0) throw malformed('a header has no key')
    this.#position += keyBytes
    const valueBytes = this.#varint()
    if (valueBytes < -1) throw malformed('a length is negative')
    this.#position += Math.max(valueBytes, 0)
    this.#checkPosition(isLast)
    return keyBytes
  }

  #checkPosition(isAtEnd: boolean): void {
    if (isAtEnd ? this.#position !== this.end : this.#position > this.end)
      throw malformed('the size of a record is wrong')
  }

  /** A signed number of up to 64 bits. Beyond 2^53 it loses precision. */
  #varlong(): number {
    const first = this.#bytes[this.#position++] ?? 0
    let value = (first & 0x7f) >> 1
    for (let byte = first, scale = 64; byte >= 0x80; scale *= 128) {
      if (scale > 2 ** 63) throw malformed('a number has more than 64 bits')
      byte = this.#bytes[this.#position++] ?? 0
      value += (byte & 0x7f) * scale
    }
    return (first & 1) === 0 ? value : -value - 1
  }

  /** A signed number of up to 32 bits. */
  #varint(): number {
    let value = 0
    for (let shift = 0; shift < 35; shift += 7) {
      const byte = this.#bytes[this.#position++]
      if (byte === undefined) throw malformed('a record is cut short')
      if (shift === 28 && byte > 0x0f) break
      value |= (byte & 0x7f) << shift
      if (byte < 0x80) return (value >>> 1) ^ -(value & 1)
    }
    throw malformed('a number has more than 32 bits')
  }
}

function malformed(problem: string): QuorateError {
  return new QuorateError('frame-malformed', `record batch: ${problem}`)
}
