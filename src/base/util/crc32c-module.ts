import { present } from './assert.ts'
import { instantiate, noResult, op, varint } from './wasm-code.ts'

/**
 * The loop of CRC-32C for long input, as a WebAssembly module. It takes half the time of the same loop in JavaScript, and
 * needs no native binary.
 *
 * Memory: 16 tables of 256 checksums (16 KiB), then the input.
 * Function `run(crc, at, end)`: the checksum after the bytes [at, end), a positive multiple of 16.
 *
 * Each step takes four words of four bytes. The checksum so far changes only the first word. Its tables are read last, so the CPU
 * reads the others while it waits for the step before.
 */
const aligned = 2

const stepBytes = 16
const tableBytes = 1024
/** Longer input passes through in parts. */
const inputBytesMax = 32 * 1024
const inputStart: number = stepBytes * tableBytes
const memoryPages = 1

/** The local variables: the parameters of `run`, then the words of a step. */
const [crc, at, end, firstWord] = [0, 1, 2, 3] as const
const words = [0, 1, 2, 3] as const

export interface LongChecksum {
  /** The part of the module's memory that takes the input of `run`. Its address is `inputStart`. */
  readonly input: Uint8Array
  readonly inputStart: number
  run(crc: number, at: number, end: number): number
}

/** `tables`: the n-th one holds the checksum of each byte followed by n zero bytes. */
export function createLongChecksum(tables: Int32Array): LongChecksum {
  const code = [...loop(), op.get, crc]
  const run = { name: 'run', parameterCount: 3, hasResult: true, localCount: words.length, code }
  const module = present(instantiate(memoryPages, [run]), 'every CPU has these instructions')
  const { memory, run: checksum } = module as {
    readonly memory: { readonly buffer: ArrayBuffer }
    readonly run: LongChecksum['run']
  }
  new Int32Array(memory.buffer).set(tables)
  return { input: new Uint8Array(memory.buffer, inputStart, inputBytesMax), inputStart, run: checksum }
}

function loop(): number[] {
  const read = words.flatMap((word) => {
    const load = [op.get, at, op.load, aligned, 4 * word]
    return [...load, ...(word === 0 ? [op.get, crc, op.xor] : []), op.set, firstWord + word]
  })
  const others = [...lookUpWord(3), ...lookUpWord(2), op.xor, ...lookUpWord(1), op.xor]
  const checksum = [...others, ...lookUpWord(0), op.xor, op.set, crc]
  const next = [
    op.get,
    at,
    op.constant,
    stepBytes,
    op.add,
    op.tee,
    at,
    op.get,
    end,
    op.isBelow,
    op.branchIf,
    0,
  ]
  return [op.loop, noResult, ...read, ...checksum, ...next, op.end]
}

/** The contribution of a word's four bytes to the checksum. */
function lookUpWord(word: number): number[] {
  const [a, b, c, d] = [0, 1, 2, 3].map((byte) => lookUpByte(word, byte)) as [
    number[],
    number[],
    number[],
    number[],
  ]
  return [...a, ...b, op.xor, ...c, ...d, op.xor, op.xor]
}

function lookUpByte(word: number, byte: number): number[] {
  const bytesAfter = stepBytes - 1 - (4 * word + byte)
  // Four times the value of the byte, because an entry of the table has four bytes.
  const shift = byte === 0 ? [op.constant, 2, op.shiftLeft] : [op.constant, 8 * byte - 2, op.shiftRight]
  const entry = [op.get, firstWord + word, ...shift, op.constant, ...varint(0x3fc), op.and]
  return [...entry, op.load, aligned, ...varint(bytesAfter * tableBytes)]
}
