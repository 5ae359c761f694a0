import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Client, SimulatedMember } from '../../../test/support/leaderless-cluster.ts'
import {
  keyCountAt,
  lineOf,
  type ShardedCluster,
  startSharded,
} from '../../../test/support/sharded-cluster.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { present, SeededRandom } from '../../base/util/index.ts'

const keyCount = 12
/** More stories: SEEDS=100 npm test -- rebalance/story */
const seedCount = Number(process.env.SEEDS ?? 4)

/** Clients of all nodes. They note what must hold in the end, and what may. */
class Clients {
  readonly #spread: ShardedCluster
  readonly #random: SeededRandom
  /** Set members, with their keys. */
  readonly #added = new Map<string, string>()
  readonly #removed = new Map<string, string>()
  /** For each counter, the increments that were acknowledged and those that were sent. */
  readonly #counts = new Map<string, { least: number; most: number }>()
  /** For each linearizable counter, the numbers that it has returned. */
  readonly #numbers = new Map<string, number[]>()
  readonly #open = new Set<Promise<void>>()
  #lastId = 0

  constructor(spread: ShardedCluster, random: SeededRandom) {
    this.#spread = spread
    this.#random = random
  }

  /** Begins a request. Others do not wait for it. */
  async act(member: SimulatedMember): Promise<void> {
    if (member.running === undefined) return
    const client = await this.#spread.cluster.connect(member)
    const key = `${this.#random.between(0, keyCount)}`
    const kind = this.#random.pick(['add', 'add', 'remove', 'count', 'count', 'next'] as const)
    const acting = this[kind](client, key).finally(() => client.close())
    this.#open.add(acting)
    acting.catch(() => undefined)
  }

  async add(client: Client, key: string): Promise<void> {
    const item = `${++this.#lastId}`
    if ((await client.call('SADD', `set:${key}`, item)) === 1) this.#added.set(item, `set:${key}`)
  }

