import assert from 'node:assert/strict'
import test from 'node:test'
import { errorOf, valuesOf, WiredBrokers } from '../../../../test/support/kafka/wired-brokers.ts'
import { isLeftOut } from '../../../../test/support/slow.ts'

/** `targets` are by partition; undefined cancels. Returns the names of the errors. */
async function reassign(
  cluster: WiredBrokers,
  targets: Readonly<Record<number, readonly number[] | undefined>>,
  { broker = 1, allowReplicationFactorChange = true } = {},
): Promise<(string | undefined)[]> {
  const partitions = Object.entries(targets).map(([key, replicas]) => ({
    partitionIndex: Number(key),
    replicas,
  }))
  const request = {
    timeoutMs: 10_000,
    allowReplicationFactorChange,
    topics: [{ name: 'orders', partitions }],
  }
  const { responses } = await cluster.ask(broker, 'AlterPartitionReassignments', request)
  return responses.flatMap((topic) => topic.partitions.map(errorOf))
}

async function ongoing(cluster: WiredBrokers, broker = 1) {
  const response = await cluster.ask(broker, 'ListPartitionReassignments', '{topics: null}')
  return response.errorCode === 0 ? response.topics.flatMap(({ partitions }) => partitions) : undefined
}

async function untilDone(cluster: WiredBrokers, broker = 1): Promise<void> {
  await cluster.eventually(
    async () => (await ongoing(cluster, broker))?.length === 0,
    'the reassignment ends',
  )
  await cluster.pass(5_000)
}

async function replicasOf(cluster: WiredBrokers, broker = 1): Promise<string[]> {
  return (await cluster.partitions('orders', broker)).map(({ replicaNodes }) => replicaNodes.join())
}

async function readAll(cluster: WiredBrokers, broker: number): Promise<string[]> {
  const values: string[] = []
  for (;;) {
    const next = valuesOf(await cluster.fetch(broker, 'orders', { offset: values.length }))
    if (next.length === 0) return values
    values.push(...next)
  }
}

function pinnedCount(cluster: WiredBrokers, broker = 1): number | undefined {
  return cluster
    .nodeOf(broker)
    .wired?.cluster.placements.all()
    .filter(({ isPinned }) => isPinned).length
}

/** Five brokers whose planner moves nothing, and a topic with two partitions in each group. */
async function start() {
  const cluster = await WiredBrokers.start(3, 2)
  await cluster.scheduler.complete(
    cluster.node(0).wired?.controller.configure({ isPaused: true }) ?? assert.fail(),
  )
  await cluster.create('orders', 'numPartitions: 40')
  await cluster.produce('orders', 0, 'k=a')
  await cluster.pass(3_000)
  const { replicaNodes: before } = await cluster.partition('orders')
  const others = cluster.ids.filter((id) => !before.includes(id))
  const groups = cluster.node(0).wired?.broker.topic('orders')?.partitions ?? []
  const target = [...others, before[2] ?? 0]
  return { cluster, before, others, target, neighbour: groups.indexOf(groups[0] ?? 0, 1) }
}

test('another replication factor up to three needs no move, and wrong requests are refused', async () => {
  const cluster = await WiredBrokers.start(3)
  await cluster.create('orders', 'numPartitions: 1, replicationFactor: 1')
  const { leaderId } = await cluster.partition('orders')
  const two = [leaderId, ((leaderId + 1) % 3) + 1]
  for (const wrong of [[], [1, 1], [1, 9]])
    assert.deepEqual(await reassign(cluster, { 0: wrong }), ['invalidReplicaAssignment'])
  assert.deepEqual(await reassign(cluster, { 0: undefined, 1: two }), [
    'noReassignmentInProgress',
    'unknownTopicOrPartition',
  ])
  assert.deepEqual(await reassign(cluster, { 0: two }, { allowReplicationFactorChange: false }), [
    'invalidReplicationFactor',
  ])
  assert.deepEqual(await reassign(cluster, { 0: two }), ['none'])
  assert.deepEqual([await ongoing(cluster, 2), await replicasOf(cluster, 2)], [[], [two.join()]])
  await cluster.ask(1, 'CreatePartitions', '{topics: [{name: orders, count: 2}]}')
  assert.equal((await cluster.partition('orders', 1)).replicaNodes.length, 2)
  assert.equal(cluster.node(0).wired?.cluster.placements.isActive, false)
})

