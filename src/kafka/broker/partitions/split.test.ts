// Splits of partition groups on simulated machines.
import assert from 'node:assert/strict'
import test from 'node:test'
import { isLeftOut } from '../../../../test/support/slow.ts'
import { holders, SplitMachines } from '../../../../test/support/split-machines.ts'
import { timeoutMs } from '../../../../test/support/topic-machines.ts'
import { present, utf8Encode } from '../../../base/util/index.ts'
import { writeBatch } from '../../codec/index.ts'
import { chooseHalf } from '../metadata/split-part.ts'

const notLeader = { code: 'not-leader' }

test('a split divides size, load and the partitions without records', () => {
  const given = (...measures: readonly [bytes: number, recentBytes: number][]): readonly number[] => {
    const topic = { id: 'a', name: 'a' }
    const all = measures.map(([bytes, recentBytes], partition) => ({ topic, partition, bytes, recentBytes }))
    return chooseHalf(all).flatMap(({ partitions }) => partitions.toSorted())
  }
  assert.deepEqual(given([9, 0], [3, 0], [3, 0], [3, 0]), [1, 2, 3])
  assert.deepEqual(given([9, 0], [9, 0], [0, 5], [0, 5]), [1, 3], 'each half gets a large and a busy one')
  assert.deepEqual(given([0, 0], [0, 0], [0, 0], [0, 0]), [1, 3])
  assert.deepEqual(given([9, 0], [0, 9]), [1])
  assert.deepEqual(given([9, 9]), [])
})

test('a split changes no more topics than fit into one catalog commit', () => {
  const topics = Array.from({ length: 3_000 }, (_, at) => ({ id: `${at}`, name: `${at}` }))
  const all = topics.map((topic) => ({ topic, partition: 0, bytes: 1, recentBytes: 0 }))
  assert.equal(chooseHalf(all).length, 900)
})

test('the child serves its partitions from the same files, before an election timeout has passed', async () => {
  const cluster = await SplitMachines.of(3)
  const before = cluster.topic
  for (const partition of [0, 1]) await cluster.append(before, partition, `a${partition}`)
  const { epoch } = cluster.brokerOf('n1').leaderOf(before, 1)
  await cluster.orderSplit(1, 2)
  await cluster.until(() => !cluster.serves('n1', before, 1), 'the parent has given it away')
  const sinceMs = cluster.scheduler.now
  await cluster.until(() => cluster.serves('n1', cluster.current(before), 1), 'the child serves')
  assert.ok(cluster.scheduler.now - sinceMs < 200, `it took ${cluster.scheduler.now - sinceMs} ms`)
  await cluster.awaitSplit(2)

  const { topic } = cluster
  assert.deepEqual(topic.partitions, [1, 2, 1])
  assert.equal(cluster.placement(1)?.split, undefined)
  assert.deepEqual(cluster.placement(2)?.voters, cluster.idsOf(holders))
  assert.ok(cluster.brokerOf('n1').leaderOf(topic, 1).epoch > epoch + 1_000)
  assert.equal(await cluster.append(topic, 1, 'b1'), 1)
  for (const name of holders) {
    assert.deepEqual(await cluster.valuesOn(name, topic, 1), ['a1', 'b1'])
    assert.deepEqual(cluster.directoriesOf(name, topic, 1), [2])
  }
  assert.equal(cluster.count('snapshot-installed'), 0)

  // A request that began before the split has the old topic.
  const broker = cluster.brokerOf('n1')
  const batch = writeBatch([{ value: utf8Encode('late') }], { timestamp: 1 })
  await assert.rejects(broker.append([{ topic: before, partition: 1, batch }], timeoutMs), notLeader)
  await assert.rejects(broker.read(before, 1, 0, 100), notLeader)
  await assert.rejects(broker.deleteRecords(before, 1, 1, timeoutMs), notLeader)
  assert.throws(() => broker.abortedTransactions(before, 1, 0, 1), notLeader)
  await cluster.stop()
})

