// A member that was once the only voter, and starts as that again although its cluster has grown.
import assert from 'node:assert/strict'
import test from 'node:test'
import {
  initialCluster,
  peerUrlOf,
  type StoryNode,
  WiredCluster,
} from '../../../test/support/wired-cluster.ts'
import { isQuorateError, present } from '../../base/util/index.ts'

const options = { timeoutMs: 10_000 }

async function grow(cluster: WiredCluster): Promise<void> {
  const { group } = present(cluster.node(0).wired, 'the first node runs').node
  for (const name of ['n2', 'n3']) {
    await cluster.scheduler.complete(group.addMember([peerUrlOf(name)], false, options))
    const node = cluster.plan(name, [initialCluster(['n1', name]), '--initial-cluster-state=existing'])
    await cluster.scheduler.complete(cluster.start(node))
    await cluster.until(() => group.members().every(({ isLearner }) => !isLearner), `${name} votes`)
  }
  await cluster.scheduler.run(3_000)
}

/** Starts the node as its supervisor would, and tells how that ends. */
async function outcomeOfStart(cluster: WiredCluster, node: StoryNode): Promise<string> {
  let outcome = 'refused before it served'
  let failure: unknown
  cluster.failed = (at, error) => {
    assert.equal(at, node, String(error))
    failure = error
  }
  cluster.start(node).then(
    () => {
      outcome = 'refused after it served'
    },
    (error: unknown) => {
      failure ??= error
    },
  )
  if (!(await cluster.scheduler.runUntil(() => failure !== undefined, cluster.scheduler.now + 10_000)))
    return 'serves'
  assert.ok(isQuorateError(failure, 'data-wiped'), String(failure))
  await cluster.scheduler.complete(node.wired?.parts.stop() ?? Promise.resolve())
  cluster.crash(node)
  // The others now dial only every few seconds.
  await cluster.scheduler.run(8_000)
  return outcome
}

/** Restarts the node. The result ends it, and puts the disk of that moment back. */
async function copyDisk(cluster: WiredCluster, node: StoryNode): Promise<() => Promise<void>> {
  cluster.crash(node)
  const restore = copyRunningDisk(cluster, node)
  await cluster.startAll()
  return restore
}

/** Like `copyDisk`, without the restart. */
function copyRunningDisk(cluster: WiredCluster, node: StoryNode): () => Promise<void> {
  const copy = node.machine.disk.copy()
  return async () => {
    cluster.crash(node)
    node.machine.disk.restore(copy)
    node.store = {}
    await cluster.scheduler.run(8_000)
  }
}

test('the first member of a cluster that has grown forms no second one when it has lost its disk', async () => {
  const cluster = new WiredCluster(1)
  const first = cluster.node(0)
  await cluster.startAll()
  await grow(cluster)
  cluster.crash(first)
  first.machine.wipe()
  await cluster.scheduler.run(8_000)
  for (let start = 0; start < 2; start++)
    assert.equal(await outcomeOfStart(cluster, first), 'refused before it served')
})

test('on loopback, such a member warns before it begins a new cluster while its former peers are down', async () => {
  const cluster = new WiredCluster(1)
  const first = cluster.node(0)
  first.configure = (config) => ({ ...config, isReachableFromOtherHosts: false })
  await cluster.startAll()
  await grow(cluster)
  for (const node of cluster.nodes) node.machine.kill()
  await cluster.scheduler.complete(first.machine.disk.removeTree('/data'))
  first.store = {}
  const events: string[] = []
  cluster.logged = (_, event) => void (/founder/.test(event) && events.push(event))
  await cluster.scheduler.complete(cluster.start(first))
  assert.deepEqual(events, ['founder-starts-new-cluster'])
})

test('on loopback, the first member of a cluster that has grown is warned, and forms no second one either', async () => {
  const cluster = new WiredCluster(1)
  const first = cluster.node(0)
  first.configure = (config) => ({ ...config, isReachableFromOtherHosts: false })
  const events: string[] = []
  cluster.logged = ({ name }, event) => void (/founder|former/.test(event) && events.push(`${name} ${event}`))
  await cluster.startAll()
  await grow(cluster)
  assert.deepEqual(events, ['n1 founder-flags-outdated'])
  first.machine.kill()
  first.wired = undefined
  await cluster.scheduler.complete(first.machine.disk.removeTree('/data'))
  first.store = {}
  await cluster.scheduler.run(8_000)
  assert.equal(await outcomeOfStart(cluster, first), 'refused before it served')
})

test('a copy of the disk from before the cluster has grown stops, and its restarts serve nothing', async () => {
  const cluster = new WiredCluster(1)
  const first = cluster.node(0)
  await cluster.startAll()
  const restore = await copyDisk(cluster, first)
  await grow(cluster)
  await restore()
  assert.match(await outcomeOfStart(cluster, first), /^refused/)
  for (let start = 0; start < 2; start++)
    assert.equal(await outcomeOfStart(cluster, first), 'refused before it served')
})

test('the only voter continues from an old copy of its disk only with --force-new-cluster', async () => {
  const cluster = new WiredCluster(1)
  const first = cluster.node(0)
  await cluster.startAll()
  await cluster.addDataNodes(['d1'])
  await cluster.run(first, 'SET key 1')
  await cluster.scheduler.run(8_000)
  // The catalog does not change after this copy, so only the position of the journal shows that it is old.
  const restore = copyRunningDisk(cluster, first)
  await cluster.run(first, ...Array.from({ length: 100 }, (_, at) => `SET key${at} ${'x'.repeat(100)}`))
  await cluster.scheduler.run(8_000)
  await restore()
  assert.match(await outcomeOfStart(cluster, first), /^refused/)
  first.flags = ['--force-new-cluster']
  assert.equal(await outcomeOfStart(cluster, first), 'serves')
  cluster.crash(first)
  first.flags = []
  assert.equal(await outcomeOfStart(cluster, first), 'serves')
})

test('an old copy of a disk is noticed in a cluster that has never needed version 4', async () => {
  const cluster = new WiredCluster(3)
  const first = cluster.node(0)
  await cluster.startAll()
  const restore = await copyDisk(cluster, first)
  const { catalog } = present(first.wired, 'it runs')
  await cluster.scheduler.complete(
    catalog.commit([{ name: 'a', value: Uint8Array.of(1), expected: 0 }], options),
  )
  await cluster.scheduler.run(3_000)
  await restore()
  const found: string[] = []
  cluster.logged = ({ name }, event) => void (event === 'old-copy-of-log' && found.push(name))
  await cluster.startAll()
  assert.deepEqual(found, ['n1'])
  assert.ok(first.wired?.catalog.get('a'))
})
