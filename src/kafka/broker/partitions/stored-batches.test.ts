// Retries of producers that a crowded partition has forgotten, on a whole node in virtual time.
import assert from 'node:assert/strict'
import test from 'node:test'
import { recordBatch } from '../../../../test/support/events/batches.ts'
import { errorOf, WiredBrokers } from '../../../../test/support/kafka/wired-brokers.ts'
import { present } from '../../../base/util/index.ts'
import type { TopicConfiguration } from '../contract/contract.ts'

/** Producer 1 has stored two batches at the offsets 1 and 2. Then 10,000 others have come, and it is forgotten. */
async function forgetProducer(configuration: TopicConfiguration) {
  const cluster = await WiredBrokers.start(1)
  const { machine, wired } = cluster.node(0)
  const { broker } = present(wired, 'it runs')
  const created = broker.createTopic({ name: 'orders', partitions: 1, configuration }, 30_000)
  const topic = await cluster.scheduler.complete(created)
  await cluster.produce('orders', 0, 'first')
  // The clock of the producer is ahead.
  const sentMs = machine.clock.wallMs + 1_000
  /** Resolves with the offset, or with the name of the error. */
  const send = async (sequence: number, timestamp = sentMs): Promise<number | string | undefined> => {
    const records = `{records: [a], producerId: 1, baseSequence: ${sequence}, timestamp: ${timestamp}}`
    const topicData = `[{name: orders, partitionData: [{index: 0, records: ${records}}]}]`
    const { responses } = await cluster.ask(1, 'Produce', `{timeoutMs: 10000, topicData: ${topicData}}`)
    const result = responses[0]?.partitionResponses[0]
    return errorOf(result) === 'none' ? result?.baseOffset : errorOf(result)
  }
  assert.deepEqual([await send(0), await send(1)], [1, 2])
  for (let minutes = 0; minutes < 25; minutes += 5) {
    machine.clock.setWall(machine.clock.wallMs + 5 * 60_000)
    const appends = Array.from({ length: 2_000 }, (_, i) => {
      const producerId = 2 + 400 * minutes + i
      const batch = recordBatch({
        records: 1,
        producerId,
        producerEpoch: 0,
        sequence: 0,
        timestamp: machine.clock.wallMs,
      })
      return { topic, partition: 0, batch }
    })
    await cluster.scheduler.complete(broker.append(appends, 5_000))
  }
  assert.ok(broker.producers(topic, 0).every(({ id }) => id !== 1))
  return { send, sentMs }
}

test('the retries of a forgotten producer get their offsets, and its new batches are stored', async () => {
  const { send, sentMs } = await forgetProducer({})
  assert.deepEqual([await send(0), await send(1)], [1, 2])
  assert.equal(await send(2), 10_003, 'a new batch may have an old time')
  assert.equal(await send(1), 2, 'the partition knows the producer again, but not this batch')
  assert.equal(
    await send(1, sentMs - 1),
    'outOfOrderSequenceNumber',
    'another batch with that number is no retry',
  )
})

test('a retry is also found in a topic with LogAppendTime', async () => {
  const { send } = await forgetProducer({ 'message.timestamp.type': 'LogAppendTime' })
  assert.equal(await send(1), 2)
})
