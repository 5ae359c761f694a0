// Other clients write what the package consumes, and share groups with it.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { briefJava, kafkaClassPath } from '../../../bench/kafka-java.ts'
import type { ConsumedRecord, SkippedRecords, TopicConsumer } from '../../../src/index.ts'
import { Arrivals } from '../kafka/arrivals.ts'
import { connectKafkajs, deleteRecords, quickConsumer } from '../kafka/kafkajs.ts'
import { KcatMember, produceWithKcat } from '../kafka/kcat.ts'
import type { TopicClaim, TopicServers } from './claim.ts'
import { underKills } from './publish-claims.ts'

/** Joins the group `name` for the topic `name`. Resolves with a function that leaves it. */
type Join = (
  servers: TopicServers,
  name: string,
  got: (value: string) => void,
) => Promise<() => Promise<unknown>>

const partitions = [0, 1, 2, 3]
const roundMs = 200

const joinAsQuorate: Join = async (servers, name, got) => {
  const consumer = servers.connect().topic(name, { format: 'text' }).consume({ group: name })
  const looping = (async () => {
    for await (const { value } of consumer) got(value)
  })()
  await consumer.ready()
  return () => {
    consumer.stop()
    return looping
  }
}

const others: Readonly<Record<string, Join>> = {
  async kafkajs({ brokers }, name, got) {
    const consumer = connectKafkajs(brokers).consumer({ groupId: name, ...quickConsumer })
    await consumer.subscribe({ topic: name, fromBeginning: true })
    await consumer.run({ eachMessage: async ({ message }) => got(String(message.value)) })
    return () => consumer.disconnect()
  },
  async librdkafka({ brokers }, name, got) {
    const args = ['-X', 'auto.offset.reset=earliest', '-X', 'heartbeat.interval.ms=300']
    const member = new KcatMember(brokers, name, name, { args, onRecord: ({ value }) => got(String(value)) })
    return () => member.stop()
  },
  async Java({ brokers }, name, got) {
    const args = ['--bootstrap-server', brokers.join(), '--topic', name, '--group', name, '--from-beginning']
    const tool = [...briefJava, '-cp', kafkaClassPath(), 'org.apache.kafka.tools.consumer.ConsoleConsumer']
    const child = spawn('java', [...tool, ...args], { stdio: ['ignore', 'pipe', 'ignore'] })
    const ended = once(child, 'close')
    createInterface({ input: child.stdout }).on('line', got)
    return () => {
      child.kill('SIGTERM')
      return ended
    }
  },
}

async function take<Value>(consumer: TopicConsumer<Value>, count: number): Promise<ConsumedRecord<Value>[]> {
  const records: ConsumedRecord<Value>[] = []
  for await (const record of consumer) if (records.push(record) === count) consumer.stop()
  return records
}

/** The first member leads the group, and so assigns the partitions of the second. Then it leaves. */
async function shareGroup(servers: TopicServers, name: string, joins: readonly [Join, Join]): Promise<void> {
  const topic = servers.connect().topic(name, { format: 'text' })
  await topic.create({ partitions: partitions.length })
  const received = [new Set<string>(), new Set<string>()] as const
  const all = new Arrivals<string>()
  const join = (i: 0 | 1): ReturnType<Join> =>
    joins[i](servers, name, (value) => {
      received[i].add(value)
      all.add(value)
    })
  let round = 0
  /** Publishes a record to each partition, again and again, until the members get these numbers of them. */
  const untilShares = async (shares: string): Promise<void> => {
    for (; ; await sleep(roundMs)) {
      const values = partitions.map((partition) => `${round}:${partition}`)
      round++
      await topic.publishAll(values.map((value, partition) => ({ value, partition })))
      await all.until((got) => values.every((value) => got.includes(value)))
      if (received.map((got) => values.filter((value) => got.has(value)).length).join() === shares) return
    }
  }
  const leaves = [await join(0)]
  try {
    await untilShares('4,0')
    leaves.push(await join(1))
    await untilShares('2,2')
    await leaves.shift()?.()
    await untilShares('0,4')
  } finally {
    await Promise.all(leaves.map((leave) => leave()))
  }
}