test('only the named partition moves; its epoch never falls, and its old owners refuse', async (t) => {
  if (isLeftOut(t)) return
  const { cluster, before, others, target } = await start()
  const expected = (await replicasOf(cluster)).with(0, target.join())
  const [oldLeader = 0] = before
  assert.deepEqual(await reassign(cluster, { 0: target }, { broker: others[0] }), ['none'])
  const removingReplicas = before.slice(0, 2)
  const replicas = [...target, ...removingReplicas]
  assert.deepEqual(await ongoing(cluster), [
    { partitionIndex: 0, replicas, addingReplicas: others, removingReplicas },
  ])

  const values = ['a']
  const epochs = new Map<number, number>()
  for (let round = 0; round < 60; round++) {
    values.push(`v${round}`)
    await cluster.produce('orders', 0, `k=v${round}`)
    for (const id of cluster.ids) {
      const { leaderEpoch } = await cluster.partition('orders', 0, id)
      assert.ok(
        leaderEpoch >= (epochs.get(id) ?? 0),
        `broker ${id} shows the epoch ${leaderEpoch} after ${epochs.get(id)}`,
      )
      epochs.set(id, leaderEpoch)
      const fetched = await cluster.fetch(id, 'orders')
      if (errorOf(fetched) !== 'notLeaderOrFollower') assert.equal(fetched.highWatermark, values.length)
    }
    await cluster.pass(100)
  }
  await untilDone(cluster)
  assert.deepEqual(await replicasOf(cluster, oldLeader), expected)
  assert.deepEqual(await cluster.holders('orders', 0), target.toSorted())
  const refused = await cluster.fetch(oldLeader, 'orders')
  assert.deepEqual([errorOf(refused), refused.currentLeader?.leaderId], ['notLeaderOrFollower', target[0]])
  assert.equal(await cluster.produceAt(oldLeader, 'orders', 0, '[k=late]'), 'notLeaderOrFollower')
  assert.deepEqual(await readAll(cluster, target[0] ?? 0), values)

  // The partition is alone in its group now, which moves without another split.
  await reassign(cluster, { 0: before })
  await untilDone(cluster)
  assert.deepEqual([(await replicasOf(cluster))[0], pinnedCount(cluster)], [before.join(), 1])
  assert.deepEqual(await readAll(cluster, oldLeader), values)

  const { leaderEpoch } = await cluster.partition('orders')
  await cluster.ask(1, 'DeleteTopics', '{topics: [{name: orders}]}')
  await cluster.create('orders', 'numPartitions: 1')
  assert.ok(
    (await cluster.partition('orders')).leaderEpoch >= leaderEpoch,
    'also in a topic of the same name',
  )
})

test('neighbours with the same target share a group, also if the leader of group 0 dies meanwhile', async (t) => {
  if (isLeftOut(t)) return
  const { cluster, target, neighbour } = await start()
  const [first = 0, second = 0, third = 0] = target
  await reassign(cluster, { 0: target, [neighbour]: [first, third, second] })
  const core =
    cluster.nodes.slice(0, 3).find(({ wired }) => wired?.node.group.isSettledLeader) ?? assert.fail()
  await cluster.until(
    () => core.wired?.cluster.placements.pendingSplits().length === 1,
    'the split has begun',
  )
  cluster.crash(core)
  await cluster.pass(4_000)
  await cluster.startAll()
  await untilDone(cluster)
  const replicas = await replicasOf(cluster)
  assert.deepEqual([replicas[0], replicas[neighbour]], [target.join(), [first, third, second].join()])
  assert.equal(pinnedCount(cluster), 1)
  assert.deepEqual(valuesOf(await cluster.fetch(first, 'orders')), ['a'])
})