test('every node routes to the child while the core is down between the entry and the catalog', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await SplitMachines.of(7)
  const before = cluster.topic
  await cluster.append(before, 1, 'a')
  await cluster.orderSplit(1, 2, [before, [1]])
  const hasBegun = (name: string): boolean => cluster.placementOf(name).placements.isTaken(2)
  await cluster.until(() => hasBegun('n4') && cluster.groupOn('n1', 1)?.log.splits.size === 1, 'the entry')
  for (const name of ['n3', 'n5', 'n6', 'n7']) cluster.kill(name)
  for (const value of ['b', 'c']) {
    await cluster.until(() => cluster.current(before, 'n4').partitions[1] === 2, 'n4 knows the child')
    const topic = cluster.current(before, 'n4')
    await cluster.append(topic, 1, value)
    await cluster.scheduler.run(1_000)
    const leader = present(cluster.leaderOf(topic, 1), 'the child has a leader')
    assert.equal(cluster.brokerOf('n4').leaderOf(topic, 1).broker?.host, leader)
    assert.equal(cluster.placement(2), undefined)
    for (const name of cluster.running) cluster.crash(name)
    await cluster.start(['n1', 'n2', 'n4'])
  }
  await cluster.start(['n3', 'n5'])
  await cluster.awaitSplit(2)
  assert.deepEqual(await cluster.valuesOn('n3', cluster.topic, 1), ['a', 'b', 'c'])
  await cluster.stop()
})

for (const [isLogReleased, outcome] of [
  [false, 'seeds the child from its own files'],
  [true, 'gets the child by snapshot if its parent does'],
] as const)
  test(`a replica that was down ${outcome}`, async (t) => {
    if (isLeftOut(t)) return
    const cluster = await SplitMachines.of(
      3,
      isLogReleased ? { snapshotLogBytesMin: 1, windowBytesMax: 1 } : {},
    )
    await cluster.append(cluster.topic, 1, 'a')
    await cluster.scheduler.run(2_000)
    cluster.kill('n3')
    await cluster.append(cluster.topic, 1, 'b')
    await cluster.orderSplit(1, 2, [cluster.topic, [1]])
    await cluster.awaitSplit(2)
    await cluster.append(cluster.topic, 1, 'c')
    for (let i = 0; i < 4; i++) {
      await cluster.append(cluster.topic, 0, 'x')
      await cluster.scheduler.run(500)
    }
    await cluster.start(['n3'])
    await cluster.awaitSplit(2)
    assert.deepEqual(await cluster.valuesOn('n3', cluster.topic, 1), ['a', 'b', 'c'])
    assert.equal(cluster.count('n3 group-seeded'), isLogReleased ? 0 : 1)
    assert.equal(cluster.count('n3 partition-files-received'), isLogReleased ? 2 : 0)
    assert.deepEqual(cluster.directoriesOf('n3', cluster.topic, 1), [2])
    await cluster.stop()
  })

test('a snapshot from before the split is not installed without the files that have left', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await SplitMachines.of(3, { snapshotLogBytesMin: 1, windowBytesMax: 1 })
  cluster.kill('n3')
  for (const value of ['a', 'b', 'c']) {
    await cluster.append(cluster.topic, 1, value)
    await cluster.scheduler.run(500)
  }
  const leader = cluster.diskOf('n1')
  for (let i = 0; i < 50; i++)
    leader.failNext({ operation: 'open', path: 'snapshots/00000001', code: 'disk-full' })
  await cluster.orderSplit(1, 2, [cluster.topic, [1]])
  await cluster.awaitSplit(2)
  await cluster.start(['n3'])
  await cluster.awaitSplit(2)
  assert.deepEqual(await cluster.valuesOn('n3', cluster.topic, 1), ['a', 'b', 'c'])
  assert.match(cluster.causes.get('n3 snapshot-receive-failed') ?? '', /has left group 1/)
  await cluster.stop()
})

test('a read whose file leaves is sent to the new leader, and not told that its offset is gone', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await SplitMachines.of(3, { snapshotLogBytesMin: 1 })
  await cluster.append(cluster.topic, 1, 'a')
  await cluster.scheduler.run(1_000)
  // After a restart the record is only in the file.
  await cluster.stop()
  await cluster.start()
  await cluster.until(() => cluster.serves('n1', cluster.topic, 1), 'n1 leads')
  const disk = cluster.diskOf('n1')
  disk.hang(new Set(['read']))
  // Two reads take both threads, so the third opens its file late.
  const reads = [1, 2, 3].map(() => cluster.brokerOf('n1').read(cluster.topic, 1, 0, 100))
  const refused = Promise.all(reads.map((read) => assert.rejects(read, notLeader)))
  await cluster.orderSplit(1, 2, [cluster.topic, [1]])
  await cluster.until(() => cluster.count('n1 group-seeded') === 1, 'the files have left')
  disk.resume()
  await cluster.run(() => refused)
  assert.equal(cluster.groupOn('n1', 1)?.files.damagedSegments, 0)
  await cluster.stop()
})

