// An idempotent producer goes on while its topic is deleted and created again. Whole nodes in virtual time.
import assert from 'node:assert/strict'
import test from 'node:test'
import { errorOf, valuesOf, WiredBrokers } from '../../../test/support/kafka/wired-brokers.ts'
import { utf8Encode } from '../../base/util/index.ts'
import { writeBatch } from '../../kafka/codec/index.ts'
import { KafkaConnection } from '../../testing/simulator/clients/kafka-connection.ts'
import { topicName } from '../../testing/simulator/clients/topic-client.ts'
import { produce, produceRequest } from '../../testing/simulator/clients/topic-producer.ts'
import { SimulatedProcess } from '../../testing/simulator/index.ts'

/** Sends a batch with each of these numbers to a recreated topic. Returns the errors, and the numbers that it has then. */
async function sendToSuccessor(
  sequences: readonly number[],
  pauseMs: number,
): Promise<[Set<unknown>, number[]]> {
  const cluster = await WiredBrokers.start(1)
  const { scheduler } = cluster
  await cluster.create(topicName, 'numPartitions: 1, replicationFactor: 1')
  await cluster.ask(1, 'DeleteTopics', `{topics: [{name: ${topicName}}], timeoutMs: 10000}`)
  assert.equal(await cluster.create(topicName, 'numPartitions: 1, replicationFactor: 1'), 'none')
  const network = cluster.network.attach('producer', new SimulatedProcess(scheduler), true)
  const address = { host: cluster.nodeOf(1).name, port: 9092 }
  const connection = await scheduler.complete(
    KafkaConnection.open({ scheduler, network, clientId: 'test' }, address),
  )
  const replies = []
  for (const baseSequence of sequences) {
    const header = { timestamp: 1_700_000_000_000, producerId: 7, producerEpoch: 0, baseSequence }
    const batch = writeBatch([{ value: utf8Encode(`${baseSequence}`) }], header)
    replies.push(connection.call(produce, produceRequest(0, batch), 60_000))
    await cluster.pass(pauseMs)
  }
  const results = await scheduler.complete(Promise.all(replies))
  const errors = new Set(results.map(({ responses }) => errorOf(responses[0]?.partitionResponses[0])))
  return [errors, valuesOf(await cluster.fetch(1, topicName)).map(Number)]
}

test('a producer that continues its numbers in a recreated topic gets no error, and keeps its order', async () => {
  const sequences = Array.from({ length: 12 }, (_, at) => 55 + at)
  assert.deepEqual(await sendToSuccessor(sequences, 260), [new Set(['none']), sequences])
})

test('in a recreated topic, a batch that is sent again still precedes the later ones of its producer', async () => {
  assert.deepEqual(await sendToSuccessor([56, 57, 55], 100), [new Set(['none']), [55, 56, 57]])
  assert.deepEqual(await sendToSuccessor([1, 2, 0, 3], 100), [new Set(['none']), [0, 1, 2, 3]])
})
