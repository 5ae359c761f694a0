// CONFIG SET on whole nodes in virtual time, while the leader of Redis data does not hear from the core.
import assert from 'node:assert/strict'
import test from 'node:test'
import { lineOf } from '../../../test/support/consistent-story.ts'
import { ShardCluster } from '../../../test/support/redis-shards.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { type StoryNode, WiredCluster } from '../../../test/support/wired-cluster.ts'
import { present } from '../../base/util/index.ts'
import { encodeSettings } from '../../redis/admin-rules/index.ts'
import { settingsName, unfinishedSettingsName } from '../../redis/admin-state/index.ts'
import type { WiredNode } from '../wiring/index.ts'

const timeoutMs = 5_000
const slowTicks = ['--heartbeat-interval=200', '--election-timeout=1000']
const evicting = 'CONFIG SET maxmemory 140kb maxmemory-policy allkeys-random'
const keeping = 'CONFIG SET maxmemory 0'
/** They exceed that limit. */
const writes = Array.from({ length: 4 }, (_, at) => `SET {key}${at} ${'x'.repeat(10_000)}`)

function wiredOf({ wired }: StoryNode): WiredNode {
  return present(wired, 'the node runs')
}

function leads({ wired }: StoryNode): boolean {
  return wired?.redis?.consistent.routes.leadership() !== undefined
}

/** A voter without Redis data, and data nodes that have the consistent databases. */
class Story {
  readonly cluster = new WiredCluster(1, [...slowTicks, '--roles=etcd'])

  static async begin(dataNodes: readonly string[]): Promise<Story> {
    const story = new Story()
    const { cluster, core } = story
    await cluster.startAll()
    await cluster.addDataNodes(dataNodes, slowTicks)
    assert.equal(await story.run(core, 'SELECT 1', 'DBSIZE'), '+OK :0')
    const isMoved = (node: StoryNode): boolean =>
      (wiredOf(node).redis?.consistent.hasReplica === true) === (node !== core)
    await cluster.until(() => cluster.nodes.every(isMoved) && cluster.nodes.some(leads), 'the data has moved')
    return story
  }

  get core(): StoryNode {
    return this.cluster.node(0)
  }

  get leader(): StoryNode {
    return present(this.cluster.nodes.find(leads), 'the databases have a leader')
  }

  get isUnfinished(): boolean {
    return wiredOf(this.core).catalog.get(unfinishedSettingsName) !== undefined
  }

  async run(node: StoryNode, ...commands: readonly string[]): Promise<string> {
    return lineOf(await this.cluster.run(node, ...commands))
  }

  cutOff({ name }: StoryNode): void {
    this.cluster.network.partition([name], ['n1'], 'both')
  }

  async keepsAll(node: StoryNode): Promise<boolean> {
    const replies = await this.cluster.run(node, 'SELECT 1', ...writes, 'DBSIZE')
    return replies.at(-1) === writes.length
  }
}

test('a leader that has missed the end of a limit keeps all keys', async (t) => {
  if (isLeftOut(t)) return
  const story = await Story.begin(['d1', 'd2', 'd3'])
  const { cluster, core, leader } = story
  assert.equal(await story.run(core, evicting), '+OK')
  assert.equal(await story.keepsAll(leader), false)
  const late = present(
    cluster.nodes.findLast((node) => node !== leader),
    'the databases have a follower',
  )
  story.cutOff(late)
  assert.equal(await story.run(leader, keeping), '+OK')
  assert.equal(await story.run(late, 'CONFIG GET maxmemory'), '*2 maxmemory 0', 'a data node has told it')
  // It forgets that.
  cluster.crash(late)
  await cluster.startAll()
  assert.equal(await story.run(late, 'CONFIG GET maxmemory'), '*2 maxmemory 143360')
  assert.match(
    await story.run(late, evicting),
    /^-ERR CONFIG SET needs a majority/,
    'it cannot know the limit',
  )
  const group = present(wiredOf(story.leader).redis?.consistent.group, 'the leader has a replica')
  await cluster.scheduler.complete(group.transferLeadership(wiredOf(late).node.group.nodeId, { timeoutMs }))
  await cluster.until(() => leads(late), 'the late node leads')
  assert.equal(await story.keepsAll(late), true)
})

test('a node of the always-writable mode that is cut off confirms the settings that it knows, but no limit', async () => {
  const cluster = new WiredCluster(3, ['--redis-mode=always-writable'])
  await cluster.startAll()
  const alone = cluster.node(2)
  assert.equal(lineOf(await cluster.run(alone, 'CONFIG SET hz 20')), '+OK')
  cluster.network.partition([alone.name], ['n1', 'n2'], 'both')
  assert.equal(lineOf(await cluster.run(alone, 'CONFIG SET hz 20')), '+OK')
  assert.match(lineOf(await cluster.run(alone, keeping)), /^-ERR CONFIG SET needs a majority/)
})

test('a change of a limit is not acknowledged until the Redis group has it, and the core finishes it', async () => {
  const story = await Story.begin(['d1'])
  const { cluster, core, leader } = story
  const events = 'CONFIG SET notify-keyspace-events KEA'
  story.cutOff(leader)
  assert.equal(await story.run(core, 'CONFIG SET slowlog-max-len 5'), '+OK')
  for (const change of [keeping, events, events])
    assert.match(await story.run(core, change), /has not reached all/)
  cluster.network.heal()
  await cluster.until(() => !story.isUnfinished, 'the change is finished')
})

test('a Redis group gives up settings that the core has lost, and takes later ones', async () => {
  const cluster = new WiredCluster(1)
  const node = cluster.node(0)
  await cluster.startAll()
  await cluster.run(node, 'SELECT 1', 'DBSIZE', evicting, evicting, evicting)
  const lost = { name: settingsName, value: encodeSettings({ revision: 1, values: {} }), expected: undefined }
  await cluster.scheduler.complete(wiredOf(node).catalog.commit([lost], { timeoutMs }))
  cluster.crash(node)
  await cluster.startAll()
  await cluster.scheduler.run(1_000)
  const replies = await cluster.run(node, 'CONFIG GET maxmemory', 'CONFIG SET hz 20', 'CONFIG GET hz')
  assert.equal(lineOf(replies), '*2 maxmemory 0 +OK *2 hz 20')
})

test('a change of a limit reaches every shard', async () => {
  const cluster = await ShardCluster.started(1)
  const node = cluster.node(0)
  await cluster.splitOff('key')
  await cluster.until(() => cluster.shardsOf(node).held.size > 1, 'the shard splits')
  assert.equal(await cluster.at(node, evicting), '+OK')
  for (const { dataset } of cluster.shardsOf(node).held)
    assert.match(dataset?.keyspace(16).string('settings') ?? '', /"maxmemory":"143360"/)
})
