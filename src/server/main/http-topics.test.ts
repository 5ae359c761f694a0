import assert from 'node:assert/strict'
import test from 'node:test'
import { temporaryDirectory } from '../../../test/processes/harness.ts'
import { SpreadCluster } from '../../../test/support/kafka/spread-cluster.ts'
import { freePorts } from '../../../test/support/ports.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { silentLogger, sleep, unlimitedBudget } from '../../base/io/index.ts'
import { present } from '../../base/util/index.ts'
import { BrokerConnection } from '../../kafka/client/broker-connection.ts'
import {
  createAccessRule,
  createTopic,
  deleteRecords,
  KafkaClient,
  setPartitionCount,
  TransactionalProducer,
} from '../../kafka/client/index.ts'
import { zeroUuid } from '../../kafka/codec/index.ts'
import { topicsOverHttp } from './http-topics.ts'
import { configFromFlags, createEnvironment, parseFlags, startServer } from './index.ts'

interface Reply {
  readonly records: readonly { readonly partition: number; readonly offset: number; readonly value: number }[]
  readonly next: string
  readonly more: boolean
  readonly outcome?: string
  readonly token: string
}

const valuesOf = ({ records }: Reply): number[] => records.map(({ value }) => value)
const numbers = (first: number, end: number): number[] =>
  Array.from({ length: end - first }, (_, i) => first + i)
const recordsOf = (values: readonly number[]) =>
  values.map((value) => ({ value, partition: value % 4, timestamp: 1_700_000_000_000 + value }))

/** The routes of a node, for the topic `orders`. */
function routesAt(cluster: SpreadCluster, name: string) {
  const wired = cluster.wired(name)
  const networks = { plain: wired.platform.kafkaNetwork, secure: undefined }
  const budget = { ...unlimitedBudget, bufferBytesMax: () => 2 * 1024 * 1024 }
  const topics = topicsOverHttp(wired, present(wired.served, 'the node serves').kafka, networks, budget)
  const start = async (verb: string, body: object): Promise<Reply> => {
    const route = present(topics.routes.get(`/v3/topics/${verb}`), 'the route exists')
    const caller = { token: undefined, clientName: undefined, host: 'test', timeoutMs: undefined }
    const { pieces } = await route({
      ...caller,
      text: JSON.stringify({ topic: 'orders', ...body }),
      hasLeft: () => false,
      onClose() {},
    })
    return JSON.parse([...pieces].join(''))
  }
  return {
    start,
    stop: () => topics.stop(),
    produce: (values: readonly number[]) =>
      cluster.complete(start('produce', { records: recordsOf(values) })),
    read: (body: object) => cluster.complete(start('read', body)),
  }
}

