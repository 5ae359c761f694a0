import { isQuorateError, type SeededRandom, utf8Encode } from '../../../base/util/index.ts'
import {
  apiKeys,
  errorCodes,
  readAddOffsetsToTxnResponse,
  readAddPartitionsToTxnResponse,
  readEndTxnResponse,
  readTxnOffsetCommitResponse,
  writeAddOffsetsToTxnRequest,
  writeAddPartitionsToTxnRequest,
  writeBatch,
  writeEndTxnRequest,
  writeTxnOffsetCommitRequest,
} from '../../../kafka/codec/index.ts'
import type { OffsetCall, SentBatch, SentTransaction, Violation } from '../checkers/index.ts'
import type { ClientTime } from '../environment/index.ts'
import { coordinatorOf, type TopicClient, topicName } from './topic-client.ts'
import {
  initProducerId,
  nameOf,
  passingCodes,
  produce,
  produceRequest,
  recordTimestamp,
} from './topic-producer.ts'

const addPartitions = {
  apiKey: apiKeys.addPartitionsToTxn,
  apiVersion: 3,
  write: writeAddPartitionsToTxnRequest,
  read: readAddPartitionsToTxnResponse,
}
const addOffsets = {
  apiKey: apiKeys.addOffsetsToTxn,
  apiVersion: 3,
  write: writeAddOffsetsToTxnRequest,
  read: readAddOffsetsToTxnResponse,
}
const commitOffsets = {
  apiKey: apiKeys.txnOffsetCommit,
  apiVersion: 3,
  write: writeTxnOffsetCommitRequest,
  read: readTxnOffsetCommitResponse,
}
const endTransaction = {
  apiKey: apiKeys.endTxn,
  apiVersion: 3,
  write: writeEndTxnRequest,
  read: readEndTxnResponse,
}
/** From these versions on, partitions join by themselves, and a producer gets a new epoch with each transaction (KIP-890). */
const newVersions = { produce: 12, commitOffsets: 5, endTransaction: 5 }

const transactionalId = 'transactional'
/** The consumer group whose offsets are committed with transactions. */
export const transactionalGroup = 'transactional group'
const retryAfterMs = 100
/** Pauses between transactions are this much longer than between batches, because a transaction has many requests. */
const pauseFactor = 8
/** After this share of its timeout, a transaction may have expired: a server's clock may be fast, or have started earlier. */
const expiryShare = 0.8

/** After these codes, clients retry a request, perhaps to another server. */
const repeatedCodes: ReadonlySet<number> = new Set([
  ...passingCodes,
  errorCodes.notCoordinator,
  errorCodes.coordinatorNotAvailable,
  errorCodes.coordinatorLoadInProgress,
  errorCodes.concurrentTransactions,
])

interface Producer {
  readonly producerId: number
  readonly producerEpoch: number
}

/** The state of a producer in one epoch. */
interface Session {
  readonly producer: Producer
  /** Sequence number of the next record in each partition. */
  readonly sequences: number[]
}

export interface TransactionalProducerSetup {
  readonly client: TopicClient
  readonly scheduler: ClientTime
  readonly random: SeededRandom
  readonly partitions: number
  /** Typical pause between two transactions. */
  readonly thinkMs: number
  readonly sent: SentBatch[]
  readonly transactions: SentTransaction[]
  readonly offsets: OffsetCall[]
  readonly violations: Violation[]
  /** The transactions of a producer have one of these time limits. */
  readonly timeoutsMs: readonly number[]
  /** Called when the coordinator is about to end a transaction. */
  ending(coordinator: string | undefined): void
}

/**
 * Writes to several partitions in each transaction, and sometimes commits an offset with it. Then it commits or aborts it. It
 * retries every request until it has a response. Sometimes the program ends at any point, and starts again without memory of the
 * last transaction.
 */
export class TransactionalProducer {
  readonly #setup: TransactionalProducerSetup
  readonly #isNew: boolean
  readonly #timeoutMs: number
  /** The current epoch. Undefined if the program has just started, or a server has refused its epoch. */
  #session: Session | undefined
  /** The offset that the present transaction commits. */
  #offset: OffsetCall | undefined
  #isStopped = false

  constructor(setup: TransactionalProducerSetup) {
    this.#setup = setup
    this.#isNew = setup.random.chance(0.5)
    this.#timeoutMs = setup.random.pick(setup.timeoutsMs)
  }

  /** Begins no more transactions. */
  stop(): void {
    this.#isStopped = true
  }

