import type { Time, Timer } from '../../base/io/index.ts'
import { assert, isQuorateError, QuorateError } from '../../base/util/index.ts'
import { type ProduceResponse, partitionOfKey } from '../codec/index.ts'
import type { RecordCompression } from '../compression/index.ts'
import { calls } from './calls.ts'
import type { KafkaClient } from './client.ts'
import type { ClusterTopic } from './known-topics.ts'
import {
  copyOf,
  costOf,
  type Delivery,
  type OutgoingBatch,
  type OutgoingRecord,
  type ProducerIdentity,
  type Receipt,
  sizeOf,
} from './outgoing-batch.ts'
import { refusalOf } from './refusals.ts'
import { lateError, type ProduceOutcome, type QueueOwner, SendQueue } from './send-queue.ts'
import { noResponse } from './topics.ts'

/** Limits for the memory of records without an outcome. Above `full`, callers should wait; above `max`, `add` refuses. */
const bufferBytes = { full: 8 * 1024 * 1024, max: 64 * 1024 * 1024 } as const
/** The largest record. A server closes the connection after a request of 100 MiB, which would delay all other records. */
const recordBytesMax = 64 * 1024 * 1024
const requestBytesMax = 2 * 1024 * 1024
/**
 * Limits for the requests under way to one server. Only the first ones take batches that still have room, so batches grow with
 * the load.
 */
const requestsMax = { withOpenBatches: 2, all: 5 } as const
/** The timeout in a request. It is less than the client waits, so that a server without a majority can say so. */
const serverTimeoutMs = 8_000
/** While records wait, timeouts and retries are looked at this often. */
const tickMs = 25
export const lookUpAgainMs = 100
/** New partitions are noticed after this time. */
export const metadataAgeMsMax = 60_000
/** A missing topic is looked up for this long, because a server may learn of a new topic later than the one that created it. */
export const missingMsMax = 1_000

export interface PublisherOptions {
  readonly time: Time
  /** Returns the client. It is called before each look-up; if it fails, so do the records that wait. */
  client(): KafkaClient | Promise<KafkaClient>
  /** Needed for deliveries with a codec. */
  readonly compress?: RecordCompression['compress'] | undefined
  /** The id and the epoch of the producer. Default: it gets a new id. */
  readonly producer?: ProducerIdentity
  /** The records belong to transactions of `producer`, which their partitions have joined. */
  readonly transactionalId?: string
}

/** A record whose partition is not known yet. */
interface Unplaced {
  readonly delivery: Delivery
  readonly record: OutgoingRecord
  readonly receipt: Receipt
  readonly addedMs: number
}

interface TopicState {
  readonly name: string
  /**
   * By partition. A queue is never dropped, also if its partition is: a new one would number its batches from 0 again, and a
   * partition that still knows these numbers would acknowledge the batches as repetitions, without storing them.
   */
  readonly queues: SendQueue[]
  /** The number of partitions; 0 until the topic is found. */
  partitionCount: number
  unplaced: Unplaced[]
  /** The partition of records without a key. It changes with each batch. */
  keyless: number
  isLookingUp: boolean
  /** When the last look-up ended. */
  lookedUpMs: number
  /** Why the last look-up failed. `missingSinceMs` says since when the topic has been missing. */
  problem: QuorateError | undefined
  missingSinceMs: number | undefined
}

type Request = { readonly queue: SendQueue; readonly batch: OutgoingBatch }[]

/**
 * Sends records to any topics, each at most once, and in each partition in the order of `add`. Records of one turn of the event
 * loop leave together, and more collect while servers are busy. A record that fails does not stop later ones.
 */
export class Publisher {
  readonly #options: PublisherOptions
  readonly #time: Time
  readonly #owner: QueueOwner
  readonly #topics = new Map<string, TopicState>()
  /** The queues that have batches. Those that have sent most recently are last. */
  readonly #queues = new Set<SendQueue>()
  readonly #requestCounts = new Map<number, number>()
  #client: KafkaClient | undefined
  #newProducer: Promise<ProducerIdentity> | undefined
  #isScheduled = false
  #tick: Timer | undefined
  #progress: PromiseWithResolvers<void> | undefined
  #end: QuorateError | undefined

