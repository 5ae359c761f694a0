// Transactions on simulated machines.
import assert from 'node:assert/strict'
import { present, utf8Encode } from '../../src/base/util/index.ts'
import { partitionName, type Topic } from '../../src/kafka/broker/index.ts'
import { errorCodes, readBatchHeader, readMarker, writeBatch } from '../../src/kafka/codec/index.ts'
import type { ProducerEpoch } from '../../src/kafka/state/index.ts'
import { TopicMachines, timeoutMs } from './topic-machines.ts'

export const transactionalId = 'transfer'
export const partitions: readonly number[] = [0, 1, 2]

/** Three machines that each lead a partition, and a transactional producer. */
export class TransactionMachines extends TopicMachines {
  topic: Topic = { name: 'orders', id: '', partitions: [], configuration: {} }

  static async start(): Promise<TransactionMachines> {
    const cluster = new TransactionMachines(['n1', 'n2', 'n3'])
    await cluster.start()
    const created = { name: 'orders', partitions: partitions.length, configuration: {} }
    cluster.topic = await cluster.run(() => cluster.brokerOf('n1').createTopic(created, timeoutMs))
    await cluster.until(() => cluster.leaders().size === 3, 'each node leads a partition')
    return cluster
  }

  leaders(): Set<string> {
    const leaders = partitions.map((partition) => this.leaderOf(this.topic, partition))
    return new Set(leaders.filter((name) => name !== undefined))
  }

  get coordinator(): string | undefined {
    return this.names.find((name) => {
      try {
        this.brokerOf(name).transactions.find(transactionalId)
        return true
      } catch {
        return false
      }
    })
  }

  async leader(partition: number): Promise<string> {
    await this.until(() => this.leaderOf(this.topic, partition) !== undefined, 'the partition has a leader')
    return present(this.leaderOf(this.topic, partition), 'the partition has a leader')
  }

  async initProducer(transactionTimeoutMs = 600_000): Promise<ProducerEpoch> {
    const command = {
      kind: 'initProducer',
      transactionalId,
      timeoutMs: transactionTimeoutMs,
      known: undefined,
    } as const
    for (;;) {
      await this.until(() => this.coordinator !== undefined, 'there is a coordinator')
      const { transactions } = this.brokerOf(present(this.coordinator, 'there is a coordinator'))
      const { errorCode, producer } = await this.run(() => transactions.change(command, 20_000))
      // The coordinator has changed, or the last transaction of the producer is being aborted. Clients ask again.
      if (errorCode === errorCodes.notCoordinator || errorCode === errorCodes.concurrentTransactions) continue
      assert.equal(errorCode, 0)
      return present(producer, 'there is a producer')
    }
  }

  /** Appends one record to each partition, in one transaction. */
  async produce(producer: ProducerEpoch): Promise<void> {
    for (const partition of partitions) {
      const broker = this.brokerOf(await this.leader(partition))
      const { topic } = this
      const joining = [
        {
          partition: partitionName(topic, partition),
          group: present(topic.partitions[partition], 'a group'),
        },
      ]
      const request = { transactionalId, producer, partitions: joining, canBegin: true }
      const { errorCode, transaction } = await this.run(() => broker.transactions.join(request, timeoutMs))
      assert.equal(errorCode, 0)
      const batch = writeBatch([{ value: utf8Encode('x') }], {
        timestamp: 1,
        producerId: producer.id,
        producerEpoch: producer.epoch,
        baseSequence: 0,
        isTransactional: true,
      })
      const [result] = await this.run(() =>
        broker.append([{ topic, partition, batch, transaction }], timeoutMs),
      )
      assert.equal(result?.errorCode, 0)
    }
  }

  /** Sends the end of the transaction and does not wait for the answer. */
  sendEnd(producer: ProducerEpoch, isCommitted: boolean): void {
    const { transactions } = this.brokerOf(present(this.coordinator, 'there is a coordinator'))
    const command = {
      kind: 'endTransaction',
      transactionalId,
      producer,
      isCommitted,
      hasNewEpoch: true,
    } as const
    transactions.change(command, timeoutMs).catch(() => undefined)
  }

  /** How many partitions have a marker, as the nodes that run now see it. */
  markers(): number {
    return partitions.filter((partition) => {
      const leader = this.leaderOf(this.topic, partition)
      if (leader === undefined) return false
      const { endOffset, stableOffset } = this.brokerOf(leader).partition(this.topic, partition)
      return endOffset > 0 && stableOffset === endOffset
    }).length
  }

  /** Waits until every partition has the end of the transaction. Returns the markers in each. */
  async outcomes(): Promise<string[]> {
    await this.until(() => this.markers() === partitions.length, 'all partitions have a marker')
    const outcomes: string[] = []
    for (const partition of partitions) {
      const broker = this.brokerOf(await this.leader(partition))
      const batches = await this.run(() => broker.read(this.topic, partition, 0, 1_000_000))
      const markers = batches.filter((batch) => readBatchHeader(batch).isControl)
      const { endOffset } = broker.partition(this.topic, partition)
      const aborted = broker.abortedTransactions(this.topic, partition, 0, endOffset)
      const outcome = markers.map((marker) =>
        readMarker(marker)?.isCommitted === true ? 'committed' : 'aborted',
      )
      assert.equal(aborted.length, outcome.filter((each) => each === 'aborted').length)
      outcomes.push(outcome.join(' '))
    }
    return outcomes
  }
}