  async remove(client: Client): Promise<void> {
    if (this.#added.size === 0) return
    const [item, key] = this.#random.pick([...this.#added])
    // The delete may take effect even without a reply.
    this.#added.delete(item)
    if ((await client.call('SREM', key, item)) === 1) this.#removed.set(item, key)
  }

  async count(client: Client, key: string): Promise<void> {
    const count = this.#counts.get(key) ?? { least: 0, most: 0 }
    this.#counts.set(key, count)
    count.most++
    if (typeof (await client.call('INCR', `count:${key}`)) === 'number') count.least++
  }

  async next(client: Client, key: string): Promise<void> {
    const numbers = this.#numbers.get(key) ?? []
    this.#numbers.set(key, numbers)
    const before = Math.max(0, ...numbers)
    const requests = [['MULTI'], ['SET', `number:${key}`, '0', 'NX'], ['INCR', `number:${key}`], ['EXEC']]
    const reply = (await Promise.all(requests.map((args) => client.call(...args)))).at(-1)
    if (!Array.isArray(reply)) return
    const number = Number(reply[1])
    assert(number > before && !numbers.includes(number), `number:${key} gives ${number} after ${numbers}`)
    numbers.push(number)
  }

  async finish(): Promise<void> {
    await this.#spread.scheduler.complete(Promise.all(this.#open))
  }

  async check(member: SimulatedMember): Promise<void> {
    const client = await this.#spread.clientAt(member)
    for (const [item, key] of this.#added)
      assert.equal(await client(['SISMEMBER', key, item]), ':1', `${item} is lost`)
    for (const [item, key] of this.#removed)
      assert.equal(await client(['SISMEMBER', key, item]), ':0', `${item} is back`)
    for (const [key, { least, most }] of this.#counts) {
      const count = Number((await client(`INCRBY count:${key} 0`)).slice(1))
      assert(count >= least && count <= most, `count:${key} is ${count}, not ${least} to ${most}`)
    }
    for (const [key, numbers] of this.#numbers) {
      if (numbers.length > 0)
        assert(Number(await client(`GET number:${key}`)) >= Math.max(...numbers), `number:${key}`)
    }
    assert(this.#added.size > 10 && [...this.#numbers.values()].flat().length > 3, 'enough has happened')
  }
}

/** Nodes are partitioned, crash, get other clocks, join and leave while clients write. Then everything heals. */
async function tell(
  spread: ShardedCluster,
  random: SeededRandom,
  stepCount: number,
  changeChance: number,
): Promise<void> {
  const { scheduler, cluster } = spread
  const clients = new Clients(spread, random.fork())
  const sizeMax = cluster.members.length + 3
  for (let step = 0; step < stepCount; step++) {
    await scheduler.run(random.between(1, random.chance(0.05) ? 3_000 : 50))
    const member = random.pick(cluster.members)
    const action = random.between(0, 100)
    if (random.chance(changeChance)) {
      if (cluster.members.length < sizeMax && random.chance(0.6)) await scheduler.complete(cluster.add())
      else if (cluster.members.length > 3) await leave(spread, member)
    } else if (action < 88) await clients.act(member)
    else if (action < 90) {
      const side = cluster.members.filter(() => random.chance(0.3))
      cluster.cut(
        side,
        cluster.members.filter((other) => !side.includes(other)),
      )
    } else if (action < 94) cluster.heal()
    else if (action < 95) member.clock.jumpWall(random.between(-100, 100))
    else if (action < 97) cluster.crash(member)
    else
      for (const one of cluster.members)
        if (one.running === undefined) await scheduler.complete(cluster.start(one))
  }
  cluster.heal()
  await cluster.startAll()
  await clients.finish()
  await scheduler.run(5_000)
  await cluster.until(() => cluster.isPlaced && cluster.isEqual, 'the data comes to rest')
  await clients.check(random.pick(cluster.members))
}

/** Removes a reachable node once it has drained. */
async function leave({ scheduler, cluster }: ShardedCluster, member: SimulatedMember): Promise<void> {
  if (member.running === undefined || cluster.running.length < 2) return
  cluster.heal()
  const handedOver = cluster.drain(member).then(
    () => true,
    () => false,
  )
  if (await scheduler.complete(handedOver)) cluster.remove(member)
}

test('data moves between nodes that are partitioned, crash, join and leave, and nothing is lost or resurrected', async (t) => {
  if (isLeftOut(t)) return
  for (let seed = 1; seed <= seedCount; seed++) {
    const random = new SeededRandom(seed)
    const spread = await startSharded(random.between(3, 7), { kept: random.pick([2, 3, 3, 'all']) }, seed)
    await tell(spread, random, 400, 0.025).catch((error: unknown) => assert.fail(`seed ${seed}: ${error}`))
  }
})

test('fifty nodes share the data, and all of them take writes on both sides of a network partition', async (t) => {
  if (isLeftOut(t)) return
  const spread = await startSharded(50)
  const { scheduler, cluster } = spread
  await tell(spread, new SeededRandom(1), 250, 0.01)
  cluster.cut(cluster.members.slice(0, 20), cluster.members.slice(20))
  await scheduler.run(1_000)
  const writes = []
  for (const member of cluster.members) {
    const client = await cluster.connect(member)
    writes.push(client.call('INCR', 'split'), client.call('SET', `own:${member.id}`, 'here'))
  }
  for (const reply of await scheduler.complete(Promise.all(writes))) assert.match(lineOf(reply), /^[:+]/)
  cluster.heal()
  await cluster.until(() => cluster.isEqual, 'the sides have the same')
  const client = await spread.clientAt(present(cluster.members[0], 'a member'))
  assert.equal(await client('GET split'), `${cluster.members.length}`)
  const total = Number((await client('DBSIZE')).slice(1))
  assert.equal(
    cluster.members.map(keyCountAt).reduce((sum, count) => sum + count),
    3 * total,
  )
})
