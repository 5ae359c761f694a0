import type { DiskFile } from '../../base/io/index.ts'
import { isQuorateError, present, QuorateError } from '../../base/util/index.ts'
import type { Entry, EntryId } from '../raft/index.ts'
import { damaged } from './damage.ts'
import type { Extent, GroupLog } from './group-log.ts'
import { isEntryKind, recordHeaderBytes } from './record.ts'
import { SegmentReader } from './segment-reader.ts'
import type { Segment, SegmentedLog } from './segmented-log.ts'

type SegmentFiles = Pick<SegmentedLog, 'segments' | 'openReader'>

export interface EntryRange {
  readonly first: number
  readonly end: number
  readonly bytesMax: number
}

/**
 * A stretch of one segment that is read in chunks: one extent and those that continue it, as they were when the read began.
 * It holds the entries [extent.firstIndex, end) in the bytes [extent.start, limit).
 */
interface Span {
  readonly segment: Segment
  readonly extent: Extent
  end: number
  limit: number
}

/**
 * The limit of one chunk, with which a read of the log for a peer takes one read of the disk. The margin is for the records
 * around the range.
 */
const chunkBytesMax = 4 * 1024 * 1024
const marginBytes = 192 * 1024

/**
 * Reads durable entries of one group, at least one, and verifies every checksum.
 * The spans are chosen before the first read of the disk. Later writes, truncations and releases do not matter: durable bytes
 * never change. Errors: `log-released`, `log-index-out-of-range`, `data-damaged`, and those of the disk.
 */
export async function readEntries(
  segmentedLog: SegmentFiles,
  group: GroupLog,
  range: EntryRange,
): Promise<{ previous: EntryId; entries: Entry[] }> {
  const { base } = group
  const end = Math.min(range.end, group.end.index + 1)
  if (range.first <= base.index) throw released(group, range.first)
  if (range.first >= end) {
    throw new QuorateError(
      'log-index-out-of-range',
      `the log of group ${group.group} ends at index ${group.end.index}, but [${range.first}, ${range.end}) was requested`,
    )
  }
  const first = range.first - 1 > base.index ? range.first - 1 : range.first
  const collector = new EntryCollector(group.group, { ...range, end })
  if (first === range.first) collector.previous = base
  const spans = planSpans(segmentedLog, group, { first, end })
  let file: DiskFile | undefined
  let sequence = -1
  try {
    for (const span of spans) {
      if (file === undefined || sequence !== span.segment.sequence) {
        await file?.close()
        file = undefined
        file = await openSegment(segmentedLog, group, span.segment, range.first)
        sequence = span.segment.sequence
      }
      if (await collector.readSpan(file, span, first)) break
    }
  } finally {
    await file?.close()
  }
  return {
    previous: present(collector.previous, 'the entry before the range was read'),
    entries: collector.entries,
  }
}

function released(group: GroupLog, first: number): QuorateError {
  return new QuorateError(
    'log-released',
    `the log of group ${group.group} starts after index ${group.base.index}, but ${first} was requested`,
  )
}

function planSpans(
  segmentedLog: SegmentFiles,
  group: GroupLog,
  range: { first: number; end: number },
): Span[] {
  const { segments } = segmentedLog
  const oldest = present(segments[0], 'there is a segment').sequence
  const extents = group.extentsFor(range.first, range.end)
  const spans: Span[] = []
  for (const [slot, extent] of extents.entries()) {
    const end = Math.min(range.end, extents[slot + 1]?.firstIndex ?? range.end)
    const last = spans.at(-1)
    if (last !== undefined && extent.isContinued) {
      last.end = end
      last.limit = extent.end
      continue
    }
    const segment = present(segments[extent.sequence - oldest], 'segments with live entries are kept')
    spans.push({ segment, extent, end, limit: extent.end })
  }
  return spans
}

async function openSegment(
  segmentedLog: SegmentFiles,
  group: GroupLog,
  segment: Segment,
  first: number,
): Promise<DiskFile> {
  try {
    return await segmentedLog.openReader(segment)
  } catch (error) {
    // The segment was released and removed after the read had begun.
    if (isQuorateError(error, 'file-not-found')) throw released(group, first)
    throw error
  }
}

/** Collects the entries of the range from one span after the other. */
class EntryCollector {
  readonly entries: Entry[] = []
  previous: EntryId | undefined
  readonly #group: number
  readonly #range: EntryRange
  #bytes = 0

  constructor(group: number, range: EntryRange) {
    this.#group = group
    this.#range = range
  }

  /** Returns true once the byte limit is reached. */
  async readSpan(file: DiskFile, span: Span, first: number): Promise<boolean> {
    const { extent, segment, limit } = span
    const reader = new SegmentReader(file, {
      checksum: segment.checksum,
      first: extent.start,
      limit,
      chunkBytes: Math.min(limit - extent.start, Math.min(this.#range.bytesMax, chunkBytesMax) + marginBytes),
    })
    const isFull = await this.#readRecords(reader, span, first)
    reader.free()
    return isFull
  }

  async #readRecords(reader: SegmentReader, span: Span, first: number): Promise<boolean> {
    const { extent, segment, limit } = span
    for (let next = extent.firstIndex; next < span.end;) {
      const isValid = await reader.next()
      const { header } = reader
      if (isValid && (header.group !== this.#group || !isEntryKind(header.kind))) continue
      if (!isValid || header.index !== next) {
        const range = { first: reader.recordStart, end: Math.max(reader.position, limit) }
        throw damaged(segment.path, range, `entry ${next} of group ${this.#group} cannot be read`)
      }
      if (next >= first && this.#collect(reader)) return true
      next++
    }
    return false
  }

  #collect(reader: SegmentReader): boolean {
    const { kind, index, term, chain, payloadBytes, payloadChecksum } = reader.header
    if (!isEntryKind(kind)) return false
    if (index < this.#range.first) {
      this.previous = { index, term, chain }
      return false
    }
    this.#bytes += recordHeaderBytes + payloadBytes
    if (this.entries.length > 0 && this.#bytes > this.#range.bytesMax) return true
    this.entries.push({ index, term, kind, payload: reader.payload(), payloadChecksum, chain })
    return false
  }
}
