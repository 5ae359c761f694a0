// The client against the server of the product, on a network inside this process that can lose responses.
import assert from 'node:assert/strict'
import test, { type TestContext } from 'node:test'
import { MemoryBroker } from '../../../test/support/kafka/memory-broker.ts'
import { MemoryNetwork } from '../../../test/support/kafka/memory-network.ts'
import { type Address, type Connection, type Network, silentLogger } from '../../base/io/index.ts'
import { createNodeEntropy, createNodeTime } from '../../base/platform/index.ts'
import { emptyBytes, latin1FromBytes, QuorateError, utf8Encode } from '../../base/util/index.ts'
import { type NewRecord, partitionOfKey, writeBatch, writeMarker } from '../codec/index.ts'
import { createKafkaServer } from '../server/index.ts'
import { AbortedTransactions } from './aborted-transactions.ts'
import { assignRanges } from './assignors.ts'
import { readAssignment, writeAssignment, writeSubscription } from './consumer-protocol.ts'
import {
  commitOffsets,
  createTopic,
  deleteGroup,
  deleteTopic,
  describeGroup,
  groupLag,
  KafkaClient,
  listGroups,
  Producer,
  type ReceivedRecord,
  RecordReader,
  setPartitionCount,
} from './index.ts'
import { ReceivedBatch } from './received-batch.ts'

const address: Address = { host: 'localhost', port: 9092 }
const decompress = (): Uint8Array => emptyBytes

/** Loses the connection when the next response with at least this many bytes arrives. */
class LossyNetwork implements Network {
  readonly #network: Network
  losesResponse = false

  constructor(network: Network) {
    this.#network = network
  }

  listen: Network['listen'] = (...args) => this.#network.listen(...args)

  async connect(to: Address, timeoutMs: number): Promise<Connection> {
    const connection = await this.#network.connect(to, timeoutMs)
    const { setHandlers } = connection
    connection.setHandlers = (handlers) =>
      setHandlers.call(connection, {
        ...handlers,
        onData: (bytes) => {
          if (!this.losesResponse) return handlers.onData(bytes)
          this.losesResponse = false
          connection.destroy()
        },
      })
    return connection
  }
}

async function startCluster(t: TestContext, isLoginRequired = false) {
  const network = new LossyNetwork(new MemoryNetwork())
  const time = createNodeTime()
  const broker = new MemoryBroker({ id: 1, ...address })
  const server = createKafkaServer({
    broker,
    network,
    time,
    entropy: createNodeEntropy(),
    logger: silentLogger,
  })
  await server.listen(address, isLoginRequired)
  const client = new KafkaClient({ network, time, clientId: 'test', brokers: [address], timeoutMs: 10_000 })
  t.after(async () => {
    client.close()
    await server.stop()
  })
  return { network, broker, client }
}

function newTopic(name: string, partitions: number) {
  return { name, partitions, replicas: undefined, configuration: new Map() }
}

/** At least `count` records, which begin at the same offset in each partition. */
async function readAll(client: KafkaClient, topic: string, partitions: number, count: number, offset = 0) {
  const positions = Array.from({ length: partitions }, (_, partition) => ({ topic, partition, offset }))
  const reader = new RecordReader(client, positions, { decompress })
  const records: ReceivedRecord[] = []
  for await (const some of reader.read()) {
    records.push(...some)
    if (records.length >= count) reader.stop()
  }
  return records
}

function textOf({ value = emptyBytes }: Pick<NewRecord, 'value'>): string {
  return latin1FromBytes(value)
}

test('records arrive once and in order, although an acknowledgement is lost and the leader changes', async (t) => {
  const { network, broker, client } = await startCluster(t)
  await createTopic(client, newTopic('orders', 2))
  const producer = await Producer.open(client, 'orders')
  const values = Array.from({ length: 60 }, (_, i) => String(i))
  const add = (some: readonly string[]): void => {
    for (const value of some)
      producer.add({ key: utf8Encode(`key${Number(value) % 5}`), value: utf8Encode(value) })
  }
  add(values.slice(0, 20))
  await producer.flush()
  network.losesResponse = true
  add(values.slice(20, 40))
  await producer.flush()
  assert.equal(network.losesResponse, false, 'the test lost an answer')
  broker.appendError = new QuorateError('not-leader', 'another node leads')
  add(values.slice(40))
  await producer.flush()
  assert.equal(broker.appendError, undefined, 'the server refused once')
  assert.equal(producer.acknowledgedCount, values.length)

  const records = await readAll(client, 'orders', 2, values.length)
  for (let key = 0; key < 5; key++) {
    const ofKey = records.filter((record) => latin1FromBytes(record.key ?? emptyBytes) === `key${key}`)
    const expected = values.filter((value) => Number(value) % 5 === key)
    assert.deepEqual(ofKey.map(textOf), expected)
    assert.equal(new Set(ofKey.map(({ partition }) => partition)).size, 1, 'a key has one partition')
  }
})

