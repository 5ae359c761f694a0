import { isQuorateError, present, type SeededRandom, utf8Encode } from '../../../base/util/index.ts'
import {
  apiKeys,
  errorCodes,
  type InitProducerIdRequest,
  type InitProducerIdResponse,
  type ProduceRequest,
  type ProduceResponse,
  readInitProducerIdResponse,
  readProduceResponse,
  writeBatch,
  writeInitProducerIdRequest,
  writeProduceRequest,
} from '../../../kafka/codec/index.ts'
import type { ProduceOutcome, SentBatch, Violation } from '../checkers/index.ts'
import type { ClientTime } from '../environment/index.ts'
import type { KafkaCall } from './kafka-connection.ts'
import { serverTimeoutMs, type TopicClient, topicName } from './topic-client.ts'

/**
 * Three days before the simulated clocks begin. A broker refuses a record from more than an hour ahead, and deletes one after a
 * week. So neither happens when its clock jumps.
 */
export const recordTimestamp: number = 1_700_000_000_000 - 3 * 86_400_000

export const produce: KafkaCall<ProduceRequest, ProduceResponse> = {
  apiKey: apiKeys.produce,
  apiVersion: 9,
  write: writeProduceRequest,
  read: readProduceResponse,
}
export const initProducerId: KafkaCall<InitProducerIdRequest, InitProducerIdResponse> = {
  apiKey: apiKeys.initProducerId,
  apiVersion: 4,
  write: writeInitProducerIdRequest,
  read: readInitProducerIdResponse,
}
/** Kafka's limit of batches in flight for an idempotent producer. The server remembers as many. */
const underWayMax = 5
const retryAfterMs = 100

/** After these codes a batch was not stored, and clients look for the leader and send it again. */
export const passingCodes: ReadonlySet<number> = new Set([
  errorCodes.unknownTopicOrPartition,
  errorCodes.leaderNotAvailable,
  errorCodes.notLeaderOrFollower,
  errorCodes.requestTimedOut,
  errorCodes.kafkaStorageError,
  errorCodes.notEnoughReplicas,
])

interface Outgoing {
  readonly record: SentBatch
  /** The number of the batch within its partition, from 0. */
  readonly number: number
  readonly bytes: Uint8Array
  attempts: number
  state: 'waiting' | 'under way' | 'done'
}

export interface ProducerSetup {
  readonly name: string
  readonly client: TopicClient
  readonly scheduler: ClientTime
  readonly random: SeededRandom
  readonly partitions: number
  /** Typical pause between two batches. */
  readonly thinkMs: number
  readonly isNumbered: boolean
  readonly sent: SentBatch[]
  readonly violations: Violation[]
}

/**
 * Writes batches of unique values. An idempotent producer numbers them and retries each one until it is answered, with up to five
 * under way, exactly as Kafka's clients do. A plain one sends each batch once.
 */
export class TopicProducer {
  readonly outcomes: ProduceOutcome[] = []
  readonly #setup: ProducerSetup
  /**
   * For each partition, the oldest batch without a response and all later ones. There are at most five, because the server
   * remembers only the last five batches.
   */
  readonly #waiting: readonly Outgoing[][]
  /** Sequence number of the next record in each partition. */
  readonly #sequences: number[]
  readonly #batchCounts: number[]
  #producerId = -1
  #count = 0
  #isStopped = false

  constructor(setup: ProducerSetup) {
    this.#setup = setup
    this.#waiting = Array.from({ length: setup.partitions }, () => [])
    this.#sequences = this.#waiting.map(() => 0)
    this.#batchCounts = this.#waiting.map(() => 0)
  }

  /** Creates no more batches. */
  stop(): void {
    this.#isStopped = true
  }

  /** Whether every batch was answered. A plain producer does not wait for that. */
  get isDone(): boolean {
    return this.#waiting.every((batches) => batches.length === 0)
  }

