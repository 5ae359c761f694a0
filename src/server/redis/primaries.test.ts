// A loop over the primaries of the sharded database sees each shard once.
import assert from 'node:assert/strict'
import test, { type TestContext } from 'node:test'
import { portFlag, ShardCluster } from '../../../test/support/redis-shards.ts'
import type { StoryNode } from '../../../test/support/wired-cluster.ts'
import { present } from '../../base/util/index.ts'
import { GossipMember } from '../../cluster/liveness/index.ts'

const keys = Array.from({ length: 40 }, (_, at) => `key${at}`)

/** No node hears an entry of another. */
function silenceGossip(t: TestContext): void {
  const own = new Map<GossipMember, Record<string, string>>()
  t.mock.method(GossipMember.prototype, 'tell', function (this: GossipMember, name: string, value: string) {
    own.set(this, { ...own.get(this), [name]: value })
  })
  t.mock.method(GossipMember.prototype, 'told', function (this: GossipMember, name: string) {
    return own.get(this)?.[name]
  })
}

/** It does not wait until the nodes agree. */
async function start(served: readonly string[]): Promise<ShardCluster> {
  const cluster = new ShardCluster(3)
  for (const node of cluster.nodes) if (served.includes(node.name)) node.flags = [portFlag(node.name)]
  await cluster.startAll()
  for (const key of keys) await cluster.call('SET', key, '1')
  return cluster
}

/** As a client does it, with the primaries that this node names. */
async function countKeys(cluster: ShardCluster, asked: StoryNode): Promise<number> {
  const [ranges] = (await cluster.run(asked, 'CLUSTER SLOTS')) as [number, number, [string]][][]
  const hosts = new Set(present(ranges, 'it replies').map(([, , [host]]) => host))
  return sumAt(
    cluster,
    cluster.nodes.filter(({ name }) => hosts.has(name)),
  )
}

async function sumAt(cluster: ShardCluster, nodes: readonly StoryNode[]): Promise<number> {
  let sum = 0
  for (const node of nodes) sum += Number((await cluster.run(node, 'DBSIZE'))[0])
  return sum
}

test('each key counts once before gossip has spread the addresses, also if a leader has none', async (t) => {
  silenceGossip(t)
  for (const served of [
    ['n1', 'n2', 'n3'],
    ['n1', 'n3'],
  ]) {
    const cluster = await start(served)
    const nodes = cluster.nodes.filter(({ name }) => served.includes(name))
    assert.equal(await sumAt(cluster, nodes), keys.length)
    for (const node of nodes) assert.equal(await countKeys(cluster, node), keys.length)
  }
})

test('and at a node that has just restarted, and during an election', async () => {
  const cluster = await start(['n1', 'n2', 'n3'])
  await cluster.settled()
  const [first, ...others] = cluster.nodes as [StoryNode, ...StoryNode[]]
  first.machine.kill()
  await cluster.scheduler.run(50)
  assert.equal(await sumAt(cluster, others), keys.length)
  await cluster.startAll()
  assert.equal(await sumAt(cluster, cluster.nodes), keys.length)
})

test('a node names the primaries only when each shard has elected its next leader', async () => {
  const cluster = await start(['n1', 'n2', 'n3'])
  await cluster.settled()
  const { map } = cluster.shardsOf(cluster.node(0))
  const leaders = () => present(map.table, 'it is in use').shards.map(({ group }) => map.leaderOf(group))
  const leading = cluster.nodes.slice(1).find(({ wired }) => leaders().includes(wired?.node.group.nodeId))
  present(leading, 'another node leads a shard').machine.kill()
  await cluster.until(() => leaders().includes(undefined), 'the leader is missed')
  await cluster.scheduler.complete(map.learnPrimaries())
  assert.ok(!leaders().includes(undefined))
})

test('a shard without a majority delays the commands for other shards only as long as an election would', async () => {
  const cluster = await start(['n1', 'n2', 'n3'])
  const { scheduler } = cluster
  for (const node of cluster.nodes.slice(1)) node.machine.kill()
  await scheduler.run(5_000)
  const { map } = cluster.shardsOf(cluster.node(0))
  await scheduler.complete(map.learnPrimaries())
  const startMs = scheduler.now
  await scheduler.complete(map.learnPrimaries())
  assert.equal(scheduler.now, startMs)
})
