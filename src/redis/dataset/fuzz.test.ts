// Every value names its own write, and free memory is poisoned. So bytes of a freed or foreign value differ from the model's.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Replica } from '../../../test/support/redis-replica.ts'
import { SeededRandom } from '../../base/util/index.ts'
import type { Effects } from './index.ts'

/** Never changed, so a copy of the map is a copy of the data. A string is one item, and a hash has pairs. */
type Model = Map<string, readonly string[]>

interface Phase {
  readonly sizeMax: number
  /** The most items of one request. */
  readonly countMax: number
  readonly removedShare: number
}

const phases: readonly Phase[] = [
  { sizeMax: 12, countMax: 30, removedShare: 0.1 },
  { sizeMax: 12, countMax: 30, removedShare: 0.8 },
  { sizeMax: 40_000, countMax: 2, removedShare: 0.3 },
  { sizeMax: 400, countMax: 6, removedShare: 0.3 },
  { sizeMax: 3_000, countMax: 3, removedShare: 0.7 },
  { sizeMax: 30, countMax: 10, removedShare: 0.4 },
]
const keys = [...'shelz'].flatMap((type) => [0, 1, 200, 2_000].map((size) => type + '.'.repeat(size)))
const reads: Readonly<Record<string, readonly string[]>> = {
  s: ['MGET'],
  h: ['HGETALL'],
  e: ['SMEMBERS'],
  l: ['LRANGE', '0', '-1'],
  z: ['ZRANGE', '0', '-1'],
}

class Run {
  readonly leader = new Replica()
  readonly random: SeededRandom
  model: Model = new Map()
  phase = phases[0] as Phase
  #writeCount = 0

  constructor(seed: number) {
    this.random = new SeededRandom(seed)
  }

  change(): void {
    const { random, leader, model } = this
    const key = random.pick(keys)
    const before = model.get(key) ?? []
    const count = random.between(1, this.phase.countMax + 1)
    let after: readonly string[] = before
    if (random.chance(0.003) && leader.reply('FLUSHALL')) {
      model.clear()
      after = []
    } else if (random.chance(0.1))
      leader.reply(
        ...random.pick([
          ['PERSIST', key],
          ['EXPIRE', key, `${count}000`],
        ]),
      )
    else if (random.chance(0.02) && leader.reply('DEL', key) !== undefined) after = []
    else if (key.startsWith('s')) after = [this.#changeString(key, before[0] ?? '')]
    else if (random.chance(this.phase.removedShare)) after = this.#remove(key, before, count)
    else after = this.#add(key, before, count)
    if (after.length === 0) model.delete(key)
    else model.set(key, after)
    assertKey(leader, model, key)
  }

  #newText(): string {
    const name = `${this.#writeCount++};`
    return name.padEnd(this.random.between(0, this.phase.sizeMax), name)
  }

  #changeString(key: string, before: string): string {
    const text = this.#newText()
    if (this.random.chance(0.4) && this.leader.reply('SET', key, text, 'KEEPTTL')) return text
    const offset = this.random.between(0, before.length + this.phase.sizeMax)
    this.leader.reply('SETRANGE', key, `${offset}`, text)
    return before.slice(0, offset).padEnd(offset, '\0') + text + before.slice(offset + text.length)
  }

  #add(key: string, before: readonly string[], count: number): readonly string[] {
    const texts = Array.from({ length: count }, () => this.#newText())
    if (key.startsWith('h')) {
      const pairs = texts.map((text) => [`f${this.random.between(0, 150)}`, text] as const)
      this.leader.reply('HSET', key, ...pairs.flat())
      return [...new Map([...pairsOf(before), ...pairs])].flat()
    }
    if (key.startsWith('l')) this.leader.reply('RPUSH', key, ...texts)
    else if (key.startsWith('e')) this.leader.reply('SADD', key, ...texts)
    else this.leader.reply('ZADD', key, ...texts.flatMap((text) => [`${scoreOf(text)}`, text]))
    const all = [...before, ...texts]
    return key.startsWith('z')
      ? all.sort((one, other) => scoreOf(one) - scoreOf(other) || (one < other ? -1 : 1))
      : all
  }

  #remove(key: string, before: readonly string[], count: number): readonly string[] {
    if (before.length === 0) return before
    if (key.startsWith('h')) {
      this.leader.reply(
        'HDEL',
        key,
        ...pairsOf(before)
          .slice(0, count)
          .map(([field]) => field),
      )
      return before.slice(2 * count)
    }
    if (key.startsWith('l')) this.leader.reply('LPOP', key, `${count}`)
    else this.leader.reply(key.startsWith('e') ? 'SREM' : 'ZREM', key, ...before.slice(0, count))
    return before.slice(count)
  }
}

