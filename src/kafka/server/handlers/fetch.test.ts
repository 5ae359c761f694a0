import assert from 'node:assert/strict'
import test from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { createBatch } from '../../../../test/support/broker/batches.ts'
import { DirectCalls, repeated } from '../../../../test/support/kafka/direct-calls.ts'
import { unlimitedBudget } from '../../../base/io/index.ts'
import { errorCodes, type FetchResponse } from '../../codec/index.ts'
import { fetchBatches } from './fetch.ts'

const allPartitions = `topics: [{topic: orders, partitions: [${[0, 1, 2, 3, 4].map((i) => `{partition: ${i}}`).join(', ')}]}]`

/** Five partitions with a batch of 1,000 bytes each. Returns the counter of reads. */
async function fill({ broker }: DirectCalls): Promise<{ count: number }> {
  const topic = await broker.createTopic({ name: 'orders', partitions: 5, configuration: {} })
  for (const partition of topic.partitions.keys())
    await broker.append([{ topic, partition, batch: createBatch(0, { size: 1_000 }) }])
  const reads = { count: 0 }
  const read = broker.read.bind(broker)
  broker.read = (...args) => {
    reads.count++
    return read(...args)
  }
  return reads
}

function batchCounts({ responses }: FetchResponse): unknown {
  return responses[0]?.partitions.map(({ records }) => records?.length)
}

test('when a batch does not fit into the response, the other partitions are not read in vain', async () => {
  const calls = new DirectCalls()
  const reads = await fill(calls)
  const response = await calls.ask(fetchBatches, `Fetch {maxBytes: 2500, ${allPartitions}}`)
  assert.deepEqual(batchCounts(response), [1, 1, 0, 0, 0])
  assert.equal(reads.count, 3)
})

test('a request with the session epoch -1 or 0 is complete, whatever its session id', async () => {
  const calls = new DirectCalls()
  await fill(calls)
  const ask = (epoch: number) =>
    calls.ask(fetchBatches, `Fetch {sessionId: -1, sessionEpoch: ${epoch}, ${allPartitions}}`)
  assert.deepEqual(batchCounts(await ask(-1)), [1, 1, 1, 1, 1])
  assert.deepEqual(batchCounts(await ask(0)), [1, 1, 1, 1, 1])
  assert.equal((await ask(1)).errorCode, errorCodes.fetchSessionIdNotFound)
})

test('a partition that a request repeats is read once', async () => {
  const calls = new DirectCalls()
  const reads = await fill(calls)
  const response = await calls.ask(fetchBatches, `Fetch {${allPartitions}}`, ({ topics }) => ({
    topics: topics.map((topic) => ({ ...topic, partitions: repeated(topic.partitions, 1_000) })),
  }))
  assert.deepEqual([batchCounts(response), reads.count], [[1], 1])
})

test('while memory is short, a request gets one batch and does not wait with it', async () => {
  let bytesMax = 500
  const calls = new DirectCalls({ budget: { ...unlimitedBudget, bufferBytesMax: () => bytesMax } })
  await fill(calls)
  const text = `Fetch {minBytes: 100000, ${allPartitions}}`
  assert.deepEqual(batchCounts(await calls.ask(fetchBatches, text)), [1, 0, 0, 0, 0])
  bytesMax = 9_000
  assert.deepEqual(batchCounts(await calls.ask(fetchBatches, text)), [1, 1, 1, 1, 1])
  assert.equal(calls.call.fetchMemory.usedBytes, 0)
})

test('a request that waits while its topic is deleted is not told that its offset is out of range', async () => {
  const calls = new DirectCalls()
  await fill(calls)
  const waiting = calls.ask(fetchBatches, 'Fetch {topics: [{topic: orders, partitions: [{fetchOffset: 1}]}]}')
  while (calls.broker.listeners === 0) await setImmediate()
  await calls.broker.deleteTopic('orders')
  calls.time.advance(500)
  assert.equal((await waiting).responses[0]?.partitions[0]?.errorCode, errorCodes.unknownTopicOrPartition)
})

test('the next request of a connection starts only when a Fetch waits, not while it reads', async (t) => {
  const passOn = t.mock.fn(() => undefined)
  const calls = new DirectCalls({ passOn })
  await fill(calls)
  await calls.ask(fetchBatches, `Fetch {${allPartitions}}`)
  assert.equal(passOn.mock.callCount(), 0)
  const waiting = calls.ask(fetchBatches, `Fetch {minBytes: 100000, ${allPartitions}}`)
  while (calls.broker.listeners === 0) await setImmediate()
  assert.equal(passOn.mock.callCount(), 1)
  calls.time.advance(500)
  await waiting
})

test('a thousand requests all get their batch, with 32 reads at a time', async () => {
  const calls = new DirectCalls()
  await fill(calls)
  const read = calls.broker.read.bind(calls.broker)
  const reads = { running: 0, most: 0 }
  calls.broker.read = async (...args) => {
    reads.most = Math.max(reads.most, ++reads.running)
    await setImmediate()
    reads.running--
    return await read(...args)
  }
  const text = 'Fetch {topics: [{topic: orders, partitions: [{partition: 0}]}]}'
  const requests = Array.from({ length: 1_000 }, () => calls.ask(fetchBatches, text))
  for (const response of await Promise.all(requests)) assert.deepEqual(batchCounts(response), [1])
  assert.equal(reads.most, 32)
})
