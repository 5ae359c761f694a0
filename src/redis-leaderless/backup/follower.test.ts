import assert from 'node:assert/strict'
import test from 'node:test'
import type { SimulatedMember } from '../../../test/support/leaderless-cluster.ts'
import { Member } from '../../../test/support/redis-member.ts'
import { type ShardedCluster, startSharded } from '../../../test/support/sharded-cluster.ts'
import { ByteReader, formatId, present, SeededRandom } from '../../base/util/index.ts'
import { readUpdate } from '../../redis/crdt/index.ts'
import { createSimulatedTime } from '../../testing/simulator/index.ts'
import type { Members } from '../anti-entropy/index.ts'
import { UpdateFollower } from './follower.ts'
import { type Request, readRequest } from './messages.ts'

type Three = [SimulatedMember, SimulatedMember, SimulatedMember]

/** A continuous backup at the first member. */
class Backup {
  readonly restored = new Member()
  /** Runs before each request. */
  before: (request: Request, member: bigint) => Promise<unknown> = async () => undefined
  readonly #follower: UpdateFollower

  constructor({ cluster }: ShardedCluster) {
    const [{ running, clock }] = cluster.members as Three
    const { members, process } = present(running, 'it runs')
    const time = createSimulatedTime({ clock, process, random: new SeededRandom(1) })
    const ask: Members['ask'] = async (member, request, options) => {
      await this.before(readRequest(request), member)
      return members.ask(member, request, options)
    }
    let scanCount = 0
    this.#follower = new UpdateFollower(
      { self: members.self, list: () => members.list(), ask },
      time,
      () => ++scanCount,
    )
  }

  /** Returns the absent members. */
  async round(): Promise<readonly string[]> {
    for (const pieces = this.#follower.read(false); ;) {
      const { done, value } = await pieces.next()
      if (done) return value
      for (const reader = new ByteReader(value); reader.remaining > 0;)
        this.restored.data.merge(readUpdate(reader))
    }
  }
}

function transact({ running }: SimulatedMember, ...commands: readonly (readonly string[])[]): void {
  const { store } = present(running, 'it runs')
  store.atOnce(() => commands.map((command) => store.execute(command)))
}

test('a round has all of a transaction of which the source has only a part', async () => {
  const world = await startSharded(2, { kept: 'all' })
  const [one, two] = world.cluster.members as Three
  const backup = new Backup(world)
  await world.scheduler.complete(backup.round())
  const keys = Array.from({ length: 20 }, (_, at) => `key${at}`)
  backup.before = async ({ kind }, member) => {
    if (kind !== 'read' || member !== one.id || one.running?.store.data.isEmpty !== true) return
    transact(two, ...keys.map((key) => ['SET', key, 'x'.repeat(300_000)]))
    while (one.running.store.data.isEmpty) await world.scheduler.wait(0.1)
  }
  assert.deepEqual(await world.scheduler.complete(backup.round()), [])
  assert.equal(backup.restored.reply('EXISTS', ...keys), keys.length)
})

for (const kept of ['all', 2] as const) {
  test(`transfers at all members keep their sum in every round, with ${kept} replicas`, async () => {
    const world = await startSharded(3, { kept })
    const { cluster, scheduler } = world
    const random = new SeededRandom(1)
    const accounts = [...'abcdefgh']
    const backup = new Backup(world)
    backup.before = async () => {
      await scheduler.wait(random.between(0, 100))
      const member = random.pick(cluster.members)
      const own = accounts.filter((key) => world.placeOf(key).replicas.includes(member))
      transact(member, ['DECR', random.pick(own)], ['INCR', random.pick(own)])
    }
    for (let round = 0; round < 20; round++) {
      assert.deepEqual(await scheduler.complete(backup.round()), [])
      const balances = accounts.map((key) => Number(backup.restored.reply('GET', key)))
      assert.ok(balances.some(Boolean))
      assert.equal(
        balances.reduce((sum, balance) => sum + balance),
        0,
        `round ${round}`,
      )
    }
    await scheduler.run(1_000)
    for (const { running } of cluster.members) assert.equal(running?.store.recorders.size, 0)
  })
}

test('a round names the members that are down', async () => {
  const world = await startSharded(3, { kept: 'all' })
  const [, , three] = world.cluster.members as Three
  const backup = new Backup(world)
  backup.before = async ({ kind }, member) => {
    if (kind === 'cut' && member === three.id) world.cluster.crash(three)
  }
  assert.deepEqual(await world.scheduler.complete(backup.round()), [formatId(three.id)])
})
