// kcat reads what the package has published, so that no mistake can cancel itself.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { isQuorateError, type Published } from '../../../src/index.ts'
import { kcat, produceWithKcat, readWithKcat } from '../kafka/kcat.ts'
import type { StoredRecord } from '../kafka/records.ts'
import type { TopicClaim, TopicServers } from './claim.ts'

/** The committed records. */
export function readAll({ brokers }: TopicServers, topic: string): Promise<StoredRecord[]> {
  return readWithKcat(brokers, topic, ['-o', 'beginning', '-e'])
}

/** The code of each error, or "stored". */
export async function outcomesOf(calls: readonly Promise<unknown>[]): Promise<string[]> {
  return (await Promise.allSettled(calls)).map((result) => {
    if (result.status === 'fulfilled') return 'stored'
    return isQuorateError(result.reason) ? result.reason.code : String(result.reason)
  })
}

/** Runs `step` again and again while each server is killed once. */
export async function underKills(servers: TopicServers, step: () => unknown): Promise<void> {
  let isOver = false
  const kills = async (): Promise<void> => {
    for (const _ of servers.brokers) {
      await sleep(500)
      await servers.kill()
    }
    await sleep(500)
  }
  const steps = async (): Promise<void> => {
    while (!isOver) await Promise.all([step(), sleep(5)])
  }
  const killing = kills().finally(() => {
    isOver = true
  })
  for (const result of await Promise.allSettled([killing, steps()]))
    if (result.status === 'rejected') throw result.reason
}

