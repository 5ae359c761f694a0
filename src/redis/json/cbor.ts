/**
 * Converts CBOR to JSON text. Redis 8.8 saves a document in that form.
 *
 * Sources: RFC 8949, and RFC 8746 for arrays of numbers. The tag for 16-bit brain floats is that in files of Redis 8.8.
 */
import { latin1FromRange, type Steps } from '../../base/util/index.ts'
import {
  depthMax,
  documentBytesMax,
  orRefusal,
  type Refusal,
  Refused,
  tooDeep,
  tooLarge,
  Work,
} from './limits.ts'
import { LongText } from './long-text.ts'
import { floatText, quoted, roundedText } from './scalars.ts'

type NumberAt = (view: DataView, at: number) => string | undefined

const majors = { unsigned: 0, negative: 1, bytes: 2, text: 3, array: 4, map: 5, tag: 6, simple: 7 } as const
const words: Readonly<Record<number, string>> = { 20: 'false', 21: 'true', 22: 'null' }
const brainFloat = new DataView(new ArrayBuffer(4))

/** The size and the text of an element for each tag. A short float gets only the digits that Redis shows for it. */
const typedArrays: Readonly<Record<number, readonly [size: number, textAt: NumberAt]>> = {
  64: [1, (view, at) => `${view.getUint8(at)}`],
  69: [2, (view, at) => `${view.getUint16(at, true)}`],
  70: [4, (view, at) => `${view.getUint32(at, true)}`],
  71: [8, (view, at) => `${view.getBigUint64(at, true)}`],
  72: [1, (view, at) => `${view.getInt8(at)}`],
  77: [2, (view, at) => `${view.getInt16(at, true)}`],
  78: [4, (view, at) => `${view.getInt32(at, true)}`],
  79: [8, (view, at) => `${view.getBigInt64(at, true)}`],
  84: [2, (view, at) => roundedText(view.getFloat16(at, true), 'FP16')],
  85: [4, (view, at) => roundedText(view.getFloat32(at, true), 'FP32')],
  86: [8, (view, at) => floatText(view.getFloat64(at, true))],
  65536: [2, brainFloatAt],
}

/** Returns the JSON text of exactly one CBOR value. Its strings are not checked to be UTF-8. */
export function jsonFromCbor(bytes: Uint8Array): Steps<string | Refusal> {
  return orRefusal(new CborReader(bytes).all())
}

function brainFloatAt(view: DataView, at: number): string | undefined {
  brainFloat.setUint16(0, view.getUint16(at, true))
  return roundedText(brainFloat.getFloat32(0), 'BF16')
}

class CborReader {
  readonly #bytes: Uint8Array
  readonly #view: DataView
  readonly #work = new Work()
  readonly #text = new LongText(this.#work, documentBytesMax, tooLarge)
  #at = 0

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  }

  *all(): Steps<string> {
    yield* this.#value(0)
    if (this.#at < this.#bytes.length) throw this.#malformed()
    return this.#text.whole()
  }

  *#value(depth: number): Steps<void> {
    if (this.#work.takePause()) yield
    const head = this.#view.getUint8(this.#take(1))
    const major = head >> 5
    if (major === majors.simple) return this.#add(this.#simple(head & 31))
    const argument = this.#argument(head & 31)
    if (major === majors.unsigned || major === majors.negative)
      return this.#add(`${major === majors.unsigned ? argument : -1n - BigInt(argument)}`)
    const count = Number(argument)
    if (major === majors.text)
      return this.#add(quoted(latin1FromRange(this.#bytes, this.#takeText(count), this.#at)))
    if (major === majors.bytes) throw this.#malformed()
    if (depth === depthMax) throw tooDeep()
    if (major === majors.tag) return yield* this.#typedArray(count)
    this.#add(major === majors.map ? '{' : '[')
    for (let index = 0; index < count; index++) {
      if (index > 0) this.#add(',')
      if (major === majors.map) {
        if ((this.#bytes[this.#at] ?? 0) >> 5 !== majors.text) throw this.#malformed()
        yield* this.#value(depth + 1)
        this.#add(':')
      }
      yield* this.#value(depth + 1)
    }
    this.#add(major === majors.map ? '}' : ']')
  }

  *#typedArray(tag: number): Steps<void> {
    const head = this.#view.getUint8(this.#take(1))
    const [size, textAt] = typedArrays[tag] ?? []
    const byteCount = Number(this.#argument(head & 31))
    if (size === undefined || textAt === undefined || head >> 5 !== majors.bytes || byteCount % size !== 0)
      throw this.#malformed()
    this.#add('[')
    for (let first = this.#take(byteCount), at = first; at < this.#at; at += size) {
      if (at > first) this.#add(',')
      this.#add(textAt(this.#view, at))
      if (this.#work.takePause()) yield
    }
    this.#add(']')
  }

  #simple(code: number): string | undefined {
    if (code === 25) return floatText(this.#view.getFloat16(this.#take(2)))
    if (code === 26) return floatText(this.#view.getFloat32(this.#take(4)))
    return code === 27 ? floatText(this.#view.getFloat64(this.#take(8))) : words[code]
  }

  /** Returns the number that follows a head. Redis writes no value of indefinite length. */
  #argument(code: number): number | bigint {
    if (code < 24) return code
    if (code === 24) return this.#view.getUint8(this.#take(1))
    if (code === 25) return this.#view.getUint16(this.#take(2))
    if (code === 26) return this.#view.getUint32(this.#take(4))
    if (code === 27) return this.#view.getBigUint64(this.#take(8))
    throw this.#malformed()
  }

  /** Steps over the bytes of a string, and returns their offset. The limit also bounds what its escapes can take. */
  #takeText(count: number): number {
    if (count > documentBytesMax) throw tooLarge()
    return this.#take(count)
  }

  /** Steps over bytes, and returns their offset. */
  #take(count: number): number {
    if (count > this.#bytes.length - this.#at) throw this.#malformed()
    this.#at += count
    return this.#at - count
  }

  /** Adds to the text. Undefined stands for a value that JSON lacks. */
  #add(piece: string | undefined): void {
    if (piece === undefined) throw this.#malformed()
    this.#text.add(piece)
  }

  #malformed(): Refused {
    return new Refused(`ERR The CBOR of a document is malformed at byte ${this.#at}`)
  }
}
