/**
 * A worker is a straggler if another one has been `slowerFactor` times as fast for `afterMs`. `atTail` applies once another
 * worker has nothing left to read, when a wrong decision costs little. `before` is stricter, so that a leader election in the
 * cluster does not cause one.
 */
const atTail = { afterMs: 4_000, slowerFactor: 5 } as const
const before = { afterMs: 12_000, slowerFactor: 10 } as const

/** The source partitions of one worker. */
export interface Share {
  /** A text that identifies the partitions. Undefined while the worker restores state. */
  readonly assignment: string | undefined
  readonly offsetsRead: number
  readonly offsetsLeft: number
}

interface Span {
  readonly first: Share
  readonly beganMs: number
  /** The offsets per millisecond since `beganMs`. It keeps its last value when all is read. */
  rate: number
  isDone: boolean
}

/** Decides when a worker reads so slowly that it should leave its partitions to the others. At least half of the workers stay. */
export class Pace {
  readonly #spans = new Map<string, Span>()
  #workerCountMax = 0

  /** Whether the worker `me` should leave its partitions to the others. `shares` are by worker. Call it regularly. */
  isStraggler(me: string, shares: ReadonlyMap<string, Share>, nowMs: number): boolean {
    this.#workerCountMax = Math.max(this.#workerCountMax, shares.size)
    for (const [worker, share] of shares) this.#measure(worker, share, nowMs)
    const [mine, share] = [this.#spans.get(me), shares.get(me)]
    const others = [...shares.keys()].flatMap((worker) => (worker !== me && this.#spans.get(worker)) || [])
    if (mine === undefined || share === undefined || others.length < this.#workerCountMax / 2) return false
    const { afterMs, slowerFactor } = others.some(({ isDone }) => isDone) ? atTail : before
    return (
      nowMs - mine.beganMs >= afterMs &&
      share.offsetsLeft > mine.rate * afterMs &&
      others.some(({ rate }) => rate > slowerFactor * mine.rate)
    )
  }

  #measure(worker: string, share: Share, nowMs: number): void {
    let span = this.#spans.get(worker)
    if (share.assignment === undefined || span?.first.assignment !== share.assignment) {
      span = { first: share, beganMs: nowMs, rate: span?.rate ?? 0, isDone: false }
      this.#spans.set(worker, span)
    } else if (!span.isDone && nowMs > span.beganMs) {
      span.rate = (share.offsetsRead - span.first.offsetsRead) / (nowMs - span.beganMs)
    }
    span.isDone = share.offsetsLeft === 0
  }
}
