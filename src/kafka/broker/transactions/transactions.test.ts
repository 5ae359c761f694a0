// Transactions across partition groups on simulated machines. Nodes are killed between all steps.
import assert from 'node:assert/strict'
import test from 'node:test'
import { isThorough } from '../../../../test/support/slow.ts'
import { timeoutMs } from '../../../../test/support/topic-machines.ts'
import {
  partitions,
  TransactionMachines,
  transactionalId,
} from '../../../../test/support/transaction-machines.ts'
import { present, SeededRandom, utf8Encode } from '../../../base/util/index.ts'
import { errorCodes, readBatchHeader, readRecords, writeBatch } from '../../codec/index.ts'
import type { ProducerEpoch } from '../../state/index.ts'
import { partitionName } from '../index.ts'

for (const [isCommitted, victim, steps] of [
  [true, 'the coordinator', isThorough ? [0, 1, 2, 3] : [1]],
  [false, 'the coordinator', [1]],
  [true, 'the leader of a partition', [0]],
] as const)
  test(`a decided transaction is ${isCommitted ? 'committed' : 'aborted'} everywhere, whenever ${victim} is killed`, async () => {
    for (const markersBefore of steps) {
      const cluster = await TransactionMachines.start()
      const producer = await cluster.initProducer()
      await cluster.produce(producer)
      const coordinator = present(cluster.coordinator, 'there is a coordinator')
      const phase = (): string | undefined =>
        cluster.brokerOf(coordinator).transactions.find(transactionalId)?.transaction?.phase
      cluster.sendEnd(producer, isCommitted)
      await cluster.until(
        () => phase() !== 'open' && cluster.markers() >= markersBefore,
        'the end is decided',
      )
      const unmarked = [...cluster.leaders()].find((name) => name !== coordinator)
      const killed = victim === 'the coordinator' ? coordinator : present(unmarked, 'another node leads')
      cluster.kill(killed)
      const outcome = isCommitted ? 'committed' : 'aborted'
      assert.deepEqual(
        await cluster.outcomes(),
        [outcome, outcome, outcome],
        `after ${markersBefore} markers`,
      )
      // The producer continues, and its next transaction is not disturbed by the last one.
      const next = await cluster.initProducer()
      await cluster.produce(next)
      cluster.sendEnd(next, true)
      assert.deepEqual(new Set(await cluster.outcomes()), new Set([`${outcome} committed`]))
      await cluster.stop()
    }
  })

test('an open transaction survives its coordinator, and is aborted when its time is over', async () => {
  const cluster = await TransactionMachines.start()
  const producer = await cluster.initProducer(30_000)
  await cluster.produce(producer)
  cluster.kill(present(cluster.coordinator, 'there is a coordinator'))
  await cluster.until(() => cluster.coordinator !== undefined, 'another coordinator')
  await cluster.scheduler.run(20_000)
  assert.equal(cluster.markers(), 0)
  assert.deepEqual(await cluster.outcomes(), ['aborted', 'aborted', 'aborted'])
  await cluster.stop()
})

for (const seed of isThorough ? [1, 2] : [1])
  test(`seed ${seed}: a transaction is in all partitions or in none, whenever nodes are killed`, async () => {
    const cluster = await TransactionMachines.start()
    const client = new PatientClient(cluster, new SeededRandom(seed))
    const outcomes = new Map<string, boolean>()
    for (let i = 0; i < 15; i++) {
      const isCommitted = await client.transact(`${i}`)
      outcomes.set(`${i}`, isCommitted)
    }
    await client.restartAll()
    await cluster.until(() => cluster.markers() === partitions.length, 'all transactions have ended')
    for (const partition of partitions) {
      const expected = [...outcomes].filter(([, isCommitted]) => isCommitted).map(([value]) => value)
      assert.deepEqual(await committedValues(cluster, partition), expected)
    }
    assert.ok(client.kills > 0, 'nodes were killed')
    await cluster.stop()
  })

