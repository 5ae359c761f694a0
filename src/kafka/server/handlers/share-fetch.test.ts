import assert from 'node:assert/strict'
import test, { type TestContext } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { createBatch } from '../../../../test/support/broker/batches.ts'
import { DirectCalls } from '../../../../test/support/kafka/direct-calls.ts'
import type { MemoryBroker } from '../../../../test/support/kafka/memory-broker.ts'
import { silentLogger } from '../../../base/io/index.ts'
import { QuorateError } from '../../../base/util/index.ts'
import { errorCodes } from '../../codec/index.ts'
import { ShareHost } from '../shares/share-host.ts'
import type { Call } from './call.ts'
import { fetchBatches } from './fetch.ts'
import { shareFetch } from './share-fetch.ts'

/** A broker with share groups and an empty topic. */
async function startShares(t: TestContext, differences: Partial<Call> = {}) {
  const calls = new DirectCalls({ onHurry: () => () => undefined, ...differences })
  const { broker, time } = calls
  const shares = new ShareHost({ broker, time, logger: silentLogger })
  t.after(() => shares.stop())
  Object.assign(calls.call, { shares })
  return { calls, broker, shares, topic: await calls.createTopic('jobs') }
}

test('a hundred groups get their record with 32 reads at a time, and start no further request meanwhile', async (t) => {
  const passOn = t.mock.fn(() => undefined)
  const { calls, broker, shares, topic } = await startShares(t, { passOn })
  const groups = Array.from({ length: 100 }, (_, at) => `group${at}`)
  for (const group of groups) await shares.open({ topic, partition: 0, group })
  await broker.append([{ topic, partition: 0, batch: createBatch(0) }])
  const read = broker.read.bind(broker)
  const reads = { running: 0, most: 0 }
  broker.read = async (...args) => {
    reads.most = Math.max(reads.most, ++reads.running)
    await setImmediate()
    reads.running--
    return await read(...args)
  }
  const topics = `[{topicId: ${topic.id}, partitions: [{}]}]`
  const requests = groups.map((group) =>
    calls.ask(shareFetch, `ShareFetch {groupId: ${group}, memberId: ann, topics: ${topics}}`),
  )
  for (const { responses } of await Promise.all(requests))
    assert.equal(responses[0]?.partitions[0]?.records.length, 1)
  assert.equal(reads.most, 32)
  assert.equal(passOn.mock.callCount(), 0)
})

test('records do not count as delivered when their consumers give up before the slow saves end', async (t) => {
  let close = (): void => undefined
  const { calls, broker, shares, topic } = await startShares(t, {
    onHurry(listener) {
      close = listener
      return () => undefined
    },
  })
  const hosted = await shares.open({ topic, partition: 0, group: 'work' })
  await broker.append([{ topic, partition: 0, batch: createBatch(0) }])
  const fetch = async (): Promise<number[]> => {
    const topics = `[{topicId: ${topic.id}, partitions: [{}]}]`
    const { responses } = await calls.ask(
      shareFetch,
      `ShareFetch {groupId: work, memberId: ann, maxWaitMs: 0, topics: ${topics}}`,
    )
    return responses
      .flatMap(({ partitions }) => partitions[0]?.acquiredRecords ?? [])
      .map((each) => each.deliveryCount)
  }
  const save = broker.shares.save.bind(broker.shares)
  const slow = t.mock.method(broker.shares, 'save', async (...args: Parameters<typeof save>) => {
    await setImmediate()
    close()
    return await save(...args)
  })
  const unread: number[] = []
  for (let i = 0; i < hosted.share.limits.deliveriesMax; i++) {
    unread.push(...(await fetch()))
    await hosted.save()
  }
  slow.mock.restore()
  assert.deepEqual(await fetch(), [1])
  assert.deepEqual(unread, [], 'a session that has ended gets no records')
})

for (const code of ['outcome-unknown', 'timeout', 'overloaded', 'no-leader'] as const)
  test(`after ${code}, a consumer gets an error for which Java's client fetches again`, async (t) => {
    const { calls, broker, shares, topic } = await startShares(t)
    await shares.open({ topic, partition: 0, group: 'begun' })
    await broker.append([{ topic, partition: 0, batch: createBatch(0) }])
    const fail = (): Promise<never> => Promise.reject(new QuorateError(code, 'the majority is silent'))

    t.mock.method(broker.shares, 'save', fail)
    for (const group of ['begun', 'new']) {
      const topics = `[{topicId: ${topic.id}, partitions: [{}]}]`
      const request = `ShareFetch {groupId: ${group}, memberId: ann, topics: ${topics}}`
      const { responses } = await calls.ask(shareFetch, request)
      assert.equal(responses[0]?.partitions[0]?.errorCode, errorCodes.notLeaderOrFollower)
    }

    t.mock.method(broker, 'read', fail)
    const { responses } = await calls.ask(fetchBatches, 'Fetch {topics: [{topic: jobs, partitions: [{}]}]}')
    assert.equal(responses[0]?.partitions[0]?.errorCode, errorCodes.notLeaderOrFollower)
  })

/** One fetch that does not wait. `elect` runs during each of its first `elections` reads of the only record. */
async function fetchDuringElections(
  t: TestContext,
  elections: number,
  elect: (broker: MemoryBroker) => void,
  differences: Partial<Call> = {},
): Promise<{ errorCode: number | undefined; offsets: number[] | undefined }> {
  const { calls, broker, shares, topic } = await startShares(t, differences)
  await shares.open({ topic, partition: 0, group: 'work' })
  await broker.append([{ topic, partition: 0, batch: createBatch(0) }])
  const read = broker.read.bind(broker)
  let reads = 0
  broker.read = async (...args) => {
    const batches = await read(...args)
    if (reads++ < elections) elect(broker)
    return batches
  }
  const topics = `[{topicId: ${topic.id}, partitions: [{}]}]`
  const request = `ShareFetch {groupId: work, memberId: ann, maxWaitMs: 0, topics: ${topics}}`
  const partition = (await calls.ask(shareFetch, request)).responses[0]?.partitions[0]
  return {
    errorCode: partition?.errorCode,
    offsets: partition?.acquiredRecords.map(({ firstOffset }) => firstOffset),
  }
}

test('a leader that is elected again during a fetch delivers the records', async (t) => {
  const outcome = await fetchDuringElections(t, 1, (broker) => broker.epoch++)
  assert.deepEqual(outcome, { errorCode: errorCodes.none, offsets: [0] })
})

test('a leader that is replaced during a fetch says so', async (t) => {
  const outcome = await fetchDuringElections(t, 1, (broker) => {
    broker.epoch++
    broker.leader = { id: 2, host: 'localhost', port: 9093 }
  })
  assert.deepEqual(outcome, { errorCode: errorCodes.notLeaderOrFollower, offsets: [] })
})

test('a fetch ends with a retriable error if there is an election during each read', async (t) => {
  const outcome = await fetchDuringElections(t, Infinity, (broker) => broker.epoch++)
  assert.deepEqual(outcome, { errorCode: errorCodes.notLeaderOrFollower, offsets: [] })
})

test('a fetch does not read again after an election if its consumer has given up', async (t) => {
  let close = (): void => undefined
  const onHurry: Call['onHurry'] = (listener) => {
    close = listener
    return () => undefined
  }
  const elect = t.mock.fn((broker: MemoryBroker) => {
    broker.epoch++
    close()
  })
  await fetchDuringElections(t, Infinity, elect, { onHurry })
  assert.equal(elect.mock.callCount(), 1)
})
