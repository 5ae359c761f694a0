/** The buckets of a histogram grow by 9 %, from one microsecond to over an hour. */
const bucketsPerDoubling = 8
const bucketCount = 32 * bucketsPerDoubling
/** The most error codes that are counted, because scripts can invent codes. Redis has the same limit. */
const errorCodeCountMax = 128
const errorCodeSizeMax = 32

/** The figures of one command or subcommand, for INFO and LATENCY HISTOGRAM. */
export class CommandStatistics {
  calls = 0
  /** The requests that were refused before they ran. They do not count as `calls`. */
  rejected = 0
  failed = 0
  totalMs = 0
  /** The number of calls in the histogram. */
  trackedCount = 0
  readonly #buckets = new Float64Array(bucketCount)
  #lastMs = 0
  #lastBucket = 0

  /** Sets the duration that the following calls of `add` record. */
  timed(durationMs: number): void {
    const bucket = Math.ceil(Math.log2(Math.max(1, durationMs * 1_000)) * bucketsPerDoubling)
    this.#lastMs = durationMs
    this.#lastBucket = Math.min(bucket, bucketCount - 1) | 0
  }

  /** Counts a call with the duration that was last given to `timed`, so an untimed call counts like the last timed one. */
  add(tracksLatency: boolean): void {
    this.calls++
    this.totalMs += this.#lastMs
    if (!tracksLatency) return
    this.trackedCount++
    this.#buckets[this.#lastBucket] = (this.#buckets[this.#lastBucket] as number) + 1
  }

  /** Returns the figures in the form that `addNumbers` takes on another node. */
  toNumbers(): readonly number[] {
    return [this.calls, this.rejected, this.failed, this.totalMs, ...this.#buckets]
  }

  addNumbers([calls = 0, rejected = 0, failed = 0, totalMs = 0, ...buckets]: readonly number[]): void {
    this.calls += calls
    this.rejected += rejected
    this.failed += failed
    this.totalMs += totalMs
    for (const [at, before] of this.#buckets.entries()) {
      this.#buckets[at] = before + (buckets[at] ?? 0)
      this.trackedCount += buckets[at] ?? 0
    }
  }

  /** The microseconds that this percentage of the calls did not exceed. */
  percentile(percent: number): number {
    let left = Math.max(1, Math.ceil((this.trackedCount * percent) / 100))
    const bucket = this.#buckets.findIndex((count) => {
      left -= count
      return left <= 0
    })
    return 2 ** (bucket / bucketsPerDoubling)
  }

  /** Powers of two in microseconds, each followed by the number of calls up to it. Those that add no call are left out. */
  cumulative(): readonly number[] {
    const pairs: number[] = []
    let sum = 0
    for (const [bucket, count] of this.#buckets.entries()) {
      sum += count
      if (bucket % bucketsPerDoubling === 0 && sum > (pairs.at(-1) ?? 0))
        pairs.push(2 ** (bucket / bucketsPerDoubling), sum)
    }
    return pairs
  }
}

/** Counts an error reply by its code, which is its first word. */
export function countError(counts: Map<string, number>, error: string): void {
  const [word = ''] = error.slice(0, errorCodeSizeMax + 1).split(' ', 1)
  const code = word.length > errorCodeSizeMax ? 'ERR' : word.replace(/[^\w-]/g, '_')
  if (counts.has(code) || counts.size < errorCodeCountMax) counts.set(code, (counts.get(code) ?? 0) + 1)
}

/** The longest duration of an event within one second, for the latency monitor. */
interface Spike {
  readonly second: number
  durationMs: number
}

/** The most spikes in the history of an event, as in Redis. */
const spikeCountMax = 160

/** The history of one event of the latency monitor. */
export class Spikes {
  readonly history: Spike[] = []
  longestMs = 0

  add(nowMs: number, exactMs: number): void {
    const [second, durationMs] = [Math.floor(nowMs / 1_000), Math.floor(exactMs)]
    const last = this.history.at(-1)
    this.longestMs = Math.max(this.longestMs, durationMs)
    if (last?.second === second) last.durationMs = Math.max(last.durationMs, durationMs)
    else if (this.history.push({ second, durationMs }) > spikeCountMax) this.history.shift()
  }
}

/** The latest entries of a log, the newest first. */
export class RecentEntries<Entry> {
  readonly entries: Entry[] = []
  /** The number of entries that were ever added. */
  addedCount = 0

  add(entry: Entry, countMax: number): void {
    this.addedCount++
    this.entries.unshift(entry)
    this.entries.length = Math.min(this.entries.length, countMax)
  }

  clear(): void {
    this.entries.length = 0
  }
}
