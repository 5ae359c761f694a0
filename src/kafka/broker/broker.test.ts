import assert from 'node:assert/strict'
import test from 'node:test'
import { isLeftOut } from '../../../test/support/slow.ts'
import { TopicMachines, timeoutMs } from '../../../test/support/topic-machines.ts'
import { present, utf8Encode } from '../../base/util/index.ts'
import { partitionName } from './contract/contract.ts'
import { PartitionGroup } from './partitions/partition-group.ts'

const orders = { name: 'orders', partitions: 3, configuration: {} }

test('records are there after a stop, after a kill, and after a second kill', async () => {
  const machines = new TopicMachines(['n1'])
  await machines.start()
  const topic = await machines.run(() => machines.brokerOf('n1').createTopic(orders, timeoutMs))
  assert.equal(machines.brokerOf('n1').leaderOf(topic, 0).broker?.port, 9092)
  const written: string[] = []
  for (const end of ['stop', 'kill', 'kill'] as const) {
    for (let i = 0; i < 20; i++) {
      const value = `${end} ${written.length}`
      assert.equal(await machines.append(topic, 1, value), written.length)
      written.push(value)
    }
    assert.deepEqual(await machines.valuesOf(topic, 1), written)
    if (end === 'stop') await machines.stop()
    else machines.kill('n1')
    await machines.start()
    assert.deepEqual(await machines.valuesOf(topic, 1), written)
  }
  await machines.stop()
})

test('a partition that the topic lacks is refused as unknown, and never taken for one of group 0', async () => {
  const machines = new TopicMachines(['n1'])
  await machines.start()
  const broker = machines.brokerOf('n1')
  const topic = await machines.run(() => broker.createTopic(orders, timeoutMs))
  for (const partition of [3, -1]) {
    const unknown = {
      code: 'topic-not-found',
      message: new RegExp(`unknown partition ${partition} of topic orders`),
    }
    assert.throws(() => broker.leaderOf(topic, partition), unknown)
    assert.throws(() => broker.replicasOf(topic, partition), unknown)
    assert.throws(() => broker.partition(topic, partition), unknown)
    assert.throws(() => broker.shares.partition(topic, partition), unknown)
    await assert.rejects(broker.replicaReads.catchUp(topic, partition, timeoutMs), unknown)
    await assert.rejects(broker.reassignments.elect(topic, partition, 1, timeoutMs), unknown)
  }
  await machines.stop()
})

test('the partitions of a deleted topic are deleted, and a new topic of the same name is empty', async () => {
  const machines = new TopicMachines(['n1'])
  await machines.start()
  const broker = machines.brokerOf('n1')
  const old = await machines.run(() => broker.createTopic(orders, timeoutMs))
  const again = machines.run(() => broker.createTopic(orders, timeoutMs))
  await assert.rejects(again, { code: 'topic-exists' })
  await machines.append(old, 0, 'a')
  await machines.run(() => broker.deleteTopic('orders', timeoutMs))
  const topic = await machines.run(() => broker.createTopic(orders, timeoutMs))
  assert.deepEqual(await machines.valuesOf(topic, 0), [])
  assert.deepEqual([old.isSuccessor, topic.isSuccessor], [undefined, true])
  assert.equal(broker.topic(topic.name)?.limitsFutureTimes, true)
  await machines.scheduler.run(500)
  assert.equal(broker.partition(old, 0).endOffset, 0, 'the old partition is deleted at once')
  await machines.stop()
})

test('partitions of a topic that is created again return to their Raft groups, so their leader epochs never fall', async () => {
  const machines = new TopicMachines(['n1'], {}, 4)
  await machines.start()
  const broker = machines.brokerOf('n1')
  const create = (name: string, partitions: number) =>
    machines.run(() => broker.createTopic({ ...orders, name, partitions }, timeoutMs))
  const remove = () => machines.run(() => broker.deleteTopic('orders', timeoutMs))
  const { partitions } = await create('orders', 3)
  await remove()
  await create('other', 2)
  assert.deepEqual((await create('orders', 1)).partitions, partitions.slice(0, 1))
  await remove()
  await create('orders', 2)
  const grown = await machines.run(() => broker.addPartitions('orders', 4, timeoutMs))
  assert.deepEqual([grown.partitions.slice(0, 3), grown.partitions.length], [partitions, 4])
  await machines.stop()
})

