import type { RecordsReport, ReportedTopic, TopicsReport } from '../page-data.ts'
import { RequestError, readRecords, readTopics } from './api.ts'

/** Records of one step through a partition. */
const recordsPerPage = 50

/** The topics, and the records of one partition that the visitor looks at. `refresh` reads both again. */
export class TopicBrowser {
  readonly #changed: () => void
  report: TopicsReport | undefined
  error: RequestError | undefined
  /** Records per second, by topic, since the report before. */
  rates: ReadonlyMap<string, number> = new Map()
  topic: string | undefined
  partition = 0
  /** The first offset that is shown. Undefined: always the newest records. */
  from: number | undefined
  records: RecordsReport | undefined
  #reportedMs = 0

  constructor(changed: () => void) {
    this.#changed = changed
  }

  open(topic: string | undefined): void {
    if (topic === this.topic && this.report !== undefined) return
    this.topic = topic
    this.showPartition(fullestPartition(this.report?.topics.find(({ name }) => name === topic)))
  }

  showPartition(partition: number): void {
    this.partition = partition
    this.records = undefined
    this.show(undefined)
  }

  /** Shows the records from an offset on; undefined: the newest ones. */
  show(from: number | undefined): void {
    this.from = from
    void this.refresh()
  }

  older(): void {
    const first = this.records?.records[0]?.offset ?? 0
    this.show(Math.max(first - recordsPerPage, this.records?.start ?? 0))
  }

  newer(): void {
    const next = (this.records?.records.at(-1)?.offset ?? 0) + 1
    this.show(next + recordsPerPage >= (this.records?.end ?? 0) ? undefined : next)
  }

  async refresh(): Promise<void> {
    const { topic, partition, from } = this
    try {
      const [report, records] = await Promise.all([
        readTopics(),
        topic === undefined ? undefined : readRecords({ topic, partition, from, limit: recordsPerPage }),
      ])
      this.#store(report)
      // The visitor has gone on meanwhile.
      if (topic === this.topic && partition === this.partition && from === this.from) this.records = records
      this.error = undefined
    } catch (error) {
      if (!(error instanceof RequestError)) throw error
      this.error = error
    }
    this.#changed()
  }

  #store(report: TopicsReport): void {
    const nowMs = performance.now()
    const before = new Map(this.report?.topics.map((topic) => [topic.name, endOf(topic)]))
    const seconds = (nowMs - this.#reportedMs) / 1_000
    this.rates = new Map(
      report.topics.flatMap((topic) => {
        const end = before.get(topic.name)
        return end === undefined ? [] : [[topic.name, Math.max(endOf(topic) - end, 0) / seconds]]
      }),
    )
    this.report = report
    this.#reportedMs = nowMs
  }
}

export function recordCountOf({ partitions }: ReportedTopic): number {
  return partitions.reduce((sum, { start = 0, end = 0 }) => sum + end - start, 0)
}

function endOf({ partitions }: ReportedTopic): number {
  return partitions.reduce((sum, { end = 0 }) => sum + end, 0)
}

function fullestPartition(topic: ReportedTopic | undefined): number {
  const counts = topic?.partitions.map(({ start = 0, end = 0 }) => end - start) ?? []
  return Math.max(counts.indexOf(Math.max(...counts)), 0)
}
