import assert from 'node:assert/strict'
import test from 'node:test'
import { LeaderlessCluster } from '../../../test/support/leaderless-cluster.ts'
import { present, SeededRandom } from '../../base/util/index.ts'
import { Scheduler } from '../../testing/simulator/index.ts'

test('a lock has one winner although the only other member is removed during its round', async () => {
  for (let seed = 1; seed <= 10; seed++) {
    const scheduler = new Scheduler()
    const cluster = new LeaderlessCluster(scheduler, new SeededRandom(seed), 2)
    await cluster.startAll()
    const [last, removed] = cluster.members
    assert(last !== undefined && removed !== undefined)
    const [ada, bob] = [await cluster.connect(last), await cluster.connect(last)]
    const { store, antiEntropy } = present(last.running, 'the member runs')
    const until = (holds: () => boolean): Promise<boolean> =>
      scheduler.runUntil(holds, scheduler.now + 10_000)

    const first = ada.call('SET', 'lock', 'ada', 'NX')
    assert.ok(await until(() => store.acceptors.openSlots.length > 0))
    cluster.remove(removed)
    assert.ok(await until(() => antiEntropy.isAlone))
    const second = bob.call('SET', 'lock', 'bob', 'NX')
    assert.deepEqual(
      await scheduler.complete(Promise.all([first, second])),
      [{ status: 'OK' }, null],
      `seed ${seed}`,
    )
  }
})
