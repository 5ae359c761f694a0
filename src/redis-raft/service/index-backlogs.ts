import { sleep, type Time } from '../../base/io/index.ts'
import type { Indexes, LiveIndex } from '../../redis/indexes/index.ts'
import type { Call } from './call.ts'

/** While the backlog of an index needs more than `backlogMs` of work, the replies to its writers wait, for up to `waitMs`. */
const backpressure = { backlogMs: 250, waitMs: 1_000, pollMs: 5 }
/** The time of an update is averaged over about so many. */
const averagedCount = 1_000

/** Estimates how long each index needs for its backlog, and delays the clients that write faster than an index follows. */
export class IndexBacklogs {
  /** Whether an index was behind at the last `judge`. */
  isAnyBehind = false
  readonly #indexes: Indexes
  readonly #time: Time
  /** The average time that each index takes for a key. */
  readonly #updateMs = new WeakMap<LiveIndex, number>()

  constructor(indexes: Indexes, time: Time) {
    this.#indexes = indexes
    this.#time = time
  }

  /** Notes that an index has taken `ms` to read `count` keys. */
  noteUpdates(index: LiveIndex, count: number, ms: number): void {
    if (count === 0) return
    const before = this.#updateMs.get(index) ?? ms / count
    const weight = Math.min(1, Math.max(count / averagedCount, ms / backpressure.backlogMs))
    this.#updateMs.set(index, before + weight * (ms / count - before))
  }

  judge(): void {
    this.isAnyBehind = false
    for (const index of this.#indexes.all()) this.isAnyBehind ||= this.#isBehind(index)
  }

  /** Whether the backlog has grown although writers are delayed, as on a follower that is slower than its leader. */
  isFarBehind(index: LiveIndex): boolean {
    return this.#msOf(index) > 2 * backpressure.backlogMs
  }

  /** Resolves when the call's client may get its replies: at once, unless the call writes keys of an index that is behind. */
  async whenCaughtUp({ batches, databaseNumber }: Call): Promise<void> {
    const time = this.#time
    const writes = batches.flatMap(({ requests }) =>
      requests.filter(({ command }) => command.access !== 'read'),
    )
    const isWritten = (index: LiveIndex): boolean =>
      index.database === databaseNumber &&
      writes.some(({ keys }) => keys?.some((key) => index.keys.covers(key)))
    const behind = [...this.#indexes.all()].filter((index) => this.#isBehind(index) && isWritten(index))
    const endMs = time.monotonicMs() + backpressure.waitMs
    while (behind.some((index) => this.#isBehind(index)) && time.monotonicMs() < endMs)
      await sleep(time, backpressure.pollMs)
  }

  #msOf(index: LiveIndex): number {
    return index.backlogCount * (this.#updateMs.get(index) ?? 0)
  }

  #isBehind(index: LiveIndex): boolean {
    return index.builtShare === 1 && index.canStep && this.#msOf(index) > backpressure.backlogMs
  }
}
