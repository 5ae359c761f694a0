// Data nodes and the core in virtual time.
import assert from 'node:assert/strict'
import test from 'node:test'
import { valuesOf, WiredBrokers } from '../../../test/support/kafka/wired-brokers.ts'
import { KafkaLoad, RedisLoad } from '../../../test/support/numbered-load.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { type StoryNode, WiredCluster } from '../../../test/support/wired-cluster.ts'
import { present } from '../../base/util/index.ts'
import type { CatalogChange } from '../../cluster/catalog/index.ts'
import { placementChange } from '../../cluster/placement/index.ts'
import { redisPort } from '../../testing/simulator/index.ts'
import type { WiredNode } from './index.ts'

const wired = (node: StoryNode): WiredNode => present(node.wired, `${node.name} runs`)

test('without the core for 30 s, produce, fetch and Redis commands continue through failovers and restarts', async (t) => {
  if (isLeftOut(t)) return
  const cluster = new WiredCluster(3, ['--roles=etcd', '--listen-redis-urls=', '--redis-mode=consistent'])
  const { scheduler } = cluster
  await cluster.startAll()
  const voters = [...cluster.nodes]
  const data = ['d1', 'd2', 'd3', 'd4'].map((name) =>
    cluster.planDataNode(name, [`--listen-kafka-urls=${name}:9092`]),
  )
  await cluster.startAll()
  const clients = cluster.plan('load', [])
  cluster.nodes.pop()
  const world = { ...clients.machine.boot(), clientTime: scheduler }
  const at = (port: number) => ({
    addresses: data.map(({ name }) => ({ host: name, port })),
    writers: 2,
    intervalMs: 250,
    valueBytes: 20,
  })
  const kafka = await scheduler.complete(
    KafkaLoad.open(world, { ...at(9092), partitions: 8, recordsPerWrite: 8 }),
  )
  const redis = new RedisLoad(world, { ...at(redisPort), listsPerWriter: 2 })
  await scheduler.complete(kafka.start())
  redis.start()
  const { placements, nodes } = wired(cluster.node(0)).cluster
  const isOnDataNodes = (): boolean =>
    new Set(placements.all().map(({ role }) => role)).size === 2 &&
    placements
      .all()
      .every(
        ({ voters: ids, former, split }) =>
          !former && !split && ids.every((id) => nodes.get(id)?.role === 'data'),
      )
  await cluster.until(isOnDataNodes, 'the voters hold no other group')

  for (const voter of voters) cluster.crash(voter)
  const downMs = scheduler.now
  const progress = (): number[] => [kafka.pace.samples.length, kafka.receivedCount, redis.pace.samples.length]
  const continues = async (claim: string): Promise<void> => {
    const before = progress()
    await cluster.until(() => progress().every((count, i) => count > (before[i] ?? 0) + 8), claim, 15_000)
  }
  await continues('without the core')
  // Each group loses its leader in turn.
  for (const node of data) {
    node.machine.kill()
    node.wired = undefined
    await continues(`without ${node.name}`)
    const other = wired(
      present(
        data.find((one) => one !== node),
        'there are four',
      ),
    )
    await cluster.until(() => other.broker.offlineBrokers().size === 1, `${node.name} is offline`, 5_000)
    await scheduler.complete(cluster.start(node), 10_000)
    await continues(`after the restart of ${node.name}`)
    assert.equal(
      present(wired(node).health.dataNode, 'it is a data node').checkPeers(),
      undefined,
      'it is ready for Kafka and Redis clients',
    )
  }
  await scheduler.run(Math.max(0, downMs + 30_000 - scheduler.now))
  const { broker } = wired(cluster.node(3))
  const create = () =>
    scheduler.complete(broker.createTopic({ name: 'later', partitions: 1, configuration: {} }, 5_000))
  await assert.rejects(create(), /the core of the cluster is not available/)
  assert.deepEqual(await scheduler.complete(Promise.all([kafka.finish(), redis.finish()])), [[], []])
  const longestMs = Math.max(
    ...[...kafka.pace.samples, ...redis.pace.samples].map(({ latencyMs }) => latencyMs),
  )
  assert.ok(longestMs < 3_000, `a write waited for ${longestMs} ms`)

  await cluster.startAll()
  assert.equal((await create()).name, 'later')
})

test('after a failover of the core, all data nodes have the same node table, and an isolated one is not ready', async (t) => {
  if (isLeftOut(t)) return
  const count = Number(process.env.DATA_NODES ?? 20)
  const cluster = new WiredCluster(3, ['--listen-redis-urls='])
  await cluster.startAll()
  const names = Array.from({ length: count }, (_, i) => `d${i + 1}`)
  const data = await cluster.addDataNodes(names, ['--listen-redis-urls='])
  const leader = present(
    cluster.nodes.find((node) => !wired(node).isOutsideCore && wired(node).node.group.isSettledLeader),
    'one leads',
  )
  const leaderId = wired(leader).node.group.nodeId
  cluster.crash(leader)
  const [first, last] = [present(data[0], 'it exists'), present(data.at(-1), 'it exists')]
  const { nodes } = wired(first).cluster
  await cluster.scheduler.run(5_000)
  await cluster.scheduler.complete(nodes.setDraining(wired(last).node.group.nodeId, true))
  const tableOf = ({ wired: node }: StoryNode): string | undefined =>
    node?.cluster.nodes
      .all()
      .map(({ name, isDraining }) => `${name} ${isDraining}`)
      .join()
  await cluster.scheduler.run(5_000)
  assert.deepEqual(new Set(cluster.nodes.map(tableOf)), new Set([tableOf(first), undefined]))
  assert.equal(nodes.all().length, 3 + count)
  for (const node of data)
    assert.deepEqual([...wired(node).cluster.liveness.offline(nodes.listed)], [leaderId])

  cluster.network.partition(
    [last.name],
    cluster.nodes.map(({ name }) => name).filter((name) => name !== last.name),
    'both',
  )
  await cluster.scheduler.run(10_000)
  assert.match(String(wired(last).health.dataNode?.checkPeers()), /reaches no other node/)
  assert.equal(wired(last).cluster.liveness.offline(nodes.listed).size, 0, 'it does not blame the others')
})

