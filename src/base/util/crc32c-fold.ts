import { instantiate, noResult, op, varint } from './wasm-code.ts'

/**
 * Shortens input of several KiB without changing its CRC-32C, three times as fast as tables find the checksum.
 *
 * The checksum is the remainder of the input, a polynomial over bits, divided by P. So input may change by any multiple of P. One
 * multiple has only eight terms: x^79 + x^75 + x^71 + x^58 + x^18 + x^12 + x + 1. Squaring a polynomial over bits doubles its
 * exponents, so with 128 times these exponents it is still a multiple, and its terms are whole blocks of 16 bytes apart.
 * Subtracting it at a block removes that block and adds it (xor) to seven later ones. That is done for all blocks but the last
 * ones, which then have the checksum of the whole input.
 *
 * Memory: the input, zeros for what precedes the first block, then the removed blocks as they were when their turn came.
 */
const blockBytes = 16
/** How many blocks after a removed block the others are: 79 minus each smaller exponent. */
const distances = [4, 8, 21, 61, 67, 78, 79]
/** Size of the folded input. */
export const foldedBytes: number = 79 * blockBytes
const inputBytesMax = 64 * 1024
const removedStart = inputBytesMax + foldedBytes
const memoryPages = 3
const aligned = 4

/** The parameters of both functions. */
const [at, end] = [0, 1] as const

export interface Folding {
  /** The bytes to shorten. At least `foldedBytes`, and whole blocks. */
  readonly input: Uint8Array
  /** Returns the last `foldedBytes` of the first `size` bytes of `input`, with the checksum of all of them. */
  fold(size: number): Uint8Array
}

/** Undefined if the CPU has no 128-bit SIMD instructions. */
export function createFolding(): Folding | undefined {
  const loopTo = (name: string, target: number) => ({
    name,
    parameterCount: 2,
    hasResult: false,
    localCount: 0,
    code: loop(target),
  })
  const module = instantiate(memoryPages, [loopTo('remove', removedStart), loopTo('finish', 0)])
  if (module === undefined) return undefined
  const { memory, remove, finish } = module as {
    readonly memory: { readonly buffer: ArrayBuffer }
    remove(at: number, end: number): void
    finish(at: number, end: number): void
  }
  const all = new Uint8Array(memory.buffer)
  return {
    input: all.subarray(0, inputBytesMax),
    fold(size) {
      const kept = size - foldedBytes
      if (kept > 0) remove(0, kept)
      // The last blocks are not removed, so they change no other ones.
      all.fill(0, removedStart + kept, removedStart + size)
      finish(kept, size)
      return all.subarray(kept, size)
    },
  }
}

/** For each block in [at, end): adds the removed blocks that change it, and stores the result `target` bytes after its place. */
function loop(target: number): number[] {
  const changes = distances.flatMap((distance) => [
    ...load(removedStart - distance * blockBytes),
    ...op.vectorXor,
  ])
  const block = [op.get, at, ...load(0), ...changes, ...op.vectorStore, aligned, ...varint(target)]
  const next = [op.get, at, op.constant, blockBytes, op.add, op.tee, at, op.get, end, op.isBelow]
  return [op.loop, noResult, ...block, ...next, op.branchIf, 0, op.end]
}

function load(offset: number): number[] {
  return [op.get, at, ...op.vectorLoad, aligned, ...varint(offset)]
}
