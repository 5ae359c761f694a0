// Unmodified clients over loopback: topics, records, consumer groups.
import assert from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import test, { after } from 'node:test'
import { Admin, Consumer, Producer, stringDeserializers, stringSerializers } from '@platformatic/kafka'
import { Kafka, logLevel } from 'kafkajs'
import { MemoryBroker } from '../../../test/support/kafka/memory-broker.ts'
import { silentLogger } from '../../base/io/index.ts'
import { createNodeEntropy, createNodeNetwork, createNodeTime } from '../../base/platform/index.ts'
import { errorCodes } from '../codec/index.ts'
import { createKafkaServer } from './index.ts'

const host = '127.0.0.1'

// kafkajs sets timers with negative delays, and Node warns of each one.
process.removeAllListeners('warning')

async function startServer() {
  const network = createNodeNetwork({ logger: silentLogger })
  // The broker has to know its port before the server listens.
  const free = await network.listen({ host, port: 0 }, (connection) => connection.destroy())
  const { port } = free.address
  await free.close()
  const broker = new MemoryBroker({ id: 1, host, port })
  const parts = {
    broker,
    network,
    time: createNodeTime(),
    entropy: createNodeEntropy(),
    logger: silentLogger,
  }
  const server = createKafkaServer(parts)
  await server.listen({ host, port })
  after(() => server.stop())
  return { broker, server, address: `${host}:${port}` }
}

test('kafkajs creates a topic, produces, consumes in a group and deletes the topic', async () => {
  const { broker, server, address } = await startServer()
  const kafka = new Kafka({ brokers: [address], logLevel: logLevel.NOTHING })
  const admin = kafka.admin()
  await admin.connect()
  await admin.createTopics({ topics: [{ topic: 'orders', numPartitions: 2 }] })
  assert.deepEqual(await admin.listTopics(), ['orders'])

  const producer = kafka.producer({ idempotent: true })
  await producer.connect()
  const messages = Array.from({ length: 20 }, (_, i) => ({ key: `key${i}`, value: `value${i}` }))
  await producer.send({ topic: 'orders', messages })

  const consumer = kafka.consumer({ groupId: 'billing' })
  await consumer.connect()
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  const received: string[] = []
  await new Promise<void>((resolve, reject) => {
    consumer
      .run({
        eachMessage: async ({ message }) => {
          received.push(`${message.key}=${message.value}`)
          if (received.length === messages.length) resolve()
        },
      })
      .catch(reject)
  })
  await consumer.disconnect()
  assert.deepEqual(received.sort(), messages.map(({ key, value }) => `${key}=${value}`).sort())

  const committed = await admin.fetchOffsets({ groupId: 'billing', topics: ['orders'] })
  const offsets = committed[0]?.partitions.map(({ offset }) => Number(offset)) ?? []
  assert.equal(
    offsets.reduce((sum, offset) => sum + offset, 0),
    messages.length,
  )
  const { groups } = await admin.describeGroups(['billing'])
  assert.equal(groups[0]?.state, 'Empty')
  await admin.deleteGroups(['billing'])
  await admin.deleteTopics({ topics: ['orders'] })
  assert.deepEqual(broker.topics(), [])
  await producer.disconnect()
  await admin.disconnect()
  // A new member of a group is always asked to join again with its id.
  assert.deepEqual([...server.counts.errors.keys()], [errorCodes.memberIdRequired])
})

test('@platformatic/kafka creates a topic, produces, consumes in a group and deletes the topic', async () => {
  const { broker, address } = await startServer()
  const options = { clientId: 'test', bootstrapBrokers: [address] }
  const admin = new Admin(options)
  await admin.createTopics({ topics: ['orders'], partitions: 1, replicas: 1 })

  const producer = new Producer({ ...options, serializers: stringSerializers })
  const messages = Array.from({ length: 20 }, (_, i) => ({
    topic: 'orders',
    key: `key${i}`,
    value: `value${i}`,
  }))
  await producer.send({ messages })

  const consumer = new Consumer({ ...options, groupId: 'billing', deserializers: stringDeserializers })
  const stream = await consumer.consume({ topics: ['orders'], mode: 'earliest', autocommit: false })
  const received: string[] = []
  for await (const message of stream) {
    received.push(`${message.key}=${message.value}`)
    if (received.length < messages.length) continue
    await message.commit()
    break
  }
  assert.deepEqual(
    received,
    messages.map(({ key, value }) => `${key}=${value}`),
  )
  const [committed] = (await broker.groups.offsets('billing', 1000)).committed
  assert.equal(committed?.offset, messages.length)
  await consumer.close(true)
  await producer.close()
  await admin.deleteTopics({ topics: ['orders'] })
  assert.deepEqual(broker.topics(), [])
  await admin.close()
})

test('consumers of @platformatic/kafka share the partitions that the server assigns', async () => {
  const { broker, address } = await startServer()
  const options = { clientId: 'test', bootstrapBrokers: [address] }
  const admin = new Admin(options)
  await admin.createTopics({ topics: ['orders'], partitions: 2, replicas: 1 })
  const producer = new Producer({ ...options, serializers: stringSerializers })
  const group = { groupId: 'billing', groupProtocol: 'consumer' as const }
  const committed = new Set<number>()
  const commits = new EventEmitter()
  const start = async (): Promise<Consumer<string, string, string, string>> => {
    const consumer = new Consumer({ ...options, ...group, deserializers: stringDeserializers })
    const stream = await consumer.consume({ topics: ['orders'], mode: 'earliest', autocommit: false })
    stream.on('data', async (message) => {
      await message.commit()
      committed.add(message.partition)
      commits.emit('commit')
    })
    return consumer
  }
  const consumers = [await start(), await start()]
  // The first one revokes a partition, and the second one gets it.
  const partitions = consumers.map(async (consumer) => {
    for (;;) {
      const assigned = consumer.assignments?.flatMap((assignment) => assignment.partitions) ?? []
      if (assigned.length === 1) return assigned[0]
      await once(consumer, 'consumer:heartbeat:end')
    }
  })
  assert.deepEqual((await Promise.all(partitions)).sort(), [0, 1])
  await producer.send({
    messages: [0, 1].map((partition) => ({ topic: 'orders', partition, value: 'hello' })),
  })
  while (committed.size < 2) await once(commits, 'commit')
  const { committed: offsets } = await broker.groups.offsets('billing', 1000)
  assert.deepEqual(
    offsets.map(({ offset }) => offset),
    [1, 1],
  )
  for (const consumer of consumers) await consumer.close(true)
  const listed = (await admin.listGroups({ types: ['consumer'] })).get('billing')
  assert.deepEqual([listed?.groupType, listed?.state], ['consumer', 'Empty'])
  await producer.close()
  await admin.close()
})
