/**
 * The frame format of LZ4. Three kinds of frames are readable but not portable: those with linked blocks, whose copies reach into
 * earlier blocks, with a wrong header checksum, and with a copy too close to the end of a block. Like Java's consumer, the
 * decoder ignores everything after the last block.
 *
 * Frame: u32 magic | u8 flags | u8 block size | [u64 content size] | u8 header checksum | blocks | u32 0 | [u32 checksum].
 * Block: u32 size, whose highest bit says that it is not compressed | data | [u32 checksum].
 * Data:  sequences of u8 token | [more literal length] | literals | u16 distance | [more copy length]. The last one ends after
 *        its literals.
 *
 * Source: LZ4 frame format 1.6.1 and LZ4 block format, github.com/lz4/lz4.
 */
import { ByteWriter } from '../../base/util/index.ts'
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
import { xxhash32 } from './xxhash32.ts'

const magic = 0x184d2204
const flag = { blockChecksum: 0x10, contentSize: 0x08, dictionary: 0x01 } as const
/** Version 1, independent blocks, no dictionary. */
const portableFlags = { mask: 0xe3, value: 0x60 } as const
const plainBlock = 0x8000_0000
/** A length of this value in a token is continued in the bytes after it. */
const continuedLength = 15
/** The last copy begins at least 12 bytes before the end of its block, and the last 5 bytes are literals. */
const tail = { copyStart: 12, literals: 5 } as const
/** Independent blocks of up to 4 MiB, and no checksums but that of the header. */
const writtenHeader = Uint8Array.of(0x04, 0x22, 0x4d, 0x18, 0x60, 0x70, 0x73)
const writtenBlockBytes = 4 * 1024 * 1024

interface Frame {
  readonly firstBlock: number
  readonly blockBytesMax: number
  readonly checksumBytes: number
  isPortable: boolean
}

export function compressLz4(records: Uint8Array): Uint8Array {
  const frame = new ByteWriter(records.length)
  frame.raw(writtenHeader)
  const block = new ByteWriter(Math.min(records.length, writtenBlockBytes))
  for (let at = 0; at < records.length; at += writtenBlockBytes) {
    const input = records.subarray(at, at + writtenBlockBytes)
    block.reset()
    findCopies(input, tail, (first, start, distance, length) => {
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

/** Writes the part of a length that does not fit into its token. */
function putLength(writer: ByteWriter, length: number): void {
  if (length < continuedLength) return
  let rest = length - continuedLength
  for (; rest >= 255; rest -= 255) writer.u8(255)
  writer.u8(rest)
}

/** Decompresses a frame. It measures the output first, so a frame that is too large costs only the time to read it. */
export function* decompressLz4(bytes: Uint8Array, bytesMax: number): Expansion {
  const frame = readFrame(bytes)
  const size = yield* expandBlocks(bytes, frame, bytesMax, undefined)
  if (size > bytesMax) return undefined
  const output = new Uint8Array(size)
  yield* expandBlocks(bytes, frame, bytesMax, output)
  return { records: output, isPortable: frame.isPortable }
}

function readFrame(bytes: Uint8Array): Frame {
  if (numberAt(bytes, 0, 4) !== magic) throw malformed('they are no LZ4 frame')
  const flags = numberAt(bytes, 4, 1)
  const sizeClass = numberAt(bytes, 5, 1) / 16
  if ((flags & flag.dictionary) !== 0 || ![4, 5, 6, 7].includes(sizeClass))
    throw malformed('the LZ4 frame has options that Kafka does not support')
  const end = (flags & flag.contentSize) === 0 ? 6 : 14
  const isPortable =
    (flags & portableFlags.mask) === portableFlags.value &&
    numberAt(bytes, end, 1) === ((xxhash32(bytes.subarray(4, end)) >> 8) & 0xff)
  const checksumBytes = (flags & flag.blockChecksum) === 0 ? 0 : 4
  return { firstBlock: end + 1, blockBytesMax: 1 << (8 + 2 * sizeClass), checksumBytes, isPortable }
}

/** Returns the size of the output, or any size above `bytesMax`. Without `output`, it only measures. */
function* expandBlocks(
  bytes: Uint8Array,
  frame: Frame,
  bytesMax: number,
  output: Uint8Array | undefined,
): Generator<void, number, void> {
  const { firstBlock, blockBytesMax, checksumBytes } = frame
  let size = 0
  let pauseAt = sliceBytes
  for (let at = firstBlock; size <= bytesMax;) {
    const head = numberAt(bytes, at, 4)
    if (head === 0) break
    const end = at + 4 + (head % plainBlock)
    if (end > bytes.length) throw malformed('they are cut short')
    const block = bytes.subarray(at + 4, end)
    if (block.length > blockBytesMax) throw malformed('an LZ4 block is too large')
    if (output === undefined && checksumBytes > 0 && numberAt(bytes, end, 4) !== xxhash32(block))
      throw malformed('the checksum of an LZ4 block is wrong')
    if (head >= plainBlock) output?.set(block, size)
    const expanded = head >= plainBlock ? block.length : expandBlock(frame, block, output, size)
    if (expanded > blockBytesMax) throw malformed('an LZ4 block is too large')
    size += expanded
    at = end + checksumBytes
    // An empty block costs about as much as a hundred bytes.
    pauseAt -= 100 + block.length + (output === undefined ? 0 : expanded)
    if (pauseAt > 0) continue
    pauseAt = sliceBytes
    yield
  }
  return size
}

/** Returns the size of the block in the output, where it begins at `first`. */
function expandBlock(frame: Frame, block: Uint8Array, output: Uint8Array | undefined, first: number): number {
  let size = 0
  for (let at = 0; at < block.length;) {
    const token = block[at++] as number
    let literals = token >> 4
    for (let more = literals === continuedLength ? 255 : 0; more === 255; literals += more)
      more = block[at++] ?? 0
    if (at + literals > block.length) throw malformed('they are cut short')
    if (output !== undefined) copyLiterals(block, at, output, first + size, literals)
    at += literals
    size += literals
    if (at === block.length) return size
    const distance = (block[at++] as number) | ((block[at++] as number) << 8)
    if (distance === 0 || distance > first + size) throw malformed('a copy begins before the first byte')
    if (distance > size || at + 1 + tail.literals > block.length) frame.isPortable = false
    let length = token & 15
    for (let more = length === continuedLength ? 255 : 0; more === 255; length += more)
      more = block[at++] ?? 0
    if (at > block.length) throw malformed('they are cut short')
    if (output !== undefined) repeatBytes(output, first + size, distance, length + copyBytesMin)
    size += length + copyBytesMin
  }
  frame.isPortable = false
  return size
}
