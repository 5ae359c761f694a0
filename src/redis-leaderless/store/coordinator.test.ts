import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LeaderlessCluster, type SimulatedMember } from '../../../test/support/leaderless-cluster.ts'
import { SeededRandom } from '../../base/util/index.ts'
import { Scheduler } from '../../testing/simulator/index.ts'
import { areReadsCurrent, type Quorums } from './index.ts'

test('with a majority for reads and writes, requests see every earlier write, and too few members are an error', async () => {
  const scheduler = new Scheduler()
  const cluster = new LeaderlessCluster(scheduler, new SeededRandom(1), 3, {
    reads: 'quorum',
    writes: 'quorum',
  })
  for (const member of cluster.members) await scheduler.complete(cluster.start(member))
  await scheduler.run(3_000)
  const run = async (member: SimulatedMember, line: string): Promise<unknown> =>
    scheduler.complete((await cluster.connect(member)).call(...line.split(' ')))
  const [one, two, three] = cluster.members as [SimulatedMember, SimulatedMember, SimulatedMember]
  // The first clock is ahead, and the second write still is the later one.
  one.clock.jumpWall(20_000)
  await run(one, 'SET a first')
  cluster.cut([one], [three])
  await run(three, 'SET a second')
  assert.equal(await run(one, 'GET a'), 'second')
  cluster.cut([one], [two])
  assert.deepEqual(await run(one, 'SET a third'), { error: 'NOREPLICAS Not enough good replicas to read.' })
  assert.equal(await run(two, 'GET a'), 'second')
})

test('a request is local unless it needs more than one replica', async () => {
  const isLocal = async (copies: Quorums, count: number): Promise<boolean> => {
    const scheduler = new Scheduler()
    const cluster = new LeaderlessCluster(scheduler, new SeededRandom(1), count, copies)
    await cluster.startAll()
    await scheduler.run(3_000)
    const [member, ...others] = cluster.members as [SimulatedMember, ...SimulatedMember[]]
    cluster.cut([member], others)
    const reply = await scheduler.complete((await cluster.connect(member)).call('SET', 'a', 'b'))
    return 'status' in Object(reply)
  }
  assert.equal(await isLocal({ reads: 'one', writes: 'one' }, 3), true)
  assert.equal(await isLocal({ reads: 'quorum', writes: 'one' }, 3), false)
  assert.equal(await isLocal({ reads: 'one', writes: 2 }, 3), false)
  assert.equal(await isLocal({ reads: 'quorum', writes: 'all' }, 1), true)
})

test('reads are current if they ask a member that has the last write', () => {
  assert.equal(areReadsCurrent({ reads: 'quorum', writes: 'quorum' }, 4), true)
  assert.equal(areReadsCurrent({ reads: 2, writes: 4 }, 5), true)
  assert.equal(areReadsCurrent({ reads: 2, writes: 3 }, 5), false)
  assert.equal(areReadsCurrent({ reads: 'one', writes: 'all' }, 3), true)
})
