// What users do with kafkajs.
import assert from 'node:assert/strict'
import { type Admin, CompressionTypes, type ConfigResourceTypes, type Consumer, type Producer } from 'kafkajs'
import type { Claim } from '../report.ts'
import { Arrivals, eventually } from './arrivals.ts'
import {
  assertRefused,
  atLeader,
  connectKafkajs,
  createTopic,
  deleteRecords,
  quickConsumer,
  toMessage,
  toRecord,
} from './kafkajs.ts'
import { assertOffsets, assertSameRecords, newName, numberedRecords, type StoredRecord } from './records.ts'

// Node cannot import this value by name.
const topicResource: ConfigResourceTypes.TOPIC = 2

interface Tools {
  brokers: readonly string[]
  admin: Admin
  producer: Producer
}

const claims: Record<string, (tools: Tools) => Promise<void>> = {
  'creates, describes, extends and deletes topics': async ({ brokers, admin }) => {
    const topic = newName('managed')
    assert.equal(await admin.createTopics({ topics: [{ topic, numPartitions: 2 }] }), true)
    assert.equal(await admin.createTopics({ topics: [{ topic }] }), false, 'it exists')
    assert.ok((await admin.listTopics()).includes(topic))
    await admin.createPartitions({ topicPartitions: [{ topic, count: 5 }] })
    const read = async () => (await admin.fetchTopicMetadata({ topics: [topic] })).topics[0]?.partitions ?? []
    // Another broker than the one that added them may answer, and know them a moment later.
    let partitions: Awaited<ReturnType<typeof read>> = []
    await eventually(async () => {
      partitions = await read()
      return partitions.length > 2
    })
    assert.deepEqual(partitions.map((partition) => partition.partitionId).sort(), [0, 1, 2, 3, 4])
    const cluster = await admin.describeCluster()
    const ids = cluster.brokers.map((broker) => broker.nodeId)
    for (const { leader } of partitions) assert.ok(ids.includes(leader))
    const addresses = cluster.brokers.map(({ host, port }) => `${host}:${port}`)
    for (const broker of brokers) assert.ok(addresses.includes(broker), broker)
    await admin.deleteTopics({ topics: [topic] })
    await eventually(async () => !(await admin.listTopics()).includes(topic))
    // By default, kafkajs repeats this for ten seconds.
    const hasty = connectKafkajs(brokers).admin({ retry: { retries: 0 } })
    await hasty.connect()
    await assertRefused(hasty.deleteTopics({ topics: [topic] }), 'UNKNOWN_TOPIC_OR_PARTITION')
    await hasty.disconnect()
  },

  'is told why a topic is refused': async ({ admin }) => {
    const refuse = (topic: string, numPartitions: number, type: string) =>
      assertRefused(admin.createTopics({ topics: [{ topic, numPartitions }] }), type)
    await refuse('no spaces', 1, 'INVALID_TOPIC_EXCEPTION')
    await refuse('x'.repeat(250), 1, 'INVALID_TOPIC_EXCEPTION')
    await refuse(newName('none'), 0, 'INVALID_PARTITIONS')
  },

  'reads and changes the configuration of a topic': async ({ brokers, admin }) => {
    const topic = newName('configured')
    await createTopic(brokers, topic, 1, { 'retention.ms': '1234000' })
    const resource = { type: topicResource, name: topic }
    const retention = async () => {
      const resources = [{ ...resource, configNames: ['retention.ms'] }]
      const answer = await admin.describeConfigs({ resources, includeSynonyms: false })
      return answer.resources[0]?.configEntries.map(({ configName, configValue }) => [
        configName,
        configValue,
      ])
    }
    assert.deepEqual(await retention(), [['retention.ms', '1234000']])
    const configEntries = [{ name: 'retention.ms', value: '9876000' }]
    await admin.alterConfigs({ validateOnly: false, resources: [{ ...resource, configEntries }] })
    await eventually(async () => (await retention())?.[0]?.[1] === '9876000')
  },

  'produces with every kind of acknowledgement, and knows the offsets': async ({ brokers, producer }) => {
    const topic = newName('acks')
    await createTopic(brokers, topic, 1)
    const send = (first: number, acks: number, compression = CompressionTypes.None) =>
      producer.send({ topic, acks, compression, messages: numberedRecords(first, 50).map(toMessage) })
    const [one] = await send(0, 1)
    assert.equal(one?.baseOffset, '0')
    const [all] = await send(50, -1, CompressionTypes.GZIP)
    assert.equal(all?.baseOffset, '50')
    await send(100, 0)
    assertSameRecords(await read(brokers, topic, 150), numberedRecords(0, 150))
  },

  'sends many batches at once through an idempotent producer': async ({ brokers }) => {
    const topic = newName('idempotent')
    await createTopic(brokers, topic, 1)
    const producer = connectKafkajs(brokers).producer({ idempotent: true, maxInFlightRequests: 1 })
    await producer.connect()
    const batches = Array.from({ length: 40 }, (_, i) => numberedRecords(25 * i, 25).map(toMessage))
    await Promise.all(batches.map((messages) => producer.send({ topic, messages })))
    await producer.disconnect()
    const records = await read(brokers, topic, 1_000)
    assertOffsets(records)
    // kafkajs does not keep the order of calls that do not wait for each other.
    const numberOf = (i: number) => Number(records[25 * i]?.value?.split(' ')[1])
    const order = batches.map((_, i) => numberOf(i)).sort((a, b) => a - b)
    assert.deepEqual(
      order,
      batches.map((_, i) => 25 * i),
    )
    for (const i of batches.keys()) {
      assertSameRecords(records.slice(25 * i, 25 * i + 25), numberedRecords(numberOf(i), 25))
    }
  },

  'keeps the partition of a key, and sends to a partition': async ({ brokers, producer }) => {
    const topic = newName('partitions')
    await createTopic(brokers, topic, 4)
    const keyed = numberedRecords(0, 70)
    await producer.send({ topic, messages: keyed.map(toMessage) })
    const chosen = [0, 1, 2, 3].map((partition) => ({ partition, value: `for ${partition}` }))
    await producer.send({ topic, messages: chosen })
    const records = await read(brokers, topic, 74)
    const partitionOf = new Map(records.filter(({ key }) => key !== null).map((r) => [r.key, r.partition]))
    for (const { key, value, partition } of records) {
      if (key === null) assert.equal(value, `for ${partition}`)
      else assert.equal(partition, partitionOf.get(key))
    }
    const byKey = (all: readonly { key: string | null; value: string | null }[]) =>
      [...partitionOf.keys()].sort().map((key) => all.filter((r) => r.key === key).map((r) => r.value))
    assert.deepEqual(byKey(records), byKey(keyed))
  },

  // 70 bytes are the header of a batch and what a record has beside its value.
  'sends a record of exactly the largest size, and is refused one more byte': async ({
    brokers,
    producer,
  }) => {
    const topic = newName('limit')
    await createTopic(brokers, topic, 1, { 'max.message.bytes': '8000' })
    const send = (length: number) => producer.send({ topic, messages: [{ value: 'x'.repeat(length) }] })
    await send(8_000 - 70)
    await assertRefused(send(8_000 - 69), 'MESSAGE_TOO_LARGE')
    await send(1)
    const records = await read(brokers, topic, 2)
    assert.deepEqual(
      records.map((record) => record.value?.length),
      [7_930, 1],
    )
  },

  'is told that a topic does not exist': async ({ brokers }) => {
    const topic = newName('unknown')
    const kafka = connectKafkajs(brokers)
    const producer = kafka.producer({ allowAutoTopicCreation: false, retry: { retries: 1 } })
    await producer.connect()
    await assertRefused(producer.send({ topic, messages: [{ value: 'x' }] }), 'UNKNOWN_TOPIC_OR_PARTITION')
    await producer.disconnect()
    const consumer = kafka.consumer({ groupId: newName('group'), allowAutoTopicCreation: false })
    await consumer.connect()
    await assertRefused(consumer.subscribe({ topic }), 'UNKNOWN_TOPIC_OR_PARTITION')
    await consumer.disconnect()
  },

  'finds offsets by time, and reads from an offset': async ({ brokers, producer }) => {
    const topic = newName('positions')
    await createTopic(brokers, topic, 1)
    for (const first of [0, 10, 20]) {
      const messages = numberedRecords(first, 10).map((record) => ({
        ...toMessage(record),
        timestamp: String(1_700_000_000_000 + first),
      }))
      await producer.send({ topic, messages })
    }
    const [offsets] = await atLeader(brokers, (admin) => admin.fetchTopicOffsets(topic))
    assert.deepEqual(offsets, { partition: 0, offset: '30', high: '30', low: '0' })
    const at = async (time: number) =>
      (await atLeader(brokers, (admin) => admin.fetchTopicOffsetsByTimestamp(topic, time)))[0]?.offset
    assert.equal(await at(1_700_000_000_000), '0')
    assert.equal(await at(1_700_000_000_001), '10')
    assert.equal(await at(1_700_000_000_020), '20')
    assert.equal(await at(1_700_000_000_021), '30', 'after the last record')
    const records = await read(brokers, topic, 8, (consumer) =>
      consumer.seek({ topic, partition: 0, offset: '22' }),
    )
    assertSameRecords(records, numberedRecords(22, 8))
  },

  'deletes the first records': async ({ brokers, producer }) => {
    const topic = newName('trimmed')
    await createTopic(brokers, topic, 1)
    await producer.send({ topic, messages: numberedRecords(0, 20).map(toMessage) })
    await deleteRecords(brokers, topic, 15)
    assert.equal((await atLeader(brokers, (admin) => admin.fetchTopicOffsets(topic)))[0]?.low, '15')
    const records = await read(brokers, topic, 5)
    assertSameRecords(records, numberedRecords(15, 5))
    assertOffsets(records, 15)
  },

  'balances a group, and continues after a restart': async (tools) => proveGroup(tools),
  'manages the offsets of a group': async (tools) => proveOffsets(tools),
}

