import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LeaderlessCluster, type SimulatedMember } from '../../../test/support/leaderless-cluster.ts'
import { isThorough } from '../../../test/support/slow.ts'
import { SeededRandom } from '../../base/util/index.ts'
import { slotCount } from '../../redis/crdt/index.ts'
import { Scheduler } from '../../testing/simulator/index.ts'

/** Milliseconds after the last fault in which all members must have the same data. */
const healMsMax = 60_000

/** The history of the clients, and its checks. */
class Clients {
  readonly #random: SeededRandom
  #lastId = 0
  /** Acknowledged increments, and all. */
  readonly counted = { least: 0, most: 0 }
  readonly #added = new Set<string>()
  readonly #touched = new Set<string>()
  readonly #removed = new Set<string>()
  /** Strings that an acknowledged write had seen and replaced. */
  readonly #replaced = new Set<string>()

  constructor(random: SeededRandom) {
    this.#random = random
  }

  /** One request at one member. */
  act(member: SimulatedMember): void {
    const store = member.running?.store
    if (store === undefined) return
    const id = `${++this.#lastId}`
    const run = (...args: string[]): unknown => store.execute(args)
    let answered: () => void
    switch (this.#random.between(0, 5)) {
      case 0: {
        const amount = this.#random.between(1, 9)
        this.counted.most += amount
        run('INCRBY', 'counter', `${amount}`)
        answered = () => {
          this.counted.least += amount
        }
        break
      }
      case 1:
        run('SADD', 'members', id)
        answered = () => this.#added.add(id)
        break
      case 2: {
        const gone = run('SRANDMEMBER', 'members')
        if (typeof gone !== 'string') return
        run('SREM', 'members', gone)
        // The delete may count without a reply too.
        this.#touched.add(gone)
        answered = () => this.#removed.add(gone)
        break
      }
      case 3: {
        const before = run('GET', 'text')
        run('SET', 'text', id)
        answered = () => {
          if (typeof before === 'string') this.#replaced.add(before)
        }
        break
      }
      default:
        run('SET', `key:${id}`, id)
        run('DEL', `key:${id}`)
        answered = () => this.#removed.add(`key:${id}`)
    }
    if (store.isDurable) answered()
    else store.whenDurable(answered)
  }

  check(member: SimulatedMember, shown: string): void {
    const run = (...args: string[]): unknown => member.running?.store.execute(args)
    const counter = Number(run('GET', 'counter') ?? 0)
    const { least, most } = this.counted
    assert(counter >= least && counter <= most, `${shown}: ${least} <= ${counter} <= ${most}`)
    const members = new Set((run('SMEMBERS', 'members') as { set: string[] }).set)
    for (const id of this.#added) {
      assert(members.has(id) || this.#touched.has(id), `${shown}: the answered ${id} is lost`)
    }
    for (const id of this.#removed) {
      assert(!members.has(id) && run('EXISTS', id) === 0, `${shown}: the removed ${id} is back`)
    }
    const text = run('GET', 'text')
    assert(!this.#replaced.has(text as string), `${shown}: ${text} was seen and replaced`)
  }
}

test('members that are cut off, crash and are replaced while clients write have the same data in the end', async () => {
  for (let seed = 1; seed <= (isThorough ? 60 : 1); seed++) {
    const random = new SeededRandom(seed)
    const scheduler = new Scheduler()
    const cluster = new LeaderlessCluster(scheduler, random.fork(), 3)
    const clients = new Clients(random.fork())
    for (const member of cluster.members) await scheduler.complete(cluster.start(member))
    for (let step = 0; step < (isThorough ? 300 : 150); step++) {
      await scheduler.run(random.between(1, random.chance(0.1) ? 3_000 : 50))
      const member = random.pick(cluster.members)
      if (random.chance(0.9)) clients.act(member)
      else await disturb(cluster, member, { random, scheduler })
    }
    cluster.heal()
    for (const member of cluster.members) {
      if (member.running === undefined) await scheduler.complete(cluster.start(member))
    }
    const end = scheduler.now + healMsMax
    while (!cluster.isEqual && scheduler.now < end) await scheduler.run(1_000)
    assert(cluster.isEqual, `seed ${seed}: the members differ`)
    for (const member of cluster.members) clients.check(member, `seed ${seed}, member ${member.id}`)
    // Timestamps can be ahead of the clocks that were set back, and the GC watermark waits for the clocks.
    const forgottenEnd = scheduler.now + 200_000
    const isDone = (): boolean => isForgotten(cluster) && cluster.isEqual
    while (!isDone() && scheduler.now < forgottenEnd) await scheduler.run(5_000)
    assert(isDone(), `seed ${seed}: a removal is not forgotten, or not by all`)
  }
})

/** Whether all tombstones are collected. */
function isForgotten({ running }: LeaderlessCluster): boolean {
  for (const {
    running: { store },
  } of running) {
    for (let slot = 0; slot < slotCount; slot++) {
      for (const { key } of store.data.updatesOf(slot))
        if (store.data.key(key)?.type === undefined) return false
    }
  }
  return true
}

async function disturb(
  cluster: LeaderlessCluster,
  member: SimulatedMember,
  { random, scheduler }: { readonly random: SeededRandom; readonly scheduler: Scheduler },
): Promise<void> {
  const other = random.pick(cluster.members.filter((one) => one !== member))
  const action = random.between(0, 10)
  if (action < 2) cluster.cut([member], [other])
  else if (action === 2) cluster.cutOneWay(member, other)
  else if (action < 6) cluster.heal()
  else if (action < 8) {
    if (member.running === undefined) await scheduler.complete(cluster.start(member))
    else cluster.crash(member)
  } else if (action === 8) member.clock.jumpWall(random.between(-20_000, 20_000))
  else if (member.running !== undefined) {
    // Writes that only this node has would be lost with its disk.
    const count = await scheduler.complete(member.running.antiEntropy.waitForReplicas(3, 3_000))
    if (count < 3) return
    cluster.remove(member)
    await scheduler.complete(cluster.add())
  }
}
