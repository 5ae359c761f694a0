import { isQuorateError, present } from '../../base/util/index.ts'
import type { Delivery, KafkaClient, Transaction, TransactionalProducer } from '../../kafka/client/index.ts'
import { compressionCodec } from '../../kafka/codec/index.ts'
import type { WorkerSettings } from './contract.ts'
import { SizeCheck } from './growth.ts'
import { type Layout, topicIn } from './layout.ts'
import type { Tenure } from './membership.ts'
import type { Contribution, Runner } from './runner.ts'

export interface CommitterParts {
  readonly settings: WorkerSettings
  readonly layout: Layout
  readonly producer: TransactionalProducer
  /** The client of the producer. It is free for other requests between two transactions. */
  readonly commitClient: KafkaClient
  /**
   * The fraction of `waitingBytesMax` that a transaction may have. A failure halves it, because on a slow network all large ones
   * would fail.
   */
  readonly pace: { share: number }
  /** The start of the first commit that has failed since the last success. */
  readonly commits: { failingSinceMs: number | undefined }
}

const commitIntervalMsDefault = 100
/** The limit for the memory of output that waits for a transaction. As much again may be in the transaction under way. */
const waitingBytesMax = 4 * 1024 * 1024
const shareMin = 1 / 128
/** A commit waits this long for a running handler. After that, the handler's task joins the next commit. */
const drainMsMax = 20
/** The last commit waits this long for the end of a rebalance. */
const generationMsMax = 2_000

/**
 * Commits the offsets, changelogs and output of all runners in one transaction after the other. Runners go on meanwhile, on state
 * that is not committed yet. That is safe because a failed commit ends them all: nothing that was built on it can commit.
 *
 * The exception is a transaction that fails because the group has a new generation. It is aborted for certain, and is repeated
 * before any other, for the runners that the worker keeps.
 */
export class Committer {
  readonly #settings: WorkerSettings
  readonly #layout: Layout
  readonly #sizes: SizeCheck
  readonly #producer: TransactionalProducer
  readonly #pace: CommitterParts['pace']
  readonly #commits: CommitterParts['commits']
  readonly #runners: ReadonlyMap<string, Runner>
  readonly #deliveries = new Map<string, Delivery>()
  /** The generation in which transactions commit. Undefined while none may begin. */
  #tenure: Tenure | undefined
  /** The contributions of the transaction that a new generation has aborted, and that has to be repeated. */
  #overtaken: readonly Contribution[] = []
  /** The callers of `flush` that wait for the next commit. */
  readonly #flushes: (() => void)[] = []
  #waitingBytes = 0
  #transaction: Promise<void> = Promise.resolve()
  /** Ends the wait for the next commit. */
  #hurry: (() => void) | undefined
  #end: { readonly handlersMs: number } | 'abandoned' | undefined

  constructor(parts: CommitterParts, runners: ReadonlyMap<string, Runner>) {
    this.#settings = parts.settings
    this.#layout = parts.layout
    this.#sizes = new SizeCheck(parts.commitClient)
    this.#producer = parts.producer
    this.#pace = parts.pace
    this.#commits = parts.commits
    this.#runners = runners
  }

  get isFull(): boolean {
    return this.#waitingBytes >= this.#pace.share * waitingBytesMax
  }

