// Clients whose brokers lag, at whole nodes in virtual time.
import assert from 'node:assert/strict'
import test from 'node:test'
import { WiredBrokers } from '../../../test/support/kafka/wired-brokers.ts'
import { emptyBytes, latin1FromBytes, SeededRandom, utf8Encode } from '../../base/util/index.ts'
import { type EarlierResponses, SimulatedMachine, throughRelay } from '../../testing/simulator/index.ts'
import { partitionOfKey } from '../codec/index.ts'
import {
  Consumer,
  createTopic,
  deleteTopic,
  KafkaClient,
  type OutgoingRecord,
  Publisher,
  RecordReader,
  setPartitionCount,
  TransactionalProducer,
} from './index.ts'

const topic = 'orders'
const delivery = { topic, codec: 0, timeoutMs: 20_000 }
const decompress = (): Uint8Array => emptyBytes
/** Ticks would take most of the time. */
const slowTicks = (): string[] => ['--heartbeat-interval=500', '--election-timeout=2500']
/** It belongs to the second of two partitions. */
const key = ['a', 'b', 'c', 'd'].map(utf8Encode).find((each) => partitionOfKey(each, 2) === 1)

class Story {
  readonly cluster: WiredBrokers
  readonly admin: KafkaClient
  readonly #earlier: EarlierResponses = new Map()
  #clientCount = 0
  /** These brokers repeat the first response that any client has got. */
  lagging: readonly string[] = []

  static async start(nodes: number, partitions: number): Promise<Story> {
    const story = new Story(await WiredBrokers.start(nodes, 0, slowTicks))
    await story.create(partitions)
    return story
  }

  constructor(cluster: WiredBrokers) {
    this.cluster = cluster
    this.admin = this.client()
  }

  /** It asks n1 first. */
  client(hidesTopicIds = false): KafkaClient {
    const { scheduler, network } = this.cluster
    const name = `client-${++this.#clientCount}`
    const world = new SimulatedMachine({ name, scheduler, network, random: new SeededRandom(1) }).boot()
    const stale = <Response>(host: string, [first]: readonly Response[]): Response | undefined =>
      this.lagging.includes(host) ? first : undefined
    const { time } = world
    return new KafkaClient({
      network: throughRelay(world.network, {
        time,
        earlier: this.#earlier,
        faults: { stale, hidesTopicIds },
      }),
      time,
      clientId: 'test',
      brokers: [{ host: 'n1', port: 9092 }],
      timeoutMs: 20_000,
    })
  }

  complete<Result>(work: Promise<Result>): Promise<Result> {
    return this.cluster.scheduler.complete(work)
  }

  async create(partitions: number): Promise<void> {
    const wanted = { name: topic, partitions, replicas: undefined, configuration: new Map() }
    await this.complete(createTopic(this.admin, wanted))
  }

  async replace(partitions: number): Promise<void> {
    await this.complete(deleteTopic(this.admin, topic))
    await this.create(partitions)
  }

  async grow(partitions: number): Promise<void> {
    await this.complete(setPartitionCount(this.admin, topic, partitions))
    await this.cluster.pass(500)
  }

  /** Its calls resolve with "partition:offset", or with the code of the error. */
  publisher(client: KafkaClient = this.client()): (record: OutgoingRecord) => Promise<string> {
    const publisher = new Publisher({ time: client.time, client: () => client })
    return (record) =>
      this.complete(
        new Promise((resolve) =>
          publisher.add(delivery, record, {
            stored: (partition, offset) => resolve(`${partition}:${offset}`),
            failed: ({ code }) => resolve(code),
          }),
        ),
      )
  }
}

/** A publisher looks up its topic again for a partition that it does not know. */
const unknownPartition = { partition: 9, value: 'x' }

test('a broker that lags moves no key to another partition, and makes no record fail', async () => {
  const story = await Story.start(1, 1)
  const publish = story.publisher()
  await publish({ value: 'a' })
  await story.grow(2)
  assert.equal(await publish({ partition: 1, value: 'b' }), '1:0')
  story.lagging = ['n1']
  await publish(unknownPartition)
  assert.equal(await publish({ key, value: 'c' }), '1:1')
  assert.equal(await publish({ partition: 1, value: 'd' }), '1:2')
})

test('a partition that seemed to be gone does not take a new record for the repetition of an old one', async () => {
  const story = await Story.start(1, 1)
  const publish = story.publisher(story.client(true))
  await publish({ value: 'a' })
  await story.grow(2)
  assert.equal(await publish({ partition: 1, value: 'b' }), '1:0')
  story.lagging = ['n1']
  await publish(unknownPartition)
  story.lagging = []
  assert.equal(await publish({ partition: 1, value: 'c' }), '1:1')
})

