import {
  type BackoffPolicy,
  backoffMs,
  randomU64,
  sleep,
  type Time,
  type Timer,
} from '../../base/io/index.ts'
import { isQuorateError, messageOf, QuorateError, shareClass } from '../../base/util/index.ts'
import {
  committedOffsets,
  type Deletion,
  deleteRecords,
  describeGroup,
  findOffsets,
  type KafkaClient,
  offsetAt,
  type Position,
  TransactionalProducer,
} from '../../kafka/client/index.ts'
import { ProgramFollower } from './clock-follower.ts'
import { type ProgramStatus, sessionMsDefault, type WorkerSettings } from './contract.ts'
import { SourceGrowth } from './growth.ts'
import { checkTopics, isTable, type Layout, prepareTopics, type TaskPlace, topicIn } from './layout.ts'
import { isSame, LocalState } from './local-state.ts'
import { Membership } from './membership.ts'
import { prepareProgram } from './outlines.ts'
import { handlerTimeoutMsDefault, Processing, Stall, type WorkerParts } from './processing.ts'
import { Queries } from './queries.ts'
import { programStatus } from './status.ts'

const retries: BackoffPolicy = { firstMs: 100, maxMs: 2_000 }
/** `topic-not-found` is retried this often, because servers learn of a new topic one after the other. */
const unknownTopicFailuresMax = 4
const watchIntervalMs = 1_000
/** Purges are rare, because each costs a command in every partition, and leaves a segment for the hold of a backup. */
const purgeIntervalMsDefault = 600_000
/** The time that running handlers get before all tasks stop. Their records come again after that. */
const handlersMs = 5_000
/** A worker that could not commit for `handlerTimeoutMs` stays away this many times as long. */
const absenceFactor = 5
/** After this time, a worker that stops closes its connections. */
const stopMsMax = 10_000

/** This worker cannot reach a leader of its input. */
class CutOff extends Stall {}
shareClass(CutOff, 'CutOff')
/** This worker's commits keep failing, although it is a member of its group. */
class CannotCommit extends Stall {}
shareClass(CannotCommit, 'CannotCommit')

/** A member of a program's consumer group. It runs its share of the tasks, through all transient failures. */
export class ProgramWorker {
  /** Resolves after `stop`. Rejects with what has ended the worker. */
  readonly done: Promise<void>
  readonly #parts: WorkerParts
  readonly #time: Time
  /** Responses keep their order, so heartbeats, transactions and the rest each have their own connections. */
  readonly #clients: Readonly<Record<'group' | 'transactions' | 'rest', KafkaClient>>
  readonly #queries: Queries
  #member: Membership
  #processing: Processing | undefined
  /** Since when this worker has not reached all leaders of its input. Undefined while it does. */
  #cutOffMs: number | undefined
  #failure: { readonly error: unknown } | undefined
  /**
   * The layout that a source has outgrown by gaining partitions. While it is the current one, the worker has to make a new one.
   */
  #outgrown: Layout | undefined
  #isEnding = false
  #hasSeenLate = false
  #deadline: Timer | undefined
  /** The callers that wait in `#unlessEnding`. */
  readonly #waiting = new Set<(result: undefined) => void>()

  /**
   * Starts a worker, and resolves when the topics are ready. Errors: those of `prepareProgram`. After an error, the stores are
   * closed.
   */
  static async start(settings: WorkerSettings): Promise<ProgramWorker> {
    try {
      const { link } = settings
      const client = await link.client()
      const { plan, layout } = await prepareProgram(
        { client, decompress: link.compression.decompress },
        settings,
      )
      link.calls.assertOpen()
      return new ProgramWorker({ ...settings, plan }, client, layout)
    } catch (error) {
      await settings.stores.close()
      throw error
    }
  }

