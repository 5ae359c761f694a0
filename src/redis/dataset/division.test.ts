// Right after a split, the child's keys are still in the parent's index. Nobody may notice that.
import assert from 'node:assert/strict'
import test from 'node:test'
import { Replica } from '../../../test/support/redis-replica.ts'
import { finish, SeededRandom } from '../../base/util/index.ts'
import { slotOf } from '../structures/index.ts'

const firstSlot = 9_001
const keys = Array.from({ length: 600 }, (_, at) => `key${at}`)
const writes = [
  'SET k t',
  'SET k t PX t',
  'HSET k a t b t',
  'HPEXPIRE k t FIELDS 1 a',
  'PEXPIRE k t',
  'DEL k',
]
const reads = ['GET k', 'HLEN k', 'PTTL k', 'DBSIZE']

const sideOf = (key: string): 0 | 1 => (slotOf(key) < firstSlot ? 0 : 1)

function lineOf(random: SeededRandom, lines: readonly string[], key: string): string {
  return random
    .pick(lines)
    .replace('k', key)
    .replaceAll('t', `${random.between(1, 400)}`)
}

function splitOf(parent: Replica, first = firstSlot): [Replica, Replica] {
  const child = Object.assign(new Replica(), { nowMs: parent.nowMs })
  parent.dataset.seal()
  finish(parent.dataset.detach(first)).moveTo(child.dataset)
  return [parent, child]
}

function filled(options: (key: string) => string = () => ''): Replica {
  const replica = new Replica()
  for (const key of keys) replica.run(`SET ${key} 1${options(key)}`)
  return replica
}

for (const stepChance of [0, 0.05])
  test(`the halves behave like shards that were always apart, ${stepChance ? 'with' : 'without'} background steps`, () => {
    const [random, whole] = [new SeededRandom(1), new Replica()]
    const models = [new Replica(), new Replica()] as const
    for (const key of [...keys, ...keys, ...keys]) {
      const line = lineOf(random, writes, key)
      for (const replica of [whole, models[sideOf(key)]]) replica.run(line)
    }
    for (const model of models) model.dataset.seal()
    const halves = splitOf(whole)
    for (let step = 0; step < 300; step++) {
      const key = random.pick(keys)
      const [line, isUndone] = [lineOf(random, [...writes, ...reads], key), random.chance(0.2)]
      const outcomeOn = (replica: Replica): unknown[] => {
        const { dataset } = replica
        replica.nowMs++
        const [reply, effects] = [replica.run(line), dataset.seal()]
        if (isUndone) effects.undo()
        return [
          reply,
          dataset.checksum,
          dataset.counts(0).keys,
          dataset.counts(0).expiring,
          dataset.slotSizes.usedCount,
        ]
      }
      assert.deepEqual(outcomeOn(halves[sideOf(key)]), outcomeOn(models[sideOf(key)]), `${step}: ${line}`)
      if (random.chance(stepChance)) random.pick(halves).dataset.divideSome()
    }
    for (const side of [0, 1] as const) {
      for (const replica of [halves[side], models[side]]) while (!replica.dataset.expireSome(100));
      assert.deepEqual(halves[side].contents(), models[side].contents())
    }
  })

test('a split visits no key, and its background work comes in steps and ends', () => {
  const { dataset } = filled()
  assert.equal(dataset.detach(firstSlot).next().done, true)
  let steps = 0
  while (dataset.divideSome()) steps++
  assert.ok(steps > 10, `${steps} steps`)
})

test('eviction finds the keys of its own half at once, and no others', () => {
  const rare = [0, 1].map((side) => keys.find((key) => sideOf(key) === side))
  for (const side of [0, 1] as const) {
    const half = (): Replica =>
      splitOf(filled((key) => (key === rare[side] || sideOf(key) !== side ? ' EX 9' : '')))[side]
    assert.equal(half().dataset.sample(0, 'expiring', 1)[0]?.key, rare[side])
    const { dataset } = half()
    const sides = dataset.sample(0, 'all', 10).map(({ key }) => sideOf(key))
    assert.deepEqual(sides, new Array(10).fill(side))
  }
})

test('a flush or another split of one half leaves the other whole', () => {
  const keysOf = (replica: Replica): string[] => (replica.reply('KEYS', '*') as string[]).toSorted()
  for (const side of [0, 1] as const)
    for (const change of [
      (one: Replica) => one.run('FLUSHDB'),
      (one: Replica) => splitOf(one, side ? 4_000 : 12_000),
    ]) {
      const halves = splitOf(filled())
      change(halves[side === 0 ? 1 : 0])
      assert.deepEqual(keysOf(halves[side]), keys.filter((key) => sideOf(key) === side).toSorted())
    }
})

test('a key keeps its idle time in the child', () => {
  const parent = new Replica()
  parent.run('SET a 1')
  parent.nowMs += 60_000
  assert.equal(splitOf(parent)[1].dataset.describe(0, 'a')?.idleMs, 60_000)
})
