import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Replica } from '../../../test/support/redis-replica.ts'
import { finish, SeededRandom } from '../../base/util/index.ts'
import { writeKey } from '../rdb/index.ts'
import { hashOfString, slotCount } from '../structures/index.ts'
import type { FrozenDataset } from './index.ts'

const changes = [
  'SET s# value',
  'APPEND s# more',
  'RPUSH l# a b c',
  'LPOP l#',
  'HSET h# f# v',
  'HPEXPIRE h# 500 FIELDS 1 f#',
  'ZINCRBY z# 1 m#',
  'XADD x# * f v',
  'RENAME s# s#',
  'PEXPIRE l# 500',
  'DEL h# z#',
  'MOVE s# 2',
  'RPUSH large #',
  'LSET large # changed',
]

function change(replica: Replica, random: SeededRandom, lines: readonly string[]): void {
  replica.selected = random.between(0, 2)
  replica.nowMs++
  replica.run(random.pick(lines).replaceAll('#', () => `${random.between(0, 40)}`))
}

/** The bytes of each key, sorted. `between` runs at each step. */
function readAll(keys: FrozenDataset, between: () => void): readonly string[] {
  const all: string[] = []
  for (;;) {
    const steps = keys.next()
    let step = steps.next()
    for (; step.done !== true; step = steps.next()) between()
    if (step.value === undefined) return all.sort()
    const { database, key, value, expiresAt } = step.value
    all.push(`${database} ${[...writeKey(key, value, expiresAt)].join('')}`)
  }
}

test('a frozen dataset stays as it was through writes, expiry, undo, swaps and flushes', (t) => {
  const seed = Number(process.env.SEED ?? 1)
  t.diagnostic(`SEED=${seed}`)
  const [replica, random] = [new Replica(), new SeededRandom(seed)]
  for (const selected of [0, 1]) {
    replica.selected = selected
    replica.run(`RPUSH large${' element'.repeat(20_000)}`)
  }
  for (let i = 0; i < 1_000; i++) change(replica, random, changes)
  const quiet = replica.dataset.freeze().keys
  const expected = readAll(quiet, () => undefined)
  quiet.close()
  const { keys } = replica.dataset.freeze()
  let count = 0
  const found = readAll(keys, () => {
    if (++count % 20 === 0) change(replica, random, changes)
    if (count % 500 === 0) replica.dataset.seal().undo()
    if (count % 700 === 0) replica.dataset.seal()
    if (count % 9_000 === 0) replica.run('SWAPDB 0 1')
    if (count === 25_000) replica.run('FLUSHALL')
  })
  assert.ok(expected.length > 200 && count > 25_000)
  assert.deepEqual(found, expected)
})

test('a key that changes while it is copied in steps keeps its old value', () => {
  const replica = new Replica()
  replica.run(`RPUSH list${' old'.repeat(1_000)}`)
  const steps = replica.dataset.freeze().keys.next()
  // Each slot before that of the key is one step.
  for (let i = 0; i < (hashOfString('list') % slotCount) + 3; i++) steps.next()
  replica.run('LSET list 999 new')
  const value = finish(steps)?.value
  assert.deepEqual(value?.type === 'list' && [...value.items], Array(1_000).fill('old'))
})

test('a reader that falls too far behind the writes fails', () => {
  const replica = new Replica()
  replica.dataset.shareOf = () => 1_000
  for (const key of 'abc') replica.run(`SET ${key} ${'x'.repeat(600)}`)
  const { keys } = replica.dataset.freeze()
  replica.run('DEL a b c')
  assert.throws(() => finish(keys.next()), { code: 'cancelled' })
})
