// Clients delete records while a backup is open, on simulated machines.
import assert from 'node:assert/strict'
import test, { type TestContext } from 'node:test'
import { recordFrom } from '../../../../test/support/broker/compacted-partition.ts'
import { isLeftOut } from '../../../../test/support/slow.ts'
import { TopicMachines, timeoutMs } from '../../../../test/support/topic-machines.ts'
import { present, utf8Encode } from '../../../base/util/index.ts'
import { readBatchHeader, writeBatch } from '../../codec/index.ts'
import { partitionName } from '../index.ts'
import { BackupHold } from './backup-hold.ts'
import { ReplicaHolds } from './replica-holds.ts'

const minuteMs = 60_000
/** Few heartbeats make long times cheap. */
const slowLimits = { tickMs: 500 }
const shortDisk = {
  isShort: true,
  isTight: true,
  freeBytes: 1e9,
  keptBytes: { etcd: 0, kafka: 0, redis: 0 },
  peersWithRoom: [],
  peersWithoutRoom: [],
}

/** A partition with the offsets 0 and 1, and a backup that is open on a follower. */
async function begin(retentionMs: string, names = ['n1', 'n2', 'n3']) {
  const machines = new TopicMachines(names, names.length === 1 ? slowLimits : {}, 1)
  await machines.start()
  const wanted = { name: 'queue', partitions: 1, configuration: { 'retention.ms': retentionMs } }
  const topic = await machines.run(() => machines.brokerOf('n1').createTopic(wanted, timeoutMs))
  const name = partitionName(topic, 0)
  const append = (value = 'job') => machines.append(topic, 0, value)
  await append()
  await append()
  await machines.scheduler.run(3_000)
  const leader = () => present(machines.leaderOf(topic, 0), 'the partition has a leader')
  const saver = names.find((each) => each !== leader()) ?? leader()
  const { close } = await machines.run(() => machines.brokerOf(saver).backups.open(timeoutMs))
  return {
    machines,
    saver,
    close,
    append,
    log: () => present([...machines.brokerOf(saver).partitionGroups][0], 'it has the group').log,
    async deleteBefore(offset: number): Promise<void> {
      await machines.run(() => machines.brokerOf(leader()).deleteRecords(topic, 0, offset, timeoutMs))
      for (const { log } of machines.brokerOf(saver).partitionGroups) log.limitRecent(0)
      await machines.scheduler.run(3_000)
    },
    async saved(end: number): Promise<number[]> {
      const offsets: number[] = []
      for (let offset = 0; offset < end;) {
        const range = { offset, end, bytesMax: 1_000 }
        const part = await machines.run(() => machines.brokerOf(saver).backups.read(name, range))
        const { start, next, batches } = present(part, 'the partition exists')
        offsets.push(...batches.map((batch) => readBatchHeader(batch).baseOffset).filter((at) => at >= start))
        offset = next
      }
      return offsets
    },
    async segmentFiles(member = saver): Promise<number[]> {
      const directory = `/data/topics/${topic.partitions[0]}/${name}`
      const disk = machines.diskOf(member).mount()
      const files = await machines.run(async () =>
        (await disk.exists(directory)) ? disk.list(directory) : [],
      )
      return files.filter((file) => file.endsWith('.log')).map((file) => Number.parseInt(file, 10))
    },
  }
}

/** As in a group whose disks are full. */
function refuseReplicatedHolds(t: TestContext): void {
  t.mock.method(BackupHold.prototype, 'place', async () => undefined)
}

for (const kind of ['replicated', 'local']) {
  test(`a ${kind} hold keeps the records that are deleted during a backup, and their files go after it`, async (t) => {
    if (kind === 'local' && isLeftOut(t)) return
    if (kind === 'local') refuseReplicatedHolds(t)
    const { machines, close, append, deleteBefore, saved, segmentFiles } = await begin('-1')
    await deleteBefore(1)
    assert.deepEqual(await saved(2), [0, 1])
    await append()
    await deleteBefore(3)
    await append()
    await machines.scheduler.run(kind === 'local' ? 80_000 : 500)
    assert.deepEqual(await saved(4), [0, 1, 2, 3])
    close()
    await machines.scheduler.run(kind === 'local' ? 80_000 : 1_000)
    await append()
    await machines.scheduler.run(3_000)
    for (const member of machines.names) assert.deepEqual(await segmentFiles(member), [3])
  })
}

