import assert from 'node:assert/strict'
import test from 'node:test'
import { TopicMachines, timeoutMs } from '../../../test/support/topic-machines.ts'
import { present } from '../../base/util/index.ts'
import type { Topic } from './contract/contract.ts'

const snapshots = /^\/data\/snapshots\/00000001-.*\.snapshot$/
const segments = /^\/data\/topics\/1\/.*\.log$/

/** Machines with a topic whose first records are no longer in the log, only in snapshots and partition files. */
async function createMachines(names: readonly string[]): Promise<{
  readonly machines: TopicMachines
  readonly topic: Topic
  readonly values: readonly string[]
}> {
  const machines = new TopicMachines(names, { snapshotLogBytesMin: 10_000 }, 1)
  await machines.start()
  await machines.run(() => machines.brokerOf('n1').registered(timeoutMs))
  const configuration = { 'segment.bytes': '20000' }
  const topic = await machines.run(() =>
    machines.brokerOf('n1').createTopic({ name: 'orders', partitions: 1, configuration }, timeoutMs),
  )
  const values: string[] = []
  const isReleased = (): boolean =>
    names.every((name) => machines.events.filter((event) => event === `${name} log-released`).length > 1)
  while (!isReleased()) {
    values.push(`${values.length} ${'x'.repeat(5_000)}`)
    await machines.append(topic, 0, values.at(-1) ?? '')
    await machines.scheduler.run(500)
  }
  return { machines, topic, values }
}

test('a member whose snapshots of a Raft group are damaged gets the state and the records from the others', async () => {
  // In the second half of the runs, not even the voters of the group are known.
  for (const share of [0.5, 0.1]) {
    const { machines, topic, values } = await createMachines(['n1', 'n2', 'n3'])
    const [damaged = '', ...others] = machines.names
    machines.kill(damaged)
    assert.ok(machines.damage(damaged, snapshots, share) > 0)
    await machines.start([damaged])
    await machines.until(() => machines.events.includes(`${damaged} state-repaired`), 'the state is repaired')
    assert.equal(machines.events.filter((event) => event === `${damaged} state-damaged`).length, 1)
    await machines.append(topic, 0, 'after')
    // It can serve all records, and it counts for the majority.
    machines.kill(present(others[0], 'there are three'))
    await machines.append(topic, 0, 'with two')
    await machines.start([present(others[0], 'there are three')])
    for (const other of others) {
      machines.kill(other)
      assert.deepEqual(await machines.valuesOf(topic, 0), [...values, 'after', 'with two'])
      await machines.start([other])
    }
    await machines.stop()
  }
})

test('a single node whose snapshots of a partition group are damaged says that only a backup helps', async () => {
  const { machines } = await createMachines(['n1'])
  machines.kill('n1')
  machines.damage('n1', snapshots, 0.5)
  await machines.start()
  await machines.until(() => machines.events.includes('n1 event-group-not-started'), 'the group is refused')
  assert.match(machines.causes.get('n1 event-group-not-started') ?? '', /restore a backup/)
  await machines.stop()
})

test('consumers get every record although the files of the leader are damaged', async () => {
  const { machines, topic, values } = await createMachines(['n1', 'n2', 'n3'])
  const leader = present(machines.leaderOf(topic, 0), 'the partition has a leader')
  // After the restart, it has only the last records in memory.
  machines.kill(leader)
  assert.ok(machines.damage(leader, segments, 0.4) > 1)
  await machines.start([leader])
  await machines.until(() => machines.leaderOf(topic, 0) === leader, 'it leads again')
  assert.deepEqual(await machines.valuesOf(topic, 0), values)
  assert.ok(machines.events.includes(`${leader} segment-repaired`))
  await machines.stop()
})
