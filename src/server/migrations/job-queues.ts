// The migration of the job queues of 0.3.0 and older. docs/internals/formats/job-topics.md has its steps and their reasons.
import { sleep } from '../../base/io/index.ts'
import { QuorateError, utf8Encode } from '../../base/util/index.ts'
import { nodeItself, orThrow, topicOfQueue } from '../../etcd/job-service/index.ts'
import type { CommittedPage, Topic } from '../../kafka/broker/index.ts'
import { emptyCopy, type OldQueues, type Pages, type Source, type Translation } from '../job-bridge/index.ts'
import { KeyChanges } from './key-changes.ts'
import { isMigrated, type MigratingNode } from './migrating-node.ts'
import { MigrationGate } from './migration-gate.ts'
import { fenceWith, formats, isFence, keysOf } from './old-job-keys.ts'
import { hasRunningJobs, isReadyTopic, queueOfTopic, topicsOf } from './old-job-records.ts'
import { oldTranslationOf } from './old-job-translation.ts'
import { OldKeyCopier } from './old-key-copier.ts'

const timeoutMs = 5_000
/** Old workers get this time to see a change of the settings. */
const noticeMs = 500
/** The notice is repeated after these times, because a worker that is reconnecting after the restart of its node misses it. */
const noticeAgainMs = [5_000, 20_000, 60_000]
/** The migration waits this long for the jobs that old workers are running. */
const runningMsMax = 30_000
const runningPollMs = 250
/**
 * These settings make an old worker tell its user of the new release. They pause it, and their limit on concurrency makes it read
 * the key `seats`. That is a fence, which it reports as an error.
 */
const notice = utf8Encode(
  JSON.stringify({ format: formats.old, isPaused: true, concurrency: 1, isNotice: true }),
)

/** Moves the queues that are in topics and keys into the state machine of jobs. The bridge calls it at the leader. */
export class JobQueueMigration implements OldQueues {
  readonly #node: MigratingNode
  readonly #keys: OldKeyCopier
  readonly #gate: MigrationGate
  readonly #stopping = new AbortController()
  /** When the workers of the queues that this node has migrated get further notices. */
  readonly #noticesDue = new Map<string, number[]>()

  constructor(node: MigratingNode) {
    this.#node = node
    this.#keys = new OldKeyCopier(node)
    this.#gate = new MigrationGate(node, this.#keys, this.#stopping.signal)
  }

  stop(): void {
    this.#stopping.abort(new QuorateError('stopped', 'the node stops'))
  }

  queueOf(topic: Topic): string | undefined {
    return queueOfTopic(topic)
  }

  topicsOf(queue: string): readonly Topic[] {
    return topicsOf(this.#node.broker, queue)
  }

  isMigrated(queue: string): boolean {
    return isMigrated(this.#node, queue)
  }

  /** See `JobTopics.migrated`. */
  migrated(queue: string, waitMs: number): Promise<void> | undefined {
    return this.#gate.migrated(queue, waitMs)
  }

  translationOf(source: Source, page: CommittedPage): Translation | undefined {
    if (this.topicsOf(source.queue).length === 0) return undefined
    return oldTranslationOf(this.#node, this.#keys, source, page)
  }

  async migrate(queue: string, pages: Pages, signal: AbortSignal): Promise<void> {
    const { broker, core, logger } = this.#node
    if (this.topicsOf(queue).length === 0 || this.isMigrated(queue)) return
    const hasBegun = core.jobs.positions(queue).length > 0
    logger.log('info', 'job-queue-migrating', { queue })
    await this.#keys.copySettings(queue, signal)
    if (!hasBegun) await this.#stopWorkers(queue, signal)
    const unreadSchedules = await this.#keys.copyControl(queue, signal)
    // The record of a job whose status is there may still be on its way.
    await broker.outbox.drained(timeoutMs)
    for (const source of this.#sourcesOf(queue)) {
      // Producers may go on, so the migration ends with the records that are there now.
      let progress = await pages.copy(source, signal, true)
      for (const { end } = progress; progress.position < Math.min(end, progress.end);)
        progress = await pages.copy(source, signal, true)
    }
    const statusesWithoutRecord = await this.#keys.copyEndedStatuses(queue, signal)
    if (this.topicsOf(queue).length === 0) return
    await this.#keys.commit({ ...emptyCopy(queue), endsMigration: true }, undefined, signal)
    const level = unreadSchedules + statusesWithoutRecord > 0 ? 'warn' : 'info'
    logger.log(level, 'job-queue-migrated', { queue, unreadSchedules, statusesWithoutRecord })
  }

  /**
   * See `OldQueues.follow`. It also gives the queue its topic for producers, which thus stays in use when the other topics are
   * deleted.
   */
  async follow(queue: string, signal: AbortSignal): Promise<void> {
    const { core, broker, time } = this.#node
    await this.#keys.copyControl(queue, signal)
    const due = this.#noticesDue.get(queue) ?? []
    if ((due[0] ?? Infinity) <= time.monotonicMs()) {
      due.shift()
      if (due.length === 0) this.#noticesDue.delete(queue)
      await this.#notifyWorkers(queue, signal)
    }
    signal.throwIfAborted()
    const [row, topic] = [core.jobs.queue(queue), broker.topic(topicOfQueue(queue))]
    if (
      row?.isMigrated !== true ||
      topic === undefined ||
      row.topicId === topic.id ||
      this.topicsOf(queue).length === 0
    )
      return
    const [result] = await this.#node
      .jobs()
      .write(nodeItself, [{ kind: 'bridge', bridge: { queue, topicId: topic.id } }])
    orThrow(result)
  }

  /**
   * Returns the partitions of a queue in the order in which old workers move a job through them, so that the copy misses no job
   * that moves. A delayed job goes from the last partition towards the first.
   */
  #sourcesOf(queue: string): Source[] {
    return this.topicsOf(queue).flatMap((topic) =>
      topic.partitions.map((_, at) => ({ queue, topic, partition: topic.partitions.length - 1 - at })),
    )
  }

  /**
   * Shows the `notice` for a moment, and then fences the settings again. A running worker would not report that fence by itself.
   */
  async #notifyWorkers(queue: string, signal: AbortSignal): Promise<void> {
    const { time, core } = this.#node
    const { settings, seats } = keysOf(queue)
    await sleep(time, noticeMs, signal)
    signal.throwIfAborted()
    const changes = new KeyChanges(core)
    // The entry would create an obliterated queue again.
    if (
      core.jobs.queue(queue) === undefined ||
      this.topicsOf(queue).length === 0 ||
      !isFence(changes.get(settings))
    )
      return
    changes.put(seats, fenceWith())
    changes.put(settings, notice)
    await this.#keys.commit(emptyCopy(queue), changes.transaction(), signal)
    await sleep(time, noticeMs, signal)
    await this.#keys.copySettings(queue, signal)
  }

  async #stopWorkers(queue: string, signal: AbortSignal): Promise<void> {
    const { time, broker } = this.#node
    const startMs = time.monotonicMs()
    const untilMs = startMs + runningMsMax
    this.#noticesDue.set(
      queue,
      noticeAgainMs.map((ms) => startMs + ms),
    )
    await this.#notifyWorkers(queue, signal)
    for (const { topic, partition } of this.#sourcesOf(queue).filter(isReadyTopic)) {
      const read = (): Promise<CommittedPage> => broker.committed.read(topic, partition, 0, timeoutMs)
      while (time.monotonicMs() < untilMs && hasRunningJobs(await read())) {
        await sleep(time, runningPollMs, signal)
        signal.throwIfAborted()
      }
    }
  }
}
