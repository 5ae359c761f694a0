// A member of a share group against the server of the product, on a network inside this process.
import assert from 'node:assert/strict'
import test from 'node:test'
import { MemoryBroker } from '../../../test/support/kafka/memory-broker.ts'
import { MemoryNetwork } from '../../../test/support/kafka/memory-network.ts'
import { silentLogger } from '../../base/io/index.ts'
import { createNodeEntropy, createNodeTime } from '../../base/platform/index.ts'
import { emptyBytes, latin1FromBytes, utf8Encode } from '../../base/util/index.ts'
import { writeBatch } from '../codec/index.ts'
import { createKafkaServer } from '../server/index.ts'
import { describeShareGroup, KafkaClient, ShareConsumer } from './index.ts'

const address = { host: 'localhost', port: 9092 }

test('consumers of a queue share its records, and what one did not accept goes to another', async (t) => {
  const [network, time] = [new MemoryNetwork(), createNodeTime()]
  const broker = new MemoryBroker({ id: 1, ...address })
  const server = createKafkaServer({
    broker,
    network,
    time,
    entropy: createNodeEntropy(),
    logger: silentLogger,
  })
  await server.listen(address)
  const clients: KafkaClient[] = []
  t.after(async () => {
    for (const client of clients) client.close()
    await server.stop()
  })
  const topic = await broker.createTopic({ name: 'jobs', partitions: 2, configuration: {} })
  await broker.configureGroup('work', () => ({ 'share.auto.offset.reset': 'earliest' }))
  for (const partition of [0, 1]) {
    const values = [1, 2, 3, 4].map((i) => ({ value: utf8Encode(`${partition}-${i}`) }))
    await broker.append([{ topic, partition, batch: writeBatch(values, { timestamp: 1 }) }])
  }

  /** Takes `count` records and accepts all but the last one. */
  const work = async (memberId: string, count: number): Promise<string[]> => {
    const client = new KafkaClient({
      network,
      time,
      clientId: memberId,
      brokers: [address],
      timeoutMs: 10_000,
    })
    clients.push(client)
    const options = { group: 'work', topic: 'jobs', memberId, decompress: () => emptyBytes }
    const consumer = new ShareConsumer(client, options)
    await consumer.join()
    const taken: string[] = []
    for await (const records of consumer.take(() => count - taken.length)) {
      taken.push(...records.map(({ value = emptyBytes }) => latin1FromBytes(value)))
      const isLast = taken.length >= count
      for (const record of isLast ? records.slice(0, -1) : records) void record.acknowledge('accept')
      if (isLast) consumer.stop()
    }
    await consumer.leave()
    return taken
  }
  const first = await work('anna', 5)
  assert.equal(first.length, 5)
  const second = await work('ben', 4)
  const accepted = [...first.slice(0, -1), ...second]
  assert.deepEqual(accepted.sort(), ['0-1', '0-2', '0-3', '0-4', '1-1', '1-2', '1-3', '1-4'])
  const [client] = clients
  const group = client && (await describeShareGroup(client, 'work'))
  assert.deepEqual(
    [group?.state, group?.members, group?.partitions.map(({ records }) => records)],
    ['Empty', [], [0, 1]],
  )
})