function scoreOf(text: string): number {
  return ((Number.parseInt(text, 10) * 37) % 101) / 2
}

function pairsOf(items: readonly string[]): (readonly [string, string])[] {
  return items.flatMap((item, at) => (at % 2 === 0 ? [[item, items[at + 1] as string] as const] : []))
}

function assertKey(replica: Replica, model: Model, key: string): void {
  const [name = '', ...rest] = reads[key.charAt(0)] ?? []
  const reply = replica.reply(name, key, ...rest) as object
  const items = (Array.isArray(reply) ? reply : Object.values(reply)[0]) as (string | null)[]
  const sorted = (texts: readonly string[]): readonly string[] =>
    name === 'HGETALL' ? pairsOf(texts).sort().flat() : name === 'SMEMBERS' ? texts.toSorted() : texts
  const [found, expected] = [sorted(items.filter((item) => item !== null)), sorted(model.get(key) ?? [])]
  const isSame = found.length === expected.length && found.every((item, at) => item === expected[at])
  assert.ok(isSame, `the key ${key.charAt(0)} with a name of ${key.length} bytes`)
}

/** Each cell and byte belongs to a key. */
function assertNothingLeaks(replica: Replica): void {
  const { dataset, cells } = replica
  replica.reply('FLUSHALL')
  dataset.seal().commit()
  while (dataset.tidySome());
  assert.deepEqual([cells.count, dataset.usedBytes], [0, 0])
}

test('no reply has bytes of a freed or foreign value, and no cell leaks, while sizes shift and changes are undone', (t) => {
  const seed = Number(process.env.SEED ?? 1)
  t.diagnostic(`SEED=${seed}`)
  const run = new Run(seed)
  const { leader, random } = run
  const follower = new Replica()
  const open: { effects: Effects; before: Model }[] = []
  const commit = (count: number): void => {
    for (const { effects } of open.splice(0, count)) {
      follower.apply(effects.chunks())
      effects.commit()
    }
  }
  for (run.phase of phases) {
    for (let batch = 0; batch < 50; batch++) {
      const before = new Map(run.model)
      const fails = random.chance(0.1)
      const changeSome = (): void => {
        for (let left = random.between(1, 12); left > 0; left--) run.change()
        if (fails) throw new RangeError()
      }
      if (!fails) leader.dataset.transact(changeSome)
      else {
        assert.throws(() => leader.dataset.transact(changeSome), RangeError)
        run.model = new Map(before)
      }
      open.push({ effects: leader.dataset.seal(), before })
      commit(random.between(0, 3))
      for (const lost of random.chance(0.1) ? open.splice(0).reverse() : []) {
        lost.effects.undo()
        run.model = lost.before
      }
      if (random.chance(0.3)) leader.dataset.tidySome()
    }
    commit(open.length)
    for (const key of keys) for (const replica of [leader, follower]) assertKey(replica, run.model, key)
    follower.apply(leader.dataset.snapshot(1_000))
    assert.equal(follower.dataset.checksum, leader.dataset.checksum)
  }
  for (const replica of [leader, follower]) assertNothingLeaks(replica)
})
