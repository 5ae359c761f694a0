/**
 * Compresses records with LZ4 and Snappy. It is for a server that removes some records of a batch and keeps the codec, which the
 * consumers of the topic know.
 *
 * LZ4 frame: magic 04224d18 | flags 60 (blocks are independent) | size 70 (up to 4 MiB) | checksum 73 | blocks | u32 0
 * LZ4 block: u32 size, whose highest bit says that it is not compressed | sequences of
 *            u8 token | [more literal length] | literals | u16 distance | [more copy length]. The last one ends with literals.
 * Snappy:    varint size of the input | elements: literals, or a copy with a length of up to 64 and a distance of 16 bits
 *
 * Sources: LZ4 frame format 1.6.1 and LZ4 block format, github.com/lz4/lz4; format_description.txt of github.com/google/snappy.
 */
import { ByteWriter } from '../../base/util/index.ts'

const hashBits = 14
const copyBytesMin = 4
const distanceMax = 65_535

const lz4Header = Uint8Array.of(0x04, 0x22, 0x4d, 0x18, 0x60, 0x70, 0x73)
const lz4BlockBytes = 4 * 1024 * 1024
const plainBlock = 0x8000_0000
/** The last copy begins at least 12 bytes before the end of its block, and the last 5 bytes are literals. */
const lz4Tail = { copyStart: 12, literals: 5 } as const
const continuedLength = 15

const snappyTail = { copyStart: copyBytesMin, literals: 0 } as const
const snappyCopyMax = 64
const snappyShortLiterals = 60

/**
 * Called for literals at [first, start) and a copy of `length` bytes. The last call has the rest of the literals and length 0.
 */
type Emit = (first: number, start: number, distance: number, length: number) => void

export function compressLz4(records: Uint8Array): Uint8Array {
  const frame = new ByteWriter(records.length)
  frame.raw(lz4Header)
  const block = new ByteWriter(Math.min(records.length, lz4BlockBytes))
  for (let at = 0; at < records.length; at += lz4BlockBytes) {
    const input = records.subarray(at, at + lz4BlockBytes)
    block.reset()
    findCopies(input, lz4Tail, (first, start, distance, length) => {
      const copied = Math.max(length - copyBytesMin, 0)
      block.u8((Math.min(start - first, continuedLength) << 4) | Math.min(copied, continuedLength))
      putLength(block, start - first)
      block.raw(input.subarray(first, start))
      if (length === 0) return
      block.u16(distance)
      putLength(block, copied)
    })
    const isSmaller = block.size < input.length
    frame.u32(isSmaller ? block.size : plainBlock + input.length)
    frame.raw(isSmaller ? block.view() : input)
  }
  frame.u32(0)
  return frame.copy()
}

/** The rest of a length of which a token has the beginning. */
function putLength(writer: ByteWriter, length: number): void {
  if (length < continuedLength) return
  let rest = length - continuedLength
  for (; rest >= 255; rest -= 255) writer.u8(255)
  writer.u8(rest)
}

export function compressSnappy(records: Uint8Array): Uint8Array {
  const output = new ByteWriter(records.length)
  output.varint(records.length)
  findCopies(records, snappyTail, (first, start, distance, length) => {
    if (start > first) {
      const last = start - first - 1
      if (last < snappyShortLiterals) output.u8(last << 2)
      else {
        // The length has four bytes.
        output.u8((snappyShortLiterals + 3) << 2)
        output.u32(last)
      }
      output.raw(records.subarray(first, start))
    }
    for (let left = length; left > 0; left -= snappyCopyMax) {
      output.u8(((Math.min(left, snappyCopyMax) - 1) << 2) | 2)
      output.u16(distance)
    }
  })
  return output.copy()
}

/** Finds bytes that occurred before. Takes the last place with the same hash, which is fast and usually good. */
function findCopies(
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
  for (let at = 0; at <= input.length - tail.copyStart; ) {
    const word = wordAt(at)
    const hash = Math.imul(word, 0x9e3779b1) >>> (32 - hashBits)
    const place = places[hash] as number
    places[hash] = at
    if (place < 0 || at - place > distanceMax || wordAt(place) !== word) {
      // Where nothing is found, it looks less often.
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