test('a leader whose feed is late does not delete the partitions of a topic that it has not heard of', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await WiredBrokers.start(1, 3, (at) => [
    '--listen-redis-urls=',
    ...(at === 0 ? ['--roles=etcd', '--replicas=3'] : []),
  ])
  const [core, late] = [cluster.node(0), cluster.node(3)]
  assert.equal(await cluster.create('first', 'numPartitions: 12, replicationFactor: 3'), 'none')
  await cluster.scheduler.complete(wired(core).controller.configure({ isPaused: true }))
  await cluster.pass(3_000)
  cluster.network.partition([late.name], [core.name], 'both')
  assert.equal(await cluster.create('second', 'numPartitions: 12, replicationFactor: 3'), 'none')
  const { id: lateId } = present(wired(late).broker.address, 'it is a broker')
  const { partitionIndex } = present(
    (await cluster.partitions('second')).find(({ leaderId }) => leaderId !== lateId),
    'others lead',
  )
  await cluster.produce('second', partitionIndex, 'k=kept')
  const number = present(wired(core).broker.topic('second')?.partitions[partitionIndex], 'it has a group')
  const { placements } = wired(core).cluster
  const placement = {
    ...present(placements.get(number), 'it is placed'),
    leader: wired(late).node.group.nodeId,
    isPinned: true,
  }
  await cluster.scheduler.complete(
    wired(core).catalog.commit([placementChange(placement, placements.versionOf(number))], {
      timeoutMs: 5_000,
    }),
  )
  // Its own catalog names another leader, to which it would hand over at once.
  const group = present(wired(late).cluster.replicas.get(number), 'it has a replica').group
  const stale = wired(late).cluster.placements
  const get = stale.get.bind(stale)
  t.mock.method(stale, 'get', (wanted: number) => (wanted === number ? placement : get(wanted)))
  await cluster.until(() => group.isSettledLeader, 'it leads')
  await cluster.pass(25_000)
  assert.ok(
    group.isSettledLeader && wired(late).broker.topic('second') === undefined,
    'it has led without the topic',
  )
  cluster.network.heal()
  await cluster.until(() => wired(late).broker.topic('second') !== undefined, 'the feed arrives')
  assert.deepEqual(valuesOf(await cluster.fetch(lateId, 'second', { partition: partitionIndex })), ['kept'])
})

test('a node without any replica delivers webhooks, also through a split and the loss of a leader', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await WiredBrokers.start(1, 3, (at) => [
    '--listen-redis-urls=',
    ...(at === 0 ? ['--roles=etcd', '--replicas=3', '--webhook-allow-networks=127.0.0.0/8'] : []),
  ])
  const [core, partitions] = [cluster.node(0), [...Array(12).keys()]]
  assert.equal(await cluster.create('orders', 'numPartitions: 12, replicationFactor: 3'), 'none')
  const bodies: string[] = []
  const post = async ({ body }: { readonly body: Uint8Array }) => {
    bodies.push(new TextDecoder().decode(body))
    return { status: 200, retryAfter: undefined }
  }
  const endpoints = { post, resolve: () => assert.fail('the URL has no name'), close: () => undefined }
  cluster.webhooks = { hmac: (key) => key, openEndpoints: () => endpoints }
  cluster.crash(core)
  await cluster.startAll()
  const { broker, catalog, cluster: services } = wired(core)
  const settings = {
    'webhook.topic': 'orders',
    'webhook.url': 'http://127.0.0.1:8080/',
    'webhook.secret': `whsec_${'a'.repeat(32)}`,
  }
  await cluster.scheduler.complete(broker.configureGroup('hook', () => settings, 5_000))
  const sent: string[] = []
  const deliver = async (round: string): Promise<void> => {
    for (const partition of partitions) {
      await cluster.produce('orders', partition, `k=${round}${partition}`)
      sent.push(`${round}${partition}`)
    }
    await cluster.until(() => sent.every((value) => bodies.includes(value)), `round ${round} arrives`)
  }
  await deliver('a')
  const { placements } = services
  const split = (): CatalogChange[] => [
    placementChange(
      { ...present(placements.get(1), 'it is placed'), split: { child: 100 } },
      placements.versionOf(1),
    ),
  ]
  await cluster.scheduler.complete(catalog.update(5_000, () => ({ value: undefined, changes: split() })))
  await cluster.until(() => placements.get(100) !== undefined, 'the coordinator has split')
  await deliver('b')
  assert.deepEqual(bodies.toSorted(), sent.toSorted())
  cluster.crash(cluster.node(1))
  await deliver('c')
  assert.deepEqual([...services.replicas.all], [])
})
