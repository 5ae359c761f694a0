import { Semaphore } from '../../base/queues/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import { type CopiedJob, type CopiedJobs, jobState, type TopicPosition } from '../../etcd/codec/index.ts'
import { blankJob, growthOfJob } from '../../etcd/jobs/index.ts'
import type { CommittedPage } from '../../kafka/broker/index.ts'
import type { BridgeNode, OldQueues, Pages, Progress, Source, Translation } from './contract.ts'
import { jobOfRecord, sizeOfCopy } from './record-jobs.ts'

const timeoutMs = 3_000
/** Limits the pages that are copied at the same time, because each holds its records in memory. */
const pagesMax = 8
/** An entry ends with the job that reaches this size. */
const entryBytesMax = 1024 * 1024

/** Returns a copy that changes nothing. */
export function emptyCopy(queue: string): CopiedJobs {
  return { queue, jobs: [], positions: [], settings: undefined, schedules: [], endsMigration: false }
}

/** Copies the records of any partition, a page at a time. It keeps nothing between two pages. */
export class PageCopier implements Pages {
  readonly #node: BridgeNode
  readonly #old: OldQueues
  readonly #pages = new Semaphore(pagesMax)

  constructor(node: BridgeNode, old: OldQueues) {
    this.#node = node
    this.#old = old
  }

  copy(source: Source, signal: AbortSignal, isOverQuota = false): Promise<Progress> {
    return this.#pages.run(async () => {
      const { jobs, broker, quotaBytes } = this.#node
      const { queue, topic, partition } = source
      signal.throwIfAborted()
      const { positions, usedBytes } = await jobs.readLocally((reads) => ({
        positions: reads.positions(queue),
        usedBytes: reads.usedBytes,
      }))
      const expected =
        positions.find((each) => each.topicId === topic.id && each.partition === partition)?.offset ?? 0
      const page = await broker.committed.read(topic, partition, expected, timeoutMs)
      const { start, end, first } = page
      signal.throwIfAborted()
      if (page.next === first && expected <= first) return { start, position: first, end }

      const translation = this.#old.translationOf(source, page) ?? this.#plainTranslation(source)
      const { copies, next } = this.#translate(
        source,
        page,
        translation,
        isOverQuota ? Infinity : quotaBytes - usedBytes,
      )
      const transaction = await translation.transaction()
      signal.throwIfAborted()
      await this.#requireTopic(source)
      const moved = [{ topicId: topic.id, partition, expected, offset: next }, ...this.#forgotten(positions)]
      const isCopied = await jobs.copy(
        { ...emptyCopy(queue), jobs: copies, positions: moved },
        { transaction, isOverQuota },
      )
      if (isCopied) this.#reportRefused(source, copies)
      return { start, position: isCopied ? next : first, end }
    })
  }

  /** Deletes the copied records. `position` must be that of a `Progress`. Errors: those of a proposal. */
  deleteBefore({ topic, partition }: Source, position: number): Promise<void> {
    return this.#node.broker.committed.deleteBefore(topic, partition, position, timeoutMs)
  }

  #plainTranslation(source: Source): Translation {
    const nowMs = this.#node.time.wallMs()
    return { jobOf: (record) => jobOfRecord(source, record, nowMs), transaction: async () => undefined }
  }

  /**
   * Returns the jobs that fit into an entry and into the quota, and the offset after them. The state machine checks the quota
   * too, but it would refuse the whole entry.
   */
  #translate({ queue }: Source, page: CommittedPage, translation: Translation, roomBytes: number) {
    const copies: CopiedJob[] = []
    let bytes = 0
    for (const record of page.records) {
      const fits = bytes + growthOfJob({ ...blankJob, data: record.value }) <= roomBytes
      if (!fits && record === page.records[0])
        throw new QuorateError(
          'disk-full',
          `jobs have used up their quota (--jobs-quota-bytes), so the records for ${queue} wait`,
        )
      if (!fits || bytes >= entryBytesMax) return { copies, next: record.offset }
      const copy = translation.jobOf(record)
      if (copy === undefined) continue
      copies.push(copy)
      bytes += sizeOfCopy(copy)
    }
    return { copies, next: page.next }
  }

  /**
   * Throws unless the queue still has this topic. Otherwise a copy would create a queue again that was obliterated during the
   * read.
   */
  async #requireTopic({ queue, topic }: Source): Promise<void> {
    const { jobs, broker } = this.#node
    const topicId = await jobs.readLocally((reads) => reads.queue(queue)?.topicId)
    const isOwn = topicId === topic.id || this.#old.topicsOf(queue).some(({ id }) => id === topic.id)
    if (!isOwn || broker.topicById(topic.id) === undefined)
      throw new QuorateError('topic-not-found', `the queue ${queue} no longer has the topic ${topic.name}`)
  }

  /** Returns the changes that remove the positions in deleted topics. */
  #forgotten(positions: readonly TopicPosition[]): TopicPosition[] {
    return positions
      .filter(({ topicId }) => this.#node.broker.topicById(topicId) === undefined)
      .map((position) => ({ ...position, expected: position.offset, offset: 0 }))
  }

  #reportRefused({ queue, topic }: Source, copies: readonly CopiedJob[]): void {
    const refused = copies.filter(({ status }) => status?.state === jobState.dead && status.timeMs === 0)
    const cause = refused[0]?.status?.error
    if (cause !== undefined)
      this.#node.logger.log('warn', 'job-records-refused', {
        queue,
        topic: topic.name,
        count: refused.length,
        cause,
      })
  }
}
