import type { ReceivedRecord } from '../../kafka/client/index.ts'
import type { Offsets } from './partial-reads.ts'
import { reported, reportedBytes, sizeOf } from './record-match.ts'
import type { RecordSchemas } from './record-schemas.ts'
import type { ReportedRecord } from './topic-data.ts'

/** A record that was read. Only one that matches keeps its content. */
export interface Seen {
  readonly offset: number
  readonly timestamp: number
  readonly bytes: number
  readonly match: ReportedRecord | undefined
}

/** Yields the batches of a partition from an offset on, each with the offset after it. An empty batch ends each response. */
export type ReadBatches = (
  offset: number,
) => AsyncIterable<{ readonly records: readonly ReceivedRecord[]; readonly next: number }>

export interface CursorOptions {
  readonly isBackward: boolean
  readonly matches: (record: ReceivedRecord) => boolean
  /** Undefined: records stay as they are stored. */
  readonly schemas?: RecordSchemas | undefined
  /** How many offsets the first window covers. */
  readonly span: number
  /** What a cursor holds in memory, unless its only record is larger. */
  readonly keptBytesMax: number
}

/** A window grows until it has about this many bytes. It is too large at four times as many. */
const windowBytes = 512 * 1024
const growth = 4
/** Limits the fetch responses for one window. Aborted transactions fill responses, but have no records. */
const responsesMax = 16
const seenBytes = 64
/** Limits the time for decoding one window, because even a short record can take long. */
const decodingMsMax = 500

/**
 * A cursor through one partition, in either direction. Kafka reads only forward, so it reads *windows* of offsets. Record
 * sizes and compaction gaps are not known in advance, so each window is sized by the one before.
 */
export class PartitionCursor {
  readonly #read: ReadBatches
  readonly #options: CursorOptions
  /** The offset at which the cursor ends: the partition's start if it goes backward, else its end. */
  readonly #bound: number
  /** The far edge of the last window. */
  #edge: number
  #span: number
  /** The records of the window in reverse order, so that `pop` takes the next one. */
  #queue: Seen[] = []

  /** `place` is where the cursor begins, in the sense of the getter. It may lie outside of the partition. */
  constructor(read: ReadBatches, { start, end }: Offsets, place: number, options: CursorOptions) {
    this.#read = read
    this.#options = options
    this.#bound = options.isBackward ? start : end
    this.#edge = Math.min(Math.max(place, start), end)
    this.#span = options.span
  }

  get head(): Seen | undefined {
    return this.#queue.at(-1)
  }

  /** The border between what was taken and the rest: the offset of the next record, or that plus one when going backward. */
  get place(): number {
    const { head } = this
    return head === undefined ? this.#edge : head.offset + Number(this.#options.isBackward)
  }

  /** How many offsets were not taken yet. */
  get left(): number {
    return Math.abs(this.#bound - this.place)
  }

  take(): void {
    this.#queue.pop()
  }

  /** Reads the next window. Call it while `head` is undefined and something is `left`: a window can be empty. */
  async fill(): Promise<void> {
    const { isBackward } = this.#options
    const span = Math.min(this.#span, this.left)
    const [from, to] = isBackward ? [this.#edge - span, this.#edge] : [this.#edge, this.#edge + span]
    const { seen, reached, load } = await this.#readWindow(from, to)
    if (isBackward && reached < to) {
      // The window was cut short and lacks its newest records, which must come first. A smaller one is tried next.
      this.#span = Math.ceil(span / growth)
      return
    }
    this.#queue = isBackward ? seen : seen.reverse()
    this.#edge = isBackward ? from : reached
    this.#span = Math.ceil((reached - from) / Math.max(load * growth, 1 / growth)) || 1
  }

  /** Stops before `to` when `load`, the share of its limits that the window has used, is over 1. */
  async #readWindow(from: number, to: number): Promise<{ seen: Seen[]; reached: number; load: number }> {
    const { matches, keptBytesMax, schemas } = this.#options
    const busyMs = schemas?.busyMs ?? 0
    const seen: Seen[] = []
    let [bytes, kept, decodingMs, responses, reached] = [0, 0, 0, 0, from]
    const load = (): number =>
      Math.max(bytes / (growth * windowBytes), kept / keptBytesMax, decodingMs / decodingMsMax)
    for await (const { records, next } of this.#read(from)) {
      for (const stored of records) {
        const { offset, timestamp } = stored
        if (offset >= to) break
        if (load() > 1) return { seen, reached: offset, load: load() }
        const decoding = schemas?.decode(stored)
        const record = decoding === undefined ? stored : await decoding
        decodingMs = (schemas?.busyMs ?? 0) - busyMs
        const match = matches(record) ? reported(record) : undefined
        const size = sizeOf(record)
        seen.push({ offset, timestamp, bytes: record === stored ? size : sizeOf(stored), match })
        bytes += size
        kept += seenBytes + (match === undefined ? 0 : reportedBytes(record))
      }
      if (records.length === 0 && next > reached) responses++
      reached = Math.min(next, to)
      if (reached === to || responses > responsesMax) break
    }
    return { seen, reached, load: load() }
  }
}
