import assert from 'node:assert/strict'
import test from 'node:test'
import { SpreadCluster } from '../../../test/support/kafka/spread-cluster.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { listGroups } from '../../kafka/client/index.ts'
import { kafkaAndRedisRequestCount } from './history-reading.ts'

test('the count that paces etcd calls rises with Kafka and Redis requests, and not at rest', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await SpreadCluster.start()
  const riseDuring = async (work: () => Promise<unknown>): Promise<number> => {
    const before = kafkaAndRedisRequestCount(cluster.wired('d1'))
    await work()
    return kafkaAndRedisRequestCount(cluster.wired('d1')) - before
  }
  assert.equal(await riseDuring(() => cluster.scheduler.run(10_000)), 0)
  assert.equal(await riseDuring(() => cluster.run(cluster.named('d1'), 'SET a 1', 'GET a')), 2)
  assert.ok((await riseDuring(() => cluster.complete(listGroups(cluster.newClient())))) > 0)
})
