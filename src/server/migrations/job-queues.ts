// The migration of the job queues of 0.3.0 and older. docs/internals/formats/job-topics.md has its steps and their reasons.
import { type Entropy, type Logger, sleep, type Time } from '../../base/io/index.ts'
import { isQuorateError, QuorateError, utf8Encode } from '../../base/util/index.ts'
import { type CopiedJob, type CopiedJobs, jobState } from '../../etcd/codec/index.ts'
import {
  type JobService,
  nodeItself,
  notMigratedText,
  orThrow,
  topicOfQueue,
} from '../../etcd/job-service/index.ts'
import { jobLimits } from '../../etcd/jobs/index.ts'
import type { Applied, ConsistentCoreReads, TransactionOperation } from '../../etcd/mvcc/index.ts'
import type { CommittedPage, CommittedRecord, Topic, TopicBroker } from '../../kafka/broker/index.ts'
import type { Group } from '../../replication/groups/index.ts'
import {
  blankCopy,
  countOf,
  emptyCopy,
  headerOf,
  type OldQueues,
  type Pages,
  type Source,
  sizeOfCopy,
  type Translation,
  type WholeCopy,
} from '../job-bridge/index.ts'
import { KeyChanges, keysUnder, pagesOfKeys, SharedLeases } from './key-changes.ts'
import {
  fenceWith,
  fieldsOf,
  formats,
  idOf,
  isFence,
  isOver,
  keysOf,
  scheduleOf,
  settingsOf,
  withStatus,
} from './old-job-keys.ts'
import {
  hasRunningJobs,
  isDeadTopic,
  isReadyTopic,
  queueOfTopic,
  recordReader,
  topicsOf,
} from './old-job-records.ts'

const timeoutMs = 5_000
/** Old workers get this time to see a change of the settings. */
const noticeMs = 500
/** A worker that connects again after the restart of its node misses the first notice. */
const noticeAgainMs = [5_000, 20_000, 60_000]
const runningMsMax = 30_000
const runningPollMs = 250
/** An old program gets an error for the id of a copied job for this time. */
const statusFenceSeconds = 7 * 86_400
/** An entry ends with the key that reaches this size. */
const entryBytesMax = 1024 * 1024
/** A request looks for old data unless an earlier one has found none within this time. */
const clearMs = 1_000
const clearQueuesMax = 10_000
/** These settings pause an old worker and make it ask for a seat. It then finds a fence, which it reports. */
const notice = utf8Encode(
  JSON.stringify({ format: formats.old, isPaused: true, concurrency: 1, isNotice: true }),
)

export interface MigratingNode {
  readonly time: Time
  readonly entropy: Entropy
  readonly logger: Logger
  readonly group: Pick<Group<Applied>, 'propose' | 'waitApplied'>
  readonly core: ConsistentCoreReads
  readonly broker: Pick<TopicBroker, 'topic' | 'topics' | 'groupConfiguration' | 'committed' | 'outbox'>
  jobs(): Pick<JobService, 'copy' | 'write'>
  /** Whether the cluster version allows jobs. */
  isUpgraded(): boolean
}

/** Adds what a key holds to a copy, and returns about its size. */
type TakeKey = (
  key: string,
  changes: KeyChanges,
  copy: { jobs: CopiedJob[]; schedules: CopiedJobs['schedules'][number][] },
) => number

/** Moves the queues that are in topics and keys into the state machine of jobs. The bridge calls it at the leader. */
export class JobQueueMigration implements OldQueues {
  readonly #node: MigratingNode
  readonly #leases: SharedLeases
  readonly #stopping = new AbortController()
  /** These queues had nothing to migrate a moment ago, with these topics. */
  readonly #clear = { queues: new Set<string>(), untilMs: 0, topics: [] as readonly Topic[] }
  /** The queues without topics whose keys this node is copying. */
  readonly #copying = new Map<string, Promise<void>>()
  /** When the workers of the queues that this node has migrated get further notices. */
  readonly #noticesDue = new Map<string, number[]>()