  constructor(options: PublisherOptions) {
    this.#options = options
    this.#time = options.time
    this.#owner = {
      producer: options.producer,
      isTransactional: options.transactionalId !== undefined,
      costBytes: 0,
      compress: (batch) => void this.#compress(batch),
    }
  }

  /** Whether so many records wait that callers should await `hasRoom`, if they can. */
  get isFull(): boolean {
    return this.#owner.costBytes > bufferBytes.full
  }

  get isIdle(): boolean {
    return this.#owner.costBytes === 0
  }

  /** Adds a copy of the record. Errors, without a call of `receipt`: `overloaded`, `request-too-large`, the reason of `end`. */
  add(delivery: Delivery, record: OutgoingRecord, receipt: Receipt): void {
    if (this.#end !== undefined) throw this.#end
    const size = sizeOf(record)
    if (size > recordBytesMax)
      throw new QuorateError(
        'request-too-large',
        `a record has ${size} bytes, and ${recordBytesMax} is the limit`,
      )
    if (this.#owner.costBytes > bufferBytes.max)
      throw new QuorateError(
        'overloaded',
        `${bufferBytes.max} bytes of records wait to be sent; await some of them`,
      )
    const topic = this.#topics.get(delivery.topic) ?? this.#newTopic(delivery.topic)
    if (topic.unplaced.length === 0 && (record.partition ?? 0) < topic.partitionCount)
      this.#place(topic, delivery, record, receipt, undefined)
    else {
      const copy = copyOf(record, this.#time.wallMs())
      topic.unplaced.push({ delivery, record: copy, receipt, addedMs: this.#time.monotonicMs() })
      this.#owner.costBytes += costOf(record)
    }
    if (!this.#isScheduled) void this.#sendSoon()
  }

  async hasRoom(): Promise<void> {
    while (this.isFull) await this.#nextProgress()
  }

  /** Resolves when no record is without an outcome. */
  async flush(): Promise<void> {
    while (!this.isIdle) await this.#nextProgress()
  }

  /** Fails all records, and refuses further ones. */
  end(reason: QuorateError): void {
    this.#end ??= reason
    for (const topic of this.#topics.values()) this.#failTopic(topic, reason)
    this.#send()
  }

  #nextProgress(): Promise<void> {
    this.#progress ??= Promise.withResolvers()
    return this.#progress.promise
  }

  // ---- placing records ----------------------------------------------------------------------------------------

  #newTopic(name: string): TopicState {
    const lookUp = {
      isLookingUp: false,
      lookedUpMs: -Infinity,
      problem: undefined,
      missingSinceMs: undefined,
    }
    const topic = { name, queues: [], partitionCount: 0, unplaced: [], keyless: 0, ...lookUp }
    this.#topics.set(name, topic)
    return topic
  }

  #place(
    topic: TopicState,
    delivery: Delivery,
    record: OutgoingRecord,
    receipt: Receipt,
    addedMs: number | undefined,
  ): void {
    const { queues } = topic
    const { key, partition = key && partitionOfKey(key, topic.partitionCount) } = record
    const size = sizeOf(record)
    let queue = queues[partition ?? topic.keyless] as SendQueue
    if (!queue.makeRoom(delivery, size)) {
      if (partition === undefined) queue = nextKeyless(topic)
      if (!queue.makeRoom(delivery, size)) queue.begin(delivery, addedMs ?? this.#time.monotonicMs())
      this.#queues.add(queue)
    }
    queue.add(record, record.timestamp ?? Math.floor(this.#time.wallMs()), receipt)
  }

  /** Removes and returns the unplaced records for which `isTaken` is true. */
  #takeUnplaced(topic: TopicState, isTaken: (unplaced: Unplaced) => boolean = () => true): Unplaced[] {
    const taken = topic.unplaced.filter(isTaken)
    if (taken.length > 0) topic.unplaced = topic.unplaced.filter((each) => !isTaken(each))
    for (const { record } of taken) this.#owner.costBytes -= costOf(record)
    return taken
  }

  #failTopic(topic: TopicState, reason: QuorateError): void {
    for (const { receipt } of this.#takeUnplaced(topic)) receipt.failed(reason)
    for (const queue of topic.queues) queue.failAll(reason)
  }

  // ---- partitions and leaders ---------------------------------------------------------------------------------

  async #lookUp(topic: TopicState): Promise<void> {
    topic.isLookingUp = true
    try {
      const client = await this.#options.client()
      this.#client = client
      const isMissed = (count = 0): boolean =>
        topic.unplaced.some(({ record }) => (record.partition ?? 0) >= count)
      let [found] = await client.topics([topic.name])
      if (isMissed(found?.partitions.length)) [found] = await client.topics([topic.name], 'several')
      if (found === undefined || found.partitions.length === 0)
        throw new QuorateError('no-leader', `topic ${topic.name} has no partitions yet`)
      if (this.#owner.producer === undefined) {
        this.#newProducer ??= newProducer(client, topic.name).finally(() => {
          this.#newProducer = undefined
        })
        this.#owner.producer = await this.#newProducer
      }
      this.#onFound(topic, found)
    } catch (error) {
      if (!isQuorateError(error)) throw error
      this.#onNotFound(topic, error)
    }
    topic.isLookingUp = false
    topic.lookedUpMs = this.#time.monotonicMs()
    this.#send()
  }

  #onFound(topic: TopicState, { name, partitions }: ClusterTopic): void {
    const { queues } = topic
    topic.problem = undefined
    topic.missingSinceMs = undefined
    // Short-lived programs must not all begin with the same partition.
    if (queues.length === 0) topic.keyless = (this.#owner.producer?.producerId ?? 0) % partitions.length
    while (queues.length < partitions.length) queues.push(new SendQueue(this.#owner, name, queues.length))
    // The topic was deleted, and created with fewer partitions.
    for (const queue of queues.slice(partitions.length)) queue.failAll(noPartition(topic, queue.partition))
    topic.partitionCount = partitions.length
    topic.keyless %= partitions.length
    for (const queue of queues) {
      queue.leader = partitions[queue.partition]?.leader
      if (queue.leader !== undefined) continue
      queue.problem = new QuorateError('no-leader', `partition ${queue.partition} of ${name} has no leader`)
      queue.retryAtMs = this.#time.monotonicMs() + lookUpAgainMs
    }
    for (const { delivery, record, receipt, addedMs } of this.#takeUnplaced(topic)) {
      const { partition = 0 } = record
      if (partition < partitions.length) this.#place(topic, delivery, record, receipt, addedMs)
      else receipt.failed(noPartition(topic, partition))
    }
  }

  #onNotFound(topic: TopicState, error: QuorateError): void {
    const nowMs = this.#time.monotonicMs()
    topic.problem = error
    topic.missingSinceMs = error.code === 'topic-not-found' ? (topic.missingSinceMs ?? nowMs) : undefined
    // If no server has ever responded, the address or the certificate is probably wrong. The user should know at once.
    const isPassing = error.retriable && error.code !== 'stopped' && this.#client?.brokerIds().length
    if (topic.missingSinceMs === undefined ? isPassing : nowMs - topic.missingSinceMs < missingMsMax) return
    this.#failTopic(topic, error)
    topic.missingSinceMs = undefined
    if (topic.queues.length === 0) this.#topics.delete(topic.name)
  }

  #lookUpIfDue(topic: TopicState | undefined, nowMs: number, ageMs: number): void {
    if (topic === undefined || topic.isLookingUp) return
    const waitMs = topic.problem === undefined ? ageMs : Math.max(ageMs, lookUpAgainMs)
    if (nowMs - topic.lookedUpMs >= waitMs) void this.#lookUp(topic)
  }

  // ---- sending ------------------------------------------------------------------------------------------------

  async #sendSoon(): Promise<void> {
    this.#isScheduled = true
    await this.#time.yieldTurn()
    this.#isScheduled = false
    this.#send()
  }

  async #compress(batch: OutgoingBatch): Promise<void> {
    const { compress } = this.#options
    assert(compress !== undefined, 'a delivery with a codec has a compressor')
    batch.setCompressed(await compress(batch.delivery.codec, batch.uncompressed()))
    if (!this.#isScheduled) void this.#sendSoon()
  }

  /** Does all that can be done now. It runs after every event. */
  #send(): void {
    const nowMs = this.#time.monotonicMs()
    for (const topic of this.#topics.values())
      if (topic.unplaced.length > 0) this.#lookUpIfDue(topic, nowMs, 0)
    for (let requests = this.#collect(nowMs); requests.size > 0; requests = this.#collect(nowMs))
      for (const [broker, request] of requests) void this.#produce(broker, request)
    if (this.#owner.costBytes > 0) this.#tick ??= this.#time.startTimer(tickMs, () => this.#onTick())
    else {
      this.#tick?.cancel()
      this.#tick = undefined
    }
    if (this.isFull) return
    this.#progress?.resolve()
    this.#progress = undefined
  }

  #onTick(): void {
    const nowMs = this.#time.monotonicMs()
    this.#tick = undefined
    for (const queue of this.#queues) queue.expire(nowMs, this.#topics.get(queue.topic)?.problem)
    const isLate = ({ addedMs, delivery }: Unplaced): boolean => nowMs - addedMs >= delivery.timeoutMs
    for (const topic of this.#topics.values())
      for (const { delivery, receipt } of this.#takeUnplaced(topic, isLate))
        receipt.failed(lateError(delivery, topic.problem))
    this.#send()
  }

  /** Returns the next requests by server: at most one for each, with one batch for each partition. */
  #collect(nowMs: number): Map<number, Request> {
    const requests = new Map<number, Request>()
    const sizes = new Map<number, number>()
    for (const queue of this.#queues) {
      if (queue.isEmpty) this.#queues.delete(queue)
      if (queue.isEmpty || nowMs < queue.retryAtMs) continue
      const { leader } = queue
      this.#lookUpIfDue(this.#topics.get(queue.topic), nowMs, leader === undefined ? 0 : metadataAgeMsMax)
      if (leader === undefined) continue
      const [count, size] = [this.#requestCounts.get(leader) ?? 0, sizes.get(leader) ?? 0]
      if (count >= requestsMax.all || size >= requestBytesMax) continue
      const batch = queue.take(nowMs, count < requestsMax.withOpenBatches)
      if (batch === undefined) continue
      sizes.set(leader, size + batch.bytes.length)
      if (size === 0) requests.set(leader, [])
      requests.get(leader)?.push({ queue, batch })
    }
    return requests
  }

  async #produce(broker: number, request: Request): Promise<void> {
    const { transactionalId } = this.#options
    for (const { queue } of request) {
      this.#queues.delete(queue)
      this.#queues.add(queue)
    }
    const topicData = Array.from(
      Map.groupBy(request, ({ queue }) => queue.topic),
      ([name, theirs]) => ({
        name,
        partitionData: theirs.map(({ queue, batch }) => ({ index: queue.partition, records: [batch.bytes] })),
      }),
    )
    this.#requestCounts.set(broker, (this.#requestCounts.get(broker) ?? 0) + 1)
    let outcomes: ReadonlyMap<string, ProduceOutcome> | QuorateError
    try {
      assert(this.#client !== undefined, 'a leader was looked up')
      const timeoutMs = Math.min(serverTimeoutMs, this.#client.timeoutMs)
      const call = transactionalId === undefined ? calls.produce : calls.produceInTransaction
      const produce = { transactionalId, acks: -1, timeoutMs, topicData }
      outcomes = outcomesOf(await this.#client.callBroker(broker, call, produce))
    } catch (error) {
      if (!isQuorateError(error)) throw error
      outcomes = error
    }
    this.#requestCounts.set(broker, (this.#requestCounts.get(broker) ?? 0) - 1)
    const nowMs = this.#time.monotonicMs()
    for (const { queue, batch } of request) {
      const outcome =
        outcomes instanceof QuorateError ? outcomes : outcomes.get(`${queue.partition} ${queue.topic}`)
      queue.onOutcome(batch, outcome ?? new QuorateError('outcome-unknown', noResponse(queue).message), nowMs)
    }
    // The next requests wait a turn, so that callers that awaited these records can add their next ones first.
    if (!this.#isScheduled) void this.#sendSoon()
  }
}

/** An id for a producer without transactions. Error: `permission-denied`. */
export function newProducer(client: KafkaClient, topic: string): Promise<ProducerIdentity> {
  const request = {
    transactionalId: undefined,
    transactionTimeoutMs: client.timeoutMs,
    producerId: -1,
    producerEpoch: -1,
  }
  return client.retry(async () => {
    const { errorCode, producerId, producerEpoch } = await client.callAny(calls.initProducerId, request)
    const refusal = refusalOf(errorCode, 'a new producer id')
    // Every client that may write to any topic gets an id, so this client may not write to this topic.
    if (refusal?.code === 'permission-denied')
      throw new QuorateError(refusal.code, `no permission to write to the topic ${topic}`)
    if (refusal !== undefined) throw refusal
    return { producerId, producerEpoch }
  })
}

/** The next partition that has a leader, if any has. */
function nextKeyless(topic: TopicState): SendQueue {
  const { queues, partitionCount } = topic
  for (let left = partitionCount; left > 0; left--) {
    topic.keyless = (topic.keyless + 1) % partitionCount
    if (queues[topic.keyless]?.leader !== undefined) break
  }
  return queues[topic.keyless] as SendQueue
}

function outcomesOf({ responses }: ProduceResponse): ReadonlyMap<string, ProduceOutcome> {
  return new Map(
    responses.flatMap(({ name, partitionResponses }) =>
      partitionResponses.map((each) => [`${each.index} ${name}`, each] as const),
    ),
  )
}

function noPartition({ name }: TopicState, partition: number): QuorateError {
  return new QuorateError('topic-not-found', `topic ${name} has no partition ${partition}`)
}
