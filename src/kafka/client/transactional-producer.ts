import { Backoff, type BackoffPolicy, sleep } from '../../base/io/index.ts'
import { isQuorateError, present, QuorateError, shareClass } from '../../base/util/index.ts'
import { errorCodes, partitionOfKey } from '../codec/index.ts'
import { calls } from './calls.ts'
import type { KafkaClient, TopicPartition } from './client.ts'
import { checkMember, type GroupOffsets } from './groups.ts'
import {
  type Delivery,
  type OutgoingRecord,
  type ProducerIdentity,
  type Receipt,
  SharedReceipt,
} from './outgoing-batch.ts'
import {
  lookUpAgainMs,
  metadataAgeMsMax,
  missingMsMax,
  Publisher,
  type PublisherOptions,
} from './publisher.ts'
import { check, isRetriableError } from './refusals.ts'
import { byTopic } from './topics.ts'

/**
 * The coordinator aborts a transaction after this time. For that long, the transaction of a dead program holds up its readers.
 */
const transactionMsDefault = 30_000
/** The client gives up after this share of the transaction timeout. */
const openShare = 5 / 6
/** The caller of a failed transaction waits at most this long for its abort. */
const abortMsMax = 5_000
/** The first retry comes early, because a coordinator usually needs only a few milliseconds to finish the last transaction. */
const retries: BackoffPolicy = { firstMs: 2, maxMs: 500 }

/** The coordinator no longer accepts the id or the epoch. */
const staleCodes: readonly number[] = [
  errorCodes.producerFenced,
  errorCodes.invalidProducerEpoch,
  errorCodes.invalidProducerIdMapping,
]

/** The coordinator no longer accepts the producer, or has ended the transaction that a request belongs to. */
const abortedCodes: readonly number[] = [
  ...staleCodes,
  errorCodes.invalidTxnState,
  errorCodes.transactionAbortable,
]

/** All that a transaction does. */
export interface Transaction {
  readonly records: readonly { readonly delivery: Delivery; readonly record: OutgoingRecord }[]
  readonly offsets?: GroupOffsets | undefined
  /** Called with the place of each record, before the outcome is known. An attempt that is repeated calls it again. */
  stored?(topic: string, partition: number, offset: number): void
}

export interface TransactionalOptions extends Pick<PublisherOptions, 'compress'> {
  readonly client: KafkaClient
  readonly id: string
  /** Other programs may use the id. Once one of them has begun, this producer must never take the id back. */
  readonly isShared: boolean
  /** The timeout of a transaction. Default: 30,000. */
  readonly transactionMs?: number
}

type PlacedRecord = TopicPartition & Transaction['records'][number]

/** An error after which a transaction can be tried again with a new epoch, unless another producer has the id. */
class StaleProducer extends QuorateError {}
shareClass(StaleProducer, 'StaleProducer')

/**
 * Commits transactions under one id, one at a time (KIP-98). The group's coordinator checks the generation of their offsets
 * (KIP-447), so consumers need no fixed ids.
 *
 * A transaction is complete before its first request, so it is open only for a few round trips. The epoch grows after a failure,
 * and after a request was lost: its late copy must not reach the next transaction.
 */
export class TransactionalProducer {
  readonly #options: TransactionalOptions
  readonly #client: KafkaClient
  readonly #transactionMs: number
  /** The node ids of the known coordinators, by kind and key. */
  readonly #coordinators = new Map<string, number>()
  readonly #partitionCounts = new Map<string, { readonly count: number; readonly atMs: number }>()
  #session: { readonly producer: ProducerIdentity; readonly publisher: Publisher } | undefined
  #needsEpoch = true
  #fenced: QuorateError | undefined
  #count = 0

  constructor(options: TransactionalOptions) {
    this.#options = options
    this.#client = options.client
    this.#transactionMs = options.transactionMs ?? transactionMsDefault
  }

  get isFenced(): boolean {
    return this.#fenced !== undefined
  }