  constructor(node: MigratingNode) {
    this.#node = node
    this.#leases = new SharedLeases(node, statusFenceSeconds)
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

  /** The entry that writes the first fence creates the queue. So one that has only the fence was obliterated since. */
  isMigrated(queue: string): boolean {
    const { core } = this.#node
    const row = core.jobs.queue(queue)
    return row?.isMigrated ?? isFence(new KeyChanges(core).get(keysOf(queue).settings))
  }

  // ---- requests, at any voter -----------------------------------------------------------------------------

  /** See `JobTopics.migrated`. */
  migrated(queue: string, waitMs: number): Promise<void> | undefined {
    const { time, core, broker } = this.#node
    const clear = this.#clear
    const nowMs = time.monotonicMs()
    // A restore can bring the topics of an old queue.
    if (clear.topics !== broker.topics()) clear.untilMs = 0
    if (nowMs < clear.untilMs && clear.queues.has(queue)) return undefined
    if (queue.length > jobLimits.nameLength || this.#stopping.signal.aborted) return undefined
    if (nowMs >= clear.untilMs || clear.queues.size >= clearQueuesMax) {
      clear.queues.clear()
      clear.untilMs = nowMs + clearMs
      clear.topics = broker.topics()
    }
    const hasTopics = this.topicsOf(queue).length > 0
    if (hasTopics && !this.isMigrated(queue)) return this.#awaitMigration(queue, waitMs)
    if (!hasTopics && keysUnder(core, keysOf(queue).control, undefined, 1).length > 0)
      return this.#copyLoneKeys(queue)
    clear.queues.add(queue)
    return undefined
  }

  async #awaitMigration(queue: string, waitMs: number): Promise<void> {
    const isDone = (): boolean => {
      try {
        return this.topicsOf(queue).length === 0 || this.isMigrated(queue)
      } catch (error) {
        if (!isQuorateError(error, 'leader-changed')) throw error
        return false
      }
    }
    await this.#node.group.waitApplied(isDone, { timeoutMs: waitMs }).catch((error: unknown) => {
      if (!isQuorateError(error, 'revision-wait-timeout')) throw error
      const text = `the queue ${queue} ${notMigratedText}`
      if (this.#node.isUpgraded()) throw new QuorateError('leader-wait-timeout', text)
      throw new QuorateError('cluster-version-too-low', `${text}, which begins when all nodes are upgraded`)
    })
  }

