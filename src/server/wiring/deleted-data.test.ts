// Whole nodes give back the disk space of deleted data, without further writes.
import assert from 'node:assert/strict'
import test from 'node:test'
import { isLeftOut } from '../../../test/support/slow.ts'
import { type StoryNode, WiredCluster } from '../../../test/support/wired-cluster.ts'
import { present, utf8Encode } from '../../base/util/index.ts'
import { encodeCommand, type WriteCommand } from '../../etcd/mvcc/index.ts'

const valueBytes = 10_000
const valueCount = 45
const ample = {
  isShort: false,
  isTight: false,
  freeBytes: 1e9,
  keptBytes: { etcd: 0, kafka: 0, redis: 0 },
  peersWithRoom: [],
  peersWithoutRoom: [],
}

interface Data {
  fill(cluster: WiredCluster, round: number): Promise<unknown>
  remove(cluster: WiredCluster): Promise<unknown>
}

const wiredOf = (node: StoryNode) => present(node.wired, 'it runs')

function write(cluster: WiredCluster, write: WriteCommand): Promise<unknown> {
  const command = encodeCommand({ session: undefined, write })
  return cluster.scheduler.complete(
    wiredOf(cluster.node(0)).node.group.propose(command, { timeoutMs: 5_000 }),
  )
}

function put(cluster: WiredCluster, bytes: number): Promise<unknown> {
  const kept = { lease: 0n, previous: false, ignoreValue: false, ignoreLease: false }
  return write(cluster, { kind: 'put', key: utf8Encode('key'), value: new Uint8Array(bytes), ...kept })
}

const keyHistory: Data = {
  fill: (cluster) => put(cluster, valueBytes),
  async remove(cluster) {
    for (let i = 0; i < 2; i++) await put(cluster, 1)
    await write(cluster, { kind: 'compact', revision: wiredOf(cluster.node(0)).core.revision })
  },
}

const redisDatabase = (database: number): Data => ({
  fill: (cluster, round) =>
    cluster.run(cluster.node(0), `SELECT ${database}`, `SET k${round} ${'v'.repeat(valueBytes)}`),
  remove: (cluster) => cluster.run(cluster.node(0), `SELECT ${database}`, 'FLUSHDB'),
})

async function largeSnapshots({ machine }: StoryNode, { scheduler }: WiredCluster): Promise<number[]> {
  const sizes = async (): Promise<number[]> => {
    const found: number[] = []
    for (const name of await machine.disk.list('/data/snapshots')) {
      const file = await machine.disk.open(`/data/snapshots/${name}`, { create: false })
      found.push(await file.size())
      await file.close()
    }
    return found.filter((bytes) => bytes > 5 * valueBytes)
  }
  return await scheduler.complete(sizes())
}

/** Leaves two large snapshots on each node. */
async function filled(count: number, data: Data): Promise<{ cluster: WiredCluster; events: string[] }> {
  const cluster = new WiredCluster(count, [
    '--redis-mode=always-writable',
    '--snapshot-count=16',
    '--snapshot-log-bytes=20000',
  ])
  const events: string[] = []
  cluster.logged = (_, event) => void events.push(event)
  await cluster.startAll()
  for (let round = 0; round < valueCount; round++) await data.fill(cluster, round)
  await cluster.scheduler.run(3_000)
  for (const node of cluster.nodes) assert.equal((await largeSnapshots(node, cluster)).length, 2)
  return { cluster, events }
}

for (const [name, data, count] of [
  ['the history of keys', keyHistory, 3],
  ['consistent Redis data', redisDatabase(1), 3],
  ['always-writable Redis data', redisDatabase(0), 1],
] as const) {
  test(`snapshots give up ${name} after its deletion, and are then left alone`, async () => {
    const { cluster, events } = await filled(count, data)
    await data.remove(cluster)
    await cluster.scheduler.run(5_000)
    for (const node of cluster.nodes) assert.deepEqual(await largeSnapshots(node, cluster), [], node.name)
    events.length = 0
    await cluster.scheduler.run(5_000)
    assert.ok(!events.includes('snapshot-saved'))
  })
}

test('a node gives up deleted data also in the snapshot that it has just started from', async () => {
  const data = redisDatabase(1)
  const { cluster } = await filled(1, data)
  cluster.crash(cluster.node(0))
  await cluster.startAll()
  await data.remove(cluster)
  await cluster.scheduler.run(5_000)
  assert.deepEqual(await largeSnapshots(cluster.node(0), cluster), [])
})

test('a quiet leader gives up deleted data in a snapshot that it has sent, when no transfer can resume', async (t) => {
  if (isLeftOut(t)) return
  const data = redisDatabase(1)
  const { cluster, events } = await filled(3, data)
  const behind = cluster.node(2)
  cluster.crash(behind)
  await cluster.scheduler.run(5_000)
  for (let round = 0; round < 4 * valueCount; round++) await data.fill(cluster, round % valueCount)
  // Otherwise the leader would send the entries from its memory.
  for (const node of cluster.nodes.slice(0, 2)) cluster.crash(node)
  await cluster.startAll()
  await cluster.scheduler.run(5_000)
  assert.ok(events.includes('snapshot-installed'))
  await data.remove(cluster)
  await cluster.scheduler.run(65_000)
  for (const node of cluster.nodes) assert.deepEqual(await largeSnapshots(node, cluster), [], node.name)
})

