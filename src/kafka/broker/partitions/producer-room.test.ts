import assert from 'node:assert/strict'
import test from 'node:test'
import { recordBatch } from '../../../../test/support/events/batches.ts'
import { WiredBrokers } from '../../../../test/support/kafka/wired-brokers.ts'
import { present } from '../../../base/util/index.ts'
import { ProducerRoom } from './producer-room.ts'

test('a crowded partition on a data node raises the cluster version, and then stores no retry twice', async () => {
  const cluster = await WiredBrokers.start(1, 1, (at) => (at === 0 ? ['--roles=etcd'] : []))
  const core = present(cluster.node(0).wired, 'it runs')
  const { broker } = present(cluster.node(1).wired, 'it runs')
  const created = core.broker.createTopic({ name: 'orders', partitions: 1, configuration: {} }, 30_000)
  const topic = await cluster.scheduler.complete(created)
  await cluster.produce('orders', 0, 'first')
  /** Appends the first batch of each producer, and returns the offset of the last. */
  const append = async (firstId: number, count: number): Promise<number | undefined> => {
    const appends = Array.from({ length: count }, (_, i) => ({
      topic,
      partition: 0,
      batch: recordBatch({ records: 1, producerId: firstId + i, producerEpoch: 0, sequence: 0 }),
    }))
    const results = await cluster.scheduler.complete(broker.append(appends, 5_000))
    await cluster.pass(1_500)
    return results.at(-1)?.baseOffset
  }

  await append(0, 4_999)
  await append(4_999, 1)
  assert.ok(core.node.group.status().clusterVersion < 6, 'a rollback is still possible')
  await append(5_000, 1)
  assert.equal(core.node.group.status().clusterVersion, 6)
  assert.equal(await append(5_001, 5_100), 10_101)
  assert.equal(await append(0, 1), 1)
})

test('while a node runs an older release, appends keep their old form, and the version is rarely asked for', () => {
  let nowMs = 0
  let asked = 0
  const room = new ProducerRoom({
    time: { monotonicMs: () => nowMs },
    logger: { log: () => undefined },
    clusterVersion: { has: () => false, reach: async () => ++asked < 0 },
  })
  const log = { producerLoad: () => ({ total: 10_000, isCrowded: true }) }
  for (; nowMs < 25_000; nowMs += 100) assert.equal(room.limitIn(log), undefined)
  assert.equal(asked, 3)
})
