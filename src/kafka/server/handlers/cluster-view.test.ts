import assert from 'node:assert/strict'
import test from 'node:test'
import { errorOf, valuesOf, WiredBrokers } from '../../../../test/support/kafka/wired-brokers.ts'
import { isLeftOut } from '../../../../test/support/slow.ts'

test('a topic shows its replication factor, has three copies, and survives the loss of its only shown replica', async () => {
  const cluster = await WiredBrokers.start(3)
  assert.equal(
    await cluster.create('four', 'numPartitions: 1, replicationFactor: 4'),
    'invalidReplicationFactor',
  )
  await cluster.create('one', 'numPartitions: 1, replicationFactor: 1')
  await cluster.create('two', 'numPartitions: 3, replicationFactor: 2')
  await cluster.ask(2, 'CreatePartitions', '{topics: [{name: two, count: 6}]}')
  const two = await cluster.partitions('two', 2)
  assert.deepEqual(two.map(({ replicaNodes }) => replicaNodes.join()).sort(), [
    '1,2',
    '1,2',
    '2,3',
    '2,3',
    '3,1',
    '3,1',
  ])
  assert.deepEqual(await cluster.holders('one', 0), [1, 2, 3])
  assert.equal(cluster.node(0).wired?.cluster.placements.isActive, false, 'a rollback is still possible')

  await cluster.produce('one', 0, 'k=a')
  const { leaderId: lost, replicaNodes } = await cluster.partition('one')
  assert.deepEqual(replicaNodes, [lost])
  cluster.crash(cluster.nodeOf(lost))
  await cluster.pass(8_000)
  const asked = (lost % 3) + 1
  const after = await cluster.partition('one', 0, asked)
  assert.deepEqual([after.replicaNodes, after.isrNodes], [[after.leaderId], [after.leaderId]])
  assert.deepEqual(valuesOf(await cluster.fetch(after.leaderId, 'one')), ['a'])
  const hit = (await cluster.partitions('two', asked)).filter((each) => each.replicaNodes.includes(lost))
  assert.equal(hit.length, 4)
  for (const { isrNodes, offlineReplicas, leaderId } of hit)
    assert.deepEqual([isrNodes, offlineReplicas], [[leaderId], [lost]])
})

test('a voter without a Kafka listener holds copies, but leaves the leadership to brokers', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await WiredBrokers.start(3, 0, (at) => (at === 2 ? ['--listen-kafka-urls='] : []))
  await cluster.create('orders', 'numPartitions: 12')
  const isLed = async () => (await cluster.partitions('orders')).every(({ leaderId }) => leaderId > 0)
  await cluster.eventually(isLed, 'brokers lead all partitions', 10_000)
  assert.deepEqual((await cluster.partition('orders')).replicaNodes.toSorted(), [1, 2])
  cluster.crash(cluster.nodeOf(2))
  for (let partition = 0; partition < 12; partition++) await cluster.produce('orders', partition, 'k=a')
})

test('a node that returns without its Kafka listener is no broker, and keeps its id for a later one', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await WiredBrokers.start(3)
  await cluster.create('orders', 'numPartitions: 3')
  const node = cluster.nodeOf(2)
  for (const [flags, ids] of [
    [[], '1,3'],
    [node.flags, '1,2,3'],
  ] as const) {
    cluster.crash(node)
    node.flags = flags
    await cluster.startAll()
    await cluster.pass(10_000)
    const { brokers } = await cluster.ask(1, 'Metadata', '{topics: []}')
    assert.equal(
      brokers
        .map(({ nodeId }) => nodeId)
        .sort()
        .join(),
      ids,
    )
    const leaders = new Set((await cluster.partitions('orders')).map(({ leaderId }) => leaderId))
    assert.equal([...leaders].sort().join(), ids)
  }
})