test('a reader gets each committed record once, at any node and while a leader is down', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await SpreadCluster.start()
  const [voter, data] = [routesAt(cluster, 'n1'), routesAt(cluster, 'd1')]
  const client = cluster.newClient()
  await voter.produce(numbers(0, 40))
  assert.deepEqual(valuesOf(await data.read({ partition: 1, offset: 8 })), [33, 37])
  assert.deepEqual(valuesOf(await data.read({ timestamp: 1_700_000_000_037 })), [37, 38, 39])

  const first = await data.read({ limit: 2 })
  assert.deepEqual([valuesOf(first), first.more], [[0, 4], true])
  let page = await voter.read({ limit: 2, next: first.next })
  assert.deepEqual(valuesOf(page), [1, 5], 'the partitions take turns')

  cluster.crash(cluster.named('d4'))
  assert.equal((await data.produce(numbers(40, 80))).outcome, undefined)
  const seen = [0, 4, 1, 5]
  while (page.more) {
    page = await data.read({ limit: 7, next: page.next })
    seen.push(...valuesOf(page))
  }
  assert.deepEqual(
    seen.toSorted((a, b) => (a % 4) - (b % 4)),
    [0, 1, 2, 3].flatMap((partition) => numbers(0, 80).filter((each) => each % 4 === partition)),
  )

  const transactionOf = (value: string) => ({
    records: [
      { delivery: { topic: 'orders', codec: 0, timeoutMs: 30_000 }, record: { partition: 0, value } },
    ],
  })
  const stalled = cluster.newClient()
  const callBroker = stalled.callBroker.bind(stalled)
  const isOpen = Promise.withResolvers<void>()
  stalled.callBroker = (broker, call, ...rest) =>
    call.name === 'EndTxn' ? new Promise(() => isOpen.resolve()) : callBroker(broker, call, ...rest)
  void new TransactionalProducer({ client: stalled, id: 'shop', isShared: true }).commit(transactionOf('-1'))
  await cluster.complete(isOpen.promise)
  await data.produce([80])
  page = await data.read({ next: page.next })
  assert.deepEqual(page.records, [], 'an open transaction hides what follows it')
  const successor = new TransactionalProducer({ client, id: 'shop', isShared: true })
  await cluster.complete(successor.commit(transactionOf('81')))
  await cluster.scheduler.run(1_000)
  page = await data.read({ next: page.next })
  assert.deepEqual([valuesOf(page), page.more], [[80, 81], false])

  const startMs = cluster.scheduler.now
  const waiting = [
    voter.start('read', { from: 'end', waitMs: 30_000 }),
    voter.start('read', { next: page.next, waitMs: 30_000 }),
  ]
  await assert.rejects(voter.read({}), /serves 2 reads already/)
  await cluster.complete(sleep(client.time, 3_000))
  await data.produce([83])
  assert.deepEqual((await cluster.complete(Promise.all(waiting))).map(valuesOf), [[83], [83]])
  assert.ok(cluster.scheduler.now - startMs < 4_000, 'a record ends the wait')

  await cluster.startAll()
  page = await data.read({ from: 'end', waitMs: 1_000 })
  assert.deepEqual([page.records, page.more], [[], false])
  await cluster.complete(setPartitionCount(client, 'orders', 5))
  await cluster.complete(data.start('produce', { value: 84, partition: 4 }))
  assert.deepEqual(
    valuesOf(await data.read({ next: page.next })),
    [84],
    'a new partition is read from its start',
  )

  await cluster.complete(
    deleteRecords(client, [{ topic: 'orders', topicId: zeroUuid, partition: 0, offset: 3 }]),
  )
  await assert.rejects(
    data.read({ next: first.next, limit: 1_000 }).then(({ next }) => data.read({ next })),
    /has no offset 2/,
  )
})

test('reads share their connections, and one that waits delays no other', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await SpreadCluster.start()
  const routes = routesAt(cluster, 'n1')
  await routes.produce(numbers(0, 4))
  await routes.read({})
  const waiting = routes.start('read', { from: 'end', waitMs: 30_000 })
  await cluster.scheduler.run(500)
  const opened = t.mock.method(BrokerConnection, 'open')
  const startMs = cluster.scheduler.now
  for (let i = 0; i < 3; i++) assert.deepEqual(valuesOf(await routes.read({})), [0, 1, 2, 3])
  assert.equal(opened.mock.callCount(), 0)
  assert.ok(cluster.scheduler.now - startMs < 1_000)
  await routes.produce([4])
  assert.deepEqual(valuesOf(await cluster.complete(waiting)), [4])
})

test('without a majority, the error of a produce says what may be stored', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await SpreadCluster.start()
  const routes = routesAt(cluster, 'n1')
  await routes.produce(numbers(0, 4))
  for (const name of ['d2', 'd3']) cluster.crash(cluster.named(name))
  assert.equal((await routes.produce([4])).outcome, 'unknown')
  await assert.rejects(routes.produce([5]), /did not take the record/)
  await cluster.startAll()
  await cluster.scheduler.run(10_000)
  await routes.produce([8])
  assert.match(valuesOf(await routes.read({})).join(), /^0,(4,)?8,1,2,3$/)

  const waiting = routes.start('read', { from: 'end', waitMs: 30_000 })
  await cluster.scheduler.run(1_000)
  routes.stop()
  await assert.rejects(cluster.scheduler.complete(waiting, 100), /closed/)
})