test('offsets and epochs never fall through a split, a move and another split', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await SplitMachines.of(5)
  const values: string[] = []
  let epoch = 0
  const append = async (value: string): Promise<void> => {
    assert.equal(await cluster.append(cluster.topic, 2, value), values.length)
    values.push(value)
    const now = cluster.brokerOf(await cluster.leader(2)).leaderOf(cluster.topic, 2).epoch
    assert.ok(now > epoch, `the epoch has risen ${value}`)
    epoch = now
  }
  await append('at first')
  await cluster.orderSplit(1, 2, [cluster.topic, [1, 2]])
  await cluster.awaitSplit(2)
  await append('with the split')
  await cluster.move(2, ['n4', 'n5', 'n1'])
  await append('with the move')
  // The number is taken.
  await cluster.orderSplit(2, 1, [cluster.topic, [2]])
  await cluster.awaitSplit(3)
  await append('with the second split')
  assert.deepEqual(cluster.topic.partitions, [1, 2, 3])
  for (const name of ['n4', 'n5', 'n1'])
    assert.deepEqual(await cluster.valuesOn(name, cluster.topic, 2), values)

  // Without its snapshots, the parent applies the first split again.
  await cluster.until(() => cluster.directoriesOf('n2', cluster.topic, 2).length === 0, 'n2 drops the child')
  cluster.kill('n2')
  const disk = cluster.diskOf('n2')
  const snapshots = disk.paths('cached').filter((path) => /snapshots\/0*1-/.test(path))
  assert.ok(snapshots.length > 0)
  for (const path of snapshots) await cluster.run(() => disk.remove(path))
  await cluster.start(['n2'])
  await cluster.scheduler.run(5_000)
  assert.equal(cluster.groupOn('n2', 1)?.log.splits.size, 1)
  assert.equal(cluster.count('n2 group-seeded'), 1, 'the dropped child is not seeded again')
  assert.deepEqual(cluster.directoriesOf('n2', cluster.topic, 2), [])
  await cluster.stop()
})

test('a split waits for a move to end, and a move for the split', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await SplitMachines.of(5)
  await cluster.append(cluster.topic, 1, 'a')
  const [first, second] = [cluster.idsOf(holders), cluster.idsOf(['n1', 'n2', 'n4'])]
  await cluster.place(1, { epoch: 2, voters: second, former: first })
  await cluster.orderSplit(1, 2, [cluster.topic, [1]])
  await cluster.scheduler.run(5_000)
  assert.equal(cluster.count('group-seeded'), 0)

  // The leader cannot seed, so the split is not finished.
  for (let i = 1; i <= 5; i++)
    cluster.diskOf('n1').failNext({ operation: 'open', path: 'snapshots/00000002', code: 'disk-full' })
  await cluster.place(1, { former: undefined })
  await cluster.until(() => cluster.count('group-seeded') === 2, 'the followers have the child')
  await cluster.place(1, { epoch: 3, voters: first, former: second })
  await cluster.scheduler.run(2_000)
  assert.equal(cluster.placementOf('n1').replicas.get(1)?.group.replicas.epoch, 2)
  await cluster.awaitSplit(2)
  assert.deepEqual(cluster.placement(2)?.voters, second)
  await cluster.until(() => cluster.placementOf('n1').replicas.get(1)?.group.replicas.epoch === 3, 'it moves')
  assert.deepEqual(await cluster.valuesOn('n1', cluster.topic, 1), ['a'])
  await cluster.stop()
})

test('a topic that is deleted during a split leaves no files, and returns to the child', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await SplitMachines.of(3)
  const deleted = await cluster.create('jobs', 2)
  await cluster.append(deleted, 1, 'a')
  await cluster.orderSplit(1, 2, [deleted, [1]])
  await cluster.run(() => cluster.brokerOf('n1').deleteTopic('jobs', timeoutMs))
  await cluster.awaitSplit(2)
  await cluster.scheduler.run(15_000)
  for (const name of holders) assert.deepEqual(cluster.directoriesOf(name, deleted, 1), [])
  assert.deepEqual((await cluster.create('jobs', 2)).partitions, [1, 2])
  await cluster.stop()
})
