import assert from 'node:assert/strict'
import type { ServerResponse } from 'node:http'
import test from 'node:test'
import { SpreadCluster } from '../../../test/support/kafka/spread-cluster.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { present, utf8Encode } from '../../base/util/index.ts'
import { commitOffsets, createTopic, type KafkaClient, moveShareGroup } from '../../kafka/client/index.ts'
import { writeBatch } from '../../kafka/codec/index.ts'
import { moveGroup } from './group-changes.ts'
import { askKafka, kafkaRoutes, type TopicSource } from './kafka-routes.ts'
import type { GroupReport, GroupsReport, RecordsReport, ScanReport, TopicsReport } from './topic-data.ts'

const recordCount = 400
const firstMs = 1_700_000_000_000

/** The partitions get runs of three records in turn. */
const partitionOf = (i: number): number => Math.floor(i / 3) % 4

/** The record `i` has the time `firstMs + i` and the value "order i". */
async function fill(cluster: SpreadCluster): Promise<void> {
  for (const partition of [0, 1, 2, 3]) {
    const numbers = [...Array(recordCount).keys()].filter((i) => partitionOf(i) === partition)
    const { broker } = cluster.wired(cluster.leaderOf(cluster.topic.partitions[partition] ?? 0) ?? '')
    const topic = present(broker.topic('orders'), 'the topic exists')
    for (let at = 0; at < numbers.length; at += 17) {
      const records = numbers
        .slice(at, at + 17)
        .map((i) => ({ timestamp: firstMs + i, value: utf8Encode(`order ${i}`) }))
      const batch = writeBatch(records, { timestamp: firstMs })
      await cluster.complete(broker.append([{ topic, partition, batch }], 5_000))
    }
  }
}

