import assert from 'node:assert/strict'
import test from 'node:test'
import { openTestCore } from '../../../test/support/etcd-core.ts'
import { JobCore, tableOf } from '../../../test/support/job-core.ts'
import { BoltReader, type BoltSource } from '../bbolt/index.ts'
import { jobState } from '../codec/index.ts'
import type { ConsistentCore } from '../mvcc/index.ts'
import { type Backup, countJobs, EtcdWriter, openBackup, restoredState } from './index.ts'

/** `meanwhile` runs after each chunk of the snapshot. */
function save(core: ConsistentCore, meanwhile: (writer: EtcdWriter) => void = () => undefined): BoltSource {
  const writer = new EtcdWriter({ storageVersion: '3.6.0', members: [] })
  const snapshot = core.openSnapshot()
  const steps = writer.write(() => snapshot.next())
  const parts: Uint8Array[] = []
  let step = steps.next()
  for (; step.done !== true; step = steps.next()) {
    meanwhile(writer)
    parts.push(writer.take())
  }
  snapshot.done()
  const bytes = Buffer.concat([step.value, ...parts, writer.take()])
  return { size: bytes.length, read: (position, count) => bytes.subarray(position, position + count) }
}

function restore(backup: Backup): JobCore {
  const restored = new JobCore()
  const sink = restored.core.beginRestore()
  for (const chunk of restoredState(backup, { bumpRevision: 0, digest: 0 }).encode()) sink.write(chunk)
  sink.finish()
  return restored
}

test('a database without jobs has no bucket for them', () => {
  const file = save(openTestCore())
  assert.ok(!new BoltReader(file).buckets.includes('quorateJobs'))
  assert.equal(countJobs(openBackup(file).jobRows()), undefined)
})

test('a backup has the rows of its first moment, also those that change meanwhile, and writes them as they come', () => {
  const jobs = new JobCore()
  for (let at = 0; at < 300; at++)
    jobs.add('mail', `job ${at}`, { data: new Uint8Array(at % 2 === 0 ? 0 : 20_000) })
  const before = jobs.table()
  let [next, waitingBytesMax] = [299, 0]
  const backup = openBackup(
    save(jobs.core, ({ waitingBytes }) => {
      waitingBytesMax = Math.max(waitingBytesMax, waitingBytes)
      jobs.write({ kind: 'cancel', cancel: { queue: 'mail', id: `job ${next--}` } })
      jobs.add('other', `job ${next}`)
    }),
  )
  assert.deepEqual(tableOf(backup.jobRows()).sort(), before)
  assert.deepEqual(countJobs(backup.jobRows()), { queueCount: 1, jobCount: 300 })
  assert.ok(waitingBytesMax < 300_000, `${waitingBytesMax} bytes wait`)
  assert.equal(restore(backup).info('mail')?.waiting, 300)
})

test('a restored worker keeps its run until its lease ends, gets no other, and its later locks are not used again', () => {
  const jobs = new JobCore()
  jobs.attach('mail', 7n, 2)
  jobs.add('mail', 'first')
  const backup = openBackup(save(jobs.core))
  jobs.add('mail', 'lost')
  const lostRun = jobs.run('mail', 7n, 'lost')

  const restored = restore(backup)
  restored.add('mail', 'second')
  assert.deepEqual(
    [restored.stateOf('mail', 'first'), restored.stateOf('mail', 'second')],
    [jobState.running, jobState.waiting],
  )
  restored.attach('mail', 7n, 2)
  assert.ok(restored.run('mail', 7n, 'second').lock > lostRun.lock + 1e9)
  restored.apply({ kind: 'leaseRevoke', id: 7n, expired: true })
  assert.equal(restored.info('mail')?.waiting, 2)
  restored.write({ kind: 'obliterate', obliterate: { queue: 'mail' } })
  assert.equal(restored.core.jobs.usedBytes, 0)
})

test('a worker whose lease has ended in etcd gets another one', () => {
  const jobs = new JobCore()
  for (const queue of ['mail', 'other']) jobs.attach(queue, -7n, 1)
  const withoutLeases = openBackup(save(openTestCore()))
  const restored = restore({ ...withoutLeases, jobRows: openBackup(save(jobs.core)).jobRows })
  assert.deepEqual(restored.core.leaseIds(), [BigInt.asUintN(64, -7n)])
})