test('new partitions spread over six brokers, and each broker describes all of them alike', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await WiredBrokers.start(3, 3, (at) => [`--zone=zone${at % 3}`])
  assert.equal(
    await cluster.create('seven', 'numPartitions: 1, replicationFactor: 7', 5),
    'invalidReplicationFactor',
  )
  assert.equal(await cluster.create('orders', 'numPartitions: 24', 5), 'none')
  assert.equal(await cluster.create('wide', 'numPartitions: 2, replicationFactor: 5', 6), 'none')
  await cluster.pass(5_000)
  const { brokers } = await cluster.ask(4, 'DescribeCluster', '{endpointType: 1}')
  const racks = new Map(brokers.map(({ brokerId, rack }) => [brokerId, rack]))
  const partitions = await cluster.partitions('orders')
  for (const id of cluster.ids) {
    assert.deepEqual(await cluster.partitions('orders', id), partitions)
    assert.equal(partitions.filter(({ leaderId }) => leaderId === id).length, 4)
    assert.equal(partitions.filter(({ replicaNodes }) => replicaNodes.includes(id)).length, 12)
  }
  for (const { partitionIndex, leaderId, replicaNodes, isrNodes } of partitions) {
    assert.deepEqual([replicaNodes[0], isrNodes], [leaderId, replicaNodes])
    assert.equal(new Set(replicaNodes.map((id) => racks.get(id))).size, 3)
    assert.deepEqual(await cluster.holders('orders', partitionIndex), replicaNodes.toSorted())
  }
  assert.deepEqual(
    await cluster.holders('wide', 1),
    (await cluster.partition('wide', 1)).replicaNodes.toSorted(),
  )
  assert.equal((await cluster.holders('wide', 1)).length, 5)

  const { leaderId, leaderEpoch, replicaNodes } = await cluster.partition('orders')
  const stranger = cluster.ids.find((id) => !replicaNodes.includes(id)) ?? 0
  const refused = await cluster.fetch(stranger, 'orders')
  assert.deepEqual(
    [errorOf(refused), refused.currentLeader],
    ['notLeaderOrFollower', { leaderId, leaderEpoch }],
  )
  assert.equal(
    errorOf(await cluster.fetch(stranger, 'orders', { epoch: leaderEpoch + 1 })),
    'notLeaderOrFollower',
  )
  cluster.crash(cluster.nodeOf(leaderId))
  await cluster.pass(8_000)
  const after = await cluster.partition('orders', 0, stranger)
  assert.deepEqual([after.replicaNodes, after.offlineReplicas], [replicaNodes, [leaderId]])
  assert.ok(
    after.leaderEpoch > leaderEpoch && after.isrNodes.includes(after.leaderId) && after.isrNodes.length === 2,
  )
})

test('partitions with an assignment stay on these brokers, and equal assignments share a group', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await WiredBrokers.start(3, 2)
  const assigned = (...lists: string[]) =>
    `numPartitions: -1, assignments: [${lists.map((ids, i) => `{partitionIndex: ${i}, brokerIds: [${ids}]}`).join(', ')}]`
  assert.equal(await cluster.create('orders', assigned('5, 1, 4', '5, 4, 1', '2, 4, 5'), 3), 'none')
  assert.equal(await cluster.create('single', assigned('5', '3')), 'none')
  const grow = async (ids: string) => {
    const request = `{topics: [{name: orders, count: 4, assignments: [{brokerIds: [${ids}]}]}]}`
    return errorOf((await cluster.ask(4, 'CreatePartitions', request)).results[0])
  }
  assert.deepEqual(
    [await grow('1, 2'), await grow('1, 2, 9')],
    ['invalidReplicaAssignment', 'invalidReplicaAssignment'],
  )
  assert.equal(await grow('2, 5, 4'), 'none')
  await cluster.pass(30_000)
  const shown = async (topic: string) =>
    (await cluster.partitions(topic)).map(({ leaderId, replicaNodes }) => `${leaderId}: ${replicaNodes}`)
  assert.deepEqual(await shown('orders'), ['5: 5,1,4', '5: 5,4,1', '2: 2,4,5', '2: 2,5,4'])
  assert.deepEqual(await shown('single'), ['5: 5', '3: 3'])
  assert.deepEqual(await cluster.holders('orders', 2), [2, 4, 5])
  assert.equal((await cluster.holders('single', 1)).length, 3)
  assert.equal(
    cluster
      .node(0)
      .wired?.cluster.placements.all()
      .filter(({ isPinned }) => isPinned).length,
    3,
  )
})
