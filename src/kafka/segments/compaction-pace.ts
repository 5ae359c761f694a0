import { sleep, type Time } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'

/** Compaction works for this long before it lets other callbacks of the event loop run. */
const sliceMs = 2
/** After each slice, compaction rests for this many times its length. So it takes at most a quarter of a CPU. */
const restFactor = 3
/** The rest has a limit, because a slice seems long if the process was descheduled. */
const restMsMax = 50
/** The read rate of compaction. It writes at most as much. */
const bytesPerSecondMax = 32 * 1024 * 1024

/** Slows compaction down, so that clients do not notice it. */
export class CompactionPace {
  readonly #time: Time
  readonly #isStopped: () => boolean
  #sliceStartMs = 0
  /** The earliest time at which the bytes read so far are within the rate limit. */
  #allowedMs = 0

  constructor(time: Time, isStopped: () => boolean) {
    this.#time = time
    this.#isStopped = isStopped
  }

  /**
   * Sleeps as long as the limits require. Call it after each short piece of work, with the bytes that were read. Error:
   * `stopped`.
   */
  async step(bytes = 0): Promise<void> {
    const nowMs = this.#time.monotonicMs()
    this.#allowedMs = Math.max(this.#allowedMs, nowMs) + (bytes / bytesPerSecondMax) * 1_000
    const workedMs = nowMs - this.#sliceStartMs
    if (bytes === 0 && workedMs < sliceMs) return
    const restMs = Math.min(workedMs * restFactor, restMsMax)
    await sleep(this.#time, Math.max(restMs, this.#allowedMs - nowMs))
    if (this.#isStopped()) throw new QuorateError('stopped', 'this node is shutting down')
    this.#sliceStartMs = this.#time.monotonicMs()
  }
}
