/** What the decompressors of the LZ77 family share: their output is literals of the input and copies of earlier output. */
import { QuorateError } from '../../base/util/index.ts'

/** The records of a batch may have this size, whatever their codec. A small batch could otherwise fill the memory. */
export const expandedBytesMax: number = 128 * 1024 * 1024

/** Bytes of input and output between two pauses: about a millisecond. */
export const sliceBytes: number = 256 * 1024

/** Yields where other work may run. Returns undefined if the output would exceed its limit. Error: `frame-malformed`. */
export type Expansion = Generator<void, Uint8Array | undefined, void>

/** Up to this length, a loop is faster than a native copy. */
const loopBytesMax = 48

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