test('a batch is decoded on demand, from the wanted offset up to a malformed record', () => {
  const records = ['a', 'b', 'c', 'd', 'e'].map((text) => ({ value: utf8Encode(text) }))
  const bytes = writeBatch(records, { timestamp: 0 })
  const from = { topic: 'letters', partition: 0, offset: 1 }
  const whole = new ReceivedBatch(from, bytes)
  assert.deepEqual(
    [whole.take(3)?.map(textOf), whole.take()?.map(textOf), whole.take()],
    [['b', 'c', 'd'], ['e'], undefined],
  )
  const cut = new ReceivedBatch(from, bytes.subarray(0, -1))
  assert.equal(cut.take(3)?.length, 3)
  assert.throws(() => cut.next(), { code: 'frame-malformed' })
})

test('a change of a topic whose response is lost is not refused as a second one', async (t) => {
  const { network } = await startCluster(t)
  // The same server under a second name stands for the next node.
  const other = { ...address, host: 'other' }
  const viaAlias: Network = {
    listen: network.listen,
    connect: (_, timeoutMs) => network.connect(address, timeoutMs),
  }
  const options = { network: viaAlias, time: createNodeTime(), clientId: 'test', timeoutMs: 10_000 }
  const client = new KafkaClient({ ...options, brokers: [address, other] })
  t.after(() => client.close())
  const losing = async <Result>(change: () => Promise<Result>): Promise<Result> => {
    await client.topics()
    network.losesResponse = true
    return await change()
  }
  assert.equal(await losing(() => createTopic(client, newTopic('orders', 2))), 'found')
  await assert.rejects(createTopic(client, newTopic('orders', 2)), { code: 'topic-exists' })
  await assert.rejects(
    losing(() => createTopic(client, newTopic('orders', 5))),
    { code: 'topic-exists' },
  )
  await losing(() => setPartitionCount(client, 'orders', 3))
  await assert.rejects(
    losing(() => setPartitionCount(client, 'orders', 1)),
    { code: 'invalid-argument' },
  )
  await losing(() => deleteTopic(client, 'orders'))
  await assert.rejects(deleteTopic(client, 'orders'), { code: 'topic-not-found' })
})

test('a producer with a full queue waits until records are acknowledged', async (t) => {
  const { client } = await startCluster(t)
  await createTopic(client, newTopic('big', 1))
  const producer = await Producer.open(client, 'big')
  const value = new Uint8Array(100_000)
  let waits = 0
  for (let i = 0; i < 200; i++) {
    if (producer.add({ value })) continue
    waits++
    await producer.hasRoom()
  }
  await producer.flush()
  assert.ok(waits > 0)
  const records = await readAll(client, 'big', 1, 200)
  assert.equal(records.length, 200)
  // Each batch has several records.
  const [first] = await readAll(client, 'big', 1, 1, 3)
  assert.equal(first?.offset, 3)
})

test('a record that no server takes ends the producer with the reason', async (t) => {
  const { client } = await startCluster(t)
  await createTopic(client, newTopic('small', 1))
  const producer = await Producer.open(client, 'small')
  producer.add({ value: new Uint8Array(3_000_000) })
  await assert.rejects(producer.flush(), { code: 'request-too-large' })
  assert.throws(() => producer.add({ value: emptyBytes }), { code: 'request-too-large' })
  await assert.rejects(Producer.open(client, 'missing'), { code: 'topic-not-found' })
})

