import { randomUnit, sleep } from '../../base/io/index.ts'
import { within } from '../../base/queues/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import {
  committedOffsets,
  findOffsets,
  type Generation,
  GroupMember,
  KafkaClient,
  offsetAt,
  type ReceivedRecord,
} from '../client/index.ts'
import {
  deadLetterFromEvent,
  deadLetterTopic,
  eventFromDeadLetter,
  eventFromRecord,
  type Outcome,
  problemOf,
  readLostCount,
  readProgress,
  type Webhook,
  type WebhookEvent,
} from '../webhook-rules/index.ts'
import type { WebhookCounts, WebhookEnvironment } from './contract.ts'
import { DeadLetters } from './dead-letters.ts'
import { Lane } from './lane.ts'
import type { RequestSlots } from './request-slots.ts'
import { checkedAddresses, sendEvent } from './sender.ts'
import { Session } from './session.ts'

const clientTimeoutMs = 10_000
const retryMs = 1_000
/** When the node stops or the group rebalances, requests in flight have this long to end. */
const endGraceMs = 2_000
/** A webhook whose owner has just lost a permission looks again after this time, until it is stopped. */
const forbiddenMs = 100
const stopMsMax = 5_000

/** The records that the members of a consumer group deliver. */
export interface DeliveryPlan {
  readonly group: string
  readonly webhook: Webhook
  readonly topic: string
  readonly topicId: string
  /** The number of partitions. When it changes, the group must rebalance. */
  readonly partitionCount: number
  /** The offsets at which the delivery ends, by partition. Undefined: it never ends. */
  readonly ends: readonly number[] | undefined
}

/** This node's member of the consumer group of a webhook. It delivers the partitions that the group gives it. */
export class Delivery {
  readonly #environment: WebhookEnvironment
  readonly #plan: DeliveryPlan
  readonly #slots: RequestSlots
  readonly #counts: WebhookCounts
  readonly #client: KafkaClient
  readonly #deadLetters: DeadLetters
  #stopping = Promise.withResolvers<undefined>()
  #isStopped = false
  readonly #ended: Promise<void>