test('topics, groups and records are read from a cluster in which no node has all of them', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await SpreadCluster.start()
  await fill(cluster)
  const source = {
    connect: () => cluster.newClient(5_000),
    decompress: () => assert.fail('nothing is compressed'),
    registry: () => () => assert.fail('nothing has a schema'),
  }
  const ask = <Report>(path: string, query = ''): Promise<Report> => {
    const client = source.connect()
    const route = present(kafkaRoutes.get(`/page/${path}`), 'the route exists')
    return cluster.complete(
      route(client, new URLSearchParams(query), source, source.registry()).finally(() => client.close()),
    ) as Promise<Report>
  }
  /** The numbers of the records of all steps. */
  const scan = async (query: string, from = '') => {
    const result = { numbers: [] as number[], scanned: 0 }
    for (let next = from; ;) {
      const step = await ask<ScanReport>('scan', `topic=orders&limit=70&${query}&next=${next}`)
      result.numbers.push(...step.records.map(({ timestamp }) => timestamp - firstMs))
      result.scanned += step.scanned.records
      next = step.next
      if (step.left === 0) return { ...result, next, skipped: step.skipped.map(({ partition }) => partition) }
    }
  }
  const all = [...Array(recordCount).keys()]

  await t.test('records of all partitions come in the order of their times, from any place', async () => {
    assert.deepEqual((await scan('')).numbers, all)
    assert.deepEqual((await scan('backward')).numbers, all.toReversed())
    assert.deepEqual((await scan(`time=${firstMs + 250}`)).numbers, all.slice(250))
    assert.deepEqual((await scan(`time=${firstMs + 250}&backward`)).numbers, all.slice(0, 251).reverse())
    assert.deepEqual((await scan(`time=${firstMs + 999}`)).numbers, [])
    assert.deepEqual((await scan('first=1&count=1&offset=3&backward')).numbers, [15, 5, 4, 3])
    const { start, end, records } = await ask<RecordsReport>('records', 'topic=orders&partition=1&limit=2')
    assert.deepEqual([start, end, records.map(({ offset }) => offset)], [0, 100, [98, 99]])
    await assert.rejects(scan('first=4'), /has no partition 4/)
    await assert.rejects(scan('offset=x'), /"offset" must be a whole number/)
  })

  await t.test('a search looks at each record once', async () => {
    const { numbers, scanned } = await scan('text=ORDER 1&backward')
    assert.deepEqual(
      [numbers, scanned],
      [all.filter((i) => String(i).startsWith('1')).reverse(), recordCount],
    )
  })

  await t.test(
    'consumer groups and share groups have a lag in each partition, and can be moved',
    async () => {
      const client = cluster.newClient()
      const positions = [0, 1].map((partition) => ({ topic: 'orders', partition, offset: 90 }))
      await cluster.complete(commitOffsets(client, 'billing', positions))
      await cluster.complete(moveShareGroup(client, 'workers', positions.slice(1)))
      await cluster.complete(
        createTopic(client, {
          name: 'Payments',
          partitions: 1,
          replicas: undefined,
          configuration: new Map(),
        }),
      )
      client.close()
      const lags = async (): Promise<string[]> =>
        (await ask<GroupsReport>('groups')).groups.map(
          ({ name, isShareGroup, lags: [lag] }) =>
            `${name} ${isShareGroup} ${lag?.records}${lag?.isPartial ? '+' : ''}`,
        )
      assert.deepEqual(await lags(), ['billing false 22+', 'workers true 10+'])
      const { group } = await ask<GroupReport>('group', 'group=billing')
      assert.deepEqual(
        group?.topics[0]?.partitions.map(({ lag }) => lag),
        [12, 10, undefined, undefined],
      )
      await ask('groups/move', 'group=workers&topic=orders&to=start')
      assert.deepEqual(await lags(), ['billing false 22+', 'workers true 400'])
      const { topics, total, groups } = await ask<TopicsReport>('topics', 'filter=pay&selected=orders')
      assert.deepEqual(
        [topics.map(({ name }) => name), total, groups.map((each) => each.lags[0]?.records)],
        [['Payments'], 1, [22, 400]],
      )
      assert.deepEqual(await ask('group', 'group=nobody'), {})
    },
  )

  await t.test(
    'partitions without a majority are named, the others are read, and a later step reads the rest',
    async () => {
      for (const name of ['d3', 'd4']) cluster.crash(cluster.named(name))
      const near = cluster.topic.partitions.indexOf(1)
      const part = await scan('')
      assert.deepEqual(
        part.skipped,
        [0, 1, 2, 3].filter((partition) => partition !== near),
      )
      assert.deepEqual(
        part.numbers,
        all.filter((i) => partitionOf(i) === near),
      )
      const { selected } = await ask<TopicsReport>('topics', 'selected=orders')
      assert.deepEqual(
        selected?.partitions.map(({ end }) => end !== undefined),
        [0, 1, 2, 3].map((each) => each === near),
      )
      await cluster.startAll()
      await cluster.untilPlaced()
      const rest = await scan('', part.next)
      assert.deepEqual([rest.numbers, rest.skipped], [all.filter((i) => partitionOf(i) !== near), []])
    },
  )
})

test('the consoles of a node have a limited number of Kafka clients', async () => {
  const source = { connect: () => ({ close() {} }), registry() {} } as unknown as TopicSource
  const response = { req: { method: 'GET', headers: {}, socket: {} }, once() {} } as unknown as ServerResponse
  const slow = Promise.withResolvers<string>()
  const ask = (): Promise<unknown> => askKafka(source, () => slow.promise, new URLSearchParams(), response)
  const running = Array.from({ length: 64 }, ask)
  const refused = assert.rejects(ask(), { code: 'overloaded' })
  slow.resolve('done')
  await Promise.all([refused, ...running])
  assert.equal(await ask(), 'done')
})

test('a group is not moved to a place that is no time', async () => {
  for (const to of ['', ' ', '-2', '0x10', 'later'])
    await assert.rejects(
      moveGroup({} as KafkaClient, { group: 'g', topic: 't', to }),
      /is no place in a topic/,
    )
})
