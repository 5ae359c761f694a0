import assert from 'node:assert/strict'
import test from 'node:test'
import { errorOf, valuesOf, WiredBrokers } from '../../../../test/support/kafka/wired-brokers.ts'
import { isLeftOut } from '../../../../test/support/slow.ts'

/** Three brokers in three racks, and a topic with one record. */
async function start() {
  const cluster = await WiredBrokers.start(3, 0, (at) => [`--zone=zone${at}`])
  await cluster.create('orders', 'numPartitions: 1')
  await cluster.produce('orders', 0, 'k=a')
  await cluster.pass(1_000)
  const { leaderId: leader, replicaNodes } = await cluster.partition('orders')
  const [follower = 0, third = 0] = replicaNodes.slice(1)
  const { brokers } = await cluster.ask(1, 'Metadata', '{topics: []}')
  const rack = brokers.find(({ nodeId }) => nodeId === follower)?.rack
  const near = (broker: number, offset = 0, fields = 'maxWaitMs: 0') =>
    cluster.fetch(broker, 'orders', { offset, fields: `rackId: ${rack}, ${fields}` })
  return { cluster, leader, follower, third, near }
}

test('the leader sends a consumer to the replica in its rack, and only that one serves it', async () => {
  const { cluster, leader, follower, third, near } = await start()
  const before = cluster.scheduler.now
  const sent = await near(leader, 0, 'maxWaitMs: 5000')
  assert.deepEqual([errorOf(sent), sent.preferredReadReplica, valuesOf(sent)], ['none', follower, []])
  assert.ok(cluster.scheduler.now - before < 1_000, 'the response does not wait')
  const served = await near(follower)
  assert.deepEqual([valuesOf(served), served.highWatermark, served.preferredReadReplica], [['a'], 1, -1])
  assert.equal(errorOf(await near(third)), 'notLeaderOrFollower')
  assert.equal(errorOf(await cluster.fetch(follower, 'orders')), 'notLeaderOrFollower')
  assert.deepEqual(valuesOf(await cluster.fetch(leader, 'orders', { fields: 'rackId: elsewhere' })), ['a'])
  assert.equal(errorOf(await near(leader, 2)), 'offsetOutOfRange')
  assert.equal(errorOf(await near(follower, 2)), 'offsetOutOfRange')
})

test('a follower that is behind never calls an offset of the leader out of range', async (t) => {
  if (isLeftOut(t)) return
  const { cluster, leader, follower, near } = await start()
  const [from, to] = [cluster.nodeOf(leader).name, cluster.nodeOf(follower).name]
  cluster.network.clog(from, to, 100)
  await cluster.produceAt(leader, 'orders', 0, '[k=b, k=c]')
  assert.deepEqual(valuesOf(await near(follower, 2)), ['b', 'c'])
  cluster.network.clog(from, to, 900)
  await cluster.produceAt(leader, 'orders', 0, '[k=d, k=e]')
  assert.equal(errorOf(await near(follower, 4)), 'offsetNotAvailable')
})

test('a connected replica that lags leaves the in-sync replicas, and gets no consumers', async (t) => {
  if (isLeftOut(t)) return
  const { cluster, leader, follower, third, near } = await start()
  const { disk } = cluster.nodeOf(follower).machine
  disk.hang()
  await cluster.produce('orders', 0, 'k=b')
  const isInSync = async (asked: number) =>
    (await cluster.partition('orders', 0, asked)).isrNodes.includes(follower)
  await cluster.eventually(async () => !(await isInSync(third)), 'the follower is out of sync', 15_000)
  assert.deepEqual((await cluster.partition('orders', 0, leader)).offlineReplicas, [])
  assert.deepEqual(valuesOf(await near(leader)), ['a', 'b'])
  assert.equal(errorOf(await near(follower)), 'notLeaderOrFollower')
  const { wired } = cluster.nodeOf(leader)
  const group =
    wired?.cluster.replicas.get(wired.broker.topic('orders')?.partitions[0] ?? 0)?.group ?? assert.fail()
  const successor = cluster.nodeOf(third).wired?.node.group.nodeId ?? 0n
  await cluster.scheduler.complete(group.transferLeadership(successor, { timeoutMs: 1_000 }))
  await cluster.pass(1_500)
  assert.equal(await isInSync(leader), false, 'a new leader knows that too')
  disk.resume()
  await cluster.eventually(() => isInSync(third), 'the follower is in sync again', 5_000)
  assert.deepEqual(valuesOf(await near(follower)), ['a', 'b'])
})

test('a follower hides open transactions and names aborted ones, and wakes a waiting consumer', async (t) => {
  if (isLeftOut(t)) return
  const { cluster, leader, follower, near } = await start()
  const { coordinators } = await cluster.ask(1, 'FindCoordinator', '{keyType: 1, coordinatorKeys: [t]}')
  const coordinator = coordinators[0]?.nodeId ?? 0
  const init = '{transactionalId: t, transactionTimeoutMs: 60000, producerId: -1, producerEpoch: -1}'
  const { producerId } = await cluster.ask(coordinator, 'InitProducerId', init)
  const batch = `{records: [k=x], producerId: ${producerId}, baseSequence: 0, isTransactional: true}`
  const data = `[{name: orders, partitionData: [{records: ${batch}}]}]`
  await cluster.ask(leader, 'Produce', `{transactionalId: t, topicData: ${data}}`)
  const before = cluster.scheduler.now
  assert.deepEqual(valuesOf(await near(follower, 1, 'maxWaitMs: 5000')), ['x'])
  assert.ok(cluster.scheduler.now - before < 50, `the record took ${cluster.scheduler.now - before} ms`)
  const open = await near(follower, 0, 'isolationLevel: 1')
  assert.deepEqual([valuesOf(open), open.lastStableOffset, open.highWatermark], [['a'], 1, 2])
  await cluster.ask(
    coordinator,
    'EndTxn',
    `{transactionalId: t, producerId: ${producerId}, committed: false}`,
  )
  const ended = await near(follower, 1, 'isolationLevel: 1, maxWaitMs: 5000')
  assert.deepEqual([ended.lastStableOffset, ended.abortedTransactions], [3, [{ producerId, firstOffset: 1 }]])
})
