// Slow disks and firewalls at whole nodes in virtual time. The simulator has degraded nodes under load, ../budget shortages.
import assert from 'node:assert/strict'
import test from 'node:test'
import { isLeftOut } from '../../../test/support/slow.ts'
import { type StoryNode, WiredCluster } from '../../../test/support/wired-cluster.ts'
import { kafkaPort, WiredHosts } from '../../../test/support/wired-hosts.ts'
import { ByteReader, present } from '../../base/util/index.ts'
import { KafkaClient } from '../../kafka/client/index.ts'
import { type CheckedNode, obstaclesToStop } from '../checkup/index.ts'
import { chosenChecks, ProbeCounts, runChecks } from '../monitor/probes.ts'
import { replicasOf, serveReplicaChecks } from '../monitor/replica-checks.ts'
import type { WiredNode } from '../wiring/index.ts'

const consistent = '--redis-mode=consistent'
const peerPort = 2380
const ok = { status: 'OK' }
const withChecks = new WeakSet<WiredNode>()

function wiredOf({ wired }: StoryNode): WiredNode {
  return present(wired, 'the node runs')
}

function setSyncMs({ machine }: StoryNode, syncMs: number): void {
  machine.disk.setLatency((_operation, _bytes, isDurable) => (isDurable ? syncMs : 0.05))
}

/** The lines of /readyz that fail. */
async function unready({ scheduler }: WiredCluster, { health }: WiredNode): Promise<string> {
  const names = chosenChecks('readyz', new URLSearchParams()) as readonly string[]
  const { text } = await scheduler.complete(runChecks(health, 'readyz', names, new ProbeCounts()))
  return text.replace(/^\[\+\].*\n/gm, '').trim()
}

/** As `quorate members can-stop` finds them. */
async function obstacles(cluster: WiredCluster, asked: WiredNode, name: string): Promise<string> {
  const all =
    cluster instanceof WiredHosts
      ? cluster.hosts.flatMap((host) => [...host.processes.values()])
      : cluster.nodes
  for (const { wired } of all) {
    if (wired === undefined || withChecks.has(wired)) continue
    withChecks.add(wired)
    serveReplicaChecks(wired)
  }
  const nodes: CheckedNode[] = []
  for (const { id, name, role } of asked.cluster.nodes.all().filter(({ partOf }) => partOf === undefined)) {
    const replicas = await cluster.scheduler.complete(replicasOf(asked, id))
    nodes.push({ name, role, host: '', zone: '', version: '', advertised: [], facts: 'old', replicas })
  }
  return obstaclesToStop({ nodes }, name).join('\n')
}

function ledGroups({ node, cluster }: WiredNode): number[] {
  const all = [{ number: 0, group: node.group }, ...cluster.replicas.all]
  return all.flatMap(({ number, group }) => (group.isSettledLeader ? number : []))
}

function startWrite({ catalog }: WiredNode): void {
  const changes = [{ name: 'test', value: Uint8Array.of(1), expected: undefined }]
  catalog.update(10_000, () => ({ changes, value: undefined })).catch(() => undefined)
}

test('a node that can vote but does not serve yet does not allow another one to stop', async () => {
  const cluster = new WiredCluster(3, ['--redis-mode=always-writable'])
  await cluster.startAll()
  const [asked, starting] = [wiredOf(cluster.node(0)), wiredOf(cluster.node(1))]
  assert.equal(await obstacles(cluster, asked, 'n3'), '')
  starting.served = undefined
  assert.equal(await obstacles(cluster, asked, 'n3'), 'group 0 would lose the majority (down or behind: n2)')
})

test('a slow disk is found and cured without any client, and meanwhile its node does not lead and is not ready', async () => {
  const cluster = new WiredCluster(3, ['--listen-redis-urls='])
  await cluster.startAll()
  await cluster.scheduler.run(3_000)
  const slow = present(
    cluster.nodes.find((node) => wiredOf(node).node.group.isSettledLeader),
    'one leads',
  )
  const other = present(
    cluster.nodes.find((node) => node !== slow),
    'there are others',
  )
  // Less than an election timeout, so the disk never counts as hung.
  setSyncMs(slow, 800)
  startWrite(wiredOf(slow))
  await cluster.until(() => ledGroups(wiredOf(slow)).length === 0, 'it hands over', 10_000)
  await cluster.scheduler.run(40_000)
  assert.deepEqual(wiredOf(slow).degradation.causes, ['slow-disk'])
  assert.match(await unready(cluster, wiredOf(slow)), /^\[-\]disk failed: the disk is much slower/)
  assert.equal(await unready(cluster, wiredOf(other)), '')
  assert.match(await obstacles(cluster, wiredOf(other), other.name), new RegExp(slow.name))
  assert.equal(await obstacles(cluster, wiredOf(other), slow.name), '')

  setSyncMs(slow, 1)
  await cluster.scheduler.run(8_000)
  assert.equal(await unready(cluster, wiredOf(slow)), '')
  const { gauges } = wiredOf(slow).node.log
  const writes = gauges.durableWrites
  await cluster.scheduler.run(5_000)
  assert.equal(gauges.durableWrites, writes, 'the probes have ended')
})

