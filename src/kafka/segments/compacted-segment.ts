import { crc32c, equalBytes, utf8Encode } from '../../base/util/index.ts'

const magic = utf8Encode('QUORCOMP')
const version = 1
/** Position of the bytes that the checksum covers. */
const coveredFrom = 16

/** The size of an encoded `Compaction`, which follows the batches in the file. */
export const compactionBytes = 88

/**
 * The result of compacting a segment. It is at the end of the file, so a file without it is not complete. Numbers are
 * little-endian.
 *
 *   magic[8] version:u16 0:u16 checksum:u32 contentChecksum:u32 0:u32 bytes:f64 baseOffset:f64 endOffset:f64 cleanEnd:f64
 *   tombstonesEnd:f64 tombstones:f64 cleanedMs:f64 maxTimestamp:f64
 *
 * `checksum` covers all that follows it. The number in the name of the file is `checksum` + 1. So different files of a segment
 * have different names.
 */
export interface Compaction {
  /** CRC-32C of the batches. */
  readonly contentChecksum: number
  /** Size of the batches. */
  readonly bytes: number
  /** Offsets of the segment, as in the state of the partition group. */
  readonly baseOffset: number
  readonly endOffset: number
  /** The segment is clean up to this offset: none of its records is superseded by a record before this offset. */
  readonly cleanEnd: number
  /** Tombstones before this offset may be missing. It is at most `endOffset`. */
  readonly tombstonesEnd: number
  /** Number of the tombstones that are left. */
  readonly tombstones: number
  /** Group clock when `cleanEnd` reached the end of the segment. -1: it has not yet. */
  readonly cleanedMs: number
  /** Largest timestamp of the batches that are left. */
  readonly maxTimestamp: number
}

/** A segment that gets no more batches. */
export interface StoredSegment {
  /** The number in the name of its file. 0 for the file as it was appended. */
  readonly file: number
  /** How often the files had been restored when this value was made. A later restore makes it stale. */
  readonly restores: number
  /** Size of its batches. */
  readonly bytes: number
  /** The result of its last compaction. Undefined: the segment has everything that was appended. */
  readonly compaction: Compaction | undefined
}

export function encodeCompaction(compaction: Compaction): Uint8Array {
  const bytes = new Uint8Array(compactionBytes)
  const view = new DataView(bytes.buffer)
  bytes.set(magic)
  view.setUint16(8, version, true)
  view.setUint32(16, compaction.contentChecksum, true)
  for (const [i, value] of numbersOf(compaction).entries()) view.setFloat64(24 + 8 * i, value, true)
  view.setUint32(12, crc32c(bytes, 0, coveredFrom), true)
  return bytes
}

/** Returns undefined if the bytes are torn, damaged, or of a later version. */
export function decodeCompaction(bytes: Uint8Array): Compaction | undefined {
  if (bytes.length !== compactionBytes || !equalBytes(bytes.subarray(0, magic.length), magic))
    return undefined
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  if (view.getUint16(8, true) !== version || fileNumberOf(bytes) !== 1 + crc32c(bytes, 0, coveredFrom))
    return undefined
  const number = (i: number): number => view.getFloat64(24 + 8 * i, true)
  return {
    contentChecksum: view.getUint32(16, true),
    bytes: number(0),
    baseOffset: number(1),
    endOffset: number(2),
    cleanEnd: number(3),
    tombstonesEnd: number(4),
    tombstones: number(5),
    cleanedMs: number(6),
    maxTimestamp: number(7),
  }
}

/** The number of the file that ends with these bytes. */
export function fileNumberOf(encoded: Uint8Array): number {
  return 1 + new DataView(encoded.buffer, encoded.byteOffset).getUint32(12, true)
}

function numbersOf(compaction: Compaction): readonly number[] {
  const { bytes, baseOffset, endOffset, cleanEnd, tombstonesEnd, tombstones, cleanedMs, maxTimestamp } =
    compaction
  return [bytes, baseOffset, endOffset, cleanEnd, tombstonesEnd, tombstones, cleanedMs, maxTimestamp]
}