test('the lag of a group is counted in records and seconds', async (t) => {
  const { client } = await startCluster(t)
  await createTopic(client, newTopic('orders', 1))
  const producer = await Producer.open(client, 'orders')
  const nowMs = client.time.wallMs()
  for (const secondsAgo of [100, 60, 20]) {
    producer.add({ value: emptyBytes, timestamp: nowMs - secondsAgo * 1_000 })
    await producer.flush()
  }
  const place = { topic: 'orders', partition: 0 }
  const lagAt = async (offset: number) => {
    await commitOffsets(client, 'billing', [{ ...place, offset }])
    const [lag] = await groupLag(client, 'billing', [place])
    return { ...lag, seconds: Math.floor((lag?.seconds ?? -1) / 10) * 10 }
  }
  assert.deepEqual(await lagAt(1), { ...place, committed: 1, end: 3, records: 2, seconds: 60 })
  assert.deepEqual(await lagAt(3), { ...place, committed: 3, end: 3, records: 0, seconds: 0 })
  assert.deepEqual(
    (await listGroups(client)).map(({ name }) => name),
    ['billing'],
  )
  await deleteGroup(client, 'billing')
  assert.equal(await describeGroup(client, 'billing'), undefined)
})

test('a server that speaks another protocol is named at once', async () => {
  const network = new MemoryNetwork()
  await network.listen(address, (connection) => {
    const onData = (): void => {
      connection.write(utf8Encode('HTTP/1.1 400 Bad Request\r\n\r\n'))
    }
    connection.setHandlers({ onData, onDrain: () => undefined, onClose: () => undefined })
  })
  const options = { network, time: createNodeTime(), clientId: 'test', timeoutMs: 10_000 }
  const client = new KafkaClient({ ...options, brokers: [address] })
  await assert.rejects(client.topics(), { message: 'localhost:9092 does not answer like a Kafka server' })
  const nobody = new KafkaClient({ ...options, brokers: [{ host: 'localhost', port: 1 }] })
  await assert.rejects(nobody.topics(), { code: 'connect-failed' })
})

test('keys have the partitions that Java chooses', () => {
  // The hashes are those of the tests of Kafka.
  const hashes = {
    '21': -973932308,
    foobar: -790332482,
    'a-little-bit-long-string': -985981536,
    abc: 479470107,
  }
  for (const [key, hash] of Object.entries(hashes))
    assert.equal(partitionOfKey(utf8Encode(key), 2 ** 31), hash & 0x7fff_ffff, key)
})

test('the members of a group get adjacent partitions of the topics that they want', () => {
  const memberOf = (memberId: string, ...topics: string[]) => ({
    memberId,
    groupInstanceId: undefined,
    metadata: writeSubscription(topics),
  })
  const place = { leader: 1, leaderEpoch: 0, replicas: [1], inSync: [1] }
  const topics = [
    { name: 'orders', id: '1', isInternal: false, partitions: [place, place, place, place] },
    { name: 'bills', id: '2', isInternal: false, partitions: [place] },
  ]
  const members = [memberOf('c', 'orders'), memberOf('a', 'orders', 'bills'), memberOf('b', 'orders', 'gone')]
  const texts = [...assignRanges(members, topics)].map(([member, partitions]) => {
    // They travel through the coordinator as bytes.
    const received = readAssignment(writeAssignment(partitions))
    return `${member}: ${received.map(({ topic, partition }) => `${topic}-${partition}`).join(' ')}`
  })
  assert.deepEqual(texts, ['a: orders-0 orders-1 bills-0', 'b: orders-2', 'c: orders-3'])
})

test('records of aborted transactions are hidden, and those of others are not', () => {
  const aborted = new AbortedTransactions([{ producerId: 7, firstOffset: 0 }])
  const producer = { timestamp: 0, producerEpoch: 0, baseSequence: 0, isTransactional: true }
  const batchOf = (producerId: number) => writeBatch([{ value: emptyBytes }], { ...producer, producerId })
  const end = { isCommitted: false, producerId: 7, producerEpoch: 0, coordinatorEpoch: 0, transaction: 1 }
  const batches = [batchOf(7), batchOf(8), writeMarker(end, 0), batchOf(7)]
  assert.deepEqual(
    batches.map((batch) => aborted.hides(batch)),
    [true, false, true, false],
  )
})

test('several partitions without a leader are not taken for missing ones', async (t) => {
  const { broker, client } = await startCluster(t)
  await createTopic(client, newTopic('orders', 2))
  t.mock.method(broker, 'leaderOf', () => ({ broker: undefined, epoch: 1 }))
  client.forgetLeaders()
  const partitions = [0, 1].map((partition) => ({ topic: 'orders', partition }))
  assert.deepEqual(await client.byLeader(partitions), new Map([[undefined, partitions]]))
})
