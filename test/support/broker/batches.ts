import { concatBytes, crc32c } from '../../../src/base/util/index.ts'
import type { Segment, SegmentAppend } from '../../../src/kafka/state/index.ts'

export interface BatchShape {
  /** Size of the whole batch, at least 61. */
  readonly size?: number
  readonly recordCount?: number
  readonly maxTimestamp?: number
}

/** A record batch with a right header and checksum. Its records are bytes that depend on the offset and are never zero. */
export function createBatch(baseOffset: number, shape: BatchShape = {}): Uint8Array {
  const { size = 100, recordCount = 1, maxTimestamp = 0 } = shape
  const batch = new Uint8Array(size).fill((baseOffset % 255) + 1, 61)
  const view = new DataView(batch.buffer)
  view.setBigInt64(0, BigInt(baseOffset))
  view.setInt32(8, size - 12)
  view.setInt8(16, 2)
  view.setInt32(23, recordCount - 1)
  view.setBigInt64(35, BigInt(maxTimestamp))
  // No producer id.
  view.setBigInt64(43, -1n)
  view.setInt32(57, recordCount)
  view.setUint32(17, crc32c(batch, 0, 21))
  return batch
}

export function offsetsOf(batches: readonly Uint8Array[]): number[] {
  return batches.map((batch) => Number(new DataView(batch.buffer, batch.byteOffset).getBigInt64(0)))
}

/** Segments and changes of one partition, as the state machine makes them. */
export class PartitionWriter {
  readonly partition: string
  segments: { -readonly [Field in keyof Segment]: Segment[Field] }[] = []
  /** By base offset of the segment. */
  readonly batches: Map<number, readonly Uint8Array[]> = new Map()
  endOffset = 0

  constructor(partition: string) {
    this.partition = partition
  }

  /** Appends one batch for each shape. The first one begins a segment if `newSegment` is set. */
  append(shapes: readonly BatchShape[], newSegment: boolean = this.segments.length === 0): SegmentAppend {
    const { partition } = this
    if (newSegment) {
      this.segments.push({
        baseOffset: this.endOffset,
        endOffset: this.endOffset,
        bytes: 0,
        maxTimestamp: -1,
        appendedMs: 0,
      })
    }
    const segment = this.segments.at(-1)
    if (segment === undefined) throw new Error('the first batch begins a segment')
    const position = segment.bytes
    const batches = shapes.map((shape) => {
      const batch = createBatch(this.endOffset, shape)
      this.endOffset += shape.recordCount ?? 1
      segment.maxTimestamp = Math.max(segment.maxTimestamp, shape.maxTimestamp ?? 0)
      return batch
    })
    segment.bytes += concatBytes(batches).length
    segment.endOffset = this.endOffset
    this.batches.set(segment.baseOffset, [...(this.batches.get(segment.baseOffset) ?? []), ...batches])
    return { partition, segment: segment.baseOffset, position, batches }
  }
}
