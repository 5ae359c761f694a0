import assert from 'node:assert/strict'
import test from 'node:test'
import { LeaderlessCluster } from '../../../test/support/leaderless-cluster.ts'
import { present, SeededRandom } from '../../base/util/index.ts'
import { Scheduler } from '../../testing/simulator/index.ts'

test('a script that is aborted on a linearizable key commits none of its writes', async () => {
  const scheduler = new Scheduler()
  const cluster = new LeaderlessCluster(scheduler, new SeededRandom(1), 3)
  await cluster.startAll()
  const client = await cluster.connect(present(cluster.members[0], 'it exists'))
  const call = (...args: string[]): Promise<unknown> => scheduler.complete(client.call(...args))
  assert.equal(await call('SETNX', 'lock', 'ada'), 1)
  const script = `redis.call('SET', KEYS[1], 'bob') while true do string.rep('x', 1e6) end`
  assert.match(JSON.stringify(await call('EVAL', script, '1', 'lock')), /Nothing was changed/)
  assert.equal(await call('GET', 'lock'), 'ada')
})
