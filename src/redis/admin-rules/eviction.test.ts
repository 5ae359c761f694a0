import assert from 'node:assert/strict'
import test from 'node:test'
import { finish, SeededRandom, stepsOf } from '../../base/util/index.ts'
import {
  type Among,
  type Candidate,
  type EvictableData,
  Evictor,
  ShortageLimit,
  samplesByPart,
} from './eviction.ts'
import type { EvictionPolicy } from './settings-table.ts'

const never = Number.POSITIVE_INFINITY

/** Each key takes one byte. */
function dataOf(keys: Map<string, Candidate>): EvictableData {
  const random = new SeededRandom(1)
  const keysAmong = (among: Among): Candidate[] =>
    [...keys.values()].filter(({ expiresAt }) => among === 'all' || expiresAt !== never)
  return {
    usedBytes: () => keys.size,
    has: (among) => keysAmong(among).length > 0,
    sample: (among, count) => {
      const all = keysAmong(among)
      return stepsOf(all.length === 0 ? [] : Array.from({ length: count }, () => random.pick(all)))
    },
    describe: (_, key) => keys.get(key),
    evict: (_, key) => stepsOf(void keys.delete(key)),
  }
}

function keysOf(count: number, traits: (at: number) => Partial<Candidate>): Map<string, Candidate> {
  const usual = { database: 0, idleMs: 0, frequency: 5, expiresAt: 1_000 }
  return new Map(
    Array.from({ length: count }, (_, at) => [`${at}`, { ...usual, key: `${at}`, ...traits(at) }]),
  )
}

test('each policy evicts mostly the keys that it should', () => {
  // The first half should stay. The other traits point the wrong way.
  const cases: readonly [EvictionPolicy[], (at: number) => Partial<Candidate>][] = [
    [['allkeys-lru', 'volatile-lru'], (at) => ({ idleMs: at, frequency: at, expiresAt: at })],
    [['allkeys-lfu', 'volatile-lfu'], (at) => ({ idleMs: 200 - at, frequency: 200 - at, expiresAt: at })],
    [['volatile-ttl'], (at) => ({ idleMs: 200 - at, frequency: at, expiresAt: 200 - at })],
  ]
  for (const [policies, traits] of cases) {
    for (const policy of policies) {
      const keys = keysOf(200, traits)
      assert.equal(finish(new Evictor().evict(dataOf(keys), 150, { policy, samples: 5 })), 50)
      assert.ok([...keys.keys()].filter((key) => Number(key) < 100).length >= 98, policy)
    }
  }
})

test('volatile policies spare the keys without a TTL, and noeviction all keys', () => {
  const left = {
    'volatile-lru': 10,
    'volatile-random': 10,
    'volatile-ttl': 10,
    'allkeys-random': 0,
    noeviction: 20,
  }
  for (const [policy, count] of Object.entries(left) as [EvictionPolicy, number][]) {
    const keys = keysOf(20, (at) => ({ expiresAt: at < 10 ? never : at }))
    finish(new Evictor().evict(dataOf(keys), 0, { policy, samples: 5 }))
    assert.deepEqual([...keys.keys()].map(Number), [...new Array(count).keys()], policy)
  }
})

test('a key in the pool stays if it has lost its TTL or was used since', () => {
  for (const change of [{ expiresAt: never }, { idleMs: 0 }]) {
    const keys = keysOf(40, (at) => ({ idleMs: at < 2 ? 1_000 - at : 10 }))
    const [evictor, data] = [new Evictor(), dataOf(keys)]
    finish(evictor.evict(data, 39, { policy: 'volatile-lru', samples: 400 }))
    keys.set('1', { ...(keys.get('1') as Candidate), ...change })
    finish(evictor.evict(data, 38, { policy: 'volatile-lru', samples: 1 }))
    assert.deepEqual([keys.has('0'), keys.has('1'), keys.size], [false, true, 38])
  }
})

test('a lowered limit is reached over several calls, and each frees what was added since the last', () => {
  const keys = keysOf(1_000, () => ({}))
  const evictor = new Evictor()
  const evict = (): number =>
    finish(evictor.evict(dataOf(keys), 10, { policy: 'allkeys-random', samples: 5 }))
  assert.equal(evict(), 256)
  for (const [key, added] of keysOf(400, (at) => ({ key: `new${at}` }))) keys.set(`new${key}`, added)
  assert.deepEqual([evict(), evict(), evict(), evict(), keys.size], [400, 256, 256, 222, 10])
})

test('an eviction ends with its settings', () => {
  const keys = keysOf(100, () => ({}))
  const settings = { policy: 'allkeys-random', samples: 5 } as const
  assert.equal(finish(new Evictor().evict(dataOf(keys), 10, settings, () => keys.size === 97)), 3)
})

test('a shortage stops the growth of the data, each request shrinks it once, and two calm seconds lift the limit', () => {
  const limit = new ShortageLimit()
  const after = (...facts: Parameters<ShortageLimit['update']>): number => {
    limit.update(...facts)
    return limit.bytes
  }
  const [first, second] = [{ share: 0.1 }, { share: 0.1 }]
  assert.equal(after(true, undefined, 1_000, 0), 1_000)
  assert.equal(after(true, undefined, 1_001, 1_000), 1_000)
  assert.equal(after(true, first, 1_000, 2_000), 900)
  assert.equal(after(true, first, 900, 3_000), 900)
  assert.equal(after(true, second, 900, 4_000), 810)
  assert.equal(after(false, undefined, 810, 5_999), 810)
  assert.equal(after(false, undefined, 810, 6_000), never)
  assert.equal(after(true, undefined, 500, 7_000), 500)
  assert.equal(after(true, undefined, 2_000, 60_000), 2_000, 'the data has grown under another leader')
})

test('a large cache evicts a few keys more than it must, so that the next writes find room', () => {
  const keys = keysOf(1_000, (at) => ({ idleMs: at }))
  const data = { ...dataOf(keys), usedBytes: () => 2 ** 30 + 100 * keys.size }
  const evictor = new Evictor()
  const evict = (): number =>
    finish(evictor.evict(data, 2 ** 30 + 99_999, { policy: 'allkeys-lru', samples: 5 }))
  assert.deepEqual([evict(), evict()], [41, 0])
  assert.ok(Array.from({ length: 600 }, (_, at) => `${at}`).every((key) => keys.has(key)))
})

test('samples are divided among the parts by their numbers of keys', () => {
  const random = new SeededRandom(1)
  const of = (...keyCounts: number[]): number[] => samplesByPart(keyCounts, 1_000, () => random.unit())
  assert.deepEqual(
    [of(0, 0), of(0, 7, 0)],
    [
      [0, 0],
      [0, 1_000, 0],
    ],
  )
  const [few = 0, none, many = 0] = of(1, 0, 9)
  assert.ok(few > 70 && few < 130 && none === 0 && few + many === 1_000, `${few}`)
})
