import { crc32c, equalBytes, utf8Encode } from '../../base/util/index.ts'
import type { StoredBatch } from './segment-batches.ts'

/** A block of the index begins with the first batch that starts at least this far after the start of the block before. */
export const blockBytesMin: number = 64 * 1024

const magic = utf8Encode('QUORSIDX')
const version = 1
const headerBytes = 32
const entryBytes = 24

/**
 * Finds batches of one segment by offset and by timestamp. It divides the segment into blocks of about 64 KiB and has one entry
 * for each. All batches of a block start within its first 64 KiB; only the last one may end later.
 *
 * The file beside the segment is (numbers are little-endian)
 *
 *   magic[8] version:u16 0:u16 checksum:u32 end:f64 count:f64 (baseOffset:f64 position:f64 maxTimestamp:f64)*
 *
 * `checksum` covers all that follows it. The file is not synced: if it is torn or missing, the segment still has everything.
 */
export class SegmentIndex {
  /** The index covers the batches before this position. */
  end = 0
  readonly #baseOffsets: number[] = []
  readonly #positions: number[] = []
  /** The largest timestamp of each block. Timestamps need not grow. */
  readonly #maxTimestamps: number[] = []

  get blockCount(): number {
    return this.#positions.length
  }

  /** Adds the batch that starts at `end`. */
  add({ baseOffset, maxTimestamp, size }: StoredBatch): void {
    const last = this.blockCount - 1
    if (last < 0 || this.end - (this.#positions[last] as number) >= blockBytesMin) {
      this.#baseOffsets.push(baseOffset)
      this.#positions.push(this.end)
      this.#maxTimestamps.push(maxTimestamp)
    } else if (maxTimestamp > (this.#maxTimestamps[last] as number)) {
      this.#maxTimestamps[last] = maxTimestamp
    }
    this.end += size
  }

  /** The block with the batch that contains `offset`: its position and its first offset. */
  findOffset(offset: number): { readonly first: number; readonly nextOffset: number } {
    const block = this.#blockOf(offset)
    return { first: this.#positions[block] ?? 0, nextOffset: this.#baseOffsets[block] ?? 0 }
  }

  /** Start of the first block with a batch whose maxTimestamp is at least `timestamp`, from the one with `offset` on. */
  findTimestamp(timestamp: number, offset = 0): number | undefined {
    for (let block = this.#blockOf(offset); block < this.blockCount; block++)
      if ((this.#maxTimestamps[block] as number) >= timestamp) return this.#positions[block]
    return undefined
  }

  #blockOf(offset: number): number {
    let low = 0
    let high = this.blockCount
    while (high - low > 1) {
      const middle = (low + high) >>> 1
      if ((this.#baseOffsets[middle] as number) <= offset) low = middle
      else high = middle
    }
    return low
  }

  encode(): Uint8Array {
    const bytes = new Uint8Array(headerBytes + this.blockCount * entryBytes)
    const view = new DataView(bytes.buffer)
    bytes.set(magic)
    view.setUint16(8, version, true)
    view.setFloat64(16, this.end, true)
    view.setFloat64(24, this.blockCount, true)
    for (let i = 0; i < this.blockCount; i++) {
      const at = headerBytes + i * entryBytes
      view.setFloat64(at, this.#baseOffsets[i] as number, true)
      view.setFloat64(at + 8, this.#positions[i] as number, true)
      view.setFloat64(at + 16, this.#maxTimestamps[i] as number, true)
    }
    view.setUint32(12, crc32c(bytes, 0, 16), true)
    return bytes
  }

  /** Undefined if the bytes are torn, damaged, or of a later version. */
  static decode(bytes: Uint8Array): SegmentIndex | undefined {
    if (bytes.length < headerBytes || !equalBytes(bytes.subarray(0, magic.length), magic)) return undefined
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
    if (view.getUint16(8, true) !== version || view.getUint32(12, true) !== crc32c(bytes, 0, 16))
      return undefined
    const count = view.getFloat64(24, true)
    if (bytes.length !== headerBytes + count * entryBytes) return undefined
    const index = new SegmentIndex()
    for (let at = headerBytes; at < bytes.length; at += entryBytes) {
      index.#baseOffsets.push(view.getFloat64(at, true))
      index.#positions.push(view.getFloat64(at + 8, true))
      index.#maxTimestamps.push(view.getFloat64(at + 16, true))
    }
    index.end = view.getFloat64(16, true)
    return index
  }
}
