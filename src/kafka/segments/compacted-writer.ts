import type { DiskFile } from '../../base/io/index.ts'
import { concatBytes, crc32c } from '../../base/util/index.ts'
import { type Compaction, encodeCompaction, fileNumberOf } from './compacted-segment.ts'
import { storedBatchOf } from './segment-batches.ts'
import { SegmentIndex } from './segment-index.ts'

/** The file is written in durable pieces of this size. So the disk is never busy for long, and the log hardly waits for it. */
const writeBytes = 1024 * 1024

/** Writes the file of a compacted segment. */
export class CompactedWriter {
  readonly index: SegmentIndex = new SegmentIndex()
  /** Size of the batches. */
  bytes = 0
  readonly #file: DiskFile
  #checksum = 0
  #maxTimestamp = -1
  #waiting: Uint8Array[] = []
  #writtenBytes = 0

  constructor(file: DiskFile) {
    this.#file = file
  }

  /** Adds the next batch. */
  async add(batch: Uint8Array): Promise<void> {
    const stored = storedBatchOf(batch)
    this.index.add(stored)
    this.#maxTimestamp = Math.max(this.#maxTimestamp, stored.maxTimestamp)
    this.#checksum = crc32c(batch, this.#checksum)
    this.#waiting.push(batch)
    this.bytes += batch.length
    if (this.bytes - this.#writtenBytes >= writeBytes) await this.#write()
  }

  /** Completes the file, and returns its number and its `Compaction`. */
  async finish(
    facts: Omit<Compaction, 'bytes' | 'contentChecksum' | 'maxTimestamp'>,
  ): Promise<CompactedFile> {
    const content = { bytes: this.bytes, contentChecksum: this.#checksum, maxTimestamp: this.#maxTimestamp }
    const compaction = { ...facts, ...content }
    const encoded = encodeCompaction(compaction)
    this.#waiting.push(encoded)
    await this.#write()
    return { number: fileNumberOf(encoded), compaction }
  }

  async #write(): Promise<void> {
    const bytes = concatBytes(this.#waiting)
    this.#waiting = []
    await this.#file.write(this.#writtenBytes, [bytes])
    this.#writtenBytes += bytes.length
  }
}

/** A complete file of a compacted segment. */
export interface CompactedFile {
  readonly number: number
  readonly compaction: Compaction
}
