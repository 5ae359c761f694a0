/** Rates are measured over this time. */
const windowMs = 4_000
/** Skew of the data rarely explains such a difference. */
const slowerFactor = 5

/** The source partitions of one worker. */
export interface Share {
  /** Changes with the partitions. */
  readonly assignment: string
  readonly offsetsRead: number
  readonly offsetsLeft: number
}

/**
 * Decides when a worker holds up its job, and should leave its partitions to the others. That is so if it reads far more slowly
 * than another one has, while some other has nothing left to read. At least half of the workers stay.
 */
export class Pace {
  readonly #since = new Map<string, { readonly atMs: number; readonly share: Share }>()
  /** Offsets per millisecond, in the last window and in the best one. */
  readonly #rates = new Map<string, { readonly last: number; readonly best: number }>()
  #workerCountMax = 0

  /** `shares` are by worker. Call it regularly. */
  isStraggler(me: string, shares: ReadonlyMap<string, Share>, nowMs: number): boolean {
    this.#workerCountMax = Math.max(this.#workerCountMax, shares.size)
    for (const [worker, share] of shares) this.#measure(worker, share, nowMs)
    const mine = this.#rates.get(me)?.last
    const others = [...shares].filter(([worker]) => worker !== me)
    return (
      mine !== undefined &&
      (shares.get(me)?.offsetsLeft ?? 0) > mine * windowMs &&
      others.length >= this.#workerCountMax / 2 &&
      others.some(([, { offsetsLeft }]) => offsetsLeft === 0) &&
      others.some(([worker]) => (this.#rates.get(worker)?.best ?? 0) > slowerFactor * mine)
    )
  }

  #measure(worker: string, share: Share, nowMs: number): void {
    const since = this.#since.get(worker)
    if (since?.share.assignment === share.assignment) {
      const elapsedMs = nowMs - since.atMs
      if (elapsedMs < windowMs) return
      const last = (share.offsetsRead - since.share.offsetsRead) / elapsedMs
      this.#rates.set(worker, { last, best: Math.max(last, this.#rates.get(worker)?.best ?? 0) })
    }
    this.#since.set(worker, { atMs: nowMs, share })
  }
}