test('without room for a snapshot, a node gives up the older one, and waits until the next one fits', async () => {
  const { cluster, events } = await filled(1, keyHistory)
  const node = cluster.node(0)
  const [, newestBytes] = await largeSnapshots(node, cluster)
  wiredOf(node).node.diskMeasured({ ...ample, freeBytes: 100_000 })
  for (let round = 0; round < valueCount; round++) await keyHistory.fill(cluster, round)
  await cluster.scheduler.run(3_000)
  assert.deepEqual(await largeSnapshots(node, cluster), [newestBytes])
  assert.equal(events.filter((event) => event === 'snapshot-postponed').length, 1)
  await keyHistory.remove(cluster)
  await cluster.scheduler.run(5_000)
  assert.deepEqual(await largeSnapshots(node, cluster), [])
})

test('a request for the log waits until snapshots are smaller than the log', async () => {
  const cluster = new WiredCluster(1)
  await cluster.startAll()
  const { node } = wiredOf(cluster.node(0))
  for (let round = 0; round < valueCount; round++) await keyHistory.fill(cluster, round)
  await cluster.scheduler.run(2_000)
  node.shortenLog()
  await cluster.scheduler.run(2_000)
  assert.deepEqual(await largeSnapshots(cluster.node(0), cluster), [])
  assert.ok(node.log.gauges.bytes > valueCount * valueBytes)
  await keyHistory.remove(cluster)
  await cluster.scheduler.run(5_000)
  assert.ok(node.log.gauges.bytes < 200_000, `the log has ${node.log.gauges.bytes} bytes`)
})

test('a request for the log outlasts snapshots that find the disk full', async () => {
  const cluster = new WiredCluster(1)
  let failureCount = 0
  cluster.logged = (_, event) => {
    if (event === 'snapshot-failed') failureCount++
  }
  await cluster.startAll()
  const { node } = wiredOf(cluster.node(0))
  const { disk } = cluster.node(0).machine
  for (let round = 0; round < valueCount; round++) await keyHistory.fill(cluster, round)
  await keyHistory.remove(cluster)
  await cluster.scheduler.run(2_000)
  disk.setFaults({ bytesMax: disk.usedBytes })
  node.shortenLog()
  await cluster.scheduler.run(12_000)
  assert.ok(failureCount >= 2 && failureCount < 10, `${failureCount} snapshots have failed`)
  disk.setFaults({ bytesMax: Number.POSITIVE_INFINITY })
  await cluster.scheduler.run(10_000)
  assert.ok(node.log.gauges.bytes < 200_000, `the log has ${node.log.gauges.bytes} bytes`)
})

test('a follower releases the log of a quiet group without a new entry', async () => {
  const cluster = new WiredCluster(3)
  await cluster.startAll()
  for (let round = 0; round < valueCount; round++) await keyHistory.fill(cluster, round)
  await keyHistory.remove(cluster)
  await cluster.scheduler.run(2_000)
  const nodes = cluster.nodes.map((member) => wiredOf(member).node)
  const follower = present(
    nodes.find(({ group }) => !group.isSettledLeader),
    'there are followers',
  )
  follower.shortenLog()
  await cluster.scheduler.run(12_000)
  assert.ok(follower.log.gauges.bytes < 200_000, `the log has ${follower.log.gauges.bytes} bytes`)
})

test('a quiet group does not keep more of the log with each restart', async () => {
  const snapshotLogBytes = 200_000
  const cluster = new WiredCluster(1, ['--snapshot-count=1', `--snapshot-log-bytes=${snapshotLogBytes}`])
  const member = cluster.node(0)
  await cluster.startAll()
  await redisDatabase(1).fill(cluster, 0)
  for (let run = 0; run < 12; run++) {
    for (let bytes = 0; bytes < 0.75 * snapshotLogBytes; bytes += valueBytes) await put(cluster, valueBytes)
    await write(cluster, { kind: 'compact', revision: wiredOf(member).core.revision })
    await cluster.scheduler.run(1_500)
    const { bytes } = wiredOf(member).node.log.gauges
    assert.ok(bytes < 4 * snapshotLogBytes, `the log has ${bytes} bytes after ${run} restarts`)
    cluster.crash(member)
    await cluster.startAll()
  }
})

test('a tight disk gets back the free pages of the store, and a restart finds the keys', async () => {
  const cluster = new WiredCluster(1)
  await cluster.startAll()
  const member = cluster.node(0)
  for (let i = 0; i < 5; i++) await put(cluster, 1_000_000)
  await cluster.scheduler.run(500)
  await keyHistory.remove(cluster)
  const { node, backend, core } = wiredOf(member)
  for (let second = 0; second < 8; second++) {
    assert.ok(second > 4 || backend.sizeBytes().total > 5_000_000)
    node.diskMeasured({ ...ample, isTight: true })
    await cluster.scheduler.run(1_000)
  }
  assert.ok(backend.sizeBytes().total < 10_000, `the store has ${backend.sizeBytes().total} bytes`)
  const { revision } = core
  cluster.crash(member)
  await cluster.startAll()
  assert.equal(wiredOf(member).node.isStateRebuilt, false)
  assert.equal(wiredOf(member).core.revision, revision)
})
