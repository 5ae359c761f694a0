/**
 * Decompresses the frame format of LZ4. It refuses what Kafka's Java consumer cannot read: wrong checksums of the header or of a
 * block, and blocks that depend on earlier ones. Like that consumer, it ignores everything after the last block.
 *
 * Frame: u32 magic | u8 flags | u8 block size | [u64 content size] | u8 header checksum | blocks | u32 0 | [u32 checksum].
 * Block: u32 size, whose highest bit says that it is not compressed | data | [u32 checksum].
 * Data:  sequences of u8 token | [more literal length] | literals | u16 distance | [more copy length]. The last one ends after
 *        its literals.
 *
 * Source: LZ4 frame format 1.6.1 and LZ4 block format, github.com/lz4/lz4.
 */
import {
  copyLiterals,
  type Expansion,
  malformed,
  numberAt,
  repeatBytes,
  sliceBytes,
} from './expanded-bytes.ts'
import { xxhash32 } from './lz4-checksum.ts'

const magic = 0x184d2204
const flag = { blockChecksum: 0x10, contentSize: 0x08 } as const
/** Version 1, independent blocks, no dictionary. */
const requiredFlags = { mask: 0xe3, value: 0x60 } as const
const plainBlock = 0x8000_0000
const copyLengthMin = 4
/** A length of this value in a token is continued in the bytes after it. */
const continuedLength = 15
/** A distance is followed by at least a token and five literals. */
const bytesAfterDistanceMin = 6

interface Frame {
  readonly firstBlock: number
  readonly blockBytesMax: number
  readonly checksumBytes: number
}

/** Measures first, so a frame that is too large costs only the time to read it. */
export function* decompressLz4(bytes: Uint8Array, bytesMax: number): Expansion {
  const frame = readFrame(bytes)
  const size = yield* expandBlocks(bytes, frame, bytesMax, undefined)
  if (size > bytesMax) return undefined
  const output = new Uint8Array(size)
  yield* expandBlocks(bytes, frame, bytesMax, output)
  return output
}

function readFrame(bytes: Uint8Array): Frame {
  if (numberAt(bytes, 0, 4) !== magic) throw malformed('they are no LZ4 frame')
  const flags = numberAt(bytes, 4, 1)
  const sizeClass = numberAt(bytes, 5, 1) / 16
  if ((flags & requiredFlags.mask) !== requiredFlags.value || ![4, 5, 6, 7].includes(sizeClass))
    throw malformed('the LZ4 frame has options that Kafka does not support')
  const end = (flags & flag.contentSize) === 0 ? 6 : 14
  if (numberAt(bytes, end, 1) !== ((xxhash32(bytes.subarray(4, end)) >> 8) & 0xff))
    throw malformed('the checksum of the LZ4 header is wrong')
  const checksumBytes = (flags & flag.blockChecksum) === 0 ? 0 : 4
  return { firstBlock: end + 1, blockBytesMax: 1 << (8 + 2 * sizeClass), checksumBytes }
}

/** Returns the size of the output, or any size above `bytesMax`. Without `output`, it only measures. */
function* expandBlocks(
  bytes: Uint8Array,
  { firstBlock, blockBytesMax, checksumBytes }: Frame,
  bytesMax: number,
  output: Uint8Array | undefined,
): Generator<void, number, void> {
  let size = 0
  let pauseAt = sliceBytes
  for (let at = firstBlock; size <= bytesMax; ) {
    const head = numberAt(bytes, at, 4)
    if (head === 0) break
    const end = at + 4 + (head % plainBlock)
    if (end > bytes.length) throw malformed('they are cut short')
    const block = bytes.subarray(at + 4, end)
    if (block.length > blockBytesMax) throw malformed('an LZ4 block is too large')
    if (output === undefined && checksumBytes > 0 && numberAt(bytes, end, 4) !== xxhash32(block))
      throw malformed('the checksum of an LZ4 block is wrong')
    if (head >= plainBlock) output?.set(block, size)
    const expanded = head >= plainBlock ? block.length : expandBlock(block, output, size)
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
function expandBlock(block: Uint8Array, output: Uint8Array | undefined, first: number): number {
  let size = 0
  for (let at = 0; ; ) {
    const token = block[at++] as number
    let literals = token >> 4
    for (let more = literals === continuedLength ? 255 : 0; more === 255; literals += more)
      more = block[at++] ?? 0
    if (at + literals > block.length) throw malformed('they are cut short')
    if (output !== undefined) copyLiterals(block, at, output, first + size, literals)
    at += literals
    size += literals
    if (at === block.length) return size
    if (at + 2 + bytesAfterDistanceMin > block.length)
      throw malformed('an LZ4 block ends too soon after a copy')
    const distance = (block[at++] as number) | ((block[at++] as number) << 8)
    if (distance === 0 || distance > size) throw malformed('a copy begins before the first byte')
    let length = token & 15
    for (let more = length === continuedLength ? 255 : 0; more === 255; length += more)
      more = block[at++] ?? 0
    if (output !== undefined) repeatBytes(output, first + size, distance, length + copyLengthMin)
    size += length + copyLengthMin
  }
}
