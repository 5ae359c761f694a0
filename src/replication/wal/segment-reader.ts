import type { DiskFile } from '../../base/io/index.ts'
import { crc32c, freeMemory, Slab } from '../../base/util/index.ts'
import { RecordHeader, recordHeaderBytes, recordSeed } from './record.ts'

/**
 * Reads the records of one segment in order, in chunks. `header` and `payload` belong to the record that `next` found last.
 */
export class SegmentReader {
  readonly header: RecordHeader = new RecordHeader()
  /** Start of the current record. After `next` returned false: the position without a valid record. */
  recordStart: number
  /** The position at which `next` looks for a record. */
  position: number
  readonly #file: DiskFile
  readonly #checksum: number
  readonly #chunkBytes: number
  readonly #slab = new Slab()
  #limit: number
  #bytes: Uint8Array
  #view: DataView
  #bufferStart = 0
  #bufferEnd = 0

  constructor(file: DiskFile, place: { checksum: number; first: number; limit: number; chunkBytes: number }) {
    this.#file = file
    this.#checksum = place.checksum
    this.#limit = place.limit
    this.#chunkBytes = Math.max(place.chunkBytes, recordHeaderBytes)
    this.position = place.first
    this.recordStart = place.first
    this.#bytes = new Uint8Array(Math.max(0, Math.min(this.#chunkBytes, place.limit - place.first)))
    this.#view = new DataView(this.#bytes.buffer)
  }

  /** Reads the record at `position`. Returns false if there is no valid record there, or if it passes the limit. */
  async next(): Promise<boolean> {
    this.recordStart = this.position
    if (!this.#has(recordHeaderBytes) && !(await this.#load(recordHeaderBytes))) return false
    if (!this.#decodeHeader(this.position)) return false
    // The checksum of the header is right, so `payloadBytes` can be trusted. `#load` checks it against the limit before
    // allocating.
    const { payloadBytes, payloadChecksum } = this.header
    const size = recordHeaderBytes + payloadBytes
    if (!this.#has(size) && !(await this.#load(size))) return false
    const start = this.position - this.#bufferStart + recordHeaderBytes
    if (crc32c(this.#bytes, 0, start, start + payloadBytes) !== payloadChecksum) return false
    this.position += size
    return true
  }

  /** A copy of the payload of the current record. */
  payload(): Uint8Array {
    const start = this.recordStart - this.#bufferStart + recordHeaderBytes
    const payload = this.#slab.take(this.header.payloadBytes)
    payload.set(this.#bytes.subarray(start, start + payload.length))
    return payload
  }

  /** Ends the reading, and frees the chunk at once. Left to the garbage collector, such chunks would make it run more often. */
  free(): void {
    freeMemory(this.#bytes)
  }

  #decodeHeader(position: number): boolean {
    const seed = recordSeed(this.#checksum, position)
    return this.header.decode(this.#bytes, this.#view, position - this.#bufferStart, seed)
  }

  #has(count: number): boolean {
    return this.position >= this.#bufferStart && this.position + count <= this.#bufferEnd
  }

  /** Reads `count` bytes from `position` on, or more. Returns false if they pass the limit. */
  async #load(count: number): Promise<boolean> {
    const position = this.position
    if (position + count > this.#limit) return false
    const size = Math.min(Math.max(count, this.#chunkBytes), this.#limit - position)
    if (size > this.#bytes.length) {
      this.#bytes = new Uint8Array(size)
      this.#view = new DataView(this.#bytes.buffer)
    }
    const read = await this.#file.read(position, this.#bytes.subarray(0, size))
    this.#bufferStart = position
    this.#bufferEnd = position + read
    if (read < size) this.#limit = Math.min(this.#limit, position + read)
    return count <= read
  }
}
