import assert from 'node:assert/strict'
import test from 'node:test'
import { DirectCalls, repeated } from '../../../../test/support/kafka/direct-calls.ts'
import {
  batchHeaderBytes,
  compressionCodec,
  errorCodes,
  setMaxTimestamp,
  withRecords,
  writeBatch,
} from '../../codec/index.ts'
import { compressLz4 } from '../../compression/index.ts'
import { deleteRecords, listOffsets } from './partitions.ts'

const newest = -3

function batchAt(...times: number[]): Uint8Array {
  return writeBatch(
    times.map((timestamp) => ({ timestamp })),
    { timestamp: 1 },
  )
}

/** Offset and timestamp. */
async function lookUp(calls: DirectCalls, time: number): Promise<unknown[]> {
  const text = `ListOffsets {topics: [{name: times, partitions: [{timestamp: ${time}}]}]}`
  const found = (await calls.ask(listOffsets, text)).topics[0]?.partitions[0]
  return [found?.offset, found?.timestamp]
}

test('a search by time finds the record inside its batch, whatever the header of the producer said', async () => {
  const calls = new DirectCalls()
  await calls.createTopic('times')
  const tooHigh = batchAt(100, 300, 200)
  setMaxTimestamp(tooHigh, 9_000)
  const plain = batchAt(400, 700, 500, 700)
  const missing = withRecords(plain, compressLz4(plain.subarray(batchHeaderBytes)), {
    recordCount: 4,
    codec: compressionCodec.lz4,
  })
  setMaxTimestamp(missing, -1)
  for (const batch of [tooHigh, missing]) await calls.produce('times', batch)
  assert.deepEqual(await lookUp(calls, 0), [0, 100])
  assert.deepEqual(await lookUp(calls, 150), [1, 300])
  assert.deepEqual(await lookUp(calls, 450), [4, 700])
  assert.deepEqual(await lookUp(calls, 701), [-1, -1])
  assert.deepEqual(await lookUp(calls, newest), [4, 700])
})

test('a search by time skips deleted records, and headers of stored batches that claim too much', async () => {
  const calls = new DirectCalls()
  const topic = await calls.createTopic('times')
  const stale = batchAt(310, 320)
  setMaxTimestamp(stale, 9_000)
  for (const batch of [batchAt(800, 100, 200), stale, batchAt(600, 300, 600)])
    await calls.broker.append([{ topic, partition: 0, batch }])
  await calls.broker.deleteRecords(topic, 0, 1)
  assert.deepEqual(await lookUp(calls, 0), [1, 100])
  assert.deepEqual(await lookUp(calls, 500), [5, 600])
  assert.deepEqual(await lookUp(calls, newest), [5, 600])
})

test('a request that repeats a partition gets few searches, and lets other work run', async () => {
  const calls = new DirectCalls()
  await calls.createTopic('times')
  await calls.produce('times', batchAt(1))
  const { topics } = await calls.ask(
    listOffsets,
    'ListOffsets {topics: [{name: times, partitions: [{}]}]}',
    (request) => ({
      topics: request.topics.map((topic) => ({ ...topic, partitions: repeated(topic.partitions, 3_000) })),
    }),
  )
  assert.equal(topics[0]?.partitions.filter(({ errorCode }) => errorCode === errorCodes.none).length, 16)
  assert.ok(calls.time.turns >= 10, `${calls.time.turns} turns`)
})

test('DeleteRecords is refused for a topic that is only compacted', async () => {
  const calls = new DirectCalls()
  const expected = { compact: errorCodes.policyViolation, 'compact,delete': errorCodes.none }
  for (const [i, [policy, errorCode]] of Object.entries(expected).entries()) {
    await calls.createTopic(`t${i}`, { 'cleanup.policy': policy })
    const { topics } = await calls.ask(
      deleteRecords,
      `DeleteRecords {topics: [{name: t${i}, partitions: [{offset: -1}]}]}`,
    )
    assert.equal(topics[0]?.partitions[0]?.errorCode, errorCode, policy)
  }
})