test('a throttle slows a reassignment, and a cancel takes it back', async (t) => {
  if (isLeftOut(t)) return
  const { cluster, before, target } = await start()
  for (let i = 0; i < 10; i++) await cluster.produce('orders', 0, `k=${'x'.repeat(20_000)}`)
  const throttle = async (operation: number) => {
    const rates = ['leader', 'follower'].map(
      (side) => `{name: ${side}.replication.throttled.rate, value: 1000, configOperation: ${operation}}`,
    )
    const resources = cluster.ids.map(
      (id) => `{resourceType: 4, resourceName: ${id}, configs: [${rates.join(', ')}]}`,
    )
    const { responses } = await cluster.ask(
      1,
      'IncrementalAlterConfigs',
      `{resources: [${resources.join(', ')}]}`,
    )
    assert.deepEqual(new Set(responses.map(errorOf)), new Set(['none']))
  }
  await throttle(0)
  await reassign(cluster, { 0: target })
  await cluster.pass(20_000)
  assert.equal((await ongoing(cluster))?.length, 1)
  assert.deepEqual((await cluster.partition('orders')).isrNodes.toSorted(), before.toSorted())
  assert.deepEqual(await reassign(cluster, { 0: undefined }), ['none'])
  assert.deepEqual([await ongoing(cluster), (await replicasOf(cluster))[0]], [[], before.join()])
  await cluster.pass(10_000)
  assert.deepEqual(await cluster.holders('orders', 0), before.toSorted())

  await reassign(cluster, { 0: target })
  await cluster.pass(5_000)
  await throttle(1)
  await cluster.eventually(
    async () => (await ongoing(cluster))?.length === 0,
    'without the throttle it ends',
    10_000,
  )
})

test('a reassignment that needs too many groups is refused', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await WiredBrokers.start(3, 2)
  await cluster.create('orders', 'numPartitions: 600')
  const targetOf = (i: number): number[] => [(((i / 20) % 4) | 0) + 2, 1]
  const targets = Object.fromEntries(Array.from({ length: 600 }, (_, i) => [i, targetOf(i)]))
  assert.deepEqual(new Set(await reassign(cluster, targets)), new Set(['policyViolation']))
  assert.deepEqual(await ongoing(cluster), [])
})

test('ElectLeaders returns a partition to its preferred leader at once, and never elects uncleanly', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await WiredBrokers.start(3)
  await cluster.create('orders', 'numPartitions: 1')
  const { leaderId: preferred } = await cluster.partition('orders')
  const asked = (preferred % 3) + 1
  const elect = async (type: number, topics = '[{topic: orders, partitions: [0]}]') => {
    const response = await cluster.ask(
      asked,
      'ElectLeaders',
      `{electionType: ${type}, topicPartitions: ${topics}}`,
    )
    return response.replicaElectionResults
      .flatMap(({ partitionResult }) => partitionResult.map(errorOf))
      .join()
  }
  assert.deepEqual(
    [await elect(0), await elect(1), await elect(0, 'null')],
    ['electionNotNeeded', 'electionNotNeeded', ''],
  )
  assert.equal(await elect(0, '[{topic: orders, partitions: [1]}]'), 'unknownTopicOrPartition')

  const { wired } = cluster.nodeOf(preferred)
  const group =
    wired?.cluster.replicas.get(wired.broker.topic('orders')?.partitions[0] ?? 0)?.group ?? assert.fail()
  await cluster.scheduler.complete(
    group.transferLeadership(cluster.nodeOf(asked).wired?.node.group.nodeId ?? 0n, { timeoutMs: 1_000 }),
  )
  await cluster.pass(200)
  assert.equal(await elect(0, 'null'), 'none')
  assert.equal(group.leader, group.nodeId)

  cluster.crash(cluster.nodeOf(preferred))
  await cluster.pass(8_000)
  assert.equal(await elect(0), 'preferredLeaderNotAvailable')
  cluster.crash(cluster.nodeOf((asked % 3) + 1))
  await cluster.pass(8_000)
  assert.equal(await elect(1), 'eligibleLeadersNotAvailable')
})
