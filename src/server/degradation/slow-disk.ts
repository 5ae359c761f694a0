import { isQuorateError } from '../../base/util/index.ts'
import type { LogGauges, WriteAheadLog } from '../../replication/wal/index.ts'

export interface WatchedLog extends Pick<WriteAheadLog, 'noteEnds'> {
  readonly gauges: Pick<LogGauges, 'durableWrites' | 'queuedBytes' | 'writeTimes'>
}

/** From this index on, the buckets of `writeTimes.counts` have the writes of more than 512 ms. */
const firstSlowCount = 10
/** A pause of the process looks like one slow write, however long it is. So one check proves nothing. */
const scores = { slow: 4, max: 10 }
/** The disk counts as hung after this many stalled checks: ten seconds, after which most clients' writes have timed out. */
const hungCheckCount = 20

/**
 * Whether the writes to the log take more than half a second, for most of the time. A check that finds such a write raises a
 * score, and one that finds only fast writes lowers it. The disk is slow from a high score on, until that is zero again.
 */
export class SlowDisk {
  isSlow = false
  readonly #log: WatchedLog
  #score = 0
  #stalledCheckCount = 0
  #last = { writes: 0, slowWrites: 0, isWaiting: false }

  constructor(log: WatchedLog) {
    this.#log = log
  }

  /** Whether writes wait and none ends. Unlike the groups' own check, this needs no other member to compare with. */
  get isHung(): boolean {
    return this.#stalledCheckCount >= hungCheckCount
  }

  /** Called twice a second. */
  check(): void {
    const { gauges } = this.#log
    const writes = gauges.durableWrites
    const slowWrites = gauges.writeTimes.counts.slice(firstSlowCount).reduce((sum, count) => sum + count, 0)
    const hasWritten = writes > this.#last.writes
    const isStalled = this.#last.isWaiting && gauges.queuedBytes > 0 && !hasWritten
    this.#stalledCheckCount = isStalled ? this.#stalledCheckCount + 1 : 0
    if (isStalled || slowWrites > this.#last.slowWrites) this.#score = Math.min(this.#score + 1, scores.max)
    else if (hasWritten) this.#score = Math.max(this.#score - 1, 0)
    this.isSlow = this.#score >= (this.isSlow ? 1 : scores.slow)
    if (this.#score > 0 && gauges.queuedBytes === 0) this.#probe()
    this.#last = { writes, slowWrites, isWaiting: gauges.queuedBytes > 0 }
  }

  /** Writes to the log. A node without clients would otherwise never learn that its disk is still slow, or fast again. */
  #probe(): void {
    this.#log
      .noteEnds((group) => group === 0)
      .catch((error: unknown) => {
        // The groups notice a failure with their own writes.
        if (!isQuorateError(error)) throw error
      })
  }
}
