// Clients delete records while a backup is open, on simulated machines.
import assert from 'node:assert/strict'
import test from 'node:test'
import { isLeftOut } from '../../../../test/support/slow.ts'
import { TopicMachines, timeoutMs } from '../../../../test/support/topic-machines.ts'
import { present } from '../../../base/util/index.ts'
import { readBatchHeader } from '../../codec/index.ts'
import { partitionName } from '../index.ts'

/** A partition with the offsets 0 and 1, and a backup that is open on a follower. */
async function begin(retentionMs: string) {
  const machines = new TopicMachines(['n1', 'n2', 'n3'])
  await machines.start()
  const wanted = { name: 'queue', partitions: 1, configuration: { 'retention.ms': retentionMs } }
  const topic = await machines.run(() => machines.brokerOf('n1').createTopic(wanted, timeoutMs))
  const name = partitionName(topic, 0)
  const append = (value = 'job') => machines.append(topic, 0, value)
  await append()
  await append()
  await machines.scheduler.run(3_000)
  const leader = () => present(machines.leaderOf(topic, 0), 'the partition has a leader')
  const follower = leader() === 'n1' ? 'n2' : 'n1'
  const { close } = await machines.run(() => machines.brokerOf(follower).backups.open(timeoutMs))
  return {
    machines,
    follower,
    close,
    append,
    async deleteBefore(offset: number): Promise<void> {
      await machines.run(() => machines.brokerOf(leader()).deleteRecords(topic, 0, offset, timeoutMs))
      for (const { log } of machines.brokerOf(follower).partitionGroups) log.limitRecent(0)
      await machines.scheduler.run(3_000)
    },
    async saved(end: number): Promise<number[]> {
      const offsets: number[] = []
      for (let offset = 0; offset < end; ) {
        const range = { offset, end, bytesMax: 1_000 }
        const part = await machines.run(() => machines.brokerOf(follower).backups.read(name, range))
        const { start, next, batches } = present(part, 'the partition exists')
        offsets.push(...batches.map((batch) => readBatchHeader(batch).baseOffset).filter((at) => at >= start))
        offset = next
      }
      return offsets
    },
    async segmentFiles(): Promise<number[]> {
      const directory = `/data/topics/${topic.partitions[0]}/${name}`
      const files = await machines.run(() => machines.diskOf(follower).mount().list(directory))
      return files.filter((file) => file.endsWith('.log')).map((file) => Number.parseInt(file, 10))
    },
  }
}

test('a backup reads the records that are deleted after it began, and their files go when it ends', async () => {
  const { machines, close, append, deleteBefore, saved, segmentFiles } = await begin('-1')
  await deleteBefore(1)
  assert.deepEqual(await saved(2), [0, 1])
  await append()
  await deleteBefore(3)
  await append()
  await machines.scheduler.run(500)
  assert.deepEqual(await saved(4), [0, 1, 2, 3])
  close()
  await machines.scheduler.run(1_000)
  await append()
  await machines.scheduler.run(3_000)
  assert.deepEqual(await segmentFiles(), [3])
})

test('a backup fails if a restart has removed such records', async (t) => {
  if (isLeftOut(t)) return
  const { machines, follower, append, deleteBefore, saved, segmentFiles } = await begin('-1')
  await deleteBefore(2)
  await append()
  machines.crash(follower)
  await machines.start([follower])
  await machines.scheduler.run(5_000)
  await assert.rejects(saved(2), /records of queue were deleted during the save/)
  assert.deepEqual(await segmentFiles(), [2])
})

test('a backup does not hold up the deletion of records in a topic with retention', async (t) => {
  if (isLeftOut(t)) return
  const { deleteBefore, saved, segmentFiles } = await begin('9000000000000')
  await deleteBefore(2)
  assert.deepEqual([await saved(2), await segmentFiles()], [[], []])
})

test('deleted records are not kept if they take more space than is free', async (t) => {
  if (isLeftOut(t)) return
  const { machines, follower, append, deleteBefore, saved } = await begin('-1')
  await append('x'.repeat(500_000))
  await deleteBefore(3)
  await machines.scheduler.run(15_000)
  assert.deepEqual(await saved(3), [0, 1, 2])
  const disk = machines.diskOf(follower)
  disk.setFaults({ bytesMax: disk.usedBytes + 400_000 })
  await machines.scheduler.run(15_000)
  await assert.rejects(saved(3), { code: 'conflict' })
})