export function kafkajsClaims(brokers: readonly string[]): Claim[] {
  return Object.entries(claims).map(([name, prove]) => ({
    name: `kafkajs ${name}`,
    prove: async () => {
      const kafka = connectKafkajs(brokers)
      const [admin, producer] = [kafka.admin(), kafka.producer()]
      await Promise.all([admin.connect(), producer.connect()])
      try {
        await prove({ brokers, admin, producer })
      } finally {
        await Promise.all([admin.disconnect(), producer.disconnect()])
      }
    },
  }))
}

async function read(
  brokers: readonly string[],
  topic: string,
  count: number,
  position?: (consumer: Consumer) => void,
): Promise<readonly StoredRecord[]> {
  const member = new Member(brokers, newName('reader'), topic)
  await member.start(position)
  await member.received.count(count)
  await member.stop()
  return member.received.all
}

class Member {
  readonly received = new Arrivals<StoredRecord>()
  readonly assignments = new Arrivals<readonly number[]>()
  readonly #consumer: Consumer
  readonly #topic: string

  constructor(brokers: readonly string[], groupId: string, topic: string) {
    this.#consumer = connectKafkajs(brokers).consumer({ groupId, ...quickConsumer })
    this.#topic = topic
    this.#consumer.on('consumer.group_join', ({ payload }) =>
      this.assignments.add(payload.memberAssignment[topic] ?? []),
    )
  }

  async start(position?: (consumer: Consumer) => void): Promise<void> {
    await this.#consumer.connect()
    await this.#consumer.subscribe({ topic: this.#topic, fromBeginning: true })
    await this.#consumer.run({
      eachMessage: async ({ partition, message }) => this.received.add(toRecord(partition, message)),
    })
    position?.(this.#consumer)
  }

  /** Commits the offsets and leaves the group. */
  stop(): Promise<void> {
    return this.#consumer.disconnect()
  }

  owns(count: number): Promise<void> {
    return this.assignments.until((all) => all.at(-1)?.length === count)
  }
}

