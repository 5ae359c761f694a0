/** The scalars that Avro and Protobuf share. A value that would come back as another one is refused. */
import {
  ByteReader,
  type ByteWriter,
  latin1FromRange,
  utf8Decode,
  utf8Encode,
} from '../../base/util/index.ts'
import { bytesFromBase64, isBytes } from './json.ts'
import { show, type Walk } from './walk.ts'
import { compareNumbers, readDigits, WrittenNumber, wholeValueOf } from './written-number.ts'

export type Integer = number | bigint

const scratch = new DataView(new ArrayBuffer(8))
const scratchBytes = new Uint8Array(scratch.buffer)
/** Up to this length, a loop converts ASCII faster than a native call. */
const shortTextMax = 64
/** The largest argument that `toPrecision` takes. */
const precisionMax = 100

/** Returns the value as a number if that is exact, and otherwise as it is. */
export function narrow(value: bigint): Integer {
  const number = Number(value)
  return Number.isSafeInteger(number) ? number : value
}

export function integerOf(walk: Walk, given: unknown, bits: 32 | 64, isSigned: boolean): Integer {
  const value = given instanceof WrittenNumber ? wholeValueOf(given) : given
  if (typeof value !== 'bigint' && !(typeof value === 'number' && Number.isInteger(value)))
    walk.expected('an integer', given)
  const end = 2 ** (isSigned ? bits - 1 : bits)
  if (value >= end || value < (isSigned ? -end : 0))
    walk.expected(`${isSigned ? 'a signed' : 'an unsigned'} integer of ${bits} bits`, given)
  if (typeof value === 'bigint') return narrow(value)
  if (!Number.isSafeInteger(value)) walk.fail(`the number ${value} may have been rounded; use a bigint`)
  return value
}

export function floatOf(walk: Walk, value: unknown, bits: 32 | 64, isJson: boolean): number {
  if (value instanceof WrittenNumber) return writtenFloatOf(walk, value, bits)
  // In JSON, a float may come as a bigint, because JSON does not say whether 100000000000000000000 is an integer.
  const isSpelled =
    typeof value === 'bigint' || (typeof value === 'string' && /^(NaN|-?Infinity)$/.test(value))
  const number = isJson && isSpelled ? Number(value) : value
  if (typeof number !== 'number') walk.expected('a number', value)
  if (bits === 32 && Number.isFinite(number) && !Number.isFinite(Math.fround(number)))
    walk.expected('a float of 32 bits', value)
  return number
}

/**
 * Returns the nearest float, and refuses the number if that differs from it within the written digits. So 0.1 passes, and
 * 16777217 needs 64 bits.
 */
function writtenFloatOf(walk: Walk, written: WrittenNumber, bits: 32 | 64): number {
  const number = bits === 32 ? Math.fround(Number(written.text)) : Number(written.text)
  if (!Number.isFinite(number)) walk.expected(`a float of ${bits} bits`, written)
  if (compareNumbers(written, number) === 0) return number
  const digitCount = String(readDigits(written.text)?.coefficient).replace('-', '').length
  const stored = WrittenNumber.of(number.toPrecision(Math.min(digitCount, precisionMax)))
  if (stored !== undefined && compareNumbers(written, stored) === 0) return number
  walk.fail(`a float of ${bits} bits cannot hold the digits of ${show(written)}; the nearest is ${number}`)
}

export function bytesOf(walk: Walk, value: unknown, isJson: boolean): Uint8Array {
  if (isBytes(value)) return value
  if (!isJson) walk.expected('a Uint8Array', value)
  return (typeof value === 'string' ? bytesFromBase64(value) : undefined) ?? walk.expected('base64', value)
}

export function utf8Of(walk: Walk, value: unknown): Uint8Array {
  if (typeof value !== 'string') walk.expected('a string', value)
  if (value.length <= shortTextMax) {
    const bytes = new Uint8Array(value.length)
    let all = 0
    for (let i = 0; i < value.length; i++) {
      bytes[i] = value.charCodeAt(i)
      all |= value.charCodeAt(i)
    }
    if (all < 0x80) return bytes
  }
  if (!value.isWellFormed()) walk.fail('the string contains half of a surrogate pair')
  return utf8Encode(value)
}

/** Writes a varint. A negative value takes ten bytes, as its two's complement of 64 bits. */
export function writeVarint(out: ByteWriter, value: Integer): void {
  if (typeof value === 'number' && value >= 0) {
    out.varint(value)
    return
  }
  let rest = BigInt.asUintN(64, BigInt(value))
  for (; rest >= 0x80n; rest >>= 7n) out.u8(Number(rest & 0x7fn) | 0x80)
  out.u8(Number(rest))
}

export function writeZigzag(out: ByteWriter, value: Integer): void {
  if (typeof value === 'number' && Math.abs(value) < 2 ** 52)
    out.varint(value < 0 ? -2 * value - 1 : 2 * value)
  else writeVarint(out, (BigInt(value) << 1n) ^ (BigInt(value) >> 63n))
}

export function writeFloat(out: ByteWriter, value: number, bits: 32 | 64): void {
  if (bits === 32) scratch.setFloat32(0, value, true)
  else scratch.setFloat64(0, value, true)
  for (let i = 0; i < bits / 8; i++) out.u8(scratchBytes[i] as number)
}

/** Reads the bytes of a record. Its errors say in which field they end or are wrong. */
export class ScalarReader extends ByteReader {
  readonly walk: Walk
  readonly #source: Uint8Array

  constructor(bytes: Uint8Array, walk: Walk) {
    super(bytes)
    this.walk = walk
    this.#source = bytes
  }

  need(count: Integer): number {
    if (count < 0) this.walk.fail(`the length ${count} is negative`)
    if (count > this.remaining) this.walk.fail('the record ends too early')
    return Number(count)
  }

  /** Reads an unsigned varint of up to 64 bits. */
  longVarint(): Integer {
    let low = 0
    for (let scale = 1; scale < 2 ** 49; scale *= 0x80) {
      this.need(1)
      const byte = this.u8()
      low += (byte & 0x7f) * scale
      if (byte < 0x80) return low
    }
    let value = BigInt(low)
    for (let shift = 49n; shift < 64n; shift += 7n) {
      this.need(1)
      const byte = this.u8()
      value |= BigInt(byte & 0x7f) << shift
      if (byte < 0x80 && value < 2n ** 64n) return narrow(value)
    }
    return this.walk.fail('an integer has more than 64 bits')
  }

  zigzag(): Integer {
    const value = this.longVarint()
    if (typeof value === 'bigint') return narrow((value >> 1n) ^ -(value & 1n))
    return value % 2 === 0 ? value / 2 : -(value + 1) / 2
  }

  float(bits: 32 | 64): number {
    for (let i = 0, size = this.need(bits / 8); i < size; i++) scratchBytes[i] = this.u8()
    return bits === 32 ? scratch.getFloat32(0, true) : scratch.getFloat64(0, true)
  }

  /** Reads bytes, as a view of the record and not a copy. */
  bytes(count: Integer): Uint8Array {
    return this.raw(this.need(count))
  }

  text(count: Integer): string {
    const first = this.position
    this.skip(this.need(count))
    const [bytes, end] = [this.#source, this.position]
    let all = count > shortTextMax ? 0x80 : 0
    for (let i = first; i < end && all < 0x80; i++) all |= bytes[i] as number
    if (all < 0x80) return latin1FromRange(bytes, first, end)
    return utf8Decode(bytes.subarray(first, end)) ?? this.walk.fail('the string is not UTF-8')
  }
}
