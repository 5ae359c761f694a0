// An exactly-once program: each transaction writes the next number to all partitions of `orders`, and commits it as an offset.
import assert from 'node:assert/strict'
import { sleep } from '../../../src/base/io/index.ts'
import { QuorateError, utf8Encode } from '../../../src/base/util/index.ts'
import { calls, type KafkaCall } from '../../../src/kafka/client/calls.ts'
import type { KafkaClient } from '../../../src/kafka/client/index.ts'
import { check } from '../../../src/kafka/client/refusals.ts'
import * as codec from '../../../src/kafka/codec/index.ts'
import { messageFromText } from './message-text.ts'

export const countedPartitions: readonly number[] = [0, 1, 2, 3]
const topic = 'orders'

/** A request that the client of the product does not have. */
export function callOf<Request, Response>(
  key: number,
  version: number,
  write: KafkaCall<Request, Response>['write'],
  read: KafkaCall<Request, Response>['read'],
): KafkaCall<Request, Response> {
  return { key, name: `API ${key}`, versionMin: version, versionMax: version, write, read }
}

const { apiKeys, errorCodes } = codec
const endTxn = callOf(apiKeys.endTxn, 5, codec.writeEndTxnRequest, codec.readEndTxnResponse)
const txnOffsetCommit = callOf(
  apiKeys.txnOffsetCommit,
  5,
  codec.writeTxnOffsetCommitRequest,
  codec.readTxnOffsetCommitResponse,
)
const produce = callOf(apiKeys.produce, 12, codec.writeProduceRequest, codec.readProduceResponse)

export class CountingWorker {
  readonly group: string
  readonly transactionalId: string
  /** The number of transactions whose commit was acknowledged. */
  committed = 0
  pauseMs = 300
  readonly #client: KafkaClient
  #producer = { producerId: -1, producerEpoch: -1 }
  #isStopped = false

  constructor(client: KafkaClient, name: string) {
    this.#client = client
    this.group = name
    this.transactionalId = `producer of ${name}`
  }

  /** Every fourth transaction is aborted. Any error besides those after which clients retry fails the test. */
  async run(): Promise<void> {
    await this.open()
    for (let round = 1; !this.#isStopped; round++) {
      await this.begin()
      await this.end(round % 4 !== 0)
      await sleep(this.#client.time, this.pauseMs)
    }
    assert.equal(await this.stableOffset(), this.committed)
  }

  stop(): void {
    this.#isStopped = true
  }

  async open(): Promise<void> {
    const request = {
      transactionalId: this.transactionalId,
      transactionTimeoutMs: 600_000,
      ...this.#producer,
    }
    await this.#atCoordinator(async (broker) => {
      const { errorCode, producerId, producerEpoch } = await this.#client.callBroker(
        broker,
        calls.initProducerId,
        request,
      )
      check(errorCode, 'InitProducerId')
      this.#producer = { producerId, producerEpoch }
    })
  }

  /** Does everything but the end of the next transaction. */
  async begin(): Promise<void> {
    const client = this.#client
    const { transactionalId, group } = this
    assert.equal(await this.stableOffset(), this.committed, `the offset of ${group}`)
    const value = utf8Encode(`${group} ${this.committed}`)
    const numbers = { ...this.#producer, baseSequence: 0, isTransactional: true }
    const records = [codec.writeBatch([{ key: value, value }], { timestamp: 1_700_000_000_000, ...numbers })]
    const places = countedPartitions.map((partition) => ({ topic, partition }))
    await client.atLeaders(places, async (broker, theirs) => {
      const topicData = [
        { name: topic, partitionData: theirs.map(({ partition: index }) => ({ index, records })) },
      ]
      const request = { transactionalId, acks: -1, timeoutMs: 5_000, topicData }
      const { responses } = await client.callBroker(broker, produce, request)
      for (const { errorCode } of responses[0]?.partitionResponses ?? []) check(errorCode, 'Produce')
      return theirs.map(() => true)
    })
    const text = `{topics: [{name: ${topic}, partitions: [{committedOffset: ${this.committed + 1}}]}]}`
    const commit = messageFromText('TxnOffsetCommitRequest', text, 0) as codec.TxnOffsetCommitRequest
    await client.atCoordinator(group, async (broker) => {
      const request = { ...commit, ...this.#producer, transactionalId, groupId: group }
      const { topics } = await client.callBroker(broker, txnOffsetCommit, request)
      check(topics[0]?.partitions[0]?.errorCode ?? -1, 'TxnOffsetCommit')
    })
  }

  async end(committed: boolean): Promise<void> {
    const request = { transactionalId: this.transactionalId, ...this.#producer, committed }
    await this.#atCoordinator(async (broker) => {
      const { errorCode, producerId, producerEpoch } = await this.#client.callBroker(broker, endTxn, request)
      check(errorCode, 'EndTxn')
      this.#producer = { producerId, producerEpoch }
    })
    if (committed) this.committed++
  }

  /** Undefined while a transaction is about to change it. */
  offset(): Promise<number | undefined> {
    const request = {
      groupId: this.group,
      topics: [{ name: topic, partitionIndexes: [0] }],
      groups: [],
      requireStable: true,
    }
    const call = { ...calls.offsetFetch, versionMax: 7 }
    return this.#client.atCoordinator(this.group, async (broker) => {
      const { errorCode, topics } = await this.#client.callBroker(broker, call, request)
      check(errorCode, 'OffsetFetch')
      const [found] = topics[0]?.partitions ?? []
      return found?.errorCode === errorCodes.unstableOffsetCommit
        ? undefined
        : Math.max(0, found?.committedOffset ?? 0)
    })
  }

  stableOffset(): Promise<number> {
    return this.#client.retry(async () => {
      const offset = await this.offset()
      if (offset === undefined) throw new QuorateError('overloaded', 'the offset is not stable')
      return offset
    })
  }

  #atCoordinator(ask: (broker: number) => Promise<void>): Promise<void> {
    const request = { key: this.transactionalId, keyType: 1, coordinatorKeys: [] }
    return this.#client.retry(async () => {
      await this.#client.topics([])
      const { errorCode, nodeId } = await this.#client.callAny(calls.findCoordinator, request)
      check(errorCode, 'FindCoordinator')
      await ask(nodeId)
    })
  }
}

/** The values that a consumer of committed records must get from this worker, in each partition. */
export function countedValues(group: string, count: number): string[] {
  return Array.from({ length: count }, (_, i) => `${group} ${i}`)
}