test('a batch of 10 MB is replicated and read from the files of another member', async (t) => {
  if (isLeftOut(t)) return
  const machines = new TopicMachines(['n1', 'n2', 'n3'])
  await machines.start()
  const topic = await machines.run(() => machines.brokerOf('n1').createTopic(orders, timeoutMs))
  await machines.append(topic, 0, 'x'.repeat(10_000_000))
  await machines.scheduler.run(3_000)
  machines.kill(present(machines.leaderOf(topic, 0), 'the partition has a leader'))
  assert.deepEqual(
    (await machines.valuesOf(topic, 0)).map(({ length }) => length),
    [10_000_000],
  )
  await machines.stop()
})

test('three nodes share the leaders, and nothing acknowledged is lost when one of them is killed', async () => {
  const machines = new TopicMachines(['n1', 'n2', 'n3'])
  await machines.start()
  await machines.run(() => machines.brokerOf('n1').registered(timeoutMs))
  const startMs = machines.scheduler.now
  const topic = await machines.run(() => machines.brokerOf('n1').createTopic(orders, timeoutMs))
  const leaders = new Set([0, 1, 2].map((i) => machines.leaderOf(topic, i)))
  assert.deepEqual(leaders, new Set(machines.names))
  const tookMs = machines.scheduler.now - startMs
  assert.ok(tookMs < 1_000, `no new leader waits for an election timeout: ${tookMs} ms`)
  const written: string[] = []
  for (let i = 0; i < 10; i++) {
    written.push(`record ${i}`)
    await machines.append(topic, 0, `record ${i}`)
  }
  machines.kill(present(machines.leaderOf(topic, 0), 'the partition has a leader'))
  assert.deepEqual(await machines.valuesOf(topic, 0), written)
  await machines.stop()
})

test('a reader that waits for records is woken when its node no longer leads the partition', async () => {
  const machines = new TopicMachines(['n1', 'n2', 'n3'])
  await machines.start()
  await machines.run(() => machines.brokerOf('n1').registered(timeoutMs))
  const topic = await machines.run(() => machines.brokerOf('n1').createTopic(orders, timeoutMs))
  const leader = present(machines.leaderOf(topic, 0), 'the partition has a leader')
  let isWoken = false
  machines.brokerOf(leader).onAppended([partitionName(topic, 0)], () => {
    isWoken = true
  })
  for (const name of machines.names) if (name !== leader) machines.kill(name)
  await machines.until(() => isWoken, 'the reader is woken')
  assert.throws(() => machines.brokerOf(leader).partition(topic, 0), { code: 'not-leader' })
  await machines.stop()
})

test('a member that is far behind gets a snapshot and the partition files that it lacks', async () => {
  const limits = { snapshotLogBytesMin: 30_000, windowBytesMax: 10_000 }
  const machines = new TopicMachines(['n1', 'n2', 'n3'], limits)
  await machines.start()
  const topic = await machines.run(() =>
    machines.brokerOf('n1').createTopic({ ...orders, partitions: 1 }, timeoutMs),
  )
  const written = ['before']
  await machines.append(topic, 0, 'before')
  const leader = present(machines.leaderOf(topic, 0), 'the partition has a leader')
  const [absent = '', other = ''] = machines.names.filter((name) => name !== leader)
  machines.kill(absent)
  const value = 'x'.repeat(5_000)
  for (let i = 0; i < 100; i++) {
    written.push(value)
    await machines.append(topic, 0, value)
    await machines.scheduler.run(100)
  }
  await machines.start([absent])
  const received = `${absent} partition-files-received`
  await machines.until(() => machines.events.includes(received), 'the member fetches files')
  await machines.append(topic, 0, 'after')
  written.push('after')
  await machines.until(
    () => machines.events.includes(`${absent} snapshot-installed`),
    'a snapshot is installed',
  )
  // The two that had everything are killed one after the other, so the third one leads at some time.
  for (const name of [leader, other]) {
    machines.kill(name)
    assert.deepEqual(await machines.valuesOf(topic, 0), written)
    await machines.start([name])
  }
  machines.kill(leader)
  await machines.until(() => machines.leaderOf(topic, 0) !== undefined, 'another member leads')
  assert.deepEqual(await machines.valuesOf(topic, 0), written)
  await machines.stop()
})

