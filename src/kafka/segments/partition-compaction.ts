import type { Entropy } from '../../base/io/index.ts'
import { assert, emptyBytes, isQuorateError, QuorateError } from '../../base/util/index.ts'
import {
  type BatchHeader,
  batchHeaderBytes,
  compressionCodec,
  readBatchHeader,
  withRecords,
} from '../codec/index.ts'
import type { RecordCompression } from '../compression/index.ts'
import type { AbortedTransaction, PartitionName } from '../state/index.ts'
import type { CompactionPace } from './compaction-pace.ts'
import { type CompactionPlan, hasOldTombstones, type PlannedSegment } from './compaction-plan.ts'
import { addKeys, fateOfBatch, selectRecords } from './compaction-rules.ts'
import { NewestOffsets } from './newest-offsets.ts'
import type { PartitionFiles } from './partition-files.ts'

export interface CompactionTools {
  readonly files: PartitionFiles
  readonly entropy: Entropy
  readonly compression: RecordCompression
  /** First offset of the partition now. The files of segments before it may be gone. */
  startOffset(): number
  /** The aborted transactions with batches from `offset` to `end`. */
  abortedTransactions(offset: number, end: number): readonly AbortedTransaction[]
  readonly pace: Pick<CompactionPace, 'step'>
  /** How many keys the table of newest offsets holds. A partition with more keys is compacted in several runs. */
  readonly keysMax: number
}

export interface CompactionResult {
  readonly segments: number
  readonly bytesBefore: number
  readonly bytesAfter: number
  /** No two records before this offset have the same key now. */
  readonly cleanEnd: number
  /** Why the batch at `cleanEnd` cannot be read. Nothing from there on is ever compacted. */
  readonly problem: string | undefined
}

/**
 * Compacts the closed segments of a partition, as Kafka does.
 *
 * First it reads the new part and notes the newest offset of each key. Then it copies all segments up to there, oldest first,
 * without the records that have a newer one. Each new file says how far it is clean, so a crash or an error in between costs only
 * time.
 */
export class PartitionCompaction {
  readonly #tools: CompactionTools
  readonly #partition: PartitionName
  readonly #plan: CompactionPlan
  readonly #clockMs: number
  readonly #newest: NewestOffsets
  #problem: string | undefined
  /** The smallest offset at which the next batch of the segment that is being read may begin. */
  #nextOffset = 0

  constructor(tools: CompactionTools, partition: PartitionName, plan: CompactionPlan, clockMs: number) {
    this.#tools = tools
    this.#partition = partition
    this.#plan = plan
    this.#clockMs = clockMs
    const endOffset = plan.segments.at(-1)?.segment.endOffset ?? 0
    this.#newest = new NewestOffsets(Math.min(tools.keysMax, endOffset - plan.cleanEnd), tools.entropy)
  }

  /**
   * Compacts the partition as planned. Errors: `offset-out-of-range` if a segment is removed meanwhile; `stopped`;
   * `data-damaged`; those of the disk.
   */
  async run(): Promise<CompactionResult> {
    const { segments } = this.#plan
    const cleanEnd = await this.#readKeys()
    const result = { segments: 0, bytesBefore: 0, bytesAfter: 0 }
    for (const planned of segments) {
      if (planned.segment.baseOffset >= cleanEnd) break
      const isClean = planned.compaction !== undefined && planned.compaction.cleanEnd >= cleanEnd
      if (isClean && !hasOldTombstones(planned)) continue
      result.segments++
      result.bytesBefore += planned.bytes
      result.bytesAfter += await this.#rewrite(planned, cleanEnd)
    }
    return { ...result, cleanEnd, problem: this.#problem }
  }

  /** Notes the newest offsets. Returns the offset up to which they are complete. */
  async #readKeys(): Promise<number> {
    const { segments, cleanEnd } = this.#plan
    const { pace } = this.#tools
    let end = cleanEnd
    for (const planned of segments) {
      if (planned.segment.endOffset <= cleanEnd) continue
      for (let position = 0; position < planned.bytes;) {
        const part = await this.#read(planned, position)
        for (const batch of part.batches) {
          const header = readBatchHeader(batch)
          if (header.lastOffset < cleanEnd) continue
          if (!(await this.#addKeys(batch, header, part.aborted))) return end
          end = header.lastOffset + 1
          await pace.step()
        }
        position = part.end
      }
      // The last batches may be missing in a compacted file.
      end = planned.segment.endOffset
    }
    return end
  }

  async #addKeys(
    batch: Uint8Array,
    header: BatchHeader,
    aborted: readonly AbortedTransaction[],
  ): Promise<boolean> {
    try {
      if (fateOfBatch(batch, header, aborted) !== 'depends') return true
      const isFirst = this.#newest.count === 0
      const records = await this.#recordsOf(batch, header)
      if (await this.#complete(addKeys(this.#newest, header, records))) return true
      if (isFirst) this.#problem = 'it has too many keys'
    } catch (error) {
      if (!isQuorateError(error, 'frame-malformed', 'unimplemented')) throw error
      this.#problem = error.message
    }
    return false
  }

  /** Writes the compacted file of a segment. Returns the size of its batches. */
  async #rewrite(planned: PlannedSegment, cleanEnd: number): Promise<number> {
    const { segment, compaction, tombstonesEnd } = planned
    const { baseOffset, endOffset } = segment
    const { files, pace } = this.#tools
    let bytes = 0
    await files.rewrite(this.#partition, segment, planned, async (writer) => {
      let tombstones = 0
      let hasKeys = false
      for (let position = 0; position < planned.bytes;) {
        const part = await this.#read(planned, position)
        for (const batch of part.batches) {
          const header = readBatchHeader(batch)
          const kept =
            header.baseOffset >= cleanEnd
              ? { batch, tombstones: 0 }
              : await this.#reduce(batch, header, { aborted: part.aborted, tombstonesEnd })
          tombstones += kept.tombstones
          hasKeys ||= kept.batch !== undefined && !header.isControl && header.recordCount > 0
          if (kept.batch !== undefined) await writer.add(kept.batch)
          // The last batch of a segment stays as an empty one, so that a consumer can reach the end offset that it was told.
          else if (header.lastOffset === endOffset - 1) await writer.add(withoutRecords(batch, header))
          await pace.step()
        }
        position = part.end
      }
      bytes = writer.bytes
      const cleanedMs = cleanEnd < endOffset ? -1 : this.#clockMs
      return await writer.finish({
        baseOffset,
        endOffset,
        // A clean segment without keys has nothing that a later record could replace, so it counts as clean for ever.
        cleanEnd: hasKeys || cleanEnd < endOffset ? cleanEnd : Number.MAX_SAFE_INTEGER,
        tombstonesEnd: Math.max(tombstonesEnd, compaction?.tombstonesEnd ?? 0),
        tombstones,
        cleanedMs: compaction !== undefined && compaction.cleanedMs >= 0 ? compaction.cleanedMs : cleanedMs,
      })
    })
    return bytes
  }

