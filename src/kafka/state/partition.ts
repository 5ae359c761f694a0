import { assert } from '../../base/util/index.ts'
import type { EpochStart, PartitionName, PartitionState, Segment } from './contract.ts'
import type { PartitionTransactions } from './partition-transactions.ts'
import type { Producers } from './producers.ts'
import { PartitionTail } from './recent-batches.ts'

type OpenSegment = { -readonly [Field in keyof Segment]: Segment[Field] }

export interface AppendedBatch {
  readonly bytes: number
  readonly recordCount: number
  readonly maxTimestamp: number
  /** Term of the log entry. */
  readonly epoch: number
  readonly clockMs: number
  readonly segmentBytesMax: number
  readonly segmentMsMax: number | undefined
}

/**
 * One partition: its offsets, the segments that hold its records, and its producers.
 *
 * 1. The segments are in order and without gaps. The last one ends at `endOffset`.
 * 2. Each segment has records that are not before `startOffset`. Without such records there is no segment.
 * 3. All fields depend only on the commands, so all replicas have the same files.
 */
export class Partition {
  readonly kind = 'partition'
  readonly name: PartitionName
  startOffset = 0
  endOffset = 0
  /** Only the last segment ever changes. */
  #segments: OpenSegment[] = []
  #segmentStartMs = 0
  #epochs: readonly EpochStart[] = []
  /** Created by the first batch of an idempotent producer. */
  producers: Producers | undefined
  /** Created by the first transaction. */
  transactions: PartitionTransactions | undefined
  readonly tail: PartitionTail = new PartitionTail()
  /** Number of the last snapshot that has this partition. */
  snapshot: number

  constructor(name: PartitionName, snapshot: number) {
    this.name = name
    this.snapshot = snapshot
  }

  /** Group clock when the last segment began. */
  get segmentStartMs(): number {
    return this.#segmentStartMs
  }

  get segments(): readonly Segment[] {
    return this.#segments
  }

  get epochs(): readonly EpochStart[] {
    return this.#epochs
  }

  stateAt(clockMs: number): PartitionState {
    const segments: Segment[] = this.#segments.slice()
    const last = segments.pop()
    if (last !== undefined) segments.push({ ...last })
    const { startOffset, endOffset, epochs } = this
    const stableOffset = Math.max(this.transactions?.stableOffset(endOffset) ?? endOffset, startOffset)
    return { startOffset, endOffset, stableOffset, segments, epochs, clockMs }
  }

  /** Continues a partition from a snapshot. */
  restore(
    state: Omit<PartitionState, 'stableOffset'>,
    segmentStartMs: number,
    producers: Producers | undefined,
  ): void {
    this.startOffset = state.startOffset
    this.endOffset = state.endOffset
    this.#segments = state.segments.map((segment) => ({ ...segment }))
    this.#segmentStartMs = segmentStartMs
    this.#epochs = state.epochs
    this.producers = producers
  }

  /** Sets the offset at which an empty partition begins. A restored partition may begin above 0. */
  begin(offset: number): void {
    assert(this.#segments.length === 0, 'a partition begins before its first batch')
    this.startOffset = offset
    this.endOffset = offset
  }

  /** Adds a batch at the end and returns its segment, which then contains it. */
  append(batch: AppendedBatch): Segment {
    const baseOffset = this.endOffset
    const segment = this.#segmentFor(batch)
    this.endOffset += batch.recordCount
    segment.endOffset = this.endOffset
    segment.bytes += batch.bytes
    segment.maxTimestamp = Math.max(segment.maxTimestamp, batch.maxTimestamp)
    segment.appendedMs = batch.clockMs
    if (this.#epochs.at(-1)?.epoch !== batch.epoch) {
      const withRecords = this.#epochs.filter(({ startOffset }) => startOffset < baseOffset)
      this.#epochs = withRecords.concat({ epoch: batch.epoch, startOffset: baseOffset })
    }
    return segment
  }

  #segmentFor(batch: AppendedBatch): OpenSegment {
    const last = this.#segments.at(-1)
    if (last !== undefined && last.bytes + batch.bytes <= batch.segmentBytesMax) {
      const ageMs = batch.clockMs - this.#segmentStartMs
      if (batch.segmentMsMax === undefined || ageMs <= batch.segmentMsMax) return last
    }
    const { endOffset: baseOffset } = this
    const { maxTimestamp, clockMs: appendedMs } = batch
    const segment = { baseOffset, endOffset: baseOffset, bytes: 0, maxTimestamp, appendedMs }
    // Unlike `push`, this allocates no memory for further elements. Most partitions have one segment.
    this.#segments = this.#segments.concat(segment)
    this.#segmentStartMs = appendedMs
    return segment
  }

  /** Moves the start. Returns the segments that are no longer needed. */
  trim(startOffset: number): readonly Segment[] {
    assert(startOffset >= this.startOffset && startOffset <= this.endOffset, 'the start moves up to the end')
    this.startOffset = startOffset
    this.transactions?.trim(startOffset)
    const kept = this.#segments.findIndex(({ endOffset }) => endOffset > startOffset)
    const removed = this.#segments.splice(0, kept === -1 ? this.#segments.length : kept)
    // The epoch that contains the new start is cut, so that it begins at that offset.
    const later = this.#epochs.filter((epoch) => epoch.startOffset > startOffset)
    const current = this.#epochs[this.#epochs.length - later.length - 1]
    this.#epochs = current === undefined ? later : [{ epoch: current.epoch, startOffset }, ...later]
    return removed
  }
}
