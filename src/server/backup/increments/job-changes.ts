import { QuorateError } from '../../../base/util/index.ts'
import { type JobRowChange, jobChunksOf } from '../../../etcd/backup/index.ts'
import type { ConsistentCore, JobTracker } from '../../../etcd/mvcc/index.ts'
import { type Frame, frameOf } from './frames.ts'

/** The series with chunks of job rows that were written or deleted. For each key, the last row wins. */
export const jobSeries = 'jobs'

const trackedBytesMax = 64 * 1024 * 1024

/**
 * The rows of the job queues that the increments of one source have not saved yet. Each increment calls `catchUp`, then `cut`
 * together with the keys, and `saved` if it is complete.
 */
export class JobChanges {
  readonly #tracker: JobTracker
  /** Whether the saved series plus the tracked changes give the whole table, so that the series needs no restart. */
  #isContinued = false

  constructor(core: Pick<ConsistentCore, 'trackJobs'>, bytesMax: number = trackedBytesMax) {
    this.#tracker = core.trackJobs(bytesMax)
  }

  /** Begins the series now, because a base follows. */
  begin(): void {
    this.#tracker.restart()
    this.#isContinued = true
  }

  /**
   * Yields the frames that restart the series with all rows, if it cannot be continued, and pauses. The table changes while it is
   * read, so each slice is followed by what was written meanwhile. `isForked`: the series may have writes that this cluster has
   * lost. Errors: those of `cut`.
   */
  *catchUp(isForked: boolean): Iterable<Frame | undefined> {
    const tracker = this.#tracker
    if (this.#isContinued && !tracker.isLost && !isForked) return
    this.#isContinued = false
    tracker.restart()
    const slices = tracker.slices()
    // A table never becomes empty again, so the series of an empty one has no rows either.
    if (isForked || !tracker.isTableEmpty) yield frameOf('restart', jobSeries)
    for (const rows of slices) {
      yield* framesOf(rows)
      yield* this.cut()
      tracker.release()
    }
  }

  /** Returns the frames that bring the series to this moment, with pauses between them. Error: `overloaded`. */
  cut(): Iterable<Frame | undefined> {
    if (this.#tracker.isLost)
      throw new QuorateError('overloaded', 'the job queues have changed too much while an increment was read')
    return framesOf(this.#tracker.cut())
  }

  /** Drops the tracked changes. Call it once all frames of the last `cut` are consumed. */
  saved(): void {
    this.#tracker.release()
    this.#isContinued = true
  }

  close(): void {
    this.#tracker.lose()
  }
}

function* framesOf(rows: Iterable<JobRowChange>): Iterable<Frame | undefined> {
  for (const chunk of jobChunksOf(rows)) yield* [frameOf('jobs', jobSeries, chunk), undefined]
}
