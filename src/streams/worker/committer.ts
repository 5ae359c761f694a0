import { present } from '../../base/util/index.ts'
import type { Delivery, Generation, Transaction, TransactionalProducer } from '../../kafka/client/index.ts'
import { compressionCodec } from '../../kafka/codec/index.ts'
import type { WorkerSettings } from './contract.ts'
import type { Contribution, Runner } from './runner.ts'

export interface CommitterParts {
  readonly settings: WorkerSettings
  readonly producer: TransactionalProducer
  /** The part of the largest size that a transaction may have. A failure halves it, or a slow network would fail them all. */
  readonly pace: { share: number }
  /** When the first of the commits began that have failed since the last success. */
  readonly commits: { failingSinceMs: number | undefined }
}

const commitIntervalMsDefault = 100
/** The output that waits for a transaction, as memory. As much again may be in the one that is under way. */
const waitingBytesMax = 4 * 1024 * 1024
const shareMin = 1 / 128
/** A commit waits this long for a handler. After that, its task joins the next one. */
const drainMsMax = 20

/**
 * Commits the offsets, changelogs and output of all runners in one transaction after the other. Runners go on meanwhile, on state
 * that is not committed yet. That is safe because a failed commit ends them all: nothing that was built on it can commit.
 */
export class Committer {
  readonly #settings: WorkerSettings
  readonly #producer: TransactionalProducer
  readonly #pace: CommitterParts['pace']
  readonly #commits: CommitterParts['commits']
  readonly #generation: Generation
  readonly #runners: ReadonlyMap<string, Runner>
  readonly #deliveries = new Map<string, Delivery>()
  #waitingBytes = 0
  #transaction: Promise<void> = Promise.resolve()
  /** Ends the wait for the next commit. */
  #hurry: (() => void) | undefined
  #end: { readonly handlersMs: number } | 'abandoned' | undefined

  constructor(parts: CommitterParts, generation: Generation, runners: ReadonlyMap<string, Runner>) {
    this.#settings = parts.settings
    this.#producer = parts.producer
    this.#pace = parts.pace
    this.#commits = parts.commits
    this.#generation = generation
    this.#runners = runners
  }

  get isFull(): boolean {
    return this.#waitingBytes >= this.#pace.share * waitingBytesMax
  }

  addWaiting(bytes: number): void {
    this.#waitingBytes += bytes
    if (this.isFull) this.#hurry?.()
  }

  /** Resolves when the stores have every transaction that was begun so far. Errors: those of `run`. */
  settled(): Promise<void> {
    return this.#transaction
  }

  /** Ends after `finish` or `abandon`, with no transaction under way. Errors: those of the producer and of the stores. */
  async run(): Promise<void> {
    const { link, commitIntervalMs = commitIntervalMsDefault } = this.#settings
    for (let dueMs = link.time.monotonicMs() + commitIntervalMs; this.#end === undefined; ) {
      await this.#within(this.isFull ? 0 : dueMs - link.time.monotonicMs(), (resolve) => {
        this.#hurry = resolve
      })
      dueMs = link.time.monotonicMs() + commitIntervalMs
      if (this.#end === undefined) await this.#commit(drainMsMax, false)
    }
    if (this.#end !== 'abandoned') await this.#commit(this.#end.handlersMs, true)
  }

  /** One more commit follows. It waits this long for handlers. */
  finish(handlersMs: number): void {
    this.#end ??= { handlersMs }
    this.#hurry?.()
  }

  abandon(): void {
    this.#end = 'abandoned'
    this.#hurry?.()
  }

  async #commit(handlersMs: number, isLast: boolean): Promise<void> {
    const runners = [...this.#runners.values()]
    await this.#within(
      handlersMs,
      (resolve) => void Promise.all(runners.map((each) => each.drain(isLast))).then(resolve),
    )
    if (this.#end === 'abandoned') return
    const contributions = runners.flatMap((runner) => runner.take() ?? [])
    for (const runner of this.#runners.values()) runner.wake()
    if (contributions.length === 0) return
    const beganMs = this.#settings.link.time.monotonicMs()
    this.#transaction = this.#transact(contributions)
    const pace = this.#pace
    await this.#transaction.catch((error: unknown) => {
      pace.share = Math.max(shareMin, pace.share / 2)
      this.#commits.failingSinceMs ??= beganMs
      throw error
    })
    this.#commits.failingSinceMs = undefined
    pace.share = Math.min(1, 1.1 * pace.share)
    await contributions[0]?.runner.store.hasRoom()
  }

  /** Each task commits its offset, even an unchanged one: that fences the worker, and makes the next owner wait. */
  async #transact(contributions: readonly Contribution[]): Promise<void> {
    const { plan } = this.#settings
    const records: Transaction['records'][number][] = []
    const changelogEnds = new Map<string, number[]>()
    for (const { runner, outputs, checkpoint } of contributions) {
      const { stage, partition } = runner.place
      const changelog = this.#deliveryTo(stage.changelog)
      for (const output of outputs) {
        for (const record of output.records)
          records.push({ delivery: this.#deliveryTo(record.topic), record })
        for (const { key, value } of output.changes)
          records.push({ delivery: changelog, record: { key, value, partition } })
      }
      records.push({ delivery: changelog, record: { ...checkpoint, partition } })
      changelogEnds.set(stage.changelog, [])
    }
    const { generation, memberId } = this.#generation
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
      const { stage, partition } = contribution.runner.place
      const end = present(changelogEnds.get(stage.changelog)?.[partition], 'the checkpoint was stored')
      contribution.runner.committed(contribution, end)
    }
  }

  #deliveryTo(name: string): Delivery {
    const known = this.#deliveries.get(name)
    if (known !== undefined) return known
    const { plan, bounds, compression = 'none' } = this.#settings
    const topic = bounds !== undefined && plan.outputs.includes(name) ? bounds.topicOf(name) : name
    // The producer sets the timeout.
    const delivery = { topic, codec: compressionCodec[compression], timeoutMs: 0 }
    this.#deliveries.set(name, delivery)
    return delivery
  }

  async #within(waitMs: number, begin: (resolve: () => void) => void): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    const timer = this.#settings.link.time.startTimer(Math.max(0, waitMs), resolve)
    begin(() => resolve())
    await promise
    timer.cancel()
  }
}
