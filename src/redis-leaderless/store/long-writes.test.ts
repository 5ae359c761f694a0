import assert from 'node:assert/strict'
import test from 'node:test'
import { LeaderlessCluster } from '../../../test/support/leaderless-cluster.ts'
import { present, SeededRandom } from '../../base/util/index.ts'
import { Scheduler } from '../../testing/simulator/index.ts'
import type { LocalStore } from './local-store.ts'

async function startTwo(): Promise<{ scheduler: Scheduler; one: LocalStore; two: LocalStore }> {
  const scheduler = new Scheduler()
  const cluster = new LeaderlessCluster(scheduler, new SeededRandom(1), 2)
  for (const member of cluster.members) await scheduler.complete(cluster.start(member))
  await scheduler.run(3_000)
  const storeAt = (at: number): LocalStore => present(cluster.members[at]?.running, 'it runs').store
  return { scheduler, one: storeAt(0), two: storeAt(1) }
}

/** The size of each batch that the store merges from now on. */
function batchesOf(store: LocalStore): readonly number[] {
  const [sizes, merge] = [[] as number[], store.merge.bind(store)]
  store.merge = (updates) => {
    if (updates.length > 0) sizes.push(updates.length)
    merge(updates)
  }
  return sizes
}

test('many changes reach another member in batches that it can merge in one turn', async () => {
  const { scheduler, one, two } = await startTwo()
  const batches = batchesOf(two)
  one.execute(['SADD', 's', ...Array.from({ length: 2_500 }, (_, at) => `${at}`)])
  await scheduler.run(1_000)
  assert.deepEqual(batches, [2_000, 500])
})

test('a transaction that has paused sees no change of another member, and reaches it whole', async () => {
  const { scheduler, one, two } = await startTwo()
  const batches = batchesOf(two)
  const release = one.hold()
  one.execute(['SET', 'a', '1'])
  two.execute(['SET', 'b', '1'])
  await scheduler.run(500)
  assert.equal(one.execute(['GET', 'b']), null)
  one.execute(['SET', 'c', '1'])
  release()
  await scheduler.run(500)
  assert.equal(one.execute(['GET', 'b']), '1')
  assert.deepEqual(batches, [2])
})
