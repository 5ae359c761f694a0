// Random commands on the store of the consistent databases and on that of a release, with rollbacks, snapshots and splits.
// SEED is the first seed, and SEEDS their number.
import assert from 'node:assert/strict'
import test from 'node:test'
import { finish, SeededRandom } from '../../src/base/util/index.ts'
import type { Effects } from '../../src/redis/dataset/index.ts'
import { slotCount } from '../../src/redis/structures/index.ts'
import { releases } from '../processes/released.ts'
import type { Replica } from '../support/redis-replica.ts'
import { isLeftOut } from '../support/slow.ts'
import {
  applyTo,
  assertSame,
  compareAll,
  compareKey,
  type Makers,
  makersWith,
  otherThan,
  replyOf,
  type Side,
  type Stores,
  shown,
  sides,
  totalsOf,
} from './store-pair.ts'
import { type Request, Requests } from './store-requests.ts'

const release = releases.find(({ commit }) => commit === '245cfcbf') ?? assert.fail()
const [firstSeed, seedCount] = [Number(process.env.SEED ?? 1), Number(process.env.SEEDS ?? 2)]
const runsPerSeed = 80
const shownStepCount = 30
const failure = new Error('the transaction fails')

/** Two stores that have the same data between two rounds. */
class Comparison {
  /** What has happened, for the message of a failure. */
  readonly steps: (string | readonly string[])[] = []
  readonly #random: SeededRandom
  readonly #requests: Requests
  readonly #makers: Makers
  readonly #isShard: boolean
  readonly #stores: Stores
  /** The committed effects since the start of a snapshot. */
  #log: Uint8Array[] | undefined
  /** Each undo makes a snapshot begin again. */
  #undosLeft = Number.POSITIVE_INFINITY

  constructor(seed: number, makers: Makers) {
    this.#random = new SeededRandom(seed)
    this.#isShard = seed % 2 === 0
    this.#requests = new Requests(this.#random.fork(), this.#isShard)
    this.#makers = makers
    this.#stores = { present: makers.present(), released: makers.released() }
  }