test('while all disks are slow, the leader stays and all nodes are ready', async () => {
  const cluster = new WiredCluster(3, ['--listen-redis-urls='])
  await cluster.startAll()
  await cluster.scheduler.run(3_000)
  const { term } = wiredOf(cluster.node(0)).node.raft
  for (const node of cluster.nodes) setSyncMs(node, 800)
  startWrite(wiredOf(cluster.node(0)))
  for (let round = 0; round < 30; round++) {
    await cluster.scheduler.run(500)
    for (const node of cluster.nodes) assert.equal(wiredOf(node).health.condition().diskProblem, undefined)
  }
  for (const node of cluster.nodes) {
    assert.deepEqual(wiredOf(node).degradation.causes, ['slow-disk'])
    assert.equal(wiredOf(node).node.raft.term, term)
  }
})

for (const voters of [1, 3]) {
  test(`no node of ${voters} is ready while all disks hang`, async () => {
    const cluster = new WiredCluster(voters, ['--listen-redis-urls='])
    await cluster.startAll()
    await cluster.scheduler.run(3_000)
    for (const node of cluster.nodes) setSyncMs(node, 25_000)
    startWrite(wiredOf(cluster.node(0)))
    await cluster.scheduler.run(12_000)
    for (const node of cluster.nodes)
      assert.match(await unready(cluster, wiredOf(node)), /^\[-\]disk failed: the disk does not answer/m)

    for (const node of cluster.nodes) setSyncMs(node, 1)
    await cluster.scheduler.run(25_000)
    for (const node of cluster.nodes) assert.equal(await unready(cluster, wiredOf(node)), '')
  })
}

