// Transactions over keys and records follow each other without a pause, so some commit while an increment begins.
import assert from 'node:assert/strict'
import test from 'node:test'
import { SeededRandom } from '../../../src/base/util/index.ts'
import { isLeftOut } from '../../support/slow.ts'
import { BackedUpCluster, periodMs } from './backed-up-cluster.ts'
import { Clients, keyCounter } from './counters.ts'

test('a restore has no record without the keys of its transaction', async (t) => {
  if (isLeftOut(t)) return
  const cluster = new BackedUpCluster(3, ['--redis-mode=consistent'], 1)
  await cluster.startAll()
  await cluster.scheduler.complete(
    cluster.wired('n1').broker.createTopic({ name: 'linked', partitions: 1, configuration: {} }, 30_000),
  )
  while (cluster.savedMs === 0) await cluster.pass(100)
  const counter = keyCounter(new Clients(cluster, new SeededRandom(1)))
  const countOn = async (): Promise<never> => {
    for (let number = 0; ; number++) await counter.step(number)
  }
  void countOn()
  await cluster.pass(periodMs)

  let lateCount = 0
  for (let round = 0; round < 30 && lateCount < 2; round++) {
    await cluster.pass(periodMs)
    const { restored } = await cluster.restore(undefined)
    const count = await restored.scheduler.complete(
      counter.countIn(new Clients(restored, new SeededRandom(1))),
    )
    const { broker } = restored.wired('n1')
    const topic = broker.topic('linked')
    if (topic !== undefined && broker.partition(topic, 0).endOffset > count) lateCount++
  }
  assert.equal(lateCount, 2, 'two restores have left out records')
})