  run(): void {
    const random = this.#random
    for (let run = 0; run < runsPerSeed; run++) {
      this.#beginRun()
      for (let left = random.between(2, 12); left > 0; left--) this.#round()
      compareKey(this.#stores, this.#requests.key)
      if (run % 25 === 19) this.#loadSnapshot(random.pick(sides), random.pick(sides))
      else if (this.#isShard && run % 40 === 34) this.#split()
    }
    compareAll(this.#stores)
  }

  #beginRun(): void {
    this.#requests.beginRun()
    this.steps.push(`select ${this.#requests.database}`)
    for (const side of sides) this.#stores[side].selected = this.#requests.database
  }

  /** A few commit units, of which the last may be lost. Both stores run them, or one does and the other applies its effects. */
  #round(): void {
    const random = this.#random
    const leaders = random.chance(0.6) ? sides : [random.pick(sides)]
    this.steps.push(`a round on: ${leaders.join(', ')}`)
    const units = Array.from({ length: random.between(1, 4) }, () => this.#unit(leaders))
    const lostCount = random.chance(0.2) && this.#undosLeft-- > 0 ? random.between(0, units.length) + 1 : 0
    for (const lost of units.splice(units.length - lostCount).reverse()) {
      this.steps.push('undo a unit')
      for (const effects of lost) effects.undo()
    }
    // The chunks are read only now, after later commands.
    const chunks = units.flatMap((unit) => [...random.pick(unit).chunks()].map((chunk) => chunk.slice()))
    if (leaders.length === 1) applyTo(this.#stores[otherThan(leaders[0] as Side)], chunks)
    this.#log?.push(...chunks)
    this.#compareTotals('after the round')
  }

  #unit(leaders: readonly Side[]): Effects[] {
    const random = this.#random
    const stores = leaders.map((side) => this.#stores[side])
    for (let left = random.between(1, 6); left > 0; left--) {
      const nowMs = this.#stores.present.nowMs + random.pick([0, 0, 1, 1, 2, random.between(0, 40)])
      for (const side of sides) this.#stores[side].nowMs = nowMs
      const requests = this.#requests.next(nowMs)
      if (random.chance(0.08)) this.#fail(stores, [...requests, ...this.#requests.next(nowMs)])
      else for (const request of requests) this.#execute(stores, request)
    }
    if (random.chance(0.1)) {
      this.steps.push('active expiry')
      // Two stores may begin with different keys.
      if (stores.length === 1) stores[0]?.dataset.expireSome(random.between(1, 20))
      else for (const { dataset } of stores) while (!dataset.expireSome(100));
    }
    this.steps.push('seal')
    return stores.map(({ dataset }) => dataset.seal())
  }

  #execute(stores: readonly Replica[], request: Request): void {
    const { args, agreement } = request
    if (stores.length > 1 && agreement !== 'all') {
      this.#fail(stores, [request])
      return
    }
    this.steps.push(args)
    const isTransaction = this.#random.chance(0.3)
    const [one = '', other] = stores.map((store) =>
      isTransaction ? store.dataset.transact(() => outcomeOf(store, args)) : outcomeOf(store, args),
    )
    assert.doesNotMatch(one, /^-ERR (syntax|wrong number|unknown)/)
    if (other === undefined) return
    assertSame(one, other, 'the reply, or the keys that have changed,')
    this.#compareTotals('after the command')
  }

  /** Runs the requests in a transaction that fails. */
  #fail(stores: readonly Replica[], requests: readonly Request[]): void {
    this.steps.push('begin', ...requests.map(({ args }) => args), 'roll back')
    const firstOdd = requests.findIndex(({ agreement }) => agreement !== 'all')
    const comparedCount =
      firstOdd < 0 ? requests.length : firstOdd + Number(requests[firstOdd]?.agreement === 'reply')
    const [one = '', other] = stores.map((store) => {
      const before = totalsOf(store)
      const replies: string[] = []
      const run = (): never => {
        for (const { args } of requests) replies.push(store.dataset.transact(() => replyOf(store, args)))
        throw failure
      }
      try {
        store.dataset.transact(run)
      } catch (error) {
        if (error !== failure) throw error
      }
      assert.equal(totalsOf(store), before, 'the rollback restores the totals')
      return replies.slice(0, comparedCount).join('')
    })
    if (other !== undefined) assertSame(one, other, 'a reply in the transaction')
  }

  /** A new store loads a snapshot, which is mostly read during further rounds. It then replaces the store of its side. */
  #loadSnapshot(from: Side, to: Side): void {
    const random = this.#random
    const loader = this.#makers[to]()
    let roundsLeft = random.pick([0, 40, 40])
    this.steps.push(`a new ${to} store begins to load a snapshot of the ${from} one`)
    this.#log = []
    this.#undosLeft = random.between(0, 2)
    for (const chunk of this.#stores[from].dataset.snapshot(random.pick([1_000, 20_000]))) {
      applyTo(loader, [chunk])
      if (!random.chance(0.3) || roundsLeft-- <= 0) continue
      if (random.chance(0.5)) this.#beginRun()
      this.#round()
    }
    this.steps.push('it replays the log, and takes over')
    applyTo(loader, this.#log)
    this.#log = undefined
    this.#undosLeft = Number.POSITIVE_INFINITY
    const { nowMs, selected } = this.#stores[to]
    this.#stores[to] = Object.assign(loader, { nowMs, selected })
    compareAll(this.#stores)
  }

  /** The comparison goes on with the parents. They get keys of all slots, so their division must end first. */
  #split(): void {
    const firstSlot = this.#random.between(1, slotCount)
    this.steps.push(`split at slot ${firstSlot}`)
    const children = { present: this.#makers.present(), released: this.#makers.released() }
    for (const side of sides) {
      const detached = finish(this.#stores[side].dataset.detach(firstSlot))
      if (this.#random.chance(0.5)) detached.moveTo(children[side].dataset)
      else applyTo(children[side], detached.chunks())
    }
    assertSame(totalsOf(children.present), totalsOf(children.released), 'the total of the children')
    if (this.#random.chance(0.5)) compareAll(children)
    if (this.#random.chance(0.5)) compareAll(this.#stores)
    for (const side of sides) while (this.#stores[side].dataset.divideSome());
  }

  #compareTotals(when: string): void {
    const [present, released] = [totalsOf(this.#stores.present), totalsOf(this.#stores.released)]
    if (present === released) return
    // A difference in the data tells more.
    compareAll(this.#stores)
    assertSame(present, released, `${when}, the total`)
  }
}

/** The reply, and what the owner of the store has heard. */
function outcomeOf(store: Replica, args: readonly string[]): string {
  store.events = []
  const reply = replyOf(store, args)
  const events = [...new Set(store.events)].sort()
  store.events = undefined
  return `${reply}\n${events.join('\n')}`
}

test(`random commands give the replies, effects and data of the store of ${release.commit}`, async (t) => {
  if (isLeftOut(t)) return
  const makers = await makersWith(release)
  for (let seed = firstSeed; seed < firstSeed + seedCount; seed++) {
    const comparison = new Comparison(seed, makers)
    try {
      comparison.run()
    } catch (cause) {
      const { steps } = comparison
      const last = steps
        .slice(-shownStepCount)
        .map((step) => (typeof step === 'string' ? `(${step})` : shown(step)))
      throw new Error(`SEED=${seed} SEEDS=1 fails at step ${steps.length}:\n  ${last.join('\n  ')}`, {
        cause,
      })
    }
  }
})

test(`a small hash keeps the order in which its fields came, as in ${release.commit} and in Redis`, async (t) => {
  if (isLeftOut(t)) return
  const makers = await makersWith(release)
  const random = new SeededRandom(firstSeed)
  const stores = sides.map((side) => makers[side]())
  for (let step = 0; step < 1_000; step++) {
    const field = `f${random.between(0, 128)}`
    const line = random.chance(0.3)
      ? `HDEL h ${field}`
      : `HSET h ${field} ${'v'.repeat(random.between(1, 65))}`
    for (const store of stores) store.run(line)
    const [present = '', released = ''] = stores.map((store) => store.run('HGETALL h'))
    assertSame(present, released, `with SEED=${firstSeed}, the hash after step ${step}`)
  }
})

test(`a list that ${release.commit} has loaded in the wrong order gets the right one back`, async (t) => {
  if (isLeftOut(t)) return
  const makers = await makersWith(release, 'released')
  const loaded = (side: Side, from: Replica): Replica => {
    const store = makers[side]()
    applyTo(store, from.dataset.snapshot(20_000))
    return store
  }
  const elementsOf = (store: Replica): string => store.run('LRANGE l 0 -1')
  for (const side of sides) {
    const leader = makers[side]()
    for (const line of ['RPUSH l zero one', 'LPUSH l b a']) leader.run(line)
    // Each insertion halves the distance to the position 0.
    for (let count = 0; count < 70; count++) leader.run(`LINSERT l AFTER zero ${count}`)
    const faulty = loaded('released', leader)
    assert.notEqual(elementsOf(faulty), elementsOf(leader))
    assert.equal(elementsOf(loaded('present', leader)), elementsOf(leader))
    assert.equal(elementsOf(loaded('present', faulty)), elementsOf(leader))
  }
})
