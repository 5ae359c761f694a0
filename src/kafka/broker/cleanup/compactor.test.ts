import assert from 'node:assert/strict'
import test from 'node:test'
import { recordFrom, recordsOf } from '../../../../test/support/broker/compacted-partition.ts'
import { TopicMachines, timeoutMs } from '../../../../test/support/topic-machines.ts'
import { present, utf8Decode } from '../../../base/util/index.ts'
import { lastOffsetOf, writeBatch } from '../../codec/index.ts'

test('every member compacts, and readers get the result from each leader', async () => {
  const machines = new TopicMachines(['n1', 'n2', 'n3'])
  await machines.start()
  const configuration = {
    'cleanup.policy': 'compact',
    'segment.ms': '5000',
    'min.cleanable.dirty.ratio': '0',
  }
  const wanted = { name: 'state', partitions: 1, configuration }
  const topic = await machines.run(() => machines.brokerOf('n1').createTopic(wanted, timeoutMs))
  const leader = async (): Promise<string> => {
    await machines.until(() => machines.leaderOf(topic, 0) !== undefined, 'the partition has a leader')
    return present(machines.leaderOf(topic, 0), 'the partition has a leader')
  }
  for (const text of ['a=1', 'b=1', 'a=2', 'a=3', 'b=2', 'c=1']) {
    // The newest timestamp is that of a record which goes.
    const batch = writeBatch([recordFrom(text)], { timestamp: text === 'a=1' ? 9_000 : 1_000 })
    const broker = machines.brokerOf(await leader())
    await machines.run(() => broker.append([{ topic, partition: 0, batch }], timeoutMs))
    await machines.scheduler.run(6_000)
  }
  await machines.scheduler.run(30_000)

  for (const end of ['kill', 'stop']) {
    const name = await leader()
    assert.ok(machines.events.includes(`${name} partition-compacted`))
    const found: string[] = []
    for (let offset = 0; offset < 6;) {
      const batches = await machines.run(() => machines.brokerOf(name).read(topic, 0, offset, 100))
      offset = lastOffsetOf(present(batches.at(-1), 'a read returns a batch')) + 1
      for (const { key, value } of recordsOf(batches))
        found.push(`${utf8Decode(present(key, 'a key'))}=${utf8Decode(present(value, 'a value'))}`)
    }
    assert.deepEqual(found, ['a=3', 'b=2', 'c=1'])
    const state = await machines.run(() => machines.brokerOf(name).confirmPartition(topic, 0, timeoutMs))
    assert.equal(Math.max(...state.segments.map(({ maxTimestamp }) => maxTimestamp)), 1_000)
    assert.equal(await machines.run(() => machines.brokerOf(name).findTimestamp(topic, 0, 1_001)), undefined)
    if (end === 'kill') machines.kill(name)
  }
  await machines.stop()
})

/** One member with a topic of one partition. */
async function oneTopic(configuration: Record<string, string>) {
  const machines = new TopicMachines(['n1'])
  await machines.start()
  const broker = machines.brokerOf('n1')
  const topic = await machines.run(() =>
    broker.createTopic({ name: 'state', partitions: 1, configuration }, timeoutMs),
  )
  const append = async (text: string, pauseMs: number): Promise<void> => {
    const batch = writeBatch([recordFrom(text)], { timestamp: 1_000 })
    await machines.run(() => broker.append([{ topic, partition: 0, batch }], timeoutMs))
    await machines.scheduler.run(pauseMs)
  }
  const keys = async (): Promise<string[]> => {
    const found: string[] = []
    const { startOffset, endOffset } = broker.partition(topic, 0)
    for (let offset = startOffset; offset < endOffset;) {
      const batches = await machines.run(() => broker.read(topic, 0, offset, 1_000_000))
      offset = lastOffsetOf(present(batches.at(-1), 'a read returns a batch')) + 1
      for (const { key } of recordsOf(batches)) found.push(`${utf8Decode(present(key, 'a key'))}`)
    }
    return found
  }
  return { machines, append, keys, segments: () => broker.partition(topic, 0).segments }
}

test('in a quiet topic, a tombstone goes after its time, and not before', async () => {
  const { machines, append, keys } = await oneTopic({
    'cleanup.policy': 'compact',
    'segment.ms': '100',
    'delete.retention.ms': '40000',
  })
  for (const text of ['a=1', 'a', 'b=1']) await append(text, 200)
  await machines.scheduler.run(39_000)
  assert.deepEqual(await keys(), ['a', 'b'])
  await machines.scheduler.run(25_000)
  assert.deepEqual(await keys(), ['b'])
  await machines.stop()
})

test('in a quiet topic, records expire after their time, and not before', async () => {
  const { machines, append, keys } = await oneTopic({ 'retention.ms': '40000' })
  await append('a=1', 39_000)
  assert.deepEqual(await keys(), ['a'])
  await machines.scheduler.run(15_000)
  assert.deepEqual(await keys(), [])
  await machines.stop()
})

test('with segment.ms=1, a burst takes few segments, and a record after a pause closes them all', async () => {
  const { machines, append, keys, segments } = await oneTopic({
    'cleanup.policy': 'compact',
    'segment.ms': '1',
  })
  for (let i = 0; i < 300; i++) await append(`${i % 2}=${i}`, 2)
  assert.ok(segments().length > 5 && segments().length < 60, `${segments().length} segments`)
  await machines.scheduler.run(500)
  await append('last=1', 25_000)
  assert.deepEqual(await keys(), ['0', '1', 'last'])
  await machines.stop()
})