/** The values that a read-committed consumer gets. */
async function committedValues(cluster: TransactionMachines, partition: number): Promise<string[]> {
  const { topic } = cluster
  const broker = cluster.brokerOf(await cluster.leader(partition))
  const { endOffset } = broker.partition(topic, partition)
  const batches = await cluster.run(() => broker.read(topic, partition, 0, 1_000_000))
  const aborted = broker.abortedTransactions(topic, partition, 0, endOffset)
  return batches.flatMap((batch) => {
    const { isControl, producerId, baseOffset } = readBatchHeader(batch)
    const isAborted = aborted.some(
      (each) =>
        each.producerId === producerId && each.firstOffset <= baseOffset && baseOffset < each.lastOffset,
    )
    return isControl || isAborted
      ? []
      : readRecords(batch).map(({ value }) => new TextDecoder().decode(value))
  })
}

/** Retries every request until it has a response. Nodes are killed while it waits. */
class PatientClient {
  kills = 0
  readonly #cluster: TransactionMachines
  readonly #random: SeededRandom
  #killed: string | undefined
  #producer: ProducerEpoch | undefined

  constructor(cluster: TransactionMachines, random: SeededRandom) {
    this.#cluster = cluster
    this.#random = random
  }

  /** Sends one record to each partition. Returns whether they were committed. */
  async transact(value: string): Promise<boolean> {
    await this.restartAll()
    this.#producer ??= await this.#cluster.initProducer()
    const producer = this.#producer
    for (const partition of partitions) await this.#produce(producer, partition, value)
    const isCommitted = this.#random.chance(0.7)
    const command = {
      kind: 'endTransaction',
      transactionalId,
      producer,
      isCommitted,
      hasNewEpoch: true,
    } as const
    const result = await this.#retry(async () => {
      const { coordinator } = this.#cluster
      if (coordinator === undefined) return undefined
      const response = await this.#cluster.brokerOf(coordinator).transactions.change(command, timeoutMs)
      return response.errorCode === errorCodes.notCoordinator ? undefined : response
    })
    assert.equal(result.errorCode, 0)
    this.#producer = result.producer
    return isCommitted
  }

  async #produce(producer: ProducerEpoch, partition: number, value: string): Promise<void> {
    const { topic } = this.#cluster
    const group = present(topic.partitions[partition], 'the partition has a group')
    const joining = [{ partition: partitionName(topic, partition), group }]
    const batch = writeBatch([{ value: utf8Encode(value) }], {
      timestamp: 1,
      producerId: producer.id,
      producerEpoch: producer.epoch,
      baseSequence: 0,
      isTransactional: true,
    })
    const errorCode = await this.#retry(async () => {
      const leader = this.#cluster.leaderOf(topic, partition)
      if (leader === undefined) return undefined
      const broker = this.#cluster.brokerOf(leader)
      const request = { transactionalId, producer, partitions: joining, canBegin: true }
      const joined = await broker.transactions.join(request, timeoutMs)
      if (joined.errorCode !== 0) return joined.errorCode
      const appends = [{ topic, partition, batch, transaction: joined.transaction }]
      return (await broker.append(appends, timeoutMs))[0]?.errorCode
    })
    assert.equal(errorCode, 0)
  }

  async restartAll(): Promise<void> {
    if (this.#killed !== undefined) await this.#cluster.start([this.#killed])
    this.#killed = undefined
  }

  async #retry<T>(request: () => Promise<T | undefined>): Promise<T> {
    const { scheduler, names } = this.#cluster
    for (let attempt = 0; attempt < 100; attempt++) {
      let response: T | undefined
      let isOver = false
      request().then(
        (value) => {
          response = value
          isOver = true
        },
        () => {
          isOver = true
        },
      )
      if (this.#killed === undefined && this.#random.chance(0.15)) {
        await scheduler.run(this.#random.between(0, 8))
        this.#killed = this.#random.pick(names)
        this.#cluster.kill(this.#killed)
        this.kills++
      }
      // A killed node gives no response.
      await scheduler.runUntil(() => isOver, scheduler.now + timeoutMs)
      if (response !== undefined) return response
      await scheduler.run(100)
    }
    return assert.fail('there is an answer in time')
  }
}
