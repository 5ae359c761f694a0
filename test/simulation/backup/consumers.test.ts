// Consumers change keys and commit their offsets, while the voter that saves is slow around its cut of the keys.
import assert from 'node:assert/strict'
import test, { type TestContext } from 'node:test'
import { SeededRandom } from '../../../src/base/util/index.ts'
import { isLeftOut } from '../../support/slow.ts'
import { BackedUpCluster } from './backed-up-cluster.ts'
import { Clients, offsetCounter, transactionCounter } from './counters.ts'

/** Longer than a commit usually waits for its markers. Both delays together are shorter than a hold. */
const beforeCutMs = 1_500
const afterCutMs = 500

function delayCuts(t: TestContext, cluster: BackedUpCluster): void {
  const { backups } = cluster.wired(cluster.saver).broker
  const open = backups.openIncrement.bind(backups)
  const openSlowly: typeof open = (increment, timeoutMs, cutKeys) =>
    open(increment, timeoutMs, async () => {
      await cluster.scheduler.wait(beforeCutMs)
      const place = await cutKeys()
      await cluster.scheduler.wait(afterCutMs)
      return place
    })
  t.mock.method(backups, 'openIncrement', openSlowly)
}

for (const [commits, counterOf] of Object.entries({
  plain: offsetCounter,
  transactional: transactionCounter,
})) {
  for (const size of [1, 3]) {
    test(`a restore has the keys that belong to ${commits} offsets, in a cluster of ${size}`, async (t) => {
      if (isLeftOut(t)) return
      const cluster = new BackedUpCluster(size, ['--redis-mode=consistent'], 1)
      await cluster.startAll()
      await cluster.scheduler.complete(
        cluster.wired('n1').broker.createTopic({ name: 'orders', partitions: 4, configuration: {} }, 30_000),
      )
      while (cluster.savedMs === 0) await cluster.pass(100)
      const counter = counterOf(new Clients(cluster, new SeededRandom(1)), 'billing')
      await cluster.scheduler.complete(counter.step(0))
      delayCuts(t, cluster)
      const countOn = async (): Promise<never> => {
        for (let number = 1; ; number++)
          await Promise.all([counter.step(number), cluster.scheduler.wait(100)])
      }
      void countOn()

      for (let round = 0; round < 3; round++) {
        const { wallMs } = cluster
        await cluster.until(() => cluster.savedMs > wallMs, 'an increment is saved')
        const { restored } = await cluster.restore(undefined)
        const clients = new Clients(restored, new SeededRandom(1))
        assert.ok((await restored.scheduler.complete(counter.countIn(clients))) > 0)
      }
    })
  }
}
