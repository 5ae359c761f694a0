/** The common parts of LZ4 and Snappy, which both encode bytes as literals and as copies of earlier output (LZ77). */
import { QuorateError } from '../../base/util/index.ts'

/** Bytes of input and output between two pauses: about a millisecond. */
export const sliceBytes: number = 256 * 1024

export interface Expanded {
  readonly records: Uint8Array
  readonly isPortable: boolean
}

/**
 * A decompression that yields where other work may run. It returns undefined if the output would exceed its limit. Error:
 * `frame-malformed`.
 */
export type Expansion = Generator<void, Expanded | undefined, void>

/**
 * Called for literals at [first, start) and a copy of `length` bytes. The last call has the rest of the literals and length 0.
 */
type Emit = (first: number, start: number, distance: number, length: number) => void

export const copyBytesMin = 4
const distanceMax = 65_535
const hashBits = 14
/** Up to this length, a loop is faster than a native copy. */
const loopBytesMax = 48

/** Finds bytes that occurred before. Takes the last position with the same hash, which is fast and usually good. */
export function findCopies(
  input: Uint8Array,
  tail: { readonly copyStart: number; readonly literals: number },
  emit: Emit,
): void {
  const places = new Int32Array(1 << hashBits).fill(-1)
  const wordAt = (at: number): number =>
    (input[at] as number) |
    ((input[at + 1] as number) << 8) |
    ((input[at + 2] as number) << 16) |
    ((input[at + 3] as number) << 24)
  let first = 0
  for (let at = 0; at <= input.length - tail.copyStart;) {
    const word = wordAt(at)
    const hash = Math.imul(word, 0x9e3779b1) >>> (32 - hashBits)
    const place = places[hash] as number
    places[hash] = at
    if (place < 0 || at - place > distanceMax || wordAt(place) !== word) {
      // The step grows in incompressible input.
      at += 1 + ((at - first) >> 6)
      continue
    }
    let end = at + copyBytesMin
    while (end < input.length - tail.literals && input[end] === input[end - (at - place)]) end++
    emit(first, at, at - place, end - at)
    first = end
    at = end
  }
  if (first < input.length) emit(first, input.length, 0, 0)
}

export function copyLiterals(
  input: Uint8Array,
  from: number,
  output: Uint8Array,
  to: number,
  length: number,
): void {
  if (length > loopBytesMax) output.set(input.subarray(from, from + length), to)
  else for (let i = 0; i < length; i++) output[to + i] = input[from + i] as number
}

/** Repeats `length` bytes that begin `distance` before `to`. They may overlap with their copy. */
export function repeatBytes(output: Uint8Array, to: number, distance: number, length: number): void {
  const from = to - distance
  if (length <= loopBytesMax) {
    for (let i = 0; i < length; i++) output[to + i] = output[from + i] as number
    return
  }
  // The output is periodic from `from` on, so each step can copy twice as much as the last.
  for (let done = 0; done < length; done += distance + done)
    output.copyWithin(to + done, from, from + Math.min(distance + done, length - done))
}

/** An unsigned little-endian number of up to 4 bytes. */
export function numberAt(bytes: Uint8Array, at: number, size: number): number {
  if (at + size > bytes.length) throw malformed('they are cut short')
  let value = 0
  for (let i = 0; i < size; i++) value |= (bytes[at + i] as number) << (8 * i)
  return value >>> 0
}

export function malformed(problem: string): QuorateError {
  return new QuorateError('frame-malformed', `compressed records: ${problem}`)
}