  private constructor(settings: WorkerSettings, shared: KafkaClient, layout: Layout) {
    const { link, plan, sessionMs = sessionMsDefault, warn = link.warn } = settings
    const workerId = randomU64(link.entropy).toString(36)
    this.#clients = { group: shared.fork(), transactions: shared.fork(), rest: shared.fork() }
    this.#time = link.time
    this.#parts = {
      settings,
      layout,
      workerId,
      client: this.#clients.rest,
      state: new LocalState(settings, layout),
      producer: new TransactionalProducer({
        client: this.#clients.transactions,
        id: `${plan.name}.${workerId}`,
        isShared: false,
        compress: link.compression.compress,
        transactionMs: sessionMs,
      }),
      commitClient: this.#clients.transactions,
      pace: { share: 1 },
      commits: { failingSinceMs: undefined },
      warn: (text) => warn(`program ${plan.name}: ${text}`),
      sawLate: (place) => this.#sawLate(place),
      assigned: (places) => this.#queries.serve(places),
    }
    this.#queries = new Queries(this.#parts, () => this.#processing)
    this.#member = this.#newMember()
    const forget = link.beforeClose(() => this.stop())
    const clock = settings.bounds === undefined ? link.time.testClock : undefined
    const unfollow = clock?.follow(new ProgramFollower(plan, clock, () => this.#processing))
    this.done = link.calls.track(this.#run()).finally(forget).finally(unfollow)
  }

  /** Commits what is done, and hands the tasks to the other workers. It never rejects: `done` has the error. */
  async stop(): Promise<void> {
    this.#end()
    await this.done.catch(() => undefined)
  }

  /** The row of a table, as its task has stored it. Errors: `invalid-argument`, those of `Queries.get`. */
  async get(table: string, key: string, timeoutMs: number): Promise<string | undefined> {
    const { layout, settings } = this.#parts
    const tasks = layout.tasks.filter(({ stage }) => isTable(stage) && stage.name === table)
    if (tasks.length > 0) return await this.#queries.get(tasks, key, timeoutMs)
    const names = settings.plan.stages.filter(isTable).map(({ name }) => name)
    const text = `program ${settings.plan.name} has no table ${table}; it has ${names.join(', ') || 'none'}`
    throw new QuorateError('invalid-argument', text)
  }

  async status(): Promise<ProgramStatus> {
    const { settings, layout } = this.#parts
    return await programStatus(await settings.link.client(), settings.plan.name, layout.tasks, (place) => {
      if (this.#processing?.places.some((each) => isSame(each, place)) !== true) return undefined
      return this.#processing.isRunning(place) ? 'running' : 'restoring'
    })
  }

  async #run(): Promise<void> {
    void this.#purge()
    void this.#watch().catch((error: unknown) => this.#fail(error))
    void this.#watchLeaders()
    await this.#work().catch((error: unknown) => this.#fail(error))
    await this.#member.leave()
    this.#closeClients()
    await this.#parts.settings.stores.close()
    if (this.#failure !== undefined) throw this.#failure.error
  }

  async #work(): Promise<void> {
    for (let failures = 0; !this.#isEnding;) {
      const beganMs = this.#time.monotonicMs()
      try {
        if (this.#outgrown === this.#parts.layout) await this.#unlessEnding(this.#grow())
        else await this.#process()
      } catch (error) {
        if (!isQuorateError(error)) throw error
        const isFenced = error.code === 'session-expired'
        if (this.#time.monotonicMs() - beganMs > retries.maxMs) failures = 0
        const mayBeNew = error.code === 'topic-not-found' && failures < unknownTopicFailuresMax
        if (!isFenced && !mayBeNew && !isTransient(error)) throw error
        if (this.#isEnding) return
        const stall = error instanceof Stall ? error : await this.#unlessEnding(this.#stallOfCommits(error))
        if (stall !== undefined) await this.#standBack(stall)
        else if (!isFenced) this.#parts.warn(`it goes on from its last commit: ${error.message}`)
        await this.#unlessEnding(sleep(this.#time, backoffMs(retries, failures++)))
      }
    }
  }

  async #process(): Promise<void> {
    this.#processing = new Processing(this.#parts, this.#member)
    try {
      await this.#processing.run()
    } catch (error) {
      if (!(error instanceof SourceGrowth)) throw error
      this.#outgrown = this.#parts.layout
    } finally {
      this.#queries.serve([])
      this.#processing = undefined
    }
  }

  /** Takes up the new partitions of sources. All tasks then begin again from their stores. */
  async #grow(): Promise<void> {
    const parts = this.#parts
    const { client, settings } = parts
    const reading = { client, decompress: settings.link.compression.decompress }
    const layout = await prepareTopics(reading, settings, parts.layout.changes)
    await checkTopics(client, settings.plan, parts.layout)
    parts.layout = parts.state.layout = layout
    await this.#member.renew()
  }

  #sawLate({ stage }: TaskPlace): void {
    if (this.#hasSeenLate) return
    this.#hasSeenLate = true
    const remedy = 'lateRecords of status() counts them, and a greater delayMs waits for them'
    this.#parts.warn(`${stage.name} has got a late record, so its results may be incomplete; ${remedy}`)
  }

  /**
   * Returns the error with which this worker gives up its tasks because its commits keep failing. Returns undefined while the
   * failures are recent, or if there is no other worker.
   */
  async #stallOfCommits(error: QuorateError): Promise<Stall | undefined> {
    const { commits, settings } = this.#parts
    const { handlerTimeoutMs = handlerTimeoutMsDefault } = settings
    const failingMs = this.#time.monotonicMs() - (commits.failingSinceMs ?? Number.POSITIVE_INFINITY)
    if (failingMs < handlerTimeoutMs || (await this.#memberCount()) <= 1) return undefined
    commits.failingSinceMs = undefined
    return new CannotCommit('timeout', `it cannot commit: ${error.message}`)
  }

  /** Leaves the tasks to the others until the cause has passed, but not for ever: this may be the only worker. */
  async #standBack(stall: Stall): Promise<void> {
    const { handlerTimeoutMs = handlerTimeoutMsDefault } = this.#parts.settings
    this.#parts.warn(`this worker gives up its tasks for a while: ${stall.message}`)
    await this.#member.leave()
    if (stall instanceof CutOff) {
      await this.#unlessEnding(this.#whileOthersWork(() => this.#cutOffMs !== undefined))
      this.#cutOffMs = undefined
    } else if (stall instanceof CannotCommit) {
      // The worker stays away for a fixed time: only a commit could show that the cause has passed, and each failed try holds up
      // some tasks.
      const endMs = this.#time.monotonicMs() + absenceFactor * handlerTimeoutMs
      await this.#unlessEnding(this.#whileOthersWork(() => this.#time.monotonicMs() < endMs))
    } else
      await this.#unlessEnding(
        Promise.race([Promise.allSettled([stall.call]), sleep(this.#time, handlerTimeoutMs)]),
      )
    this.#member = this.#newMember()
  }

  async #whileOthersWork(isAway: () => boolean): Promise<void> {
    while (isAway() && (await this.#memberCount()) > 0) await sleep(this.#time, watchIntervalMs)
  }

  /**
   * Gives up the tasks if a leader of their input stays out of reach. The last member keeps them, so the other partitions always
   * run somewhere. So does a worker whose partition has no leader: no other one could read it.
   */
  async #watchLeaders(): Promise<void> {
    const { client, settings } = this.#parts
    const { handlerTimeoutMs = handlerTimeoutMsDefault } = settings
    for (; !this.#isEnding; await this.#unlessEnding(sleep(this.#time, watchIntervalMs))) {
      const error = await findOffsets(client, this.#member.places, offsetAt.end).catch(
        (error: unknown) => error,
      )
      const isCutOff = isTransient(error) && !isQuorateError(error, 'no-leader')
      const nowMs = this.#time.monotonicMs()
      this.#cutOffMs = isCutOff ? (this.#cutOffMs ?? nowMs) : undefined
      if (this.#cutOffMs === undefined || nowMs - this.#cutOffMs < handlerTimeoutMs) continue
      if ((await this.#memberCount()) > 1)
        this.#processing?.fail(new CutOff('timeout', `it cannot reach its input: ${messageOf(error)}`))
    }
  }

  /** Returns the number of members of the group, or 0 if that is not known. */
  async #memberCount(): Promise<number> {
    const { client, settings } = this.#parts
    const group = await describeGroup(client, settings.plan.name).catch(() => undefined)
    return group?.members.length ?? 0
  }

  /** Notices topics that have changed. */
  async #watch(): Promise<void> {
    const { client, settings } = this.#parts
    for (; !this.#isEnding; await this.#unlessEnding(sleep(this.#time, watchIntervalMs))) {
      const { layout } = this.#parts
      const found = await checkTopics(client, settings.plan, layout).catch((error: unknown) => {
        if (!isTransient(error)) throw error
      })
      if (found !== 'grown' || layout !== this.#parts.layout || settings.bounds !== undefined) continue
      this.#outgrown = layout
      this.#processing?.finish(handlersMs)
    }
  }

  /** Deletes the shuffle records that all tasks had processed one interval ago. Any worker may do that. */
  async #purge(): Promise<void> {
    const { client, settings, warn } = this.#parts
    const { plan, purgeIntervalMs = purgeIntervalMsDefault } = settings
    const isShuffle = ({ topic }: Position): boolean =>
      plan.stages.some((stage) => stage.kind === 'shuffle' && stage.topic === topic)
    for (let processed: readonly Deletion[] = []; !this.#isEnding;) {
      try {
        await deleteRecords(client, processed)
        const { layout } = this.#parts
        processed = (await committedOffsets(client, plan.name))
          .filter(isShuffle)
          .map((position) => ({ ...position, topicId: topicIn(layout, position.topic).id }))
      } catch (error) {
        if (!isTransient(error)) warn(`its shuffle topics keep growing: ${messageOf(error)}`)
      }
      await this.#unlessEnding(sleep(this.#time, purgeIntervalMs))
    }
  }

  #newMember(): Membership {
    const { sessionMs = sessionMsDefault } = this.#parts.settings
    return new Membership(this.#parts, this.#clients.group, sessionMs)
  }

  #fail(error: unknown): void {
    this.#failure ??= { error }
    this.#processing?.fail(error)
    this.#end()
  }

  #end(): void {
    if (this.#isEnding) return
    this.#isEnding = true
    this.#deadline = this.#time.startTimer(stopMsMax, () => this.#closeClients())
    this.#processing?.finish(handlersMs)
    for (const resolve of this.#waiting) resolve(undefined)
  }

  /** Resolves with the result of `work`, or with undefined as soon as the worker ends. */
  async #unlessEnding<Result>(work: Promise<Result>): Promise<Result | undefined> {
    const { promise, resolve } = Promise.withResolvers<undefined>()
    if (this.#isEnding) resolve(undefined)
    this.#waiting.add(resolve)
    return await Promise.race([work, promise]).finally(() => this.#waiting.delete(resolve))
  }

  #closeClients(): void {
    this.#deadline?.cancel()
    this.#queries.close()
    for (const client of Object.values(this.#clients)) client.close()
  }
}

/**
 * Whether an error is transient, so that a retry may succeed. `disk-full` is not, because a store that has failed stays failed.
 */
export function isTransient(error: unknown): boolean {
  return (
    isQuorateError(error) &&
    (error.code === 'outcome-unknown' || (error.retriable && error.code !== 'disk-full'))
  )
}