export const publishClaims: readonly TopicClaim[] = [
  {
    claim: 'a topic is created once, and a record has its key, headers, time and place',
    async run(servers, name) {
      const topic = servers.connect().topic<{ item: string }>(name)
      await assert.rejects(topic.publish({ item: 'early' }), { code: 'topic-not-found' })
      assert.deepEqual(
        (await Promise.all([topic.create({ partitions: 2 }), topic.create({ partitions: 2 })])).sort(),
        [false, true],
      )
      const timeMs = Date.now() - 60_000
      const options = { key: 'schlüssel', headers: { trace: 'ä', none: undefined }, partition: 1, timeMs }
      assert.deepEqual(await topic.publish({ item: '🍐' }, options), { partition: 1, offset: 0 })
      assert.deepEqual(await topic.publishTombstone('gone', { partition: 1 }), { partition: 1, offset: 1 })
      await assert.rejects(topic.publish({ item: 'far' }, { partition: 2 }), { code: 'topic-not-found' })
      assert.deepEqual(await readAll(servers, name), [
        { key: 'schlüssel', value: '{"item":"🍐"}', headers: [['trace', 'ä']], partition: 1, offset: 0 },
        { key: 'gone', value: null, headers: [], partition: 1, offset: 1 },
      ])
      assert.equal(
        await kcat(servers.brokers, ['-C', '-t', name, '-p', '1', '-c', '1', '-f', '%T']),
        `${timeMs}`,
      )
      await assert.rejects(
        servers
          .connect()
          .topic(`${name}-b`)
          .create({ settings: { 'retention.ms': 'soon' } }),
        {
          code: 'invalid-argument',
        },
      )
    },
  },
  {
    claim: "a key has the partition that Java's partitioner gives it, and records without a key use all",
    async run(servers, name) {
      const topic = servers.connect().topic(name, { format: 'text' })
      await topic.create({ partitions: 7 })
      const keys = Array.from({ length: 100 }, (_, i) => `${'ké'.repeat(i % 40)}${i}`)
      await produceWithKcat(
        servers.brokers,
        name,
        keys.map((key) => ({ key, value: '', headers: [] })),
        ['-X', 'partitioner=murmur2'],
      )
      const theirs = new Map((await readAll(servers, name)).map(({ key, partition }) => [key, partition]))
      const ours = await Promise.all(keys.map((key) => topic.publish('', { key })))
      assert.deepEqual(
        ours.map(({ partition }) => partition),
        keys.map((key) => theirs.get(key)),
      )
      const used = new Set<number>()
      for (let i = 0; i < 7; i++) used.add((await topic.publish('')).partition)
      assert.equal(used.size, 7)
    },
  },
  {
    claim: 'another client reads each codec',
    async run(servers, name) {
      const client = servers.connect()
      await client.topic(name).create({ partitions: 1, settings: { 'max.message.bytes': 100_000 } })
      const expected: string[] = []
      for (const compression of ['gzip', 'snappy', 'lz4', 'zstd'] as const) {
        // The topic takes the first value only if it is compressed.
        const values = [
          compression.repeat(50_000),
          ...Array.from({ length: 5_000 }, (_, i) => `${compression} ${i}`),
        ]
        await client
          .topic(name, { format: 'text', compression })
          .publishAll(values.map((value) => ({ value })))
        expected.push(...values)
      }
      assert.deepEqual(
        (await readAll(servers, name)).map(({ value }) => value),
        expected,
      )
    },
  },
  {
    claim: 'a record that is refused fails alone',
    async run(servers, name) {
      const topic = servers.connect().topic(name, { format: 'text' })
      await topic.create({
        partitions: 1,
        settings: { 'cleanup.policy': 'compact', 'max.message.bytes': 2_000 },
      })
      // Kafka names the leader of a new topic a moment before it serves. A batch that it turns away then is
      // in doubt, and is not split. The read waits until the leader serves.
      assert.deepEqual(await readAll(servers, name), [])
      const values = Array.from({ length: 300 }, (_, i) => (i === 100 ? 'x'.repeat(3_000) : `${i}`))
      const outcomes = await outcomesOf(
        values.map((value, i) => topic.publish(value, { key: i === 200 ? undefined : `${i}` })),
      )
      assert.deepEqual(
        outcomes,
        values
          .map(() => 'stored')
          .with(100, 'request-too-large')
          .with(200, 'invalid-argument'),
      )
      const stored = (await readAll(servers, name)).map(({ value }) => value)
      assert.deepEqual(
        stored,
        values.filter((_, i) => outcomes[i] === 'stored'),
      )
    },
  },
  {
    claim:
      'publishAll takes records as fast as they are stored, and publish refuses what the buffer cannot hold',
    async run(servers, name) {
      const topic = servers.connect().topic(name, { format: 'bytes' })
      await topic.create({ partitions: 1 })
      const value = new Uint8Array(500_000)
      await topic.publishAll(Array.from({ length: 150 }, () => ({ value })))
      const outcomes = await outcomesOf(Array.from({ length: 150 }, () => topic.publish(value)))
      const stored = outcomes.indexOf('overloaded')
      assert.deepEqual(
        outcomes,
        outcomes.map((_, i) => (i < stored ? 'stored' : 'overloaded')),
      )
      assert.equal((await topic.publish(value)).offset, 150 + stored)
    },
  },
  {
    claim: 'close sends the records that wait',
    async run(servers, name) {
      const client = servers.connect()
      await client.topic(name).create({ partitions: 1 })
      const outcomes = outcomesOf([client.topic(name).publish(1), client.topic(name).publish(2)])
      await client.close()
      assert.deepEqual(await outcomes, ['stored', 'stored'])
      await assert.rejects(client.topic(name).publish(3), { code: 'stopped' })
    },
  },
  {
    claim:
      'while servers are killed, each record is stored once, in the order of its key, and where publish says',
    async run(servers, name) {
      const topic = servers.connect().topic<number>(name, { deliveryTimeoutMs: 180_000 })
      await topic.create({ partitions: 6 })
      const places: Promise<Published>[] = []
      await underKills(servers, () => {
        for (let i = 0; i < 10; i++)
          places.push(topic.publish(places.length, { key: `${places.length % 23}` }))
      })
      const published = await Promise.all(places)
      const records = await readAll(servers, name)
      assert.equal(records.length, published.length)
      const last = new Map<unknown, number>()
      for (const { key, value, partition, offset } of records) {
        assert.deepEqual(published[Number(value)], { partition, offset })
        assert.ok((last.get(key) ?? -1) < Number(value), `${value} is in order`)
        last.set(key, Number(value))
      }
    },
  },
]
