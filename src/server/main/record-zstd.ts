/**
 * Decompresses zstd with node:zlib. Early releases of Node 26 stop after the first frame, and none limits the number of
 * blocks, so the frames are found here.
 *
 * Frame: u32 magic | u8 descriptor | [u8 window] | [dictionary id] | [content size] | blocks | [u32 checksum]
 * Block: u24 (1 bit: last, 2 bits: type, 21 bits: size) | content
 * Skippable frame: u32 magic | u32 size | content. All little-endian.
 *
 * Source: RFC 8878, section 3.1.
 */
import { setImmediate } from 'node:timers/promises'
import zlib from 'node:zlib'
import { ByteReader, QuorateError } from '../../base/util/index.ts'
import { expandWithZlib, joinInTurns } from './record-zlib.ts'

const frameMagic = 0xfd2fb528
/** The upper 28 bits of a skippable frame's magic number. The lowest four bits may have any value. */
const skippableMagic = 0x184d2a5
const repeatedBlockType = 1
const blockBytesMax = 128 * 1024
/** Far more than any producer makes for 128 MiB. Each block costs time, even an empty one. */
const blockCountMax = 100_000
const zstd = { direct: zlib.zstdDecompressSync, createStream: zlib.createZstdDecompress }

/** The content of all frames. Undefined: it has more than `bytesMax` bytes. */
export async function unzstd(bytes: Uint8Array, bytesMax: number): Promise<Uint8Array | undefined> {
  const parts: Uint8Array[] = []
  let bytesLeft = bytesMax
  for (const frame of framesOf(bytes)) {
    if (parts.length > 0) await setImmediate()
    const part = await expandWithZlib(zstd, frame, bytesLeft)
    if (part === undefined || part.length > bytesLeft) return undefined
    // A small output is copied, because node:zlib returns it as a view of a much larger buffer.
    parts.push(parts.length > 0 && part.length < blockBytesMax ? new Uint8Array(part) : part)
    bytesLeft -= part.length
  }
  return await joinInTurns(parts)
}

/** The frames that have content. Error: `frame-malformed`. */
export function* framesOf(bytes: Uint8Array): Generator<Uint8Array, void, void> {
  const reader = new ByteReader(bytes)
  let blockCount = 0
  const countBlock = (): void => {
    if (++blockCount > blockCountMax) throw malformed(`they have more than ${blockCountMax} zstd blocks`)
  }
  while (reader.remaining > 0) {
    const start = reader.position
    const magic = reader.u32()
    if (magic >>> 4 === skippableMagic) {
      countBlock()
      reader.raw(reader.u32())
      continue
    }
    if (magic !== frameMagic) throw malformed('they are no zstd frame')
    const descriptor = reader.u8()
    reader.raw(headerBytesAfter(descriptor))
    for (let isLast = false; !isLast; countBlock()) {
      const head = reader.u16() | (reader.u8() << 16)
      const type = (head >> 1) & 3
      isLast = (head & 1) === 1
      reader.raw(type === repeatedBlockType ? 1 : head >> 3)
    }
    if ((descriptor & 4) !== 0) reader.u32()
    yield bytes.subarray(start, reader.position)
  }
}

function headerBytesAfter(descriptor: number): number {
  const isSingleSegment = (descriptor & 0x20) !== 0
  const dictionaryBytes = (1 << (descriptor & 3)) >> 1
  const sizeClass = descriptor >> 6
  const contentSizeBytes = sizeClass === 0 && !isSingleSegment ? 0 : 1 << sizeClass
  return (isSingleSegment ? 0 : 1) + dictionaryBytes + contentSizeBytes
}

function malformed(problem: string): QuorateError {
  return new QuorateError('frame-malformed', `compressed records: ${problem}`)
}
