// A split entry is in the parent's log, and the catalog lacks its reservation, as it can after `--force-new-cluster`.
import assert from 'node:assert/strict'
import test from 'node:test'
import { PlacedCluster } from '../../../test/support/placed-cluster.ts'
import { ShardCluster, show } from '../../../test/support/redis-shards.ts'
import type { WiredCluster } from '../../../test/support/wired-cluster.ts'
import { present } from '../../base/util/index.ts'
import { slotOf } from '../../redis/structures/index.ts'
import { placementChange } from './placement-table.ts'

/** Splits without the catalog. Then the planner, which knows nothing of it, orders a split with the same number. */
async function splitUnrecorded(
  cluster: WiredCluster,
  parent: number,
  child: number,
  part: unknown,
): Promise<void> {
  const all = cluster.nodes.flatMap(({ wired }) => wired?.cluster ?? [])
  const leader = all.find(({ replicas }) => replicas.get(parent)?.group.isSettledLeader)
  const { replicas, placements, catalog } = present(leader, 'the parent has a leader')
  const placement = present(placements.get(parent), 'the parent is placed')
  const splitter = [...replicas.named].find(({ named }) => named.number === parent)?.kind.splitter
  await cluster.scheduler.complete(
    present(splitter, 'it can split').propose({ ...placement, parent, child, part }),
  )
  const order = placementChange({ ...placement, split: { child } }, placements.versionOf(parent))
  await cluster.scheduler.complete(catalog.commit([order], { timeoutMs: 5_000 }))
  await cluster.until(() => placements.get(child)?.parent === parent, 'the child is placed', 10_000)
  await cluster.scheduler.run(1_000)
}

test('a split of partitions that the catalog has lost is recorded again', async () => {
  const cluster = new PlacedCluster(3)
  await cluster.startAll()
  await cluster.createTopic(12)
  await cluster.ask((control) => control.configure({ isPaused: true }))
  await cluster.write()
  await cluster.until(
    () => cluster.placements.some(({ number, former }) => number === 1 && !former),
    'it is placed',
  )
  await cluster.scheduler.run(2_000)
  const { id, name, partitions } = present(cluster.wired('n1').broker.topic('orders'), 'the topic exists')
  const given = partitions.indexOf(1)
  await splitUnrecorded(cluster, 1, 100, { topics: [{ id, name, partitions: [given] }] })
  assert.deepEqual(cluster.wired('n2').broker.topic(name)?.partitions, partitions.with(given, 100))
  await cluster.checkRecords()
})

test('a split of Redis slots that the catalog has lost is recorded again', async () => {
  const cluster = await ShardCluster.started(3)
  await cluster.call('SET', 'a', 'before')
  const parent = cluster.shardOf('a').group
  await splitUnrecorded(cluster, parent, parent + 100, { first: slotOf('a') })
  assert.deepEqual([cluster.shardOf('a').group, cluster.shardOf('a').first], [parent + 100, slotOf('a')])
  assert.equal(show(await cluster.call('GET', 'a')), '$6 before')
})