test('a node whose new role processes are behind a firewall is never ready, hands over, and stops a rollout', async (t) => {
  if (isLeftOut(t)) return
  const cluster = new WiredHosts(3, [consistent])
  await cluster.switchAll('off')
  const [first, third] = [cluster.host(0), cluster.host(2)]
  const topic = { name: 'orders', partitions: 6, configuration: {} }
  await cluster.scheduler.complete(first.main.broker.createTopic(topic, 5_000))
  assert.deepEqual(await cluster.run(present(first.processes.get('main'), 'it runs'), 'SET a 1'), [ok])
  cluster.network.admits = (from, { host, port }) => from === host || port === peerPort || port === kafkaPort
  third.restart('auto')
  await cluster.until(() => third.wired('main')?.served !== undefined, 'the main process serves')
  for (let round = 0; round < 40; round++) {
    assert.match(await unready(cluster, third.main), /processes failed/)
    if (round % 8 === 0)
      assert.match(await obstacles(cluster, first.main, 'n1'), /a sick node \(n3: the process/)
    await cluster.scheduler.run(500)
  }
  assert.match(await unready(cluster, third.main), /kafka-1: it is cut off from n1, n2: open .*n3:\d+/)
  assert.deepEqual([third.main.degradation.causes, ledGroups(third.main)], [['cut-off'], []])
  assert.equal(await unready(cluster, first.main), '')
  const brokers = [{ host: 'n3', port: kafkaPort }]
  const client = new KafkaClient({
    ...cluster.createMachine('client').boot(),
    brokers,
    clientId: 'test',
    timeoutMs: 5_000,
  })
  const causes: unknown[] = []
  cluster.logged = (_node, _event, fields) => void causes.push(fields?.cause)
  await cluster.scheduler.complete(client.topics([]))
  assert.ok(client.brokerIds().length > 1, 'a client learns of the other brokers')
  assert.ok(causes.includes('this node is cut off, so the client must ask another broker'))

  cluster.network.admits = () => true
  await cluster.settled()
  await cluster.scheduler.run(5_000)
  assert.equal(await unready(cluster, third.main), '')
  assert.equal(await obstacles(cluster, first.main, 'n1'), '')
})

test('a degraded leader hands over although its group waits for a move', async (t) => {
  if (isLeftOut(t)) return
  const cluster = new WiredHosts(3, ['--listen-redis-urls='])
  await cluster.switchAll('off')
  const { broker, cluster: view } = cluster.host(0).main
  await cluster.scheduler.complete(
    broker.createTopic({ name: 'orders', partitions: 4, configuration: {} }, 5_000),
  )
  const target = cluster.addDataHost('d1', ['--listen-redis-urls='])
  target.restart('off')
  const moving = (): number | undefined =>
    view.placements
      .all()
      .find(({ former, voters }) => former && voters.some((id) => view.nodes.get(id)?.role === 'data'))
      ?.number
  await cluster.until(() => moving() !== undefined, 'a move begins')
  target.crash()
  const group = present(moving(), 'it moves')
  const leader = () => cluster.hosts.find((host) => host.isUp && ledGroups(host.main).includes(group))
  await cluster.until(() => leader() !== undefined, 'it has a leader')
  const degraded = present(leader(), 'it leads')
  degraded.main.degradation.shortages = ['disk-space']
  await cluster.until(() => (leader() ?? degraded) !== degraded, 'it hands over', 4_000)
  assert.notEqual(view.placements.get(group)?.former, undefined)
})

test('a data node is cut off if the other holders of its role run, and not if they are down', async () => {
  const flags = ['--listen-redis-urls=']
  const cluster = new WiredCluster(1, [...flags, '--roles=etcd'])
  await cluster.startAll()
  const data = await cluster.addDataNodes(['d1', 'd2', 'd3'], flags)
  const problems = async (): Promise<unknown[]> => {
    await cluster.scheduler.run(12_000)
    return data.map(({ wired }) => wired?.health.dataNode?.checkPeers()?.split(':')[0])
  }
  // Its own connections still open, but no response reaches it.
  cluster.network.admits = (from, { host }) => host !== 'd1' || from === 'n1'
  for (const other of ['d2', 'd3']) cluster.network.cutConnections('d1', other)
  assert.deepEqual(await problems(), ['it is cut off from d2, d3', undefined, undefined])
  for (const other of data.slice(1)) cluster.crash(other)
  assert.deepEqual(await problems(), [undefined, undefined, undefined])
})

for (const fault of ['crash', 'hang']) {
  test(`the last data node is unready for less than a second when the others ${fault}`, async (t) => {
    if (isLeftOut(t)) return
    const flags = ['--listen-redis-urls=']
    const cluster = new WiredCluster(1, [...flags, '--roles=etcd'])
    await cluster.startAll()
    const [last, ...others] = await cluster.addDataNodes(['d1', 'd2', 'd3'], flags)
    const { isolation } = wiredOf(present(last, 'it has joined')).degradation
    await cluster.scheduler.run(15_000)
    for (const other of others) {
      if (fault === 'crash') cluster.crash(other)
      else other.machine.pause()
    }
    let unreadyMs = 0
    for (let ms = 0; ms < 20_000; ms += 100) {
      await cluster.scheduler.run(100)
      if (isolation.problem !== undefined) unreadyMs += 100
    }
    assert.ok(unreadyMs < 1_000, `it was unready for ${unreadyMs} ms`)
  })
}

test('a node lists its contacts in the bytes of 0.3.0', async () => {
  const cluster = new WiredCluster(2, ['--listen-redis-urls='])
  await cluster.startAll()
  const [asking, witness] = [wiredOf(cluster.node(0)).node, wiredOf(cluster.node(1)).node]
  const response = await cluster.scheduler.complete(
    asking.rpc.call(witness.group.nodeId, Uint8Array.of(1, 52), { timeoutMs: 1_000 }),
  )
  const reader = new ByteReader(response)
  assert.deepEqual([reader.u64(), reader.remaining], [asking.group.nodeId, 0])
})

test('all nodes hear of a cause with the next check, long before it has settled', async (t) => {
  if (isLeftOut(t)) return
  const cluster = new WiredCluster(5)
  await cluster.startAll()
  await cluster.scheduler.run(10_000)
  const nodes = cluster.nodes.map(wiredOf)
  for (const { degradation } of nodes) degradation.shortages = ['memory']
  await cluster.scheduler.run(600)
  for (const node of nodes)
    assert.deepEqual([...node.cluster.gossip.heard('sick').values()], Array(4).fill('memory'))
})