test('a new leader serves although its only other voter first needs a snapshot', async () => {
  const limits = { snapshotLogBytesMin: 30_000, windowBytesMax: 10_000 }
  const machines = new TopicMachines(['n1', 'n2', 'n3'], limits)
  await machines.start()
  const topic = await machines.run(() =>
    machines.brokerOf('n1').createTopic({ ...orders, partitions: 1 }, timeoutMs),
  )
  const written = ['before']
  await machines.append(topic, 0, 'before')
  const leader = present(machines.leaderOf(topic, 0), 'the partition has a leader')
  const [absent = '', other = ''] = machines.names.filter((name) => name !== leader)
  machines.kill(absent)
  for (let i = 0; i < 20; i++) {
    written.push('x'.repeat(5_000))
    await machines.append(topic, 0, 'x'.repeat(5_000))
    await machines.scheduler.run(100)
  }
  machines.kill(other)
  machines.kill(leader)
  await machines.start([leader, absent])
  assert.deepEqual(await machines.valuesOf(topic, 0), written)
  assert.ok(machines.events.includes(`${absent} snapshot-installed`), 'the other voter needed a snapshot')
  await machines.stop()
})

test('a search by time finds records in the files and in memory, also when all earlier ones are deleted', async () => {
  const machines = new TopicMachines(['n1'])
  await machines.start()
  const created = { ...orders, partitions: 1 }
  const topic = await machines.run(() => machines.brokerOf('n1').createTopic(created, timeoutMs))
  const find = async (timestamp: number): Promise<number | undefined> => {
    const found = await machines.run(() => machines.brokerOf('n1').findTimestamp(topic, 0, timestamp))
    return found?.offset
  }
  await machines.append(topic, 0, 'in the files', 1_000)
  await machines.scheduler.run(3_000)
  await machines.append(topic, 0, 'in memory', 2_000)
  assert.deepEqual([await find(0), await find(1_001), await find(2_001)], [0, 1, undefined])
  await machines.run(() => machines.brokerOf('n1').deleteRecords(topic, 0, -1, timeoutMs))
  await machines.stop()
  await machines.start()
  await machines.append(topic, 0, 'after the restart', 3_000)
  assert.deepEqual([await find(0), await find(3_001)], [2, undefined])
  await machines.stop()
})

test('old records expire, and a deleted topic takes the committed offsets of its partitions with it', async () => {
  const machines = new TopicMachines(['n1'])
  await machines.start()
  const broker = machines.brokerOf('n1')
  const configuration = { 'retention.ms': '60000', 'segment.ms': '30000' }
  const topic = await machines.run(() => broker.createTopic({ ...orders, configuration }, timeoutMs))
  for (let i = 0; i < 20; i++) {
    await machines.append(topic, 0, `${i}`)
    await machines.scheduler.run(10_000)
  }
  const { startOffset, endOffset } = broker.partition(topic, 0)
  assert.ok(startOffset >= 8 && startOffset <= 16, `20 records in 200 s, the first one now is ${startOffset}`)
  assert.equal(endOffset, 20)
  const offset = { partition: partitionName(topic, 2), offset: 5, leaderEpoch: -1, metadata: '' }
  await machines.run(() => broker.groups.commit('readers', [offset], timeoutMs))
  await machines.run(() => broker.deleteTopic('orders', timeoutMs))
  await machines.until(() => broker.groups.names(1).length === 0, 'the offsets are deleted')
  await machines.stop()
})

test('a leader that has begun to stop deletes no records under an outdated retention', async (t) => {
  const machines = new TopicMachines(['n1'])
  await machines.start()
  const broker = machines.brokerOf('n1')
  const configuration = { 'retention.ms': '1000', 'segment.ms': '1000' }
  const topic = await machines.run(() => broker.createTopic({ ...orders, configuration }, timeoutMs))
  const barrier = Promise.withResolvers<void>()
  const catchUp = t.mock.method(PartitionGroup.prototype, 'catchUp')
  await machines.append(topic, 0, 'a')
  await machines.scheduler.run(2_000)
  await machines.append(topic, 0, 'b')
  const callCount = catchUp.mock.callCount()
  catchUp.mock.mockImplementationOnce(() => barrier.promise)
  await machines.until(() => catchUp.mock.callCount() > callCount, 'the record is due')
  const stopped = broker.stop()
  await machines.run(() => broker.configureTopic('orders', () => ({ 'retention.ms': '-1' }), timeoutMs))
  barrier.resolve()
  await machines.run(() => stopped)
  assert.deepEqual(await machines.valuesOf(topic, 0), ['a', 'b'])
  await machines.stop()
})

