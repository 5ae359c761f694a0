/** The numbers and strings of the format, as `input` reads them. */
import { latin1FromBytes } from '../../base/util/index.ts'

const scratch = new Uint8Array(8)
const view = new DataView(scratch.buffer)

export function writeByte(byte: number): string {
  return String.fromCharCode(byte)
}

export function writeLength(length: number | bigint): string {
  if (length >= 2 ** 32) return `\x81${writeBigEndian(BigInt(length))}`
  const number = Number(length)
  if (number < 0x40) return writeByte(number)
  if (number < 0x4000) return String.fromCharCode(0x40 | (number >> 8), number & 255)
  return String.fromCharCode(0x80, number >>> 24, (number >> 16) & 255, (number >> 8) & 255, number & 255)
}

export function writeString(text: string): string {
  return writeLength(text.length) + text
}

/** The low `size` bytes, little-endian. */
export function writeInteger(number: number | bigint, size: number): string {
  view.setBigInt64(0, BigInt(number), true)
  return latin1FromBytes(scratch.subarray(0, size))
}

export function writeBigEndian(number: bigint): string {
  view.setBigUint64(0, number)
  return latin1FromBytes(scratch)
}

export function writeTime(ms: number): string {
  // The highest time of Redis, 2^63 - 1, is rounded to 2^63 as a double, which would overflow.
  return writeInteger(ms >= 2 ** 63 ? 2n ** 63n - 1n : Math.round(ms), 8)
}

export function writeDouble(number: number): string {
  view.setFloat64(0, number, true)
  return latin1FromBytes(scratch)
}