test('over HTTP, users need permissions, and other sites are refused', async (t) => {
  if (isLeftOut(t)) return
  const [port, peer, kafka] = await freePorts(3)
  const config = configFromFlags(
    parseFlags(
      [
        ...[`--data-dir=${temporaryDirectory(t)}`, `--listen-client-urls=http://127.0.0.1:${port}`],
        ...[
          `--listen-peer-urls=http://127.0.0.1:${peer}`,
          `--listen-kafka-urls=127.0.0.1:${kafka}`,
          '--listen-redis-urls=',
        ],
      ],
      {},
    ),
  )
  const environment = { ...createEnvironment(config), logger: silentLogger }
  const server = await startServer(config, { failed: (error) => assert.fail(String(error)) }, environment)
  const client = new KafkaClient({
    ...(await server.openKafkaRoute()),
    time: environment.time,
    clientId: 'test',
    timeoutMs: 30_000,
  })
  const post = (path: string, body: object, headers = {}): Promise<Response> =>
    fetch(`http://127.0.0.1:${port}/v3/${path}`, {
      method: 'POST',
      body: JSON.stringify(body),
      headers: { ...headers, connection: 'close' },
    })
  const statuses = async (headers: object, topic = 'orders'): Promise<number[]> => [
    (await post('topics/produce', { topic, value: 1 }, headers)).status,
    (await post('topics/read', { topic }, headers)).status,
  ]
  const logIn = async (name: string): Promise<{ authorization: string }> => {
    const { token } = (await (await post('auth/authenticate', { name, password: name })).json()) as Reply
    return { authorization: `Bearer ${token}` }
  }
  try {
    await createTopic(client, {
      name: 'orders',
      partitions: 1,
      replicas: undefined,
      configuration: new Map(),
    })
    assert.deepEqual(await statuses({}), [200, 200])
    assert.deepEqual(await statuses({}, 'missing'), [404, 404])
    assert.deepEqual(await statuses({}, 'no name'), [400, 400])
    assert.deepEqual(await statuses({ origin: 'http://example.test' }), [403, 403])
    assert.equal((await fetch(`http://127.0.0.1:${port}/v3/topics/read`)).status, 501)
    const large = { valueText: 'x'.repeat(2_000_000) }
    assert.equal((await post('topics/produce', { topic: 'orders', ...large })).status, 400)
    assert.equal(
      (await post('topics/produce', { topic: 'orders', records: [{ value: 2 }, large] })).status,
      409,
    )

    for (const name of ['root', 'bob']) await post('auth/user/add', { name, password: name })
    await post('auth/user/grant', { user: 'root', role: 'root' })
    const rule = {
      permission: 'allow',
      user: 'bob',
      resource: 'topic',
      name: 'orders',
      isPrefix: false,
    } as const
    await createAccessRule(client, { ...rule, operation: 'read', host: '127.0.0.1' })
    await createAccessRule(client, { ...rule, operation: 'write', host: '127.0.0.2' })
    await post('auth/enable', {})
    const [root, bob] = [await logIn('root'), await logIn('bob')]
    assert.deepEqual(await statuses({}), [401, 401])
    assert.deepEqual(await statuses({ authorization: 'wrong' }), [401, 401])
    const basic = await post(
      'topics/read',
      { topic: 'orders' },
      { authorization: `Basic ${btoa('bob:bob')}` },
    )
    assert.match(await basic.text(), /send the token of/)
    assert.deepEqual(await statuses(bob), [403, 200])
    assert.deepEqual(await statuses(bob, 'missing'), [403, 403])
    assert.deepEqual(await statuses(root), [200, 200])
    assert.deepEqual(
      valuesOf((await (await post('topics/read', { topic: 'orders' }, bob)).json()) as Reply),
      [1, 2, 1],
    )
  } finally {
    client.close()
    await server.stop()
  }
})