  /**
   * Commits a transaction. After `outcome-unknown`, all of it has happened or nothing; after other errors nothing.
   * `session-expired`: the producer is fenced, or the generation of the offsets is over. The next call must wait for this one.
   */
  async commit(transaction: Transaction): Promise<void> {
    const { time } = this.#client
    for (const untilMs = time.monotonicMs() + missingMsMax; ; await sleep(time, lookUpAgainMs)) {
      const isLast = time.monotonicMs() >= untilMs
      try {
        return await this.#commit(transaction)
      } catch (error) {
        if (isLast || !isQuorateError(error, 'topic-not-found')) throw error
      }
    }
  }

  async #commit(transaction: Transaction): Promise<void> {
    for (let isFirst = true; ; isFirst = false) {
      if (this.#fenced !== undefined) throw this.#fenced
      const records = await this.#place(transaction.records)
      if (this.#needsEpoch) await this.#renew(this.#client.timeoutMs)
      try {
        return await this.#attempt(records, transaction)
      } catch (error) {
        if (!isQuorateError(error)) throw error
        await this.#abort()
        if (error.code === 'outcome-unknown') throw error
        if (this.#fenced !== undefined) throw this.#fenced
        if (!isFirst || !(error instanceof StaleProducer)) throw error
      }
    }
  }

  /**
   * Commits records that need not fit into memory, in one attempt. It takes the first part after it has fenced all other
   * producers with this id, and after their transactions have ended. Errors are as for `commit`, and those of `parts`.
   */
  async commitParts(parts: AsyncIterable<Transaction['records']>): Promise<void> {
    await this.#renew(this.#client.timeoutMs)
    let untilMs: number | undefined
    try {
      for await (const records of parts) {
        const nowMs = this.#client.time.monotonicMs()
        untilMs ??= nowMs + openShare * this.#transactionMs
        if (nowMs >= untilMs) throw new QuorateError('timeout', 'the transaction has taken too long')
        await this.#addRecords(await this.#place(records), untilMs, undefined)
      }
      if (untilMs !== undefined) await this.#end()
    } catch (error) {
      await this.#abort()
      throw error
    }
  }

  /** Aborts the open transaction. If this fails, the next epoch or the timeout does it. */
  async #abort(): Promise<void> {
    this.#needsEpoch = true
    await this.#renew(abortMsMax).catch((cause: unknown) => {
      if (!isQuorateError(cause)) throw cause
    })
  }

  /** Chooses the partition of each record in advance, because partitions join a transaction before their first record. */
  async #place(records: Transaction['records']): Promise<PlacedRecord[]> {
    const nowMs = this.#client.time.monotonicMs()
    const counts = this.#partitionCounts
    const isKnown = ({ delivery, record }: Transaction['records'][number]): boolean => {
      const known = counts.get(delivery.topic)
      return (
        known !== undefined && nowMs - known.atMs < metadataAgeMsMax && (record.partition ?? 0) < known.count
      )
    }
    for (const asked of ['one', 'several'] as const) {
      const unknown = new Set(records.filter((each) => !isKnown(each)).map(({ delivery }) => delivery.topic))
      if (unknown.size === 0) break
      for (const { name, partitions } of await this.#client.topics([...unknown], asked))
        counts.set(name, { count: partitions.length, atMs: nowMs })
    }
    const keyless = this.#count++ + (this.#session?.producer.producerId ?? 0)
    return records.map(({ delivery, record }) => {
      const { topic } = delivery
      const count = counts.get(topic)?.count ?? 0
      const { key, partition = key === undefined ? keyless % count : partitionOfKey(key, count) } = record
      if (partition < count) return { topic, partition, delivery, record }
      throw new QuorateError('topic-not-found', `topic ${topic} has no partition ${partition}`)
    })
  }

  async #attempt(records: readonly PlacedRecord[], { offsets, stored }: Transaction): Promise<void> {
    const hasOffsets = offsets !== undefined && offsets.positions.length > 0
    if (records.length === 0 && !hasOffsets) return
    const untilMs = this.#client.time.monotonicMs() + openShare * this.#transactionMs
    const steps = await Promise.allSettled([
      records.length > 0 && this.#addRecords(records, untilMs, stored),
      hasOffsets && this.#addOffsets(offsets, untilMs),
    ])
    for (const step of steps) {
      if (step.status === 'fulfilled') continue
      if (isQuorateError(step.reason, 'topic-not-found')) this.#partitionCounts.clear()
      if (!isQuorateError(step.reason, 'outcome-unknown')) throw step.reason
      // The outcome of the transaction is known all the same: whatever was stored, no commit follows.
      const cause = isQuorateError(step.reason.cause) ? step.reason.cause : step.reason
      throw new QuorateError('timeout', `the transaction was given up: ${cause.message}`, { cause })
    }
    await this.#end()
  }

  async #addRecords(
    records: readonly PlacedRecord[],
    untilMs: number,
    stored: Transaction['stored'],
  ): Promise<void> {
    const topics = byTopic(records).map(([name, theirs]) => ({
      name,
      partitions: [...new Set(theirs.map(({ partition }) => partition))],
    }))
    await this.#atCoordinator(untilMs, async (broker) => {
      const request = { ...this.#identity(), topics }
      const { resultsByTopic } = await this.#client.callBroker(broker, calls.addPartitionsToTxn, request)
      for (const { name, resultsByPartition } of resultsByTopic)
        for (const { partitionErrorCode: code } of resultsByPartition)
          if (code !== errorCodes.operationNotAttempted) this.#check(code, `topic ${name}`)
    })
    const { publisher } = present(this.#session, 'a transaction has a producer')
    const timeoutMs = Math.ceil(untilMs - this.#client.time.monotonicMs())
    const receipt = new SharedReceipt()
    let last: { readonly given: Delivery; readonly delivery: Delivery; readonly receipt: Receipt } | undefined
    for (const { delivery, record, partition } of records) {
      if (publisher.isFull) await publisher.hasRoom()
      if (receipt.failure !== undefined) break
      if (last?.given !== delivery)
        last = {
          given: delivery,
          delivery: { ...delivery, timeoutMs },
          receipt: telling(receipt, delivery, stored),
        }
      publisher.add(
        last.delivery,
        record.partition === partition ? record : { ...record, partition },
        last.receipt,
      )
      receipt.addedCount++
    }
    await receipt.settled()
    if (receipt.failure !== undefined) throw receipt.failure
  }

  async #addOffsets(
    { group, generation, memberId, positions }: GroupOffsets,
    untilMs: number,
  ): Promise<void> {
    const what = `offsets of group ${group}`
    const request = { ...this.#identity(), groupId: group }
    await this.#atCoordinator(untilMs, async (broker) => {
      this.#check((await this.#client.callBroker(broker, calls.addOffsetsToTxn, request)).errorCode, what)
    })
    const topics = byTopic(positions).map(([name, theirs]) => ({
      name,
      partitions: theirs.map(({ partition, offset, metadata = '' }) => ({
        partitionIndex: partition,
        committedOffset: offset,
        committedLeaderEpoch: -1,
        committedMetadata: metadata,
      })),
    }))
    const commit = { ...request, generationId: generation, memberId, groupInstanceId: undefined, topics }
    const ask = async (broker: number): Promise<void> => {
      const response = await this.#client.callBroker(broker, calls.txnOffsetCommit, commit)
      for (const { errorCode } of response.topics.flatMap(({ partitions }) => partitions)) {
        if (abortedCodes.includes(errorCode)) this.#check(errorCode, what)
        checkMember(errorCode, what)
      }
    }
    await this.#atCoordinator(untilMs, ask, group)
  }

  async #end(): Promise<void> {
    let attempts = 0
    let isRefused = false
    try {
      await this.#atCoordinator(this.#client.time.monotonicMs() + this.#client.timeoutMs, async (broker) => {
        attempts++
        const request = { ...this.#identity(), committed: true }
        const { errorCode } = await this.#client.callBroker(broker, calls.endTxn, request)
        isRefused =
          staleCodes.includes(errorCode) || errorCode === errorCodes.transactionalIdAuthorizationFailed
        this.#check(errorCode, 'the commit')
      })
    } catch (cause) {
      if (!isQuorateError(cause) || attempts === 0 || (attempts === 1 && isRefused)) throw cause
      const text = `the transaction may or may not be committed: ${cause.message}`
      throw new QuorateError('outcome-unknown', text, { cause })
    }
  }

  /** Aborts what is open, and gets a new epoch. The first time, that fences all other producers with this id. */
  async #renew(withinMs: number): Promise<void> {
    const { id, isShared, compress } = this.#options
    const client = this.#client
    const untilMs = client.time.monotonicMs() + withinMs
    if (this.#session !== undefined) {
      await this.#atCoordinator(untilMs, async (broker) => {
        const { errorCode } = await client.callBroker(broker, calls.endTxn, {
          ...this.#identity(),
          committed: false,
        })
        // These codes mean that no transaction is open, or no longer for this producer.
        if (errorCode !== errorCodes.invalidTxnState && !staleCodes.includes(errorCode))
          this.#check(errorCode, 'the abort')
      })
    }
    const producer = await this.#atCoordinator(untilMs, async (broker): Promise<ProducerIdentity> => {
      const known = (isShared && this.#session?.producer) || { producerId: -1, producerEpoch: -1 }
      const request = { transactionalId: id, transactionTimeoutMs: this.#transactionMs, ...known }
      const { errorCode, producerId, producerEpoch } = await client.callBroker(
        broker,
        calls.initProducerId,
        request,
      )
      if (isShared && staleCodes.includes(errorCode)) {
        const text = `another client uses the transactional id ${id}, or a transaction of this one has timed out`
        this.#fenced = new QuorateError('session-expired', text)
        throw this.#fenced
      }
      this.#check(errorCode, 'a new epoch')
      return { producerId, producerEpoch }
    })
    const options = { time: client.time, client: () => client, compress, producer, transactionalId: id }
    this.#session = { producer, publisher: new Publisher(options) }
    this.#needsEpoch = false
  }

  #identity(): ProducerIdentity & { readonly transactionalId: string } {
    const { producer } = present(this.#session, 'a transaction has a producer')
    return { transactionalId: this.#options.id, ...producer }
  }

  #check(errorCode: number, what: string): void {
    const subject = `transaction ${this.#options.id}, ${what}`
    if (abortedCodes.includes(errorCode))
      throw new StaleProducer('timeout', `${subject}: the coordinator has aborted it`)
    check(errorCode, subject)
  }

  /** Asks the coordinator of the transactional id or of `group`, and again while that can help. */
  async #atCoordinator<Result>(
    untilMs: number,
    ask: (broker: number) => Promise<Result>,
    group?: string,
  ): Promise<Result> {
    const backoff = new Backoff(retries, { time: this.#client.time, deadlineMs: untilMs })
    const [key, kind] =
      group === undefined ? ([this.#options.id, 'transaction'] as const) : ([group, 'group'] as const)
    const name = `${kind} ${key}`
    for (;;) {
      try {
        const broker = this.#coordinators.get(name) ?? (await this.#client.coordinator(key, kind))
        this.#coordinators.set(name, broker)
        return await ask(broker)
      } catch (error) {
        const isPassing = isRetriableError(error) || isQuorateError(error, 'outcome-unknown')
        if (!isPassing || error instanceof StaleProducer || error.code === 'stopped') throw error
        if (error.code !== 'overloaded') {
          this.#coordinators.delete(name)
          this.#needsEpoch = true
        }
        if (backoff.isLate)
          throw new QuorateError('timeout', `the coordinator did not answer in time: ${error.message}`, {
            cause: error,
          })
      }
      await backoff.wait()
    }
  }
}

function telling(receipt: Receipt, { topic }: Delivery, stored: Transaction['stored']): Receipt {
  if (stored === undefined) return receipt
  return {
    stored(partition, offset) {
      stored(topic, partition, offset)
      receipt.stored(partition, offset)
    },
    failed: (error) => receipt.failed(error),
  }
}