  /** No topic tells of a queue that has only been paused or limited, so its first request finds it. */
  #copyLoneKeys(queue: string): Promise<void> {
    const copy = async (): Promise<void> => {
      try {
        await this.#copyControl(queue, this.#stopping.signal)
        this.#clear.queues.add(queue)
      } catch (error) {
        // The outcome of the copy may be unknown, but the request itself has done nothing.
        if (!isQuorateError(error, 'outcome-unknown')) throw error
        throw new QuorateError(
          'leader-wait-timeout',
          `the settings of ${queue} are not migrated yet: ${error.message}`,
        )
      }
    }
    return this.#copying.getOrInsertComputed(queue, () => copy().finally(() => this.#copying.delete(queue)))
  }

  // ---- the leader -----------------------------------------------------------------------------------------

  async migrate(queue: string, pages: Pages, signal: AbortSignal): Promise<void> {
    const { broker, core, logger } = this.#node
    if (this.topicsOf(queue).length === 0 || this.isMigrated(queue)) return
    const hasBegun = core.jobs.positions(queue).length > 0
    logger.log('info', 'job-queue-migrating', { queue })
    await this.#copySettings(queue, signal)
    if (!hasBegun) await this.#stopWorkers(queue, signal)
    const unreadSchedules = await this.#copyControl(queue, signal)
    // The record of a job whose status is there may still be on its way.
    await broker.outbox.drained(timeoutMs)
    for (const source of this.#sourcesOf(queue)) {
      // Producers may go on, so the migration ends with the records that are there now.
      let progress = await pages.copy(source, signal, true)
      for (const { end } = progress; progress.position < Math.min(end, progress.end);)
        progress = await pages.copy(source, signal, true)
    }
    const statusesWithoutRecord = await this.#copyEndedStatuses(queue, signal)
    if (this.topicsOf(queue).length === 0) return
    await this.#commit({ ...emptyCopy(queue), endsMigration: true }, undefined, signal)
    const level = unreadSchedules + statusesWithoutRecord > 0 ? 'warn' : 'info'
    logger.log(level, 'job-queue-migrated', { queue, unreadSchedules, statusesWithoutRecord })
  }

  /** It also gives the queue its topic for producers, which thus stays in use when the other topics are deleted. */
  async follow(queue: string, signal: AbortSignal): Promise<void> {
    const { core, broker, time } = this.#node
    await this.#copyControl(queue, signal)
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

  /** A delayed job moves from the last partition towards the first, so none passes the copy. */
  #sourcesOf(queue: string): Source[] {
    return this.topicsOf(queue).flatMap((topic) =>
      topic.partitions.map((_, at) => ({ queue, topic, partition: topic.partitions.length - 1 - at })),
    )
  }

  /** A worker that runs does not report settings that it cannot read, so it gets a notice between two fences. */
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
    await this.#commit(emptyCopy(queue), changes.transaction(), signal)
    await sleep(time, noticeMs, signal)
    await this.#copySettings(queue, signal)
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

  /** Resolves with the number of schedules that cannot be read. */
  async #copyControl(queue: string, signal: AbortSignal): Promise<number> {
    await this.#copySettings(queue, signal)
    const { schedules } = keysOf(queue)
    const unread = new Set<string>()
    await this.#copyKeys(queue, schedules, signal, (key, changes, copy) => {
      const value = changes.get(key)
      const fields = value && fieldsOf(value)
      if (fields === undefined || fields.format === formats.fence) return 0
      const schedule = scheduleOf(queue, key.slice(schedules.length), fields)
      if (schedule === undefined) unread.add(key)
      else {
        copy.schedules.push(schedule)
        changes.put(key, fenceWith())
      }
      return value?.length ?? 0
    })
    return unread.size
  }

  async #copySettings(queue: string, signal: AbortSignal): Promise<void> {
    const key = keysOf(queue).settings
    for (;;) {
      signal.throwIfAborted()
      const changes = new KeyChanges(this.#node.core)
      const value = changes.get(key)
      const fields = value && fieldsOf(value)
      const isOpen =
        this.topicsOf(queue).length > 0 ? fields?.format !== formats.fence : fields?.format === formats.old
      if (!isOpen) return
      changes.put(key, fenceWith())
      const settings =
        fields === undefined || fields.isNotice === true ? undefined : settingsOf(queue, fields)
      if (await this.#commit({ ...emptyCopy(queue), settings }, changes.transaction(), signal)) return
    }
  }

  /** A status that is not over stays until its record comes. Resolves with the number of those. */
  async #copyEndedStatuses(queue: string, signal: AbortSignal): Promise<number> {
    const { ids } = keysOf(queue)
    let leftCount = 0
    await this.#copyKeys(queue, ids, signal, (key, changes, { jobs }) => {
      const [id, value] = [idOf(key.slice(ids.length)), changes.get(key)]
      const fields = value && fieldsOf(value)
      if (id === undefined || fields?.format !== formats.old) return 0
      if (isOver(fields)) {
        jobs.push(withStatus({ ...blankCopy, job: { ...blankCopy.job, id }, hasOwnId: true }, fields))
        changes.put(key, fenceWith({ token: fields.token }))
      } else leftCount++
      return sizeOfCopy(blankCopy) + (value?.length ?? 0)
    })
    return leftCount
  }

  /** Gives each key with a prefix to `take`, and again if one of its entry has changed meanwhile. */
  async #copyKeys(queue: string, prefix: string, signal: AbortSignal, take: TakeKey): Promise<void> {
    const { core, time } = this.#node
    for await (const page of pagesOfKeys(core, time, prefix, signal)) {
      for (let first = 0, next = 0; first < page.length;) {
        signal.throwIfAborted()
        const changes = new KeyChanges(core)
        const copy: Parameters<TakeKey>[2] = { jobs: [], schedules: [] }
        let bytes = 0
        for (next = first; next < page.length && bytes < entryBytesMax; next++)
          bytes += take(page[next] as string, changes, copy)
        const transaction = copy.jobs.length > 0 ? await this.#withLease(changes) : changes.transaction()
        if (
          changes.writeCount === 0 ||
          (await this.#commit({ ...emptyCopy(queue), ...copy }, transaction, signal))
        )
          first = next
      }
    }
  }

  #commit(
    copy: CopiedJobs,
    transaction: TransactionOperation | undefined,
    signal: AbortSignal,
  ): Promise<boolean> {
    signal.throwIfAborted()
    return this.#node.jobs().copy(copy, { transaction, isOverQuota: true })
  }

  async #withLease(changes: KeyChanges): Promise<TransactionOperation | undefined> {
    return changes.transaction(
      changes.writeCount === 0 ? 0n : await this.#leases.leaseFor(changes.writeCount),
    )
  }

  // ---- records --------------------------------------------------------------------------------------------

  translationOf(source: Source, page: CommittedPage): Translation | undefined {
    const { broker, core, time } = this.#node
    const { queue, topic, partition } = source
    if (this.topicsOf(queue).length === 0) return undefined
    const changes = new KeyChanges(core)
    const keys = keysOf(queue)
    const removalValue = isDeadTopic(source) ? changes.get(keys.removal) : undefined
    const removal = removalValue && fieldsOf(removalValue)
    const removedEnd =
      removal?.topicId === topic.id && removal.partition === partition ? countOf(removal.offset) : 0
    const read = recordReader(broker, source, page, time.wallMs())
    // Before the end of the migration, only a plain job can have the same id, and that must not displace this one.
    const hasOwnId = this.isMigrated(queue)
    const jobOf = (record: CommittedRecord): WholeCopy | undefined => {
      const copy = record.offset < removedEnd ? undefined : read(record)
      const token = headerOf(record, 'job.token')
      if (copy === undefined || !token) return copy
      const key = keys.ids + JSON.stringify(copy.job.id)
      const value = changes.get(key)
      const fields = value && fieldsOf(value)
      if (fields?.token !== token) {
        // A dead letter was listed without its status too. A key that cannot be read says nothing about the record.
        const isUnread =
          fields !== undefined && fields.format !== formats.old && fields.format !== formats.fence
        return isUnread || (isDeadTopic(source) && copy.status.state === jobState.dead)
          ? { ...copy, hasOwnId: false }
          : undefined
      }
      if (fields.format === formats.fence) return undefined
      changes.put(key, fenceWith({ token }))
      return { ...withStatus(copy, fields), hasOwnId }
    }
    return { jobOf, transaction: () => this.#withLease(changes) }
  }
}