test('a backup fails if a restart has ended its local hold', async (t) => {
  if (isLeftOut(t)) return
  refuseReplicatedHolds(t)
  const { machines, saver, append, deleteBefore, saved, segmentFiles } = await begin('-1')
  await deleteBefore(2)
  await append()
  machines.crash(saver)
  await machines.start([saver])
  await machines.scheduler.run(5_000)
  await assert.rejects(saved(2), /records of queue were deleted during the save/)
  assert.deepEqual(await segmentFiles(), [2])
})

test('a hold lasts as long as its backup with few commands, survives a restart, and expires without its backup', async (t) => {
  if (isLeftOut(t)) return
  const { machines, log, deleteBefore, saved, segmentFiles } = await begin('-1', ['n1'])
  await deleteBefore(2)
  const { appliedIndex } = log()
  await machines.scheduler.run(20 * minuteMs)
  assert.ok(log().appliedIndex - appliedIndex <= 8, `${log().appliedIndex - appliedIndex} entries`)
  machines.crash('n1')
  await machines.start()
  await machines.scheduler.run(10_000)
  assert.deepEqual(await saved(2), [0, 1])
  await machines.scheduler.run(21 * minuteMs)
  assert.deepEqual([log().holds.all.size, await segmentFiles()], [0, []])
})

test('a topic with retention keeps no deleted records for a backup', async (t) => {
  if (isLeftOut(t)) return
  const { deleteBefore, saved, segmentFiles } = await begin('9000000000000')
  await deleteBefore(2)
  assert.deepEqual([await saved(2), await segmentFiles()], [[], []])
})

test('the deletion of a topic does not wait for a hold', async (t) => {
  if (isLeftOut(t)) return
  const { machines, saver, deleteBefore, segmentFiles } = await begin('-1')
  await deleteBefore(2)
  await machines.run(() => machines.brokerOf(saver).deleteTopic('queue', timeoutMs))
  await machines.scheduler.run(3_000)
  assert.deepEqual(await segmentFiles(), [])
})

for (const kind of ['replicated', 'local']) {
  for (const reason of ['takes more space than is free', 'is on a short disk']) {
    test(`a ${kind} hold is broken if it ${reason}`, async (t) => {
      if (isLeftOut(t)) return
      if (kind === 'local') refuseReplicatedHolds(t)
      const { machines, saver, append, deleteBefore, saved, segmentFiles } = await begin('-1')
      await append('x'.repeat(500_000))
      await deleteBefore(3)
      await machines.scheduler.run(15_000)
      assert.deepEqual(await saved(3), [0, 1, 2])
      const disk = machines.diskOf(saver)
      if (reason === 'is on a short disk') machines.nodeOf(saver).diskMeasured(shortDisk)
      else disk.setFaults({ bytesMax: disk.usedBytes + 400_000 })
      await machines.scheduler.run(15_000)
      await assert.rejects(saved(3), { code: 'conflict' })
      assert.deepEqual(await segmentFiles(), [])
      assert.ok(machines.events.some((event) => event.endsWith('backup-hold-broken')))
    })
  }
}

test('a check that is under way breaks no hold once the broker stops', async (t) => {
  if (isLeftOut(t)) return
  const { machines, saver, append, deleteBefore, log } = await begin('-1')
  await append('x'.repeat(500_000))
  await deleteBefore(3)
  const disk = machines.diskOf(saver)
  disk.hang(new Set(['freeBytes']))
  await machines.scheduler.run(15_000)
  const stopped = machines.brokerOf(saver).stop()
  machines.nodeOf(saver).diskMeasured(shortDisk)
  disk.resume()
  await machines.run(() => stopped)
  await machines.scheduler.run(1_000)
  assert.equal(log().holds.all.size, 1)
})