  /** Resolves when the producer was stopped. */
  async run(): Promise<void> {
    const { scheduler, random, thinkMs, isNumbered } = this.#setup
    if (isNumbered) await this.open()
    while (!this.#isStopped) {
      this.send(random.between(0, this.#waiting.length), random.between(1, 4))
      await scheduler.wait(2 * thinkMs * random.unit())
    }
  }

  /** Creates a batch, unless too many are under way. */
  send(partition: number, recordCount: number): SentBatch | undefined {
    const { name, isNumbered, scheduler, sent } = this.#setup
    const waiting = this.#waitingIn(partition)
    if (waiting.length >= underWayMax) return undefined
    const values = Array.from({ length: recordCount }, () => `${name} ${++this.#count}`)
    const record: SentBatch = {
      producer: name,
      isNumbered,
      partition,
      values,
      sentAt: scheduler.now,
      outcome: { kind: 'unknown' },
    }
    const baseSequence = this.#sequences[partition] ?? 0
    const numbers = isNumbered ? { producerId: this.#producerId, producerEpoch: 0, baseSequence } : {}
    const records = values.map((value) => ({ value: utf8Encode(value) }))
    const bytes = writeBatch(records, { timestamp: recordTimestamp, ...numbers })
    this.#sequences[partition] = baseSequence + recordCount
    sent.push(record)
    const number = this.#batchCounts[partition] ?? 0
    this.#batchCounts[partition] = number + 1
    waiting.push({ record, number, bytes, attempts: 0, state: 'waiting' })
    this.#pump(partition)
    return record
  }

  /** Gets the id of an idempotent producer. */
  async open(): Promise<void> {
    const { client, scheduler } = this.#setup
    const request = { transactionalId: undefined, transactionTimeoutMs: 0, producerId: -1, producerEpoch: -1 }
    while (this.#producerId < 0 && !this.#isStopped) {
      try {
        const { errorCode, producerId } = await client.callAny(initProducerId, request)
        if (errorCode === errorCodes.none) this.#producerId = producerId
      } catch (error) {
        if (!isQuorateError(error)) throw error
      }
      if (this.#producerId < 0) await scheduler.wait(retryAfterMs)
    }
  }

  #waitingIn(partition: number): Outgoing[] {
    return present(this.#waiting[partition], 'the topic has this partition')
  }

  /**
   * Sends the batches that may be sent now. A retried batch goes when all earlier ones were answered, so that the order stays.
   */
  #pump(partition: number): void {
    for (const [i, batch] of this.#waitingIn(partition).entries()) {
      if (batch.state !== 'waiting') continue
      if (batch.attempts > 0 && i > 0) return
      void this.#send(partition, batch, i === 0)
    }
  }

  async #send(partition: number, batch: Outgoing, isFirst: boolean): Promise<void> {
    const { client, scheduler, isNumbered } = this.#setup
    batch.attempts++
    batch.state = 'under way'
    const outcome = await this.#attempt(partition, batch, isFirst)
    batch.state = outcome === 'answered' || !isNumbered ? 'done' : 'waiting'
    const waiting = this.#waitingIn(partition)
    while (waiting[0]?.state === 'done') waiting.shift()
    if (outcome !== 'answered') {
      client.forget()
      await scheduler.wait(retryAfterMs)
    }
    this.#pump(partition)
  }

  /** Sends a batch once and notes what is known of it afterwards. */
  async #attempt(
    partition: number,
    { record, number, bytes }: Outgoing,
    isFirst: boolean,
  ): Promise<'answered' | 'open'> {
    const { name, client, scheduler, isNumbered } = this.#setup
    try {
      const request = produceRequest(partition, bytes)
      let connection = ''
      const sent = (on: string): void => {
        connection = on
      }
      const { responses } = await client.callLeader(partition, produce, () => request, sent)
      const { errorCode, baseOffset } = present(
        responses[0]?.partitionResponses[0],
        'the request had a batch',
      )
      const result = resultOf(errorCode, baseOffset)
      this.outcomes.push({
        producer: name,
        connection,
        partition,
        batch: number,
        isIdempotent: isNumbered,
        result,
      })
      if (errorCode === errorCodes.none) {
        scheduler.note(baseOffset)
        record.outcome = { kind: 'answered', returnedAt: scheduler.now, baseOffset }
        return 'answered'
      }
      if (!isNumbered && passingCodes.has(errorCode)) record.outcome = { kind: 'failed' }
      // This error is expected if an earlier batch is missing, which the producer sends again first.
      const isEarly = errorCode === errorCodes.outOfOrderSequenceNumber && !isFirst
      const isUnknown = errorCode === errorCodes.unknownServerError && !isNumbered
      if (!passingCodes.has(errorCode) && !isEarly && !isUnknown) this.#refused(record, errorCode)
    } catch (error) {
      if (!isQuorateError(error)) throw error
      if (!isNumbered && error.code !== 'connection-lost') record.outcome = { kind: 'failed' }
    }
    return 'open'
  }

  #refused({ producer, partition, values }: SentBatch, errorCode: number): void {
    const facts = `partition ${partition}: "${values[0]}" of ${producer} got ${nameOf(errorCode)}`
    this.#setup.violations.push({ promise: 'a correct batch is accepted', facts })
  }
}

function resultOf(errorCode: number, baseOffset: number): ProduceOutcome['result'] {
  if (errorCode === errorCodes.none) return { baseOffset }
  return errorCode === errorCodes.outOfOrderSequenceNumber ? 'out of order' : 'other error'
}

export function produceRequest(
  partition: number,
  batch: Uint8Array,
  transactionalId?: string,
): ProduceRequest {
  return {
    transactionalId,
    acks: -1,
    timeoutMs: serverTimeoutMs,
    topicData: [{ name: topicName, partitionData: [{ index: partition, records: [batch] }] }],
  }
}

export function nameOf(errorCode: number): string {
  const [name] = Object.entries(errorCodes).find(([, code]) => code === errorCode) ?? []
  return `${name} (${errorCode})`
}
