import type { OffsetRange } from './contract.ts'

/** The offsets that a job has found for its request. */
export interface JobInput {
  /** Of all partitions of the source topics. */
  readonly ranges: readonly OffsetRange[]
  readonly topicIds: Readonly<Record<string, string>>
  /** The topics whose ranges begin where the records of the job's `from` do. Entries of 0.3.0 and earlier lack this. */
  readonly topicsFromTime?: readonly string[] | undefined
}

/** All records of a partition before `offset` are older than `fromMs`. */
interface Start {
  readonly fromMs: number
  readonly offset: number
}

/**
 * Where the jobs of a program have begun to read. That shows the age of records after their deletion, so a nightly job goes on
 * when the retention has emptied a quiet partition.
 */
export class EarlierStarts {
  /** By topic id and partition. */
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