  addWaiting(bytes: number): void {
    this.#waitingBytes += bytes
    if (this.isFull && this.#tenure !== undefined) this.#hurry?.()
  }

  /** Resolves when the stores have every transaction that was begun so far, unless it was aborted. Errors: those of `run`. */
  settled(): Promise<void> {
    return this.#transaction
  }

  /** Like `settled`, and no transaction begins until `resume`. Runners go on. */
  suspend(): Promise<void> {
    this.#tenure = undefined
    return this.#transaction
  }

  /**
   * Lets transactions begin again. The tenure must have the task of each runner, and no other worker may have committed for such
   * a task since its runner began.
   */
  resume(tenure: Tenure): void {
    this.#tenure = tenure
    this.#hurry?.()
  }

  /**
   * Ends these runners, and tries to commit their work. It waits up to `handlersMs` for their handlers, while the other runners
   * commit.
   */
  async release(runners: readonly Runner[], handlersMs: number): Promise<void> {
    await this.#drain(runners, handlersMs, true)
    await this.flush()
  }

  /** Begins the next commit at once, and resolves when that was tried. */
  flush(): Promise<void> {
    return new Promise((resolve) => {
      this.#flushes.push(resolve)
      this.#hurry?.()
    })
  }

  /**
   * Commits at each interval, until `finish` or `abandon`. It ends with no transaction under way. Errors: those of the producer
   * and of the stores.
   */
  async run(): Promise<void> {
    const { link, commitIntervalMs = commitIntervalMsDefault } = this.#settings
    for (let dueMs = link.time.monotonicMs() + commitIntervalMs; this.#end === undefined;) {
      const isUrgent = this.#flushes.length > 0 || (this.isFull && this.#tenure !== undefined)
      await this.#rest(isUrgent ? 0 : dueMs - link.time.monotonicMs())
      dueMs = link.time.monotonicMs() + commitIntervalMs
      if (this.#end !== undefined) break
      const flushes = this.#flushes.splice(0)
      await this.#commit()
      for (const resolve of flushes) resolve()
    }
    if (this.#end !== 'abandoned') await this.#commitLast(this.#end.handlersMs)
  }

  /** Makes `run` end after one more commit, which waits up to `handlersMs` for running handlers. */
  finish(handlersMs: number): void {
    this.#end ??= { handlersMs }
    this.#hurry?.()
  }

  abandon(): void {
    this.#end = 'abandoned'
    this.#hurry?.()
  }

  async #commitLast(handlersMs: number): Promise<void> {
    const { time } = this.#settings.link
    await this.#drain([...this.#runners.values()], handlersMs, true)
    const untilMs = time.monotonicMs() + generationMsMax
    while (this.#runners.size > 0 && !(await this.#commit())) {
      if (this.#end === 'abandoned' || time.monotonicMs() >= untilMs) return
      if (this.#tenure === undefined) await this.#rest(untilMs - time.monotonicMs())
    }
  }

  /** Commits the output of all runners. Returns false if it has to wait for `resume`. */
  async #commit(): Promise<boolean> {
    const repeated = (): Contribution[] => this.#overtaken.filter(({ runner }) => !runner.isDropped)
    if (!(await this.#attempt(repeated))) return false
    await this.#drain([...this.#runners.values()], drainMsMax, false)
    return await this.#attempt(() => {
      const runners = [...this.#runners.values()]
      for (const runner of runners) runner.wake()
      return runners.flatMap((runner) => runner.take() ?? [])
    })
  }

  async #attempt(take: () => readonly Contribution[]): Promise<boolean> {
    const tenure = this.#tenure
    if (tenure === undefined || this.#end === 'abandoned') return false
    const contributions = take()
    this.#overtaken = []
    if (contributions.length === 0) return true
    const beganMs = this.#settings.link.time.monotonicMs()
    const pace = this.#pace
    this.#transaction = this.#transact(contributions, tenure).catch((error: unknown) => {
      if (isQuorateError(error, 'session-expired')) {
        this.#overtaken = contributions
        this.#tenure = undefined
        return tenure.end()
      }
      pace.share = Math.max(shareMin, pace.share / 2)
      this.#commits.failingSinceMs ??= beganMs
      throw error
    })
    await this.#transaction
    if (this.#overtaken.length > 0) return false
    this.#commits.failingSinceMs = undefined
    pace.share = Math.min(1, 1.1 * pace.share)
    await contributions[0]?.runner.store.hasRoom()
    return true
  }

  /**
   * Runs one transaction. Each task commits its offset, even an unchanged one: that fences the worker, and makes the next owner
   * wait.
   */
  async #transact(contributions: readonly Contribution[], tenure: Tenure): Promise<void> {
    const { plan, bounds } = this.#settings
    if (bounds === undefined) await this.#confirmSizes(contributions)
    const records: Transaction['records'][number][] = []
    const changelogEnds = new Map<string, number[]>()
    for (const { runner, outputs, checkpoint } of contributions) {
      const { topic, partition } = runner.place.changelog
      const changelog = this.#deliveryTo(topic)
      for (const output of outputs) {
        for (const record of output.records)
          records.push({ delivery: this.#deliveryTo(record.topic), record })
        for (const { key, value } of output.changes)
          records.push({ delivery: changelog, record: { key, value, partition } })
      }
      records.push({ delivery: changelog, record: { ...checkpoint, partition } })
      changelogEnds.set(topic, [])
    }
    const { generation, memberId } = tenure
    await this.#producer.commit({
      records,
      offsets: {
        group: plan.name,
        generation,
        memberId,
        positions: contributions.map(({ position }) => position),
      },
      stored(topic, partition, offset) {
        const ends = changelogEnds.get(topic)
        if (ends !== undefined) ends[partition] = Math.max(ends[partition] ?? 0, offset + 1)
      },
    })
    for (const contribution of contributions) {
      const { topic, partition } = contribution.runner.place.changelog
      const end = present(changelogEnds.get(topic)?.[partition], 'the checkpoint was stored')
      contribution.runner.committed(contribution, end)
    }
  }

  #confirmSizes(contributions: readonly Contribution[]): Promise<void> {
    const relying = contributions.filter(({ outputs }) => outputs.some(({ reliesOnCount }) => reliesOnCount))
    const sources = new Set(relying.map(({ position }) => topicIn(this.#layout, position.topic)))
    return this.#sizes.confirm([...sources])
  }

  #deliveryTo(name: string): Delivery {
    const known = this.#deliveries.get(name)
    if (known !== undefined) return known
    const { plan, bounds, compression = 'none' } = this.#settings
    const topic = bounds !== undefined && plan.outputs.includes(name) ? bounds.topicOf(name) : name
    // The timeout is 0, because the producer sets its own.
    const delivery = { topic, codec: compressionCodec[compression], timeoutMs: 0 }
    this.#deliveries.set(name, delivery)
    return delivery
  }

  #drain(runners: readonly Runner[], handlersMs: number, isLast: boolean): Promise<void> {
    return this.#within(
      handlersMs,
      (resolve) => void Promise.all(runners.map((each) => each.drain(isLast))).then(resolve),
    )
  }

  #rest(waitMs: number): Promise<void> {
    return this.#within(waitMs, (resolve) => {
      this.#hurry = resolve
    })
  }

  async #within(waitMs: number, begin: (resolve: () => void) => void): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    const timer = this.#settings.link.time.startTimer(Math.max(0, waitMs), resolve)
    begin(() => resolve())
    await promise
    timer.cancel()
  }
}