  constructor(
    environment: WebhookEnvironment,
    plan: DeliveryPlan,
    { slots, counts }: { readonly slots: RequestSlots; readonly counts: WebhookCounts },
  ) {
    const { network, time, brokers, login } = environment
    const { name } = plan.webhook
    this.#environment = environment
    this.#plan = plan
    this.#slots = slots
    this.#counts = counts
    const clientId = `quorate-webhook-${name}`
    this.#client = new KafkaClient({
      network,
      time,
      clientId,
      brokers,
      timeoutMs: clientTimeoutMs,
      ...(login && { login }),
    })
    this.#deadLetters = new DeadLetters(this.#client, deadLetterTopic(name))
    this.#ended = this.#run()
  }

  /** Resolves when the member has left the group, so that the others have its partitions. */
  async stop(): Promise<void> {
    this.#isStopped = true
    this.#stopping.resolve(undefined)
    // The wait is limited, because the member cannot leave without a coordinator.
    await within(this.#environment.time, stopMsMax, this.#ended)
    this.#client.close()
    await this.#ended
  }

  /** Joins and delivers until `stop`. It never rejects. */
  async #run(): Promise<void> {
    const { time, logger } = this.#environment
    const { group, topic, webhook } = this.#plan
    const member = new GroupMember(this.#client, group, [topic])
    while (!this.#isStopped) {
      this.#stopping = Promise.withResolvers()
      try {
        // A stop does not wait for the join, which takes as long as the slowest of the other members.
        const generation = await Promise.race([this.#join(member), this.#stopping.promise])
        if (generation !== undefined) await this.#deliver(generation)
      } catch (error) {
        if (this.#isStopped) break
        const cause = error instanceof Error ? error.message : String(error)
        this.#counts.problem = cause
        logger.log('warn', 'webhook-interrupted', { webhook: webhook.name, cause })
        await within(time, retryMs, this.#stopping.promise)
      }
    }
    await within(time, endGraceMs, member.leave()).catch(() => undefined)
  }

  /**
   * Joins once the client knows all partitions of the plan. If this member assigned them and left one out, nothing would cause
   * another rebalance.
   */
  async #join(member: GroupMember): Promise<Generation> {
    const { topic, partitionCount } = this.#plan
    await this.#client.byLeader([{ topic, partition: partitionCount - 1 }])
    return await member.join()
  }

  /** Delivers until the group rebalances. */
  async #deliver(generation: Generation): Promise<void> {
    const { time, logger, decompress } = this.#environment
    const { group, topic } = this.#plan
    const [end, late] = [new AbortController(), new AbortController()]
    const send = (event: WebhookEvent): Promise<Outcome> => this.#send(event, end.signal, late.signal)
    const lanes = await this.#openLanes(generation, send, () => session.changed())
    const session = new Session(
      { time, logger, client: this.#client, group, topic, committer: generation, decompress },
      lanes,
    )
    void Promise.race([generation.ended, this.#stopping.promise]).then(() => session.end())
    try {
      await session.read()
    } finally {
      end.abort()
      const timer = time.startTimer(endGraceMs, () => late.abort())
      await session.finish()
      timer.cancel()
    }
  }

  /** Each lane begins at the last commit. A partition without one is new, so it begins at its start. */
  async #openLanes(
    { partitions }: Generation,
    send: (event: WebhookEvent) => Promise<Outcome>,
    changed: () => void,
  ): Promise<readonly Lane[]> {
    const { time, entropy, logger, directory } = this.#environment
    const { group, webhook, ends } = this.#plan
    const [committed, starts, problem] = await Promise.all([
      committedOffsets(this.#client, group),
      findOffsets(this.#client, partitions, offsetAt.start),
      // The addresses are checked here, so that users learn that an endpoint is refused before there is an event.
      within(time, webhook.timeoutMs, checkedAddresses(this.#environment, webhook.url)).then(
        (found) => (found === undefined ? 'the name servers do not answer in time' : ''),
        (error: unknown) => (error instanceof Error ? error.message : String(error)),
      ),
    ])
    const parts = {
      webhook,
      time,
      random: () => randomUnit(entropy),
      eventOf: (record: ReceivedRecord) => this.#eventOf(record),
      send,
      giveUp: async (event: WebhookEvent, attempts: number, reason: string) => {
        await directory.confirmPermissions?.()
        const refusal = directory.ownerProblem(webhook.name, 'write', deadLetterTopic(webhook.name))
        if (refusal !== undefined) throw new QuorateError('permission-denied', refusal)
        await this.#deadLetters.add(deadLetterFromEvent(event, attempts, reason))
        this.#counts.deadLetters++
        logger.log('warn', 'webhook-dead-letter', { webhook: webhook.name, id: event.id, cause: reason })
      },
      disable: async () => {
        await directory.disable(webhook.name, webhook.url)
        logger.log('warn', 'webhook-gone', { webhook: webhook.name, cause: 'the answer was 410' })
      },
      changed,
    }
    // The partitions that failed may belong to another node now.
    this.#counts.problem = undefined
    return partitions.map(({ topic, partition }, i) => {
      const last = committed.find((each) => each.topic === topic && each.partition === partition)
      const offset = Math.max(last?.offset ?? 0, starts[i] ?? 0)
      // The attempts for an event that was deleted do not count for the next one.
      const before = readProgress(last?.offset === offset ? (last.metadata ?? '') : '') ?? {
        attempts: 0,
        problem: '',
      }
      // A problem without failed attempts came from an earlier check of the addresses, so the present check replaces it.
      const progress = before.attempts > 0 && problem === '' ? before : { attempts: before.attempts, problem }
      if (progress.problem !== '') this.#counts.problem = progress.problem
      const end = ends === undefined ? Number.POSITIVE_INFINITY : (ends[partition] ?? 0)
      if (last !== undefined && last.offset < offset) {
        this.#counts.lost += offset - last.offset
        logger.log('warn', 'webhook-events-lost', {
          webhook: webhook.name,
          partition,
          from: last.offset,
          to: offset,
        })
      }
      return new Lane(parts, { partition, offset, end, progress, lostCount: readLostCount(last, offset) })
    })
  }

  #eventOf(record: ReceivedRecord): WebhookEvent {
    const { ends, topicId } = this.#plan
    const known = ends === undefined ? undefined : eventFromDeadLetter(record)
    return known ?? eventFromRecord(record, record, topicId)
  }

  /** Makes one attempt. No request begins after `end` is aborted, and none goes on after `late` is. */
  async #send(event: WebhookEvent, end: AbortSignal, late: AbortSignal): Promise<Outcome> {
    const { time, directory } = this.#environment
    const { webhook, topic } = this.#plan
    const stopped = { problem: 'the delivery was stopped' }
    if (!(await this.#slots.take(webhook.name, end))) return stopped
    try {
      // A missing permission is awaited. As a failed attempt, it would make the event a dead letter.
      while (directory.ownerProblem(webhook.name, 'read', topic) !== undefined) {
        await sleep(time, forbiddenMs)
        if (end.aborted) return stopped
      }
      const response = await sendEvent(this.#environment, webhook, event, late)
      const isDelivered = 'status' in response && response.status >= 200 && response.status < 300
      if (isDelivered) this.#counts.delivered++
      else this.#counts.failed++
      this.#counts.problem = isDelivered ? undefined : problemOf(response)
      return response
    } finally {
      this.#slots.release(webhook.name)
    }
  }
}