test('a node that no longer starts replicas does not claim that no group needs a member', async () => {
  const machines = new TopicMachines(['n1'])
  await machines.start()
  const { cataloged } = machines.nodeOf('n1')
  assert.equal(cataloged?.mayCountVote(1n), false)
  await machines.run(() => machines.placementOf('n1').stop())
  assert.equal(cataloged?.mayCountVote(1n), true)
  await machines.stop()
})

test('a catalog entry that cannot be read stops no node and deletes no records', async () => {
  const machines = new TopicMachines(['n1'])
  await machines.start()
  const topic = await machines.run(() => machines.brokerOf('n1').createTopic(orders, timeoutMs))
  await machines.append(topic, 0, 'a')
  await machines.changeCatalog('n1', [
    { name: 'topic/orders', value: utf8Encode('{"version":2}'), expected: undefined },
    { name: 'topic/other', value: utf8Encode('no JSON'), expected: 0 },
  ])
  assert.equal(machines.brokerOf('n1').topic('orders'), undefined)
  await machines.scheduler.run(60_000)
  assert.deepEqual(await machines.valuesOf(topic, 0), ['a'])
  await machines.stop()
})

test('all nodes know the configuration of a group, and listeners learn of changes', async () => {
  const machines = new TopicMachines(['n1', 'n2'])
  await machines.start()
  const [first, second] = [machines.brokerOf('n1'), machines.brokerOf('n2')]
  let calls = 0
  const end = second.onConfigured(() => calls++)
  const configure = (name: string, value: string): Promise<unknown> =>
    machines.run(() => first.configureGroup('g', (before) => ({ ...before, [name]: value }), timeoutMs))
  await configure('a', '1')
  await configure('b', '2')
  await machines.until(() => 'b' in second.groupConfiguration('g'), 'the other node has applied the changes')
  assert.deepEqual([...second.configuredGroups()], [['g', { a: '1', b: '2' }]])
  assert.equal(calls, 2)
  await machines.run(() => first.createTopic(orders, timeoutMs))
  await machines.run(() => first.configureGroup('g', () => ({}), timeoutMs))
  await machines.until(() => second.configuredGroups().size === 0, 'the configuration is removed')
  assert.equal(calls, 3)
  end()
  const isSecret = { name: 'group-configuration/g', value: utf8Encode('hunter2'), expected: 0 }
  await machines.changeCatalog('n1', [isSecret])
  assert.deepEqual(first.groupConfiguration('g'), {})
  await assert.rejects(configure('a', '1'), { code: 'format-unsupported' })
  await machines.stop()
})

test('a catalog entry that cannot be read is not overwritten', async () => {
  const machines = new TopicMachines(['n1'])
  await machines.start()
  const broker = machines.brokerOf('n1')
  await machines.run(() => broker.createTopic({ ...orders, name: 'first' }, timeoutMs))
  const names = ['topic/orders', 'event-group/1', 'brokers']
  const value = utf8Encode('of a later version')
  await machines.changeCatalog(
    'n1',
    names.map((name) => ({ name, value, expected: undefined })),
  )
  const created = machines.run(() => broker.createTopic(orders, timeoutMs))
  await assert.rejects(created, { code: 'format-unsupported', message: /topic\/orders/ })
  const others = await machines.run(() => broker.createTopic({ ...orders, name: 'others' }, timeoutMs))
  assert.ok(!others.partitions.includes(1), 'the group of the entry is not used')
  broker.register({ host: 'n1', port: 9093 })
  await machines.until(
    () => machines.events.includes('n1 broker-not-registered'),
    'the registration is refused',
  )
  await machines.stop()
})

test('on request, a node releases the log of records that no further writes follow', async () => {
  const machines = new TopicMachines(['n1'], {}, 2)
  await machines.start()
  const topic = await machines.run(() => machines.brokerOf('n1').createTopic(orders, timeoutMs))
  for (let i = 0; i < 20; i++) await machines.append(topic, 0, 'x'.repeat(30_000))
  await machines.scheduler.run(3_000)
  const node = machines.nodeOf('n1')
  assert.ok(node.log.gauges.segments > 5, `${node.log.gauges.segments} segments`)
  node.shortenLog()
  await machines.scheduler.run(5_000)
  assert.ok(node.log.gauges.segments <= 2, `${node.log.gauges.segments} segments`)
  await machines.stop()
  await machines.start()
  assert.equal((await machines.valuesOf(topic, 0)).length, 20)
  await machines.stop()
})
