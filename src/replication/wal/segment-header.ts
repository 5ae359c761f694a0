import { ByteReader, ByteWriter, crc32c, QuorateError } from '../../base/util/index.ts'

/** "QUORATEL", the first eight bytes of every segment. */
const magic: Uint8Array = Uint8Array.of(0x51, 0x55, 0x4f, 0x52, 0x41, 0x54, 0x45, 0x4c)
const formatVersion = 1
/** The size of magic, version and header size. Their positions are the same in all versions, as is the checksum at the end. */
const prefixBytes = 16
const fixedBytes = 48
const checksumBytes = 4
const headerBytesMax = 64 * 1024 * 1024

/**
 * The header of a segment file. It is complete and durable before the file gets its name.
 * Shape: magic[8] | u32 version | u32 header size | u64 cluster | u64 node | u53 sequence | u32 previous checksum |
 *        u32 previous end | preamble | u32 crc32c of all bytes before it
 */
export interface SegmentHeader {
  readonly clusterId: bigint
  readonly nodeId: bigint
  readonly sequence: number
  /** Header checksum and content end of the segment before this one. Both are 0 in the first segment. */
  readonly previousChecksum: number
  readonly previousEnd: number
  /** Bytes of the caller. The journal stores its group table here. */
  readonly preamble: Uint8Array
}

export function encodeSegmentHeader(header: SegmentHeader): { bytes: Uint8Array; checksum: number } {
  const size = fixedBytes + header.preamble.length + checksumBytes
  const writer = new ByteWriter(size)
  writer.raw(magic)
  writer.u32(formatVersion)
  writer.u32(size)
  writer.u64(header.clusterId)
  writer.u64(header.nodeId)
  writer.u53(header.sequence)
  writer.u32(header.previousChecksum)
  writer.u32(header.previousEnd)
  writer.raw(header.preamble)
  const checksum = crc32c(writer.view())
  writer.u32(checksum)
  return { bytes: writer.copy(), checksum }
}

/** The number of bytes that `segmentHeaderSize` needs. */
export const segmentHeaderPrefixBytes: number = prefixBytes

/** Size of the whole header, read from its first bytes. Undefined if they are not the start of a header. */
export function segmentHeaderSize(prefix: Uint8Array): number | undefined {
  if (prefix.length < prefixBytes) return undefined
  for (let i = 0; i < magic.length; i++) if (prefix[i] !== magic[i]) return undefined
  const reader = new ByteReader(prefix, 12)
  const size = reader.u32()
  return size < prefixBytes + checksumBytes || size > headerBytesMax ? undefined : size
}

/**
 * Returns the header and its checksum, or undefined if the header is damaged. Error `format-unsupported`: the header is whole,
 * but of an unknown version.
 */
export function decodeSegmentHeader(
  bytes: Uint8Array,
): { header: SegmentHeader; checksum: number } | undefined {
  const checksum = new ByteReader(bytes, bytes.length - checksumBytes).u32()
  if (crc32c(bytes, 0, 0, bytes.length - checksumBytes) !== checksum) return undefined
  const reader = new ByteReader(bytes, 8)
  const version = reader.u32()
  if (version !== formatVersion) {
    throw new QuorateError(
      'format-unsupported',
      `segment format ${version} is unknown, this program reads ${formatVersion}`,
    )
  }
  if (reader.u32() < fixedBytes + checksumBytes) return undefined
  const clusterId = reader.u64()
  const nodeId = reader.u64()
  const sequence = reader.u53()
  const previousChecksum = reader.u32()
  const previousEnd = reader.u32()
  const preamble = reader.raw(reader.remaining - checksumBytes)
  return { header: { clusterId, nodeId, sequence, previousChecksum, previousEnd, preamble }, checksum }
}
