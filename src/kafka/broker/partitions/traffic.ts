import { lastOffsetOf } from '../../codec/index.ts'
import type { AppendResult } from '../../state/index.ts'
import type { Append, Topic } from '../contract/index.ts'

export interface TrafficCounts {
  recordsIn: number
  bytesIn: number
  bytesOut: number
  /** Records that were deleted before the slowest consumer group had committed them. */
  recordsDropped: number
}

/** Counts what clients write to each topic and read from it through this node. The metrics show it. */
export class Traffic {
  readonly #topics = new Map<string, TrafficCounts>()
  readonly #forgotten = newCounts()

  /** The counts by topic name. */
  get topics(): ReadonlyMap<string, TrafficCounts> {
    return this.#topics
  }

  /** Returns the sum over all topics, including deleted ones. */
  total(): TrafficCounts {
    const total = { ...this.#forgotten }
    for (const counts of this.#topics.values()) addTo(total, counts)
    return total
  }

  appended(appends: readonly Pick<Append, 'topic' | 'batch'>[], results: readonly AppendResult[]): void {
    for (const [i, { topic, batch }] of appends.entries()) {
      if (results[i]?.errorCode !== 0) continue
      const counts = this.#countsOf(topic)
      counts.recordsIn += lastOffsetOf(batch) + 1
      counts.bytesIn += batch.length
    }
  }

  read(topic: Topic, batches: readonly Uint8Array[]): void {
    const counts = this.#countsOf(topic)
    for (const batch of batches) counts.bytesOut += batch.length
  }

  dropped(topic: Topic, records: number): void {
    this.#countsOf(topic).recordsDropped += records
  }

  /** Forgets the topics that do not exist any more. */
  keep(exists: (name: string) => boolean): void {
    for (const [name, counts] of this.#topics) {
      if (exists(name)) continue
      this.#topics.delete(name)
      addTo(this.#forgotten, counts)
    }
  }

  #countsOf({ name }: Topic): TrafficCounts {
    const known = this.#topics.get(name)
    if (known !== undefined) return known
    const counts = newCounts()
    this.#topics.set(name, counts)
    return counts
  }
}

function newCounts(): TrafficCounts {
  return { recordsIn: 0, bytesIn: 0, bytesOut: 0, recordsDropped: 0 }
}

function addTo(sum: TrafficCounts, counts: TrafficCounts): void {
  sum.recordsIn += counts.recordsIn
  sum.bytesIn += counts.bytesIn
  sum.bytesOut += counts.bytesOut
  sum.recordsDropped += counts.recordsDropped
}