  /** Resolves when the producer was stopped and its last transaction has ended in all partitions. */
  async run(): Promise<void> {
    const { scheduler, random, thinkMs, transactions } = this.#setup
    while (!this.#isStopped) {
      this.#session ??= await this.#open()
      const name = `transaction ${transactions.length + 1}`
      const transaction: SentTransaction = { name, commitAt: undefined, outcome: 'aborted' }
      transactions.push(transaction)
      await this.#transact(this.#session, transaction)
      this.#settleOffset(transaction)
      await scheduler.wait(pauseFactor * thinkMs * random.unit())
    }
    await this.#open()
  }

  /** Gets a new epoch, which aborts an open transaction of an earlier one. */
  async #open(): Promise<Session> {
    const { client } = this.#setup
    const request = {
      transactionalId,
      transactionTimeoutMs: this.#timeoutMs,
      producerId: -1,
      producerEpoch: -1,
    }
    const coordinator = coordinatorOf.transactions(transactionalId)
    const answer = await this.#repeat(() => client.callCoordinator(coordinator, initProducerId, request))
    if (answer.errorCode !== errorCodes.none) this.#refused('the start of the producer', answer.errorCode)
    return this.#sessionOf(answer)
  }

  #sessionOf({ producerId, producerEpoch }: Producer): Session {
    const sequences = Array.from({ length: this.#setup.partitions }, () => 0)
    return { producer: { producerId, producerEpoch }, sequences }
  }

  async #transact(session: Session, transaction: SentTransaction): Promise<void> {
    const { random, scheduler, partitions: count } = this.#setup
    const { name } = transaction
    const startedAt = scheduler.now
    const all = Array.from({ length: count }, (_, partition) => partition)
    const chosen = all.filter(() => random.chance(0.7))
    const partitions = chosen.length > 0 ? chosen : [random.pick(all)]
    let errorCode = this.#isNew ? errorCodes.none : await this.#join(session, partitions)
    if (errorCode === errorCodes.none) {
      const written = partitions.map((partition) => this.#write(session, name, partition))
      // The program ends, and its batches are still under way.
      if (random.chance(0.05)) return this.#forget()
      errorCode = (await Promise.all(written)).find((code) => code !== errorCodes.none) ?? errorCodes.none
    }
    if (errorCode === errorCodes.none && random.chance(0.5))
      errorCode = await this.#commitOffset(session, random.pick(all))
    if (errorCode === errorCodes.none && random.chance(0.05)) return this.#forget()
    if (errorCode === errorCodes.none) errorCode = await this.#end(session, transaction, random.chance(0.8))
    if (errorCode === errorCodes.none) return
    this.#forget()
    const isExpired = scheduler.now - startedAt > expiryShare * this.#timeoutMs
    if (!isExpired) this.#refused(name, errorCode)
  }

  #settleOffset({ outcome }: SentTransaction): void {
    const returnedAt = this.#setup.scheduler.now
    if (this.#offset !== undefined && outcome !== 'unknown')
      this.#offset.outcome = outcome === 'committed' ? { kind: 'answered', returnedAt } : { kind: 'failed' }
    this.#offset = undefined
  }

  #forget(): void {
    this.#session = undefined
  }

  /** Adds the partitions to the transaction, as older clients do. Returns an error code. */
  async #join({ producer }: Session, partitions: readonly number[]): Promise<number> {
    const request = { transactionalId, ...producer, topics: [{ name: topicName, partitions }] }
    const { errorCode } = await this.#repeat(async () => {
      const coordinator = coordinatorOf.transactions(transactionalId)
      const { resultsByTopic } = await this.#setup.client.callCoordinator(coordinator, addPartitions, request)
      const [first] = resultsByTopic[0]?.resultsByPartition ?? []
      return { errorCode: first?.partitionErrorCode ?? errorCodes.unknownServerError }
    })
    return errorCode
  }

  /** Writes some batches, one after the other. Returns the error code of the first that was refused. */
  async #write({ producer, sequences }: Session, name: string, partition: number): Promise<number> {
    const { client, scheduler, random, sent, thinkMs } = this.#setup
    const call = { ...produce, apiVersion: this.#isNew ? newVersions.produce : produce.apiVersion }
    for (let number = 1, last = random.between(1, 4); number <= last; number++) {
      const values = Array.from(
        { length: random.between(1, 3) },
        (_, i) => `${name} partition ${partition} batch ${number} record ${i + 1}`,
      )
      const record: SentBatch = {
        producer: name,
        isNumbered: true,
        partition,
        values,
        sentAt: scheduler.now,
        outcome: { kind: 'unknown' },
      }
      sent.push(record)
      const baseSequence = sequences[partition] ?? 0
      sequences[partition] = baseSequence + values.length
      const batch = writeBatch(
        values.map((value) => ({ value: utf8Encode(value) })),
        { timestamp: recordTimestamp, ...producer, baseSequence, isTransactional: true },
      )
      const request = produceRequest(partition, batch, transactionalId)
      const { errorCode, baseOffset } = await this.#repeat(async () => {
        const { responses } = await client.callLeader(partition, call, () => request)
        return (
          responses[0]?.partitionResponses[0] ?? { errorCode: errorCodes.unknownServerError, baseOffset: -1 }
        )
      })
      if (errorCode !== errorCodes.none) return errorCode
      record.outcome = { kind: 'answered', returnedAt: scheduler.now, baseOffset }
      // Consumers and faults need some time to find an open transaction.
      await scheduler.wait(thinkMs * random.unit())
    }
    return errorCodes.none
  }

  /** Commits an offset within the transaction, and returns an error code. */
  async #commitOffset({ producer }: Session, partition: number): Promise<number> {
    const { client, scheduler, offsets, transactions } = this.#setup
    const coordinator = coordinatorOf.transactions(transactionalId)
    const request = { transactionalId, groupId: transactionalGroup, ...producer }
    if (!this.#isNew) {
      const { errorCode } = await this.#repeat(() => client.callCoordinator(coordinator, addOffsets, request))
      if (errorCode !== errorCodes.none) return errorCode
    }
    const offset = transactions.length
    const call: OffsetCall = {
      kind: 'commit',
      group: transactionalGroup,
      partition,
      calledAt: scheduler.now,
      offset,
      outcome: { kind: 'unknown' },
    }
    offsets.push(call)
    this.#offset = call
    const apiVersion = this.#isNew ? newVersions.commitOffsets : commitOffsets.apiVersion
    const committed = {
      partitionIndex: partition,
      committedOffset: offset,
      committedLeaderEpoch: -1,
      committedMetadata: '',
    }
    const noMember = { generationId: -1, memberId: '', groupInstanceId: undefined }
    const topics = [{ name: topicName, partitions: [committed] }]
    const { errorCode } = await this.#repeat(async () => {
      const versioned = { ...commitOffsets, apiVersion }
      const answer = await client.callCoordinator(coordinatorOf.group(transactionalGroup), versioned, {
        ...request,
        ...noMember,
        topics,
      })
      return answer.topics[0]?.partitions[0] ?? { errorCode: errorCodes.unknownServerError }
    })
    return errorCode
  }

  async #end({ producer }: Session, transaction: SentTransaction, committed: boolean): Promise<number> {
    const { client, scheduler, random, ending } = this.#setup
    const apiVersion = this.#isNew ? newVersions.endTransaction : endTransaction.apiVersion
    const request = { transactionalId, ...producer, committed }
    if (committed) {
      transaction.commitAt = scheduler.now
      transaction.outcome = 'unknown'
    }
    const coordinator = coordinatorOf.transactions(transactionalId)
    const answered = this.#repeat(() => {
      ending(client.coordinator)
      return client.callCoordinator(coordinator, { ...endTransaction, apiVersion }, request)
    })
    if (random.chance(0.05)) {
      // The program ends before it has the response.
      await scheduler.wait(retryAfterMs * random.unit())
      this.#forget()
      return errorCodes.none
    }
    const answer = await answered
    const isDone = answer.errorCode === errorCodes.none
    transaction.outcome = committed && isDone ? 'committed' : 'aborted'
    if (isDone && this.#isNew) this.#session = this.#sessionOf(answer)
    return answer.errorCode
  }

  /** Retries a request until it has a final response. */
  async #repeat<Answer extends { readonly errorCode: number }>(
    request: () => Promise<Answer>,
  ): Promise<Answer> {
    const { client, scheduler } = this.#setup
    for (;;) {
      try {
        const answer = await request()
        scheduler.note(answer.errorCode)
        if (!repeatedCodes.has(answer.errorCode)) return answer
        client.forget()
      } catch (error) {
        if (!isQuorateError(error)) throw error
      }
      await scheduler.wait(retryAfterMs)
    }
  }

  #refused(what: string, errorCode: number): void {
    const facts = `${what} got ${nameOf(errorCode)}`
    this.#setup.violations.push({ promise: 'a correct transaction is accepted', facts })
  }
}
