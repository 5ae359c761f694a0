/**
 * The Snappy format. Java's producers put it into blocks with a header; others send it plain.
 *
 * Header: 0x82 "SNAPPY" 0 | i32 version | i32 oldest compatible version | blocks of i32 size and data. Big-endian.
 * Data:   varint size of the output | elements. The two lowest bits of the first byte of an element are its kind: 0 literals,
 *         1 to 3 a copy whose distance has 11, 16 or 32 bits. Little-endian.
 *
 * Source: format_description.txt of github.com/google/snappy; SnappyOutputStream of github.com/xerial/snappy-java.
 */
import { ByteReader, ByteWriter, equalBytes } from '../../base/util/index.ts'
import {
  copyBytesMin,
  copyLiterals,
  type Expansion,
  findCopies,
  malformed,
  numberAt,
  repeatBytes,
  sliceBytes,
} from './lz77.ts'

const javaMagic = Uint8Array.of(0x82, 0x53, 0x4e, 0x41, 0x50, 0x50, 0x59, 0)
const javaHeaderBytes = 16
/** Up to this value, the length of literals is in the first byte of the element. */
const shortLiteralMax = 60
const copyBytesMax = 64
const tail = { copyStart: copyBytesMin, literals: 0 } as const
/** The output is at most this many times the input, because an element of 3 bytes copies at most 64. */
const ratioMax = 22
/** A block takes about as much time as this many bytes, however small it is. */
const blockCostBytes = 500

/** A block on its way from the input to the output. */
interface Block {
  readonly input: Uint8Array
  /** Size of its output. */
  readonly size: number
  read: number
  written: number
}

export function compressSnappy(records: Uint8Array): Uint8Array {
  const output = new ByteWriter(records.length)
  output.varint(records.length)
  findCopies(records, tail, (first, start, distance, length) => {
    if (start > first) {
      const last = start - first - 1
      if (last < shortLiteralMax) output.u8(last << 2)
      else {
        // The length has four bytes.
        output.u8((shortLiteralMax + 3) << 2)
        output.u32(last)
      }
      output.raw(records.subarray(first, start))
    }
    for (let left = length; left > 0; left -= copyBytesMax) {
      output.u8(((Math.min(left, copyBytesMax) - 1) << 2) | 2)
      output.u16(distance)
    }
  })
  return output.copy()
}

/** Adds the sizes of the blocks first, so records that are too large are not expanded. */
export function* decompressSnappy(bytes: Uint8Array, bytesMax: number): Expansion {
  let size = 0
  let count = 0
  for (const block of blocksOf(bytes)) {
    size += block.size
    if (size > bytesMax) return undefined
    if (++count % Math.ceil(sliceBytes / blockCostBytes) === 0) yield
  }
  const output = new Uint8Array(size)
  let first = 0
  let pauseAt = sliceBytes
  for (const block of blocksOf(bytes)) {
    const part = output.subarray(first, first + block.size)
    pauseAt -= blockCostBytes
    do {
      if (first + block.written >= pauseAt) {
        pauseAt = first + block.written + sliceBytes
        yield
      }
      expand(block, part, pauseAt - first)
    } while (block.read < block.input.length)
    if (block.written < block.size) throw malformed('they are cut short')
    first += block.size
  }
  return { records: output, isPortable: true }
}

function* blocksOf(bytes: Uint8Array): Generator<Block, void, void> {
  if (!equalBytes(bytes.subarray(0, javaMagic.length), javaMagic)) {
    yield openBlock(bytes)
    return
  }
  if (bytes.length < javaHeaderBytes) throw malformed('they are cut short')
  for (const blocks = new ByteReader(bytes, javaHeaderBytes); blocks.remaining > 0;) {
    const size = ((blocks.u8() << 24) | (blocks.u8() << 16) | (blocks.u8() << 8) | blocks.u8()) >>> 0
    yield openBlock(blocks.raw(size))
  }
}

function openBlock(input: Uint8Array): Block {
  const reader = new ByteReader(input)
  const size = reader.varint()
  if (size > ratioMax * input.length) throw malformed('they are cut short')
  return { input, size, read: reader.position, written: 0 }
}

/** Continues until the input ends or the output has reached `pauseAt`. */
function expand(block: Block, output: Uint8Array, pauseAt: number): void {
  const { input } = block
  let { read, written } = block
  while (read < input.length && written < pauseAt) {
    const tag = input[read++] as number
    const kind = tag & 3
    let length = kind === 1 ? ((tag >> 2) & 7) + 4 : (tag >> 2) + 1
    if (kind === 0 && length > shortLiteralMax) {
      const lengthBytes = length - shortLiteralMax
      length = numberAt(input, read, lengthBytes) + 1
      read += lengthBytes
    }
    if (written + length > output.length) throw malformed('a Snappy block is larger than it says')
    if (kind === 0) {
      if (read + length > input.length) throw malformed('they are cut short')
      copyLiterals(input, read, output, written, length)
      read += length
    } else {
      const distanceBytes = 1 << (kind - 1)
      const distance = numberAt(input, read, distanceBytes) + (kind === 1 ? (tag >> 5) << 8 : 0)
      if (distance === 0 || distance > written) throw malformed('a copy begins before the first byte')
      repeatBytes(output, written, distance, length)
      read += distanceBytes
    }
    written += length
  }
  block.read = read
  block.written = written
}
