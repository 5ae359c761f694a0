import assert from 'node:assert/strict'
import test from 'node:test'
import { Replica } from '../../../test/support/redis-replica.ts'
import { finish, present, SeededRandom } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import type { Cursor } from '../search/index.ts'
import { Cursors } from './cursors.ts'
import { Indexes } from './indexes.ts'
import type { LiveIndex, Reading } from './live-index.ts'

const definition = 'PREFIX 1 d SCHEMA n NUMERIC'.split(' ')

function indexOn(replica: Replica): LiveIndex {
  const indexes = new Indexes({ dataset: replica.dataset, random: () => 0.5, hasWork: () => undefined })
  indexes.definitionsOf(0).set('i', definition)
  const index = indexes.find(0, 'i')
  assert.ok(!('error' in index))
  return index
}

/** Returns the documents of a ready reading whose field n is at least 50, and closes the reading. */
function foundBy(reading: Reading): string[] {
  const reader = { version: 2, mayRead: undefined, load: reading.load, nowMs: () => 0 } as const
  const query = ['@n:[50 +inf]', 'LIMIT', '0', '1000']
  const [, ...rest] = finish(present(reading.view, 'it is ready').search(query, reader)) as Reply[]
  reading.close()
  return rest.flatMap((key, at) => (at % 2 === 0 ? `${key} ${rest[at + 1]}` : [])).sort()
}

/** The same by a scan. */
function scan(replica: Replica): string[] {
  const keyspace = replica.dataset.keyspace(0)
  return (replica.reply('KEYS', 'd*') as string[])
    .filter((key) => keyspace.peekType(key) === 'hash' && Number(keyspace.field(key, 'n')) >= 50)
    .map(
      (key) =>
        `${key} ${[...keyspace.fields(key, 'hash')].flatMap((name) => [name, keyspace.field(key, name)])}`,
    )
    .sort()
}

test('each reading has the documents of its own moment, also during a build, and whatever is written or undone', () => {
  for (const seed of [1, 2, 3, 4]) {
    const [random, replica] = [new SeededRandom(seed), new Replica()]
    const key = (): string => `${random.pick(['d', 'd', 'd', 'x'])}${random.between(0, 60)}`
    const write = (): unknown =>
      replica.run(
        random.pick([
          `HSET ${key()} n ${random.between(0, 100)}`,
          `HINCRBY ${key()} n 30`,
          `HSET ${key()} n 70 m 1`,
          `DEL ${key()}`,
          `SET ${key()} 1`,
          `RENAME ${key()} ${key()}`,
        ]),
      )
    for (let i = 0; i < 200; i++) write()
    const index = indexOn(replica)
    let open: (readonly [Reading, string[]])[] = []
    let checkedCount = 0
    for (let round = 0; round < 300; round++) {
      replica.dataset.seal().commit()
      write()
      if (random.chance(0.2)) {
        for (let i = 0; i < 3; i++) {
          write()
          index.step()
        }
        replica.dataset.seal().undo()
      }
      if (random.chance(0.2)) open.push([index.read(), scan(replica)])
      for (let left = random.between(0, 8); left > 0; left--) index.step()
      open = open.filter(([reading, expected]) => {
        if (random.chance(0.9)) return true
        if (reading.view === undefined && random.chance(0.9)) return true
        if (reading.view === undefined) reading.close()
        else assert.deepEqual(foundBy(reading), expected, `seed ${seed}, reading ${++checkedCount}`)
        return false
      })
    }
    assert.deepEqual([checkedCount > 20, index.failure], [true, undefined], `seed ${seed}`)
  }
})

test('writes that come faster than the steps of an index do not delay a reading', () => {
  const replica = new Replica()
  const index = indexOn(replica)
  while (index.canStep) index.step()
  for (let i = 0; i < 20; i++) replica.run(`HSET d${i} n 50`)
  const [reading, expected] = [index.read(), scan(replica)]
  for (let stepCount = 0; reading.view === undefined; stepCount++) {
    assert.ok(stepCount < 50)
    for (let i = 0; i < 10; i++) replica.run(`HINCRBY d${10 * stepCount + i} n 60`)
    index.step()
  }
  assert.deepEqual(foundBy(reading), expected)
})

test('the oldest reading is lost when the copies of changed documents pass their limit, and later ones go on', () => {
  const replica = new Replica()
  replica.dataset.shareOf = () => 10_000
  const index = indexOn(replica)
  const old = index.read()
  for (let i = 0; !old.pin.isLost; i++) {
    assert.ok(i < 100)
    replica.run(`HSET d${i} n 50`)
  }
  const [later, expected] = [index.read(), scan(replica)]
  replica.run('DEL d0')
  while (index.canStep) index.step()
  assert.deepEqual([old.view, foundBy(later)], [undefined, expected])
})

test('a change of a TTL is no work for an index, and a backlog above its limit makes the index obsolete', () => {
  const replica = new Replica()
  replica.dataset.shareOf = () => 10_000
  replica.run('HSET d n 1')
  const index = indexOn(replica)
  while (index.canStep) index.step()
  replica.run('EXPIRE d 100')
  assert.equal(index.backlogCount, 0)
  for (let i = 0; !index.isObsolete; i++) {
    assert.ok(i < 1_000)
    replica.run(`SET d${i} 1`)
  }
  assert.equal(index.backlogCount, 0)
})

test('cursors have limits for each user and for their bytes', () => {
  const [random, index] = [new SeededRandom(1), indexOn(new Replica())]
  const cursors = new Cursors(
    () => random.unit(),
    () => 5_000,
  )
  const add = (user: string, bytes: number, usedMs = 0) =>
    cursors.add({ cursor: { bytes, idleMsMax: 100 } as Cursor, index, user, accessCount: 0, usedMs })
  for (let i = 0; i < 1_024; i++) assert.equal(typeof add('ann', 1), 'number')
  assert.match(
    JSON.stringify([add('ann', 1), add('bob', 1), add('bob', 4_000)]),
    /Too many cursors.*\d+,.*at most 5000 bytes/,
  )
  assert.equal(typeof add('ann', 4_000, 101), 'number')
})

test('a change reaches each open index that has a prefix of its key, and no other', () => {
  const replica = new Replica()
  const prefixLists = [[''], ['a'], ['ab'], ['ab'], ['b', 'abc', 'b'], ['abcd'], ['ac']]
  const reached = new Set<number>()
  const followed = prefixLists.map((prefixes, at) =>
    replica.dataset.follow(0, { on: 'hash', prefixes, args: [] }, () => reached.add(at)),
  )
  const reachedBy = (key: string): number[] => {
    reached.clear()
    replica.run(`HINCRBY ${key} n 1`)
    return [...reached].sort()
  }
  assert.deepEqual(['abc', 'a', 'ba', 'c'].map(reachedBy), [[0, 1, 2, 3, 4], [0, 1], [0, 4], [0]])
  for (const at of [0, 2, 4]) followed[at]?.close()
  assert.deepEqual(['abc', 'ac', 'ba'].map(reachedBy), [[1, 3], [1, 6], []])
})
