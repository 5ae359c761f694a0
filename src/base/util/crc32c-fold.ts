import { instantiate, noResult, op, varint } from './wasm-code.ts'

/**
 * Shortens input of several KiB without changing its CRC-32C, five times as fast as tables find the checksum.
 *
 * The checksum is the remainder of the input, a polynomial over bits, divided by P. So input may change by any multiple of P. One
 * multiple has only six terms: x^209 + x^144 + x^54 + x^39 + x^14 + 1. Squaring a polynomial over bits doubles its exponents, so
 * with 32 times these exponents it is still a multiple, and its terms are whole words of 4 bytes apart. Subtracting it at a word
 * removes that word and adds it (xor) to five later ones. That is done for all words but the last ones, which then have the
 * checksum of the whole input.
 *
 * Memory: the last removed bytes with the values that they had at their removal, the part of the input that follows them, and the
 * result.
 */
/** The distances in bytes from a removed word to the five words that it changes: 209 words minus each smaller exponent. */
const distances = [0, 14, 39, 54, 144].map((exponent) => 4 * (209 - exponent))
const vectorBytes = 16
/** Size of the folded input: the longest distance, in whole vectors. */
export const foldedBytes: number = 53 * vectorBytes
/** A part stays in the first-level cache of the CPU from its copy to its removal. */
const partBytesMax = 16 * 1024
const partStart = foldedBytes
const resultStart = partStart + partBytesMax
const memoryPages = 1
const unaligned = 0

/** The indexes of the parameters of both WebAssembly functions. */
const [at, end] = [0, 1] as const

/**
 * Returns `foldedBytes` that have, from the state 0, the checksum which the bytes [start, end) have from the state `crc`. The
 * input is at least four bytes longer than the result, which is valid until the next call.
 */
export type Fold = (bytes: Uint8Array, crc: number, start: number, end: number) => Uint8Array

/** Returns the function that folds, or undefined if the CPU has no 128-bit SIMD instructions. */
export function createFold(): Fold | undefined {
  const loopAt = (name: string, target: number) => ({
    name,
    parameterCount: 2,
    hasResult: false,
    localCount: 0,
    code: loop(target),
  })
  const module = instantiate(memoryPages, [loopAt('remove', partStart), loopAt('finish', resultStart)])
  if (module === undefined) return undefined
  const { memory, remove, finish } = module as {
    readonly memory: { readonly buffer: ArrayBuffer }
    remove(at: number, end: number): void
    finish(at: number, end: number): void
  }
  const all = new Uint8Array(memory.buffer)
  const view = new DataView(memory.buffer)
  const result = all.subarray(resultStart, resultStart + foldedBytes)
  return (bytes, crc, start, inputEnd) => {
    const removedEnd = inputEnd - foldedBytes
    all.fill(0, 0, partStart)
    for (let first = start; first < removedEnd; first += partBytesMax) {
      const size = Math.min(removedEnd - first, partBytesMax)
      all.set(bytes.subarray(first, first + size), partStart)
      // The checksum so far changes only the first word.
      if (first === start) view.setInt32(partStart, view.getInt32(partStart, true) ^ crc, true)
      remove(0, size)
      all.copyWithin(0, size, size + partStart)
    }
    // The last bytes are not removed, so they change no other ones.
    all.fill(0, partStart, partStart + foldedBytes)
    result.set(bytes.subarray(removedEnd, inputEnd))
    finish(0, foldedBytes)
    return result
  }
}

/** Adds to the bytes [at, end) after `target` the removed bytes that change them. The last vector may reach beyond `end`. */
function loop(target: number): number[] {
  const changes = distances.flatMap((distance) => [...load(partStart - distance), ...op.vectorXor])
  const vector = [op.get, at, ...load(target), ...changes, ...op.vectorStore, unaligned, ...varint(target)]
  const next = [op.get, at, op.constant, vectorBytes, op.add, op.tee, at, op.get, end, op.isBelow]
  return [op.loop, noResult, ...vector, ...next, op.branchIf, 0, op.end]
}

function load(offset: number): number[] {
  return [op.get, at, ...op.vectorLoad, unaligned, ...varint(offset)]
}
