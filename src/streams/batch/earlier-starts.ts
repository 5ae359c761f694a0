import type { Opened } from './journal.ts'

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

  add({ request: { fromMs }, ranges, topicIds, topicsFromTime = [] }: Opened): void {
    if (fromMs === undefined) return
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
