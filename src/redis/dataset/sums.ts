// The terms of the dataset's checksum. They are added up, so their order does not matter, and a change subtracts the old term.
import type { MemoryView } from '../../base/util/index.ts'
import { copyRange } from '../cells/index.ts'
import type { TextSink } from '../pieces/index.ts'
import type { Input } from './effects.ts'

/** At most this many bytes of a string enter its term, evenly spaced. */
const sampleCount = 32

const double = new DataView(new ArrayBuffer(8))

interface Characters {
  readonly length: number
  charCodeAt(index: number): number
}

export function sumOfText(text: Characters): number {
  const { length } = text
  const stride = ((length + sampleCount - 1) / sampleCount) | 0
  let sum = length
  for (let at = length - 1; at >= 0; at -= stride) sum = Math.imul(sum ^ text.charCodeAt(at), 0x01000193)
  return sum
}

/** Like `sumOfText`, for the bytes in [first, end). */
export function sumOfBytes(bytes: Uint8Array, first: number, end: number): number {
  const length = end - first
  const stride = ((length + sampleCount - 1) / sampleCount) | 0
  let sum = length
  for (let at = end - 1; at >= first; at -= stride) sum = Math.imul(sum ^ (bytes[at] as number), 0x01000193)
  return sum
}

/** A sink that computes the term of the last text that it has received. */
export class TextSummer implements TextSink {
  sum = 0

  bytes({ bytes }: MemoryView, first: number, size: number): void {
    this.sum = sumOfBytes(bytes, first, first + size)
  }
}

/** Copies bytes and returns their sum. Of a short text all bytes count, so one loop does both. */
export function copyAndSum(
  from: Uint8Array,
  first: number,
  size: number,
  to: Uint8Array,
  at: number,
): number {
  if (size > sampleCount) {
    copyRange(from, first, first + size, to, at)
    return sumOfBytes(from, first, first + size)
  }
  let sum = size
  for (let i = size - 1; i >= 0; i--) {
    const byte = from[first + i] as number
    to[at + i] = byte
    sum = Math.imul(sum ^ byte, 0x01000193)
  }
  return sum
}

export function sumOfScalar(scalar: Input): number {
  if (typeof scalar === 'string') return sumOfText(scalar)
  if (typeof scalar === 'number') return sumOfNumber(scalar)
  return sumOfBytes(scalar.load().bytes, scalar.first, scalar.first + scalar.length)
}

export function sumOfNumber(number: number): number {
  double.setFloat64(0, number)
  return mix(double.getInt32(0), double.getInt32(4))
}

/** Combines two terms. It is not linear, so that the total changes if two fields exchange their values. */
export function mix(one: number, other: number): number {
  let sum = Math.imul(one ^ (one >>> 15), 0x85ebca6b) ^ other
  sum = Math.imul(sum ^ (sum >>> 16), 0x21f0aaad)
  return sum ^ (sum >>> 15)
}
