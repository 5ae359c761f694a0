import type { OffsetRange } from './contract.ts'

/** The offsets that a job has found for its request. */
export interface JobInput {
  /** The offsets to read in each partition of the source topics. */
  readonly ranges: readonly OffsetRange[]
  readonly topicIds: Readonly<Record<string, string>>
  /**
   * The topics whose ranges begin at the first record with a timestamp from the job's `from` on. Entries of 0.3.0 and earlier
   * lack this.
   */
  readonly topicsFromTime?: readonly string[] | undefined
}

/** All records of a partition before `offset` are older than `fromMs`. */
interface Start {
  readonly fromMs: number
  readonly offset: number
}

/**
 * Records where the jobs of a program have begun to read. That shows the age of records even after their deletion, so a nightly
 * job still runs when retention has emptied a quiet partition.
 */
export class EarlierStarts {
  /** The starts, by topic id and partition. */
  readonly #starts = new Map<string, Start[]>()

  add(fromMs: number, { ranges, topicIds, topicsFromTime = [] }: JobInput): void {
    for (const { topic, partition, start } of ranges) {
      if (!topicsFromTime.includes(topic)) continue
      const starts = this.#starts.getOrInsert(`${topicIds[topic]}-${partition}`, [])
      starts.push({ fromMs, offset: start })
    }
  }

  /** Returns the offset before which all records are known to be older than `fromMs`. It is 0 if nothing is known. */
  olderBefore(topicId: string, partition: number, fromMs: number): number {
    const starts = this.#starts.get(`${topicId}-${partition}`) ?? []
    return starts.reduce((end, start) => (start.fromMs <= fromMs ? Math.max(end, start.offset) : end), 0)
  }
}
