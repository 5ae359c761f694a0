import assert from 'node:assert/strict'
import test from 'node:test'
import { PlacedCluster } from '../../../test/support/placed-cluster.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { createTopic, findOffsets, offsetAt } from '../../kafka/client/index.ts'
import { topicsForConsole } from './console-topics.ts'

test('the console of a voter without an address for Kafka clients reads topics at the data nodes', async (t) => {
  if (isLeftOut(t)) return
  const cluster = new PlacedCluster(1, ['--roles=etcd', '--listen-kafka-urls='])
  await cluster.startAll()
  const voter = cluster.wired('n1')
  const source = topicsForConsole(
    voter,
    undefined,
    { plain: voter.platform.kafkaNetwork, secure: undefined },
    { call: () => assert.fail() },
  )
  assert.throws(
    () => source.connect({ token: undefined, host: 'browser' }),
    /No running node has an address for Kafka clients/,
  )
  await cluster.addDataNodes(['d1'])
  await cluster.until(() => voter.broker.brokers().length === 1, 'the data node is a broker')
  await cluster.scheduler.run(10_000)
  const client = source.connect({ token: undefined, host: 'browser' })
  const topic = { name: 'orders', partitions: 1, replicas: undefined, configuration: new Map() }
  await cluster.scheduler.complete(createTopic(client, topic))
  const ends = findOffsets(client, [{ topic: 'orders', partition: 0 }], offsetAt.end)
  assert.deepEqual(await cluster.scheduler.complete(ends), [0])
  client.close()
})