async function proveGroup({ brokers, admin, producer }: Tools): Promise<void> {
  const [topic, group] = [newName('shared'), newName('group')]
  await createTopic(brokers, topic, 6)
  const produce = async (first: number) => {
    const messages = numberedRecords(first, 60).map((record, i) => ({
      ...toMessage(record),
      partition: i % 6,
    }))
    await producer.send({ topic, messages })
  }
  const members = [0, 1, 2].map(() => new Member(brokers, group, topic))
  await Promise.all(members.map((member) => member.start()))
  await Promise.all(members.map((member) => member.owns(2)))
  await produce(0)
  await Promise.all(members.map((member) => member.received.count(20)))

  const { groups } = await admin.listGroups()
  assert.ok(groups.some(({ groupId, protocolType }) => groupId === group && protocolType === 'consumer'))
  const description = (await admin.describeGroups([group])).groups[0]
  assert.equal(description?.state, 'Stable')
  assert.equal(description.members.length, 3)
  await assert.rejects(admin.deleteGroups([group]), (error: { groups: { errorCode: number }[] }) => {
    assert.equal(error.groups[0]?.errorCode, 68, 'the group is not empty')
    return true
  })

  await members.shift()?.stop()
  await Promise.all(members.map((member) => member.owns(3)))
  await produce(60)
  await Promise.all(members.map((member) => member.received.count(50)))
  await Promise.all(members.map((member) => member.stop()))

  await produce(120)
  const last = new Member(brokers, group, topic)
  await last.start()
  // A record can come twice if the leader of its partition changes, but none from before the restart.
  const values = () => new Set(last.received.all.map((record) => record.value))
  await last.received.until(() => values().size === 60)
  await last.stop()
  const expected = numberedRecords(120, 60).map((record) => record.value)
  assert.deepEqual([...values()].sort(), expected.sort())

  await admin.deleteGroups([group])
  assert.ok(!(await admin.listGroups()).groups.some(({ groupId }) => groupId === group))
}

async function proveOffsets({ brokers, admin, producer }: Tools): Promise<void> {
  const [topic, groupId] = [newName('offsets'), newName('group')]
  await createTopic(brokers, topic, 1)
  await producer.send({ topic, messages: numberedRecords(0, 20).map(toMessage) })
  const committed = async () => {
    const [answer] = await admin.fetchOffsets({ groupId, topics: [topic] })
    return answer?.partitions.map((partition) => partition.offset)
  }
  assert.deepEqual(await committed(), ['-1'])
  await admin.setOffsets({ groupId, topic, partitions: [{ partition: 0, offset: '13' }] })
  assert.deepEqual(await committed(), ['13'])
  const member = new Member(brokers, groupId, topic)
  await member.start()
  await member.received.count(7)
  await member.stop()
  assertSameRecords(member.received.all, numberedRecords(13, 7))
  assert.deepEqual(await committed(), ['20'])
  await admin.resetOffsets({ groupId, topic, earliest: true })
  const again = new Member(brokers, groupId, topic)
  await again.start()
  await again.received.count(20)
  await again.stop()
  assertSameRecords(again.received.all, numberedRecords(0, 20))
}
