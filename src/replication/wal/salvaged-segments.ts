/** Finds what can still be read in damaged segment files: their headers, and the records after unreadable bytes. */
import type { DiskFile } from '../../base/io/index.ts'
import { ByteReader, crc32c, isQuorateError } from '../../base/util/index.ts'
import { RecordHeader, recordHeaderBytes, recordSeed } from './record.ts'
import type { SegmentHeader } from './segment-header.ts'
import {
  checkIdentity,
  nameOf,
  readHeader,
  type Segment,
  type SegmentedLogOptions,
  segmentName,
} from './segmented-log.ts'

export interface SalvagedSegment extends Segment {
  /** The group table in the header. Undefined if the header is damaged. */
  readonly preamble: Uint8Array | undefined
  /** `end` is from the header of the next segment. Otherwise it is the size of the file. */
  readonly isEndKnown: boolean
}

interface FoundFile {
  readonly size: number
  readonly header: SegmentHeader | undefined
  /** Where the records start, and the header checksum that seeds theirs. Undefined if neither header nor records tell. */
  readonly seed: { readonly start: number; readonly checksum: number } | undefined
}

const chunkBytes = 1024 * 1024
/** If more segments than this seem to be missing, a file has a wrong name. That is not treated as damage. */
const missingSegmentsMax = 10_000

/**
 * Returns the segments from the oldest file to the newest. One that is missing has no bytes. Undefined if the files are not
 * from one log. Errors: `data-wrong-cluster`, `format-unsupported`, and those of the disk.
 */
export async function findSegments(options: SegmentedLogOptions): Promise<SalvagedSegment[] | undefined> {
  const { disk, directory } = options
  const files = new Map<number, FoundFile>()
  for (const name of await disk.list(directory)) {
    if (segmentName.test(name)) files.set(Number.parseInt(name, 16), await examine(options, name))
  }
  const sequences = [...files.keys()]
  const [first, last] = [sequences[0], sequences.at(-1)]
  if (first === undefined || last === undefined || last - first > files.size + missingSegmentsMax)
    return undefined
  const segments: SalvagedSegment[] = []
  for (let sequence = first; sequence <= last; sequence++) {
    const { size = 0, header, seed } = files.get(sequence) ?? {}
    const next = files.get(sequence + 1)?.header
    if (header !== undefined && header.sequence !== sequence) return undefined
    if (header !== undefined && next !== undefined && next.previousChecksum !== seed?.checksum)
      return undefined
    segments.push({
      sequence,
      path: `${directory}/${nameOf(sequence)}`,
      size,
      start: seed?.start ?? 0,
      checksum: seed?.checksum ?? next?.previousChecksum ?? 0,
      end: next?.previousEnd ?? size,
      isEndKnown: next !== undefined,
      preamble: header?.preamble,
    })
  }
  return segments
}

async function examine(options: SegmentedLogOptions, name: string): Promise<FoundFile> {
  const file = await options.disk.open(`${options.directory}/${name}`, { create: false })
  try {
    const size = await file.size()
    try {
      const { header, ...seed } = await readHeader(file, size)
      checkIdentity(options, header, file.path)
      return { size, header, seed }
    } catch (error) {
      if (!isQuorateError(error, 'data-damaged')) throw error
      return { size, header: undefined, seed: await guessSeed(file) }
    }
  } finally {
    await file.close()
  }
}

/**
 * Finds the start and the seed of the records after a damaged header. The seed, the header's checksum, is still the last field
 * before the first record, unless that very field was hit. Then it is the checksum of the other fields. Only the right seed makes
 * the first record valid.
 */
async function guessSeed(file: DiskFile): Promise<FoundFile['seed']> {
  const bytes = await readAt(file, 0, chunkBytes)
  const view = new DataView(bytes.buffer)
  const header = new RecordHeader()
  const statedStart = bytes.length < 16 ? 0 : new ByteReader(bytes, 12).u32()
  for (let start = 4; start + recordHeaderBytes <= bytes.length; start += 4) {
    const stored = view.getUint32(start - 4, true)
    for (const checksum of start === statedStart ? [stored, crc32c(bytes, 0, 0, start - 4)] : [stored]) {
      if (header.decode(bytes, view, start, recordSeed(checksum, start))) return { start, checksum }
    }
  }
  return undefined
}

/**
 * Returns the header of the record at `position` if it is whole, or if changing one byte makes its checksum right. So a flipped
 * bit does not hide which group has lost a record.
 */
export async function mendHeader(
  file: DiskFile,
  { checksum }: Segment,
  position: number,
): Promise<RecordHeader | undefined> {
  const bytes = await readAt(file, position, recordHeaderBytes)
  if (bytes.length < recordHeaderBytes) return undefined
  const view = new DataView(bytes.buffer)
  const header = new RecordHeader()
  const seed = recordSeed(checksum, position)
  for (const [at, found] of bytes.entries()) {
    for (let value = 0; value < 256; value++) {
      bytes[at] = value
      if (header.decode(bytes, view, 0, seed)) return header
    }
    bytes[at] = found
  }
  return undefined
}

/** The position of the first whole record header from `first` on; the end of the segment if there is none. */
export async function findRecord(file: DiskFile, { checksum, end }: Segment, first: number): Promise<number> {
  const header = new RecordHeader()
  for (let position = first; position < end; position += chunkBytes) {
    const bytes = await readAt(file, position, Math.min(chunkBytes + recordHeaderBytes, end - position))
    const view = new DataView(bytes.buffer)
    for (let at = 0; at + recordHeaderBytes <= bytes.length; at++) {
      if (header.decode(bytes, view, at, recordSeed(checksum, position + at))) return position + at
    }
  }
  return end
}

async function readAt(file: DiskFile, position: number, bytesMax: number): Promise<Uint8Array> {
  const bytes = new Uint8Array(bytesMax)
  return bytes.subarray(0, await file.read(position, bytes))
}
