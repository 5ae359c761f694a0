import assert from 'node:assert/strict'
import test from 'node:test'
import { WiredBrokers } from '../../../../test/support/kafka/wired-brokers.ts'
import { isLeftOut } from '../../../../test/support/slow.ts'
import { partitionName } from '../contract/contract.ts'
import { groupChange } from '../metadata/topic-table.ts'

test('a group gives up cached batches and log entries when its node gets many more groups', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await WiredBrokers.start(3)
  await cluster.create('orders', 'numPartitions: 1')
  // The group logs its placement first, so that its last entries are all batches.
  await cluster.pass(1_000)
  const { broker, cluster: services } = cluster.node(0).wired ?? assert.fail()
  const topic = broker.topic('orders') ?? assert.fail()
  const [number = 0] = topic.partitions
  const [batchCount, value] = [20, 'x'.repeat(300_000)]
  for (let i = 0; i < batchCount; i++) await cluster.produce('orders', 0, `k=${value}`)
  await cluster.pass(3_000)
  const cached = () => {
    const { log } = [...broker.partitionGroups].find((group) => group.number === number) ?? assert.fail()
    const { group } = services.replicas.get(number) ?? assert.fail()
    const places = Array.from({ length: batchCount }, (_, i) => i)
    return {
      batches: places.filter((offset) => log.peekRecent(partitionName(topic, 0), offset) !== undefined)
        .length,
      entries: places.filter((back) => group.holdsEntry(log.appliedIndex - back)).length,
    }
  }
  assert.deepEqual(cached(), { batches: 13, entries: 20 })

  const { catalog } = services
  const voters = services.nodes.all().map(({ id }) => id)
  const added = Array.from({ length: 52 }, (_, i) => groupChange({ number: 13 + i, voters }, 0))
  await cluster.scheduler.complete(catalog.commit(added, { timeoutMs: 5_000 }))
  await cluster.until(() => [...broker.partitionGroups].length === 64, 'the groups run')
  await cluster.pass(1_000)
  // A 64th of 48 MiB, and half of 8 MiB.
  assert.deepEqual(cached(), { batches: 2, entries: 14 })
})