  /** Returns what stays of a batch, and undefined if nothing does. */
  async #reduce(
    batch: Uint8Array,
    header: BatchHeader,
    {
      aborted,
      tombstonesEnd,
    }: { readonly aborted: readonly AbortedTransaction[]; readonly tombstonesEnd: number },
  ): Promise<{ readonly batch: Uint8Array | undefined; readonly tombstones: number }> {
    const fate = fateOfBatch(batch, header, aborted)
    if (fate !== 'depends') return { batch: fate === 'stays' ? batch : undefined, tombstones: 0 }
    const records = await this.#recordsOf(batch, header)
    const { recordCount, tombstones, bytes } = await this.#complete(
      selectRecords({ newest: this.#newest, tombstonesEnd }, header, records),
    )
    if (bytes === undefined) return { batch, tombstones }
    if (recordCount === 0) return { batch: undefined, tombstones }
    const { codec, bytes: packed } =
      header.codec === compressionCodec.none
        ? { codec: header.codec, bytes }
        : await this.#tools.compression.compress(header.codec, bytes)
    return { batch: withRecords(batch, packed, { recordCount, codec }), tombstones }
  }

  /** The uncompressed records. Errors: `frame-malformed`, `unimplemented`. */
  async #recordsOf(batch: Uint8Array, { codec }: BatchHeader): Promise<Uint8Array> {
    const records = batch.subarray(batchHeaderBytes)
    return codec === compressionCodec.none
      ? records
      : await this.#tools.compression.decompress(codec, records)
  }

  async #read(
    planned: PlannedSegment,
    position: number,
  ): Promise<{
    readonly batches: readonly Uint8Array[]
    readonly end: number
    readonly aborted: readonly AbortedTransaction[]
  }> {
    const { segment } = planned
    const { files, pace, startOffset, abortedTransactions } = this.#tools
    if (segment.endOffset <= startOffset())
      throw new QuorateError('offset-out-of-range', `${this.#partition}: a segment was deleted`)
    const part = await files.readFile(this.#partition, segment, planned, position)
    await pace.step(part.end - position)
    if (position === 0) this.#nextOffset = segment.baseOffset
    for (const batch of part.batches) this.#checkPlace(batch, planned)
    const [first] = part.batches
    const last = part.batches.at(-1)
    assert(first !== undefined && last !== undefined, 'a segment ends with a batch')
    const aborted = abortedTransactions(
      readBatchHeader(first).baseOffset,
      readBatchHeader(last).lastOffset + 1,
    )
    return { ...part, aborted }
  }

  /**
   * Checks the offsets of a batch, which its checksum does not cover. With a wrong offset, an old record would replace a new one.
   * Error: `data-damaged`.
   */
  #checkPlace(batch: Uint8Array, { segment, compaction }: PlannedSegment): void {
    const { baseOffset, lastOffset } = readBatchHeader(batch)
    const isNext = compaction === undefined ? baseOffset === this.#nextOffset : baseOffset >= this.#nextOffset
    if (!isNext || lastOffset >= segment.endOffset)
      throw new QuorateError(
        'data-damaged',
        `a batch has the offset ${baseOffset} after ${this.#nextOffset - 1}`,
      )
    this.#nextOffset = lastOffset + 1
  }

  async #complete<T>(work: Generator<void, T, void>): Promise<T> {
    for (;;) {
      const { done: isDone, value } = work.next()
      if (isDone === true) return value
      await this.#tools.pace.step()
    }
  }
}

/** Returns an empty batch with the same offsets. A marker is returned unchanged, because clients expect its record. */
function withoutRecords(batch: Uint8Array, { isControl }: BatchHeader): Uint8Array {
  if (isControl) return batch
  return withRecords(batch, emptyBytes, { recordCount: 0, codec: compressionCodec.none })
}
