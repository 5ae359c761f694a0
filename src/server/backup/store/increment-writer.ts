import { randomBytes } from 'node:crypto'
import { sleep, type Time } from '../../../base/io/index.ts'
import { assert, isQuorateError, QuorateError } from '../../../base/util/index.ts'
import type {
  Cursor,
  IncrementEnd,
  IncrementPart,
  IncrementRequest,
  OfflinePart,
} from '../increments/index.ts'
import { markOf } from '../schedule/index.ts'
import { type Commit, pieceBytes, type Timeline, type TimelineEnd } from './timeline.ts'

export interface IncrementWriterOptions {
  /** See `IncrementSource.read`. */
  increment(request: IncrementRequest): AsyncIterable<IncrementPart>
  /** Resolves when the cluster knows that the timeline ends with one of these marks. */
  announce(last: string | undefined, next: string): Promise<void>
  readonly time: Time
}

/** Elections, splits and deleted topics fail an attempt. If that goes on, another voter may do better. */
const attemptsMax = 5
const retryMs = 500

/** Appends increments to a timeline, one at a time. It must not be used after an error. */
export class IncrementWriter {
  readonly #options: IncrementWriterOptions
  readonly #timeline: Timeline
  /** Rejects if the store is not the one that has the timeline. */
  readonly #requireStore: () => Promise<void>
  readonly #id = randomBytes(8).toString('hex')
  #markCount = 0
  #end: TimelineEnd
  /** Where the next increment begins. It is ahead of the last commit after increments without changes, which are not stored. */
  #cursor: Cursor | undefined
  /** The cursor has all writes that were acknowledged by then, except in its offline parts. */
  #savedMs: number | undefined
  /** The wall clock less the monotonic one, at the last commit of this writer. */
  #clockOffsetMs: number | undefined
  /** The upload that is under way. One piece travels while the next is filled. */
  #sending: Promise<void> | undefined

  constructor(
    options: IncrementWriterOptions,
    timeline: Timeline,
    end: TimelineEnd,
    requireStore: () => Promise<void>,
  ) {
    this.#options = options
    this.#timeline = timeline
    this.#requireStore = requireStore
    this.#end = end
    this.#cursor = end.commit?.cursor
    this.#savedMs = end.commit?.beganMs
  }

  get end(): TimelineEnd {
    return this.#end
  }

  /** The offline parts of the last increment. */
  get older(): readonly OfflinePart[] {
    return this.#cursor?.older ?? []
  }

  /** Marks the offline parts as having no copy, for a store without a base. They are saved in full when their groups return. */
  forgetOfflineCopies(): void {
    const older = this.older.map((part) => ({ ...part, savedMs: undefined }))
    if (this.#cursor !== undefined && older.length > 0) this.#cursor = { ...this.#cursor, older }
  }

  /**
   * Prepares for a first base. An empty timeline begins at the present cursor. A timeline with increments is continued, because
   * the base of a paused writer can still be committed. Both ways find out which groups are offline.
   */
  async begin(): Promise<void> {
    if (this.#cursor !== undefined) return void (await this.add(false))
    await this.#retried(async () => {
      for await (const part of this.#options.increment({ after: undefined, hasAllRows: false }))
        if (!(part instanceof Uint8Array)) this.#cursor = part.cursor
    })
  }

  /** Saves an increment, unless nothing has changed. Returns the time up to which the timeline has all acknowledged writes. */
  async add(hasAllRows: boolean): Promise<number> {
    const { announce, time } = this.#options
    const { startMs, first, frames, bytes, cursor, hasChanges } = await this.#retried(() =>
      this.#receive(hasAllRows),
    )
    this.#cursor = cursor
    // Both times come from one reading, because the clock may have stepped meanwhile.
    const [wallMs, monotonicMs] = [time.wallMs(), time.monotonicMs()]
    const offsetMs = wallMs - monotonicMs
    const beganMs = Math.floor(startMs + offsetMs)
    this.#savedMs = beganMs
    if (!hasChanges) return beganMs
    const stepMs = this.#clockOffsetMs === undefined ? undefined : Math.round(offsetMs - this.#clockOffsetMs)
    this.#clockOffsetMs = offsetMs
    const before = this.#end.commit
    const totalBytes = (before?.totalBytes ?? 0) + bytes
    const commit: Commit = {
      mark: markOf(this.#id, ++this.#markCount),
      beganMs,
      endedMs: Math.ceil(wallMs),
      stepMs,
      totalBytes,
      cursor,
    }
    await this.#retried(() => announce(before?.mark, commit.mark))
    await this.#send(first, frames, commit)
    await this.#sending
    this.#end = { last: this.#end.last, committed: this.#end.last, commit }
    return beganMs
  }

  /** Sends the full pieces, and returns the `frames` for the last one. `startMs` is on the monotonic clock. */
  async #receive(
    hasAllRows: boolean,
  ): Promise<IncrementEnd & { startMs: number; first: number; frames: Uint8Array[]; bytes: number }> {
    const startMs = this.#options.time.monotonicMs()
    const first = this.#end.last + 1
    const frames: Uint8Array[] = []
    let [bytes, sentBytes] = [0, 0]
    for await (const part of this.#options.increment({
      after: this.#cursor,
      afterMs: this.#savedMs,
      hasAllRows,
    })) {
      if (!(part instanceof Uint8Array)) return { ...part, startMs, first, frames, bytes }
      if (bytes - sentBytes >= pieceBytes) {
        await this.#send(first, frames.splice(0), undefined)
        sentBytes = bytes
      }
      frames.push(part)
      bytes += part.length
    }
    throw new QuorateError('stopped', 'an increment has no end')
  }

  async #send(first: number, frames: readonly Uint8Array[], commit: Commit | undefined): Promise<void> {
    await this.#sending
    const number = this.#end.last + 1
    assert(this.#end.committed < first && first <= number, 'an increment begins after the last commit')
    this.#end = { ...this.#end, last: number }
    const head = { number, first, previous: this.#end.committed, commit }
    this.#sending = this.#requireStore().then(() => this.#timeline.write(head, frames))
    // The next wait reports a failure.
    this.#sending.catch(() => undefined)
  }

  /** Retries a call to the cluster. A failed upload is not retried here, because the store has its own retries. */
  async #retried<Result>(attempt: () => Promise<Result>): Promise<Result> {
    for (let count = 1; ; count++) {
      try {
        return await attempt()
      } catch (error) {
        await this.#sending
        if (!isQuorateError(error) || count === attemptsMax) throw error
        await sleep(this.#options.time, retryMs)
      }
    }
  }
}
