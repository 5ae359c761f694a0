import assert from 'node:assert/strict'
import test from 'node:test'
import type { SimulatedMember } from '../../../test/support/leaderless-cluster.ts'
import { Member } from '../../../test/support/redis-member.ts'
import { type ShardedCluster, startSharded } from '../../../test/support/sharded-cluster.ts'
import { ByteReader, formatId, present, SeededRandom } from '../../base/util/index.ts'
import { readUpdate } from '../../redis/crdt/index.ts'
import { createSimulatedTime } from '../../testing/simulator/index.ts'
import type { Members } from '../anti-entropy/index.ts'
import { collectRedisData, type RedisSummary } from './collect.ts'
import { type Request, readRequest } from './messages.ts'

type Three = [SimulatedMember, SimulatedMember, SimulatedMember]

const keys = Array.from({ length: 20 }, (_, at) => `key${at}`)

/** `before` runs before each request. */
async function collect(
  { running, clock }: SimulatedMember,
  before: (request: Request, member: bigint) => Promise<unknown> = async () => undefined,
): Promise<{ restored: Member; summary: RedisSummary }> {
  const restored = new Member()
  const { members, process } = present(running, 'it runs')
  const time = createSimulatedTime({ clock, process, random: new SeededRandom(1) })
  const ask: Members['ask'] = async (member, request, options) => {
    await before(readRequest(request), member)
    return members.ask(member, request, options)
  }
  const asked = { self: members.self, list: () => members.list(), ask }
  let text = ''
  let scanCount = 0
  for await (const { updates, summary } of collectRedisData(asked, time, () => ++scanCount)) {
    for (const reader = new ByteReader(updates); reader.remaining > 0;)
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
  const [one, two] = cluster.members as Three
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
  const [one, two, three] = cluster.members as Three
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

test('transfers at all members keep their sum in a backup, also if it reads one source for minutes', async () => {
  const spread = await startSharded(3, { kept: 2 })
  const { cluster, scheduler } = spread
  const [one] = cluster.members as Three
  const random = new SeededRandom(1)
  const accounts = [...'abcdefgh']
  const transfer = async ({ kind }: Request, asked: bigint): Promise<void> => {
    if (kind === 'read' && asked !== one.id) await scheduler.wait(15_000)
    for (const member of cluster.members) {
      const own = accounts.filter((key) => spread.placeOf(key).replicas.includes(member))
      const { store } = present(member.running, 'it runs')
      store.atOnce(() => ['DECR', 'INCR'].map((command) => store.execute([command, random.pick(own)])))
    }
  }
  const { restored, summary } = await scheduler.complete(collect(one, transfer), 600_000)
  const balances = accounts.map((key) => Number(restored.reply('GET', key)))
  assert.ok(balances.some(Boolean))
  assert.deepEqual([balances.reduce((sum, balance) => sum + balance), summary.absentMembers], [0, []])
})

test('a backup has all of a transaction of which the source has only a part', async () => {
  const { cluster, scheduler } = await startSharded(2, { kept: 'all' })
  const [one, two] = cluster.members as Three
  const [source, { store }] = [present(one.running, 'it runs').store, present(two.running, 'it runs')]
  const requests: Request[] = []
  await scheduler.complete(collect(one, async (request) => requests.push(request)))
  const beforeCut = requests.slice(
    0,
    requests.findIndex(({ kind }) => kind === 'record'),
  )
  // It arrives just before the source ends its first round.
  const lastIndex = beforeCut.filter(({ kind }) => kind === 'read').length - 1
  const transact = async (request: Request): Promise<void> => {
    if (request.kind !== 'read' || request.index !== lastIndex || !source.data.isEmpty) return
    store.atOnce(() => keys.map((key) => store.execute(['SET', key, 'x'.repeat(300_000)])))
    while (source.data.isEmpty) await scheduler.wait(0.1)
  }
  const { restored } = await scheduler.complete(collect(one, transact))
  assert.equal(restored.reply('EXISTS', ...keys), keys.length)
})

test('a new node replies LOADING and is no source until it has the data', async () => {
  const spread = await startSharded(2, { kept: 'all' })
  const { cluster, scheduler, clientAt } = spread
  await fill(spread)
  await scheduler.complete(cluster.add())
  const [one, two, added] = cluster.members as Three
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
