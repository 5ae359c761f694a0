import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LeaderlessCluster } from '../../../test/support/leaderless-cluster.ts'
import { present, SeededRandom } from '../../base/util/index.ts'
import { Scheduler } from '../../testing/simulator/index.ts'
import { readRequest } from './messages.ts'

test('after a crash and a step back of its clock, a node issues no timestamp that it has reported as stable', async () => {
  const scheduler = new Scheduler()
  const cluster = new LeaderlessCluster(scheduler, new SeededRandom(1), 2)
  const member = present(cluster.members[0], 'there are two')
  await cluster.startAll()
  present(member.running, 'it runs').store.execute(['SET', 'key', 'value'])
  await scheduler.run(1_000)
  // An empty node makes no marks durable, so its clock gets far ahead of its disk.
  present(member.running, 'it runs').store.execute(['DEL', 'key'])
  let stable = 0
  cluster.asked = (to, bytes) => {
    if (to !== member.id) stable = Math.max(stable, readRequest(bytes).header.stable)
  }
  await scheduler.run(60_000)
  cluster.crash(member)
  member.clock.jumpWall(-50_000)
  cluster.cut([member], cluster.members)
  await scheduler.complete(cluster.start(member))
  assert.ok(stable > 0 && present(member.running, 'it runs again').store.mark() > stable)
})