test('transactions and forks know all partitions that their client has seen', async () => {
  const story = await Story.start(1, 1)
  const client = story.client()
  await story.grow(2)
  await story.complete(client.topics([topic]))
  story.lagging = ['n1']
  const partitions: number[] = []
  const producer = new TransactionalProducer({ client: client.fork(), id: 'writer', isShared: false })
  const records = [{ delivery, record: { key, value: 'a' } }]
  await story.complete(producer.commit({ records, stored: (_, partition) => partitions.push(partition) }))
  assert.deepEqual(partitions, [1])
})

test('a publisher follows a topic that is replaced by a smaller one, and does not return to the old one', async () => {
  const story = await Story.start(1, 2)
  const publish = story.publisher()
  assert.equal(await publish({ key, value: 'a' }), '1:0')
  await story.replace(1)
  assert.equal(await publish({ partition: 1, value: 'b' }), 'topic-not-found')
  story.lagging = ['n1']
  await publish(unknownPartition)
  assert.equal(await publish({ key, value: 'c' }), '0:0')
})

test('one broker of three that lags hides no new partition, and brings back no topic that the client never saw', async () => {
  const story = await Story.start(3, 1)
  await story.replace(1)
  const [client, other] = [story.client(), story.client()]
  const [created] = await story.complete(client.topics([topic]))
  await story.grow(2)
  story.lagging = ['n1']
  const [found] = await story.complete(client.topics([topic]))
  assert.deepEqual([found?.id, found?.partitions.length], [created?.id, 2])
  assert.equal(await story.publisher(other)({ partition: 1, value: 'a' }), '1:0')
})

test('a client leaves a broker that responds but is cut off from the others', async () => {
  const story = await Story.start(3, 1)
  const publish = story.publisher()
  assert.equal(await publish({ value: 'a' }), '0:0')
  story.cluster.network.partition(['n1'], ['n2', 'n3'], 'both')
  await story.cluster.pass(8_000)
  await publish(unknownPartition)
  assert.equal(await publish({ value: 'b' }), '0:1')
})

test('a new client finds leaders and coordinators through a broker that the others no longer list', async () => {
  const story = await Story.start(3, 1)
  story.cluster.network.partition(['n1'], ['n2', 'n3'], 'both')
  await story.cluster.pass(20_000)
  const [reader, member] = [story.client(), story.client()]
  const [leader] = await story.complete(
    reader.atLeaders([{ topic, partition: 0 }], async (broker) => [reader.brokerAddress(broker)]),
  )
  assert.match(leader ?? '', /^n[23]:/)
  await story.complete(member.topics([]))
  const coordinator = await story.complete(
    member.atCoordinator('billing', async (broker) => member.brokerAddress(broker)),
  )
  assert.match(coordinator ?? '', /^n[23]:/)
})

test('a reader does not continue at its offset in a new topic of the same name', async () => {
  const story = await Story.start(1, 1)
  await story.publisher()({ value: 'old' })
  const reader = new RecordReader(story.client(), [{ topic, partition: 0, offset: 0 }], { decompress })
  const batches = reader.read()
  await story.complete(batches.next())
  await story.replace(1)
  const publish = story.publisher()
  for (const value of ['first', 'second']) await publish({ value })
  const readOn = async (): Promise<void> => {
    for await (const records of batches) assert.deepEqual(records, [])
  }
  await assert.rejects(story.complete(readOn()), { code: 'topic-not-found' })
})

test('a consumer goes on while its broker reports fewer partitions', async () => {
  const story = await Story.start(1, 1)
  await story.grow(2)
  const publish = story.publisher()
  await publish({ partition: 1, value: 'a' })
  const consumer = new Consumer(story.client(), {
    topics: [topic],
    group: 'billing',
    start: { offset: 0 },
    decompress,
    warn: assert.fail,
    stalled: assert.fail,
  })
  const values: string[] = []
  let assignedCount = 0
  const consume = async (): Promise<void> => {
    for await (const event of consumer.events()) {
      if (event.kind === 'assigned') assignedCount++
      if (event.kind === 'records') values.push(latin1FromBytes(event.records[0]?.value ?? emptyBytes))
      if (values.length === 2) consumer.stop()
    }
  }
  const consuming = consume()
  await story.cluster.until(() => values.length === 1, 'the consumer has the first record')
  story.lagging = ['n1']
  await story.cluster.pass(12_000)
  await publish({ partition: 1, value: 'b' })
  await story.complete(consuming)
  assert.deepEqual({ values, assignedCount }, { values: ['a', 'b'], assignedCount: 1 })
})
