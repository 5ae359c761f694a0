import { utf8Encode } from '../../base/util/index.ts'

/** A record to write. A string is written as UTF-8. */
export interface RecordParts {
  readonly key?: Uint8Array | undefined
  readonly value?: Uint8Array | string | undefined
  readonly headers?: readonly { readonly key: string; readonly value: Uint8Array | undefined }[] | undefined
}

/** The largest size of what precedes the key of a record: size, attributes, timestamp delta and offset delta. */
const frontBytesMax = 5 + 1 + 10 + 5
/** Up to this length, a loop copies a string faster than the native encoder. */
const textByLoopMax = 40
const encoder = new TextEncoder()

/** Writes the records of one batch, in the shape that `record-batch` describes, behind room for its header. */
export class RecordsWriter {
  count = 0
  #bytes: Uint8Array
  #end: number

  constructor(headerBytes: number, expectedBytes: number) {
    this.#bytes = new Uint8Array(Math.max(headerBytes, expectedBytes))
    this.#end = headerBytes
  }

  /** The size so far, including the room for the header. */
  get size(): number {
    return this.#end
  }

  /** Returns a view of the batch, whose header is still all zeros. */
  finish(): Uint8Array {
    return this.#bytes.subarray(0, this.#end)
  }

  /** Adds a record. `deltaMs` is its timestamp relative to that of the batch. */
  add(record: RecordParts, deltaMs: number): void {
    const { value } = record
    // Most strings are ASCII. Their size is known, so they can be encoded in place.
    if (this.#add(record, value, deltaMs)) return
    this.#add(record, utf8Encode(String(value)), deltaMs)
  }

  /** Tries to add a record. Returns false, and adds nothing, if the value is a string that is not ASCII. */
  #add({ key, headers }: RecordParts, value: RecordParts['value'], deltaMs: number): boolean {
    const fields = headers?.flatMap((header) => [utf8Encode(header.key), header.value])
    let size = 1 + numberSize(deltaMs) + numberSize(this.count) + fieldSize(key) + fieldSize(value)
    size += numberSize(headers?.length ?? 0)
    if (fields !== undefined) for (const field of fields) size += fieldSize(field)
    const bytes = this.#reserve(frontBytesMax + size)
    let at = putNumber(bytes, this.#end, size)
    bytes[at++] = 0
    at = putField(bytes, putNumber(bytes, putNumber(bytes, at, deltaMs), this.count), key)
    if (typeof value === 'string') {
      at = putNumber(bytes, at, value.length)
      if (!putAscii(bytes, at, value)) return false
      at += value.length
    } else at = putField(bytes, at, value)
    at = putNumber(bytes, at, headers?.length ?? 0)
    if (fields !== undefined) for (const field of fields) at = putField(bytes, at, field)
    this.#end = at
    this.count++
    return true
  }

  #reserve(size: number): Uint8Array {
    const needed = this.#end + size
    if (needed <= this.#bytes.length) return this.#bytes
    const larger = new Uint8Array(Math.max(needed, 2 * this.#bytes.length))
    larger.set(this.finish())
    this.#bytes = larger
    return larger
  }
}

function fieldSize(field: Uint8Array | string | undefined): number {
  return field === undefined ? 1 : numberSize(field.length) + field.length
}

function zigzag(value: number): number {
  return value >= 0 ? value * 2 : -value * 2 - 1
}

function numberSize(value: number): number {
  let size = 1
  for (let rest = zigzag(value); rest >= 0x80; rest /= 0x80) size++
  return size
}

function putNumber(bytes: Uint8Array, start: number, value: number): number {
  let at = start
  let rest = zigzag(value)
  for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) bytes[at++] = (rest & 0x7f) | 0x80
  bytes[at] = rest
  return at + 1
}

function putField(bytes: Uint8Array, start: number, field: Uint8Array | undefined): number {
  const at = putNumber(bytes, start, field === undefined ? -1 : field.length)
  if (field === undefined) return at
  bytes.set(field, at)
  return at + field.length
}

function putAscii(bytes: Uint8Array, at: number, text: string): boolean {
  if (text.length > textByLoopMax)
    return encoder.encodeInto(text, bytes.subarray(at, at + text.length)).read === text.length
  let all = 0
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i)
    all |= code
    bytes[at + i] = code
  }
  return all < 0x80
}