export const consumeClaims: readonly TopicClaim[] = [
  {
    claim: 'a consumer reads all codecs of librdkafka, from the start, an offset, a time or the end',
    async run(servers, name) {
      const topic = servers.connect().topic(name, { format: 'text' })
      await topic.create({ partitions: 1 })
      const codecs = ['none', 'gzip', 'snappy', 'lz4', 'zstd']
      for (const codec of codecs) {
        const record = {
          key: codec,
          value: codec.repeat(500),
          headers: [['trace', 'ä']] as [string, string][],
        }
        await produceWithKcat(servers.brokers, name, [record], ['-z', codec])
      }
      const records = await take(topic.consume(), codecs.length)
      assert.deepEqual(
        records.map(({ key, value, headers }) => [key, value, headers]),
        codecs.map((codec) => [codec, codec.repeat(500), { trace: 'ä' }]),
      )
      assert.equal((await take(topic.consume({ from: 2 }), 1))[0]?.key, 'snappy')
      assert.equal((await take(topic.consume({ from: new Date(records[3]?.timeMs ?? 0) }), 1))[0]?.key, 'lz4')
      const late = topic.consume({ from: 'end', group: name })
      await late.ready()
      await topic.publish('late')
      assert.equal((await take(late, 1))[0]?.value, 'late')
    },
  },
  {
    claim: 'a consumer leaves out aborted records, reports deleted ones, and finds new partitions',
    async run(servers, name) {
      const topic = servers.connect().topic(name, { format: 'text' })
      await topic.create({ partitions: 1 })
      const kafka = connectKafkajs(servers.brokers, { retries: 20, maxRetryTime: 1_000 })
      const [admin, producer] = [kafka.admin(), kafka.producer({ transactionalId: name })]
      await Promise.all([admin.connect(), producer.connect()])
      try {
        await topic.publishAll(['read', 'deleted'].map((value) => ({ value })))
        await take(topic.consume({ group: name }), 1)
        await deleteRecords(servers.brokers, name, 2)
        for (const end of ['abort', 'commit'] as const) {
          const transaction = await producer.transaction()
          await transaction.send({ topic: name, messages: [{ value: end }] })
          await transaction[end]()
        }
        assert.equal((await take(topic.consume({ isolation: 'uncommitted' }), 1))[0]?.value, 'abort')

        const skipped: SkippedRecords[] = []
        const values: string[] = []
        const consumer = topic.consume({ group: name, onSkip: (each) => skipped.push(each) })
        for await (const { value } of consumer) {
          if (values.push(value) === 2) consumer.stop()
          if (values.length > 1) continue
          await admin.createPartitions({ topicPartitions: [{ topic: name, count: 2 }] })
          await produceWithKcat(servers.brokers, name, [{ key: 'k', value: 'new', headers: [] }], ['-p', '1'])
        }
        assert.deepEqual(values, ['commit', 'new'])
        assert.deepEqual(
          skipped.map(({ reason, offset, nextOffset }) => [reason, offset, nextOffset]),
          [['deleted', 1, 2]],
        )
        const [committed] = await admin.fetchOffsets({ groupId: name, topics: [name] })
        const offsets = committed?.partitions.map(({ partition, offset }) => `${partition}:${offset}`)
        assert.deepEqual(offsets?.sort(), ['0:6', '1:1'], 'the group has passed the marker')
      } finally {
        await Promise.all([admin.disconnect(), producer.disconnect()])
      }
    },
  },
  ...Object.entries(others).map(([other, join]) => ({
    claim: `a consumer shares a group with ${other}, whichever of them assigns`,
    async run(servers: TopicServers, name: string) {
      await shareGroup(servers, `${name}-a`, [joinAsQuorate, join])
      await shareGroup(servers, `${name}-b`, [join, joinAsQuorate])
    },
  })),
  {
    claim: 'two loops of a group get all records in their order while the servers are killed',
    async run(servers, name) {
      const topic = servers.connect().topic(name, { format: 'text' })
      await topic.create({ partitions: partitions.length })
      const got = new Arrivals<string>()
      const leaves = await Promise.all(
        [0, 1].map(() => joinAsQuorate(servers, name, (value) => got.add(value))),
      )
      let count = 0
      await underKills(servers, async () => {
        await topic.publishAll(partitions.map((partition) => ({ value: `${partition}:${count}`, partition })))
        count++
      })
      await got.until(
        (all) => all.length >= count * partitions.length && new Set(all).size === count * partitions.length,
      )
      await Promise.all(leaves.map((leave) => leave()))
      for (const partition of partitions)
        assert.deepEqual(
          [...new Set(got.all)].filter((value) => value.startsWith(`${partition}:`)),
          Array.from({ length: count }, (_, i) => `${partition}:${i}`),
        )
    },
  },
]
