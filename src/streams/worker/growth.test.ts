// Sources that gain partitions, on whole nodes and in virtual time.
import assert from 'node:assert/strict'
import test from 'node:test'
import { checkOrders, type Order, orderProgram } from '../../../test/support/kafka/order-program.ts'
import { Story } from '../../../test/support/kafka/stream-story.ts'
import { WiredBrokers } from '../../../test/support/kafka/wired-brokers.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { deleteGroup, deleteTopic, type KafkaClient, setPartitionCount } from '../../kafka/client/index.ts'
import { program } from '../program/index.ts'
import { SizeCheck } from './growth.ts'

const second = 'count.more-words.changelog'

const grow = (s: Story, topic: string, count: number): Promise<void> =>
  s.admin((client) => setPartitionCount(client, topic, count))

test('no watermark overtakes a partition that is added while workers run, with one of three nodes down', async (t) => {
  if (isLeftOut(t)) return
  const s = await Story.begin(1, 3)
  const orders = s.user.topic<Order>('orders')
  await s.do(orders.create({ partitions: 1 }))
  let id = 0
  const order = (partition: number, atMs: number) =>
    s.do(orders.publish({ id: id++, customer: `c${id % 3}`, atMs }, { partition }))
  const [host = assert.fail()] = [0, 1].map(() => s.start(orderProgram(Infinity), { partitions: 2 }))
  await order(0, 0)
  await s.catchUp(host)
  for (const count of [2, 3, 4]) {
    if (count === 4) s.cluster.crash(s.cluster.node(2))
    await grow(s, 'orders', count)
    // The old partitions hurry ahead, and the new one has a record for the window that was open.
    for (let partition = 0; partition < count - 1; partition++) await order(partition, (count - 1) * 100_000)
    await order(count - 1, (count - 2) * 100_000)
    await order(count - 1, (count - 1) * 100_000)
    await s.cluster.eventually(
      async () => (await s.status(host)).tasks.length === 6 + count,
      'it has the new task',
    )
    await s.catchUp(host)
  }
  assert.equal(await checkOrders(s.user.read, 300_000), 0)
  assert.equal((await s.status(host)).lateRecords, 0)
})

test('no watermark overtakes a new partition while a broker that is cut off reports the old count', async (t) => {
  if (isLeftOut(t)) return
  const s = await Story.begin(1)
  const { cluster } = s
  const orders = s.user.topic<Order>('orders')
  await s.do(orders.create({ partitions: 1 }))
  const order = (id: number, partition: number, atMs: number) =>
    s.do(orders.publish({ id, customer: 'ada', atMs }, { partition }))
  await order(0, 0, 0)
  await s.runOnce(orderProgram(Infinity))
  // This broker leads nothing, so commits do not need it. The worker knows it first.
  const [far = assert.fail()] = await cluster.addDataNodes(['far'], ['--listen-kafka-urls=kafka://far:9092'])
  await cluster.until(() => far.wired?.broker.brokers().length === 2, 'it is a broker')
  cluster.nodes.reverse()
  const host = s.start(orderProgram(Infinity))
  cluster.nodes.reverse()
  await cluster.pass(5_000)

  cluster.network.partition([far.name], [cluster.node(0).name], 'both')
  await grow(s, 'orders', 2)
  await order(1, 0, 100_000)
  await order(2, 1, 0)
  await order(3, 1, 100_000)
  await cluster.pass(2_000)
  cluster.network.heal()
  await cluster.eventually(async () => (await s.status(host)).tasks.length === 5, 'it has the new task')
  await s.catchUp(host)
  assert.equal(await checkOrders(s.user.read, 50_000), 0)
})

test('a silent broker does not hold up each commit of a watermark', async () => {
  let nowMs = 0
  const client = {
    time: { monotonicMs: () => nowMs },
    async topics(_: unknown, asked: string) {
      if (asked === 'several') nowMs += 500
      return []
    },
  }
  const check = new SizeCheck(client as unknown as KafkaClient)
  for (let commit = 0; commit < 500; commit++, nowMs += 100)
    await check.confirm([{ name: 'words', id: '', isInternal: false, partitions: [] }])
  assert.equal(nowMs, 500 * 100 + 2 * 500)
})

test('state stays with its keys when a source grows between runs, also without offsets', async (t) => {
  if (isLeftOut(t)) return
  const s = await Story.begin(2)
  await s.publish('a b c')
  const first = await s.runOnce()
  await grow(s, 'words', 3)
  await s.publish('a b', 2)
  await s.runOnce(undefined, first)
  await s.admin((client) => deleteGroup(client, 'count'))
  await grow(s, 'words', 5)
  await s.publish('a', 4)
  const host = s.start()
  await s.catchUp(host)
  assert.deepEqual(await s.counts(), { a: 3, b: 2, c: 1 })
  assert.equal(await s.do(host.worker?.get('counts', 'a', 7_000) ?? assert.fail()), '3')

  await grow(s, 'count.counts.shuffle', 3)
  await s.fails(host, 'invalid-argument', /count.counts.shuffle has grown from 2 to 3 partitions/)
  await s.reset()
  assert.deepEqual(await s.topicNames(), ['counts', 'words'])
})

test('a program without state reads a new partition although the others are silent, with data nodes', async (t) => {
  if (isLeftOut(t)) return
  const s = new Story(await WiredBrokers.start(1, 2))
  await s.do(s.user.topic('words').create({ partitions: 1 }))
  const copy = program('copy')
  copy.stream<string>('words').to('copies')
  await s.publish('a')
  await s.catchUp(s.start(copy))
  await grow(s, 'words', 2)
  await s.publish('b', 1)
  await s.cluster.pass(2_000)
  assert.deepEqual((await s.user.read('copies')).map(({ value }) => value).sort(), ['a', 'b'])
})

test('the changelog of new partitions is not taken from the user, and not replaced when it is lost', async (t) => {
  if (isLeftOut(t)) return
  const s = await Story.begin(1)
  await s.publish('a')
  await s.runOnce()
  await s.do(s.user.topic(second).create({ partitions: 1 }))
  await s.do(s.user.topic(second).publish(1))
  await grow(s, 'words', 2)
  await s.publish('a', 1)
  await s.fails(s.start(), 'invalid-argument', /more-words.changelog for itself, but that has records/)
  await s.admin((client) => deleteTopic(client, second))
  await s.runOnce()
  await s.admin((client) => deleteTopic(client, second))
  await s.admin((client) => deleteGroup(client, 'count'))
  await s.fails(s.start(), 'invalid-argument', /its topic count.more-words.changelog was deleted/)
  assert.deepEqual(await s.counts(), { a: 2 })
})
