import assert from 'node:assert/strict'
import test from 'node:test'
import type { SimulatedMember } from '../../../test/support/leaderless-cluster.ts'
import { Member } from '../../../test/support/redis-member.ts'
import { type ShardedCluster, startSharded } from '../../../test/support/sharded-cluster.ts'
import { ByteReader, formatId, present, SeededRandom } from '../../base/util/index.ts'
import { readUpdate } from '../../redis/crdt/index.ts'
import { createSimulatedTime } from '../../testing/simulator/index.ts'
import { collectRedisData, type RedisSummary } from './collect.ts'

type Members = [SimulatedMember, SimulatedMember, SimulatedMember]

const keys = Array.from({ length: 20 }, (_, at) => `key${at}`)

async function collect({
  running,
  clock,
}: SimulatedMember): Promise<{ restored: Member; summary: RedisSummary }> {
  const restored = new Member()
  const { members, process } = present(running, 'it runs')
  const time = createSimulatedTime({ clock, process, random: new SeededRandom(1) })
  let text = ''
  for await (const { updates, summary } of collectRedisData(members, time, 7)) {
    for (const reader = new ByteReader(updates); reader.remaining > 0; )
      restored.data.merge(readUpdate(reader))
    text = summary
  }
  return { restored, summary: JSON.parse(text) }
}

async function fill({ cluster, clientAt, scheduler }: ShardedCluster): Promise<void> {
  const run = await clientAt(cluster.members[0])
  for (const key of keys) await run(`INCRBY ${key} 5`)
  await scheduler.run(1_000)
}

test('a backup waits for writes that only another node has', async () => {
  const { cluster, clientAt, scheduler } = await startSharded(2, { kept: 'all' })
  const [one, two] = cluster.members as Members
  cluster.cut([one], [two])
  for (const member of [one, two]) await (await clientAt(member))('INCR visits')
  // The link pauses after a failure, and the backup is faster.
  await scheduler.run(6_000)
  cluster.heal()
  const { restored, summary } = await scheduler.complete(collect(one))
  assert.equal(restored.reply('GET', 'visits'), '2')
  assert.deepEqual(summary, { keyCount: 1, absentMembers: [] })
})

test('a backup takes each slot from one replica, names the nodes that are down, and fails if a slot has no replica', async () => {
  const spread = await startSharded(3, { kept: 2 })
  const { cluster, scheduler } = spread
  const [one, two, three] = cluster.members as Members
  await fill(spread)
  cluster.crash(three)
  const { restored, summary } = await scheduler.complete(collect(one))
  assert.deepEqual(
    restored.reply('MGET', ...keys),
    keys.map(() => '5'),
  )
  assert.deepEqual(summary, { keyCount: keys.length, absentMembers: [formatId(three.id)] })
  cluster.crash(two)
  await assert.rejects(scheduler.complete(collect(one)), /no member that answers has \d+ of the 16384 slots/)
})

test('a new node replies LOADING and is no source until it has the data', async () => {
  const spread = await startSharded(2, { kept: 'all' })
  const { cluster, scheduler, clientAt } = spread
  await fill(spread)
  await scheduler.complete(cluster.add())
  const [one, two, added] = cluster.members as Members
  cluster.cut([added], [one, two])
  await scheduler.run(5_000)
  const run = await clientAt(added)
  assert.match(await run('GET key0'), /^-LOADING/)
  await assert.rejects(scheduler.complete(collect(added)), /no member that answers/)
  // One node has everything, although it is not enough for locks.
  cluster.crash(two)
  cluster.heal()
  await cluster.until(() => added.running?.isLoading() === false, 'it has the data')
  assert.equal(await run('DBSIZE'), `:${keys.length}`)
})
