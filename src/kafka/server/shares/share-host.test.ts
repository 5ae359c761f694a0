import assert from 'node:assert/strict'
import test, { type TestContext } from 'node:test'
import { ManualTime } from '../../../../test/support/kafka/manual-time.ts'
import { MemoryBroker } from '../../../../test/support/kafka/memory-broker.ts'
import { silentLogger, unlimitedBudget } from '../../../base/io/index.ts'
import { emptyBytes } from '../../../base/util/index.ts'
import { errorCodes, writeBatch } from '../../codec/index.ts'
import type { Exchange } from '../connections/client-connection.ts'
import { ShareHost } from './share-host.ts'
import { isFailure, ShareSessions } from './share-sessions.ts'

test('a new group begins where a configuration says that this node did not know yet', async () => {
  const broker = new MemoryBroker({ id: 1, host: 'localhost', port: 9092 })
  const topic = await broker.createTopic({ name: 'jobs', partitions: 1, configuration: {} })
  await broker.append([{ topic, partition: 0, batch: writeBatch([{ value: emptyBytes }], { timestamp: 1 }) }])
  broker.confirmCatalog = async () => {
    await broker.configureGroup('work', () => ({ 'share.auto.offset.reset': 'earliest' }))
  }
  const host = new ShareHost({ broker, time: new ManualTime(), logger: silentLogger })
  const { share } = await host.open({ topic, partition: 0, group: 'work' })
  assert.equal(share.startOffset, 0)
  host.stop()
})

/** A host that has taken over two partitions, in which the group `work` has begun before. */
async function nextLeader(t: TestContext) {
  const broker = new MemoryBroker({ id: 1, host: 'localhost', port: 9092 })
  const topic = await broker.createTopic({ name: 'jobs', partitions: 2, configuration: {} })
  const options = { broker, time: new ManualTime(), logger: silentLogger }
  const before = new ShareHost(options)
  for (const partition of [0, 1]) await before.open({ topic, partition, group: 'work' })
  before.stop()
  const host = new ShareHost(options)
  t.after(() => host.stop())
  return { broker, open: (partition: number) => host.open({ topic, partition, group: 'work' }) }
}

test('a new leader serves the groups that have begun without the core', async (t) => {
  const { broker, open } = await nextLeader(t)
  await broker.configureGroup('work', () => ({ 'share.delivery.count.limit': '9' }))
  broker.confirmCatalog = () => assert.fail('the log of the partition has the settings')
  assert.equal((await open(0)).share.limits.deliveriesMax, 9)
})

test('the partitions of sessions count against the budget of the node', async () => {
  const sessions = new ShareSessions({ ...unlimitedBudget, bufferBytesMax: () => 1_000 }, () => undefined)
  const exchange = { remote: 'client', onHurry: () => () => undefined } as Partial<Exchange> as Exchange
  const fetch = async (memberId: string, length: number): Promise<number | undefined> => {
    const session = sessions.enter(
      { groupId: 'work', memberId, shareSessionEpoch: 0, topics: [] },
      exchange,
      true,
    )
    assert.ok(!isFailure(session))
    const partitions = Array.from({ length }, (_, partitionIndex) => ({
      partitionIndex,
      acknowledgementBatches: [],
    }))
    const request = { topics: [{ topicId: 'a', partitions }], forgottenTopicsData: [] }
    return (await sessions.change(session, request, new ManualTime()))?.errorCode
  }
  assert.equal(await fetch('ann', 4), undefined)
  assert.equal(await fetch('bob', 2), errorCodes.shareSessionLimitReached)
  assert.equal(await fetch('bob', 1), undefined)
})

test('a partition has a limited number of share groups', async () => {
  const broker = new MemoryBroker({ id: 1, host: 'localhost', port: 9092 })
  const topic = await broker.createTopic({ name: 'jobs', partitions: 1, configuration: {} })
  const host = new ShareHost({ broker, time: new ManualTime(), logger: silentLogger })
  const open = (group: string) => host.open({ topic, partition: 0, group })
  await open('first')
  for (let i = 1; i < 1_000; i++)
    await broker.shares.save(topic, 0, { group: `${i}`, version: 0, state: emptyBytes }, 1_000)
  await assert.rejects(open('another'), { code: 'invalid-argument' })
  await open('first')
  const version = broker.shares.find(topic, 0, '1')?.version ?? 0
  await broker.shares.save(topic, 0, { group: '1', version, state: undefined }, 1_000)
  await open('another')
  host.stop()
})