test('a broker stops at once although its check of holds waits for a leader', async (t) => {
  if (isLeftOut(t)) return
  const { machines, saver } = await begin('-1')
  for (const other of machines.running.filter((name) => name !== saver)) machines.kill(other)
  machines.nodeOf(saver).diskMeasured(shortDisk)
  const { mock } = t.mock.method(ReplicaHolds.prototype, 'check')
  await machines.until(() => mock.callCount() > 0, 'a check begins')
  const beforeMs = machines.scheduler.now
  await machines.run(() => machines.brokerOf(saver).stop())
  assert.equal(machines.scheduler.now - beforeMs, 0)
})

for (const reason of ['has grown by more than is free', 'is on a short disk']) {
  test(`a topic is compacted under a backup if it ${reason}, and the backup fails`, async (t) => {
    if (isLeftOut(t)) return
    const machines = new TopicMachines(['n1'])
    await machines.start()
    const broker = machines.brokerOf('n1')
    const configuration = { 'cleanup.policy': 'compact', 'segment.ms': '1000' }
    const topic = await machines.run(() =>
      broker.createTopic({ name: 'state', partitions: 1, configuration }, timeoutMs),
    )
    const batch = writeBatch([{ key: utf8Encode('a'), value: new Uint8Array(100_000) }], { timestamp: 1_000 })
    const append = async (): Promise<void> => {
      await machines.run(() => broker.append([{ topic, partition: 0, batch }], timeoutMs))
      await machines.scheduler.run(2_000)
    }
    await append()
    await machines.run(() => broker.backups.open(timeoutMs))
    for (let i = 0; i < 10; i++) await append()
    assert.ok(!machines.events.includes('n1 partition-compacted'))
    const disk = machines.diskOf('n1')
    if (reason === 'is on a short disk') machines.nodeOf('n1').diskMeasured(shortDisk)
    else disk.setFaults({ bytesMax: disk.usedBytes + 600_000 })
    await machines.until(() => machines.events.includes('n1 partition-compacted'), 'the topic is compacted')
    const range = { offset: 0, end: 1, bytesMax: 1_000 }
    await assert.rejects(
      machines.run(() => broker.backups.read(partitionName(topic, 0), range)),
      /compacted during the save/,
    )
  })
}

test('a later save does not hide from an earlier one that its tombstones are gone', async (t) => {
  if (isLeftOut(t)) return
  const machines = new TopicMachines(['n1'])
  await machines.start()
  const broker = machines.brokerOf('n1')
  const configuration = { 'cleanup.policy': 'compact', 'segment.ms': '1000', 'delete.retention.ms': '0' }
  const topic = await machines.run(() =>
    broker.createTopic({ name: 'state', partitions: 1, configuration }, timeoutMs),
  )
  for (const text of ['a=1', 'a', 'b=1']) {
    const batch = writeBatch([recordFrom(text)], { timestamp: 1_000 })
    await machines.run(() => broker.append([{ topic, partition: 0, batch }], timeoutMs))
    await machines.scheduler.run(1_500)
  }
  const read = (offset: number) =>
    machines.run(() => broker.backups.read(partitionName(topic, 0), { offset, end: 3, bytesMax: 1 }))
  await machines.run(() => broker.backups.open(timeoutMs))
  await read(0)
  machines.nodeOf('n1').diskMeasured(shortDisk)
  await machines.scheduler.run(30_000)
  await machines.run(() => broker.backups.open(timeoutMs))
  await assert.rejects(read(1), /compacted during the save/)
})

test('a member whose disk is full has the leader break the holds', async (t) => {
  if (isLeftOut(t)) return
  const { machines, saver, append, deleteBefore, segmentFiles } = await begin('-1')
  const disk = machines.diskOf(saver)
  disk.setFaults({ bytesMax: disk.usedBytes })
  machines.nodeOf(saver).diskMeasured(shortDisk)
  await append('x'.repeat(500_000))
  await deleteBefore(3)
  await machines.scheduler.run(15_000)
  for (const member of machines.names) if (member !== saver) assert.deepEqual(await segmentFiles(member), [])
})
