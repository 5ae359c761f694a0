import assert from 'node:assert/strict'
import test from 'node:test'
import { LeaderlessCluster } from '../../../test/support/leaderless-cluster.ts'
import { openStore, startMember, time } from '../../../test/support/local-store.ts'
import { createMemoryDisk } from '../../base/platform/index.ts'
import { present, SeededRandom } from '../../base/util/index.ts'
import { Scheduler } from '../../testing/simulator/index.ts'

test('a read repair merges nothing into a transaction that has paused', async () => {
  const scheduler = new Scheduler()
  const cluster = new LeaderlessCluster(scheduler, new SeededRandom(1), 2)
  await cluster.startAll()
  await scheduler.run(3_000)
  const { store, antiEntropy } = present(cluster.running[0], 'it runs').running
  present(cluster.running[1], 'it runs').running.store.execute(['SET', 'a', '1'])
  const repair = antiEntropy.readRepair(['a'], 2, 3_000)
  const release = store.hold()
  await scheduler.run(500)
  assert.equal(store.execute(['GET', 'a']), null)
  release()
  assert.equal(await scheduler.complete(repair), true)
  assert.equal(store.execute(['GET', 'a']), '1')
})

test('the log waits for a paused transaction without spinning', async (t) => {
  const node = await startMember(createMemoryDisk())
  t.after(() => node.stop())
  const yieldTurn = t.mock.fn(time.yieldTurn)
  const store = await openStore(node, undefined, { yieldTurn })
  const release = store.hold()
  store.execute(['SET', 'a', '1'])
  yieldTurn.mock.resetCalls()
  for (let turn = 0; turn < 100; turn++) await new Promise(setImmediate)
  const turns = yieldTurn.mock.callCount()
  release()
  await store.durable()
  assert.ok(turns < 50, `${turns} turns`)
})
