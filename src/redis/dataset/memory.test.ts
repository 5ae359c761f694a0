import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Replica } from '../../../test/support/redis-replica.ts'
import { finish, SeededRandom } from '../../base/util/index.ts'
import { Cells, noCell } from '../cells/index.ts'
import { type Effect, encodeEffects } from './effects.ts'
import { forms } from './key-cell.ts'
import { KeyTable } from './key-table.ts'
import { Values } from './values.ts'

function filled(count: number, lineOf: (number: number) => string, replica = new Replica()): Replica {
  for (let number = 0; number < count; number++) replica.run(lineOf(number))
  replica.dataset.seal().commit()
  return replica
}

/** Returns how many turns it took. */
function tidy({ dataset }: Replica): number {
  let count = 0
  while (dataset.tidySome()) count++
  return count
}

function words(count: number, wordOf: (number: number) => string): string {
  return Array.from({ length: count }, (_, number) => wordOf(number)).join(' ')
}

test('a small key takes one cell, and about as much memory as in Redis', () => {
  const redisBytes = {
    [`SET session:# ${'.'.repeat(100)} EX 86400`]: 187,
    'HSET user:# name name-# mail u#@example.com plan free visits 499 seen 1790000000000': 142,
    'SADD tags:# tag1 tag22 tag333 tag4444 tag5555': 96,
    [`ZADD rate:# ${words(5, (at) => `179000000000${at} call-#-${at}`)}`]: 180,
    [`RPUSH recent:# ${words(5, () => 'item:#')}`]: 120,
  }
  for (const [line, bytes] of Object.entries(redisBytes)) {
    const replica = filled(1_000, (number) => line.replaceAll('#', `${100_000 + number}`))
    const restored = new Replica().apply(replica.dataset.snapshot())
    tidy(replica)
    const { usedBytes } = replica.dataset
    assert.deepEqual(
      [replica.cells.count, restored.cells.count, restored.dataset.usedBytes],
      [1_000, 1_000, usedBytes],
    )
    assert.ok(usedBytes <= 1.05 * 1_000 * bytes, `${line}: ${usedBytes}`)
  }
})

test('the used memory is that of the pages, also after the sizes of values have shifted', () => {
  const replica = new Replica()
  for (const [count, size] of [
    [3_000, 1_000],
    [1_000, 3_000],
    [100, 40_000],
    [3_000, 700],
  ] as const) {
    filled(
      3_000,
      (number) => (number < count ? `SET ${number} ${'x'.repeat(size)}` : `DEL ${number}`),
      replica,
    )
    tidy(replica)
    const { usedBytes, heldBytes } = replica.dataset
    assert.ok(usedBytes > count * size && usedBytes < 1.1 * count * size, `${size}: ${usedBytes} used`)
    assert.ok(heldBytes > 0.95 * usedBytes && heldBytes < 1.15 * usedBytes, `${size}: ${heldBytes} held`)
  }
})

test('a collection moves into the cell of its key again when it has few items left', () => {
  const replica = filled(1, () => `SADD set ${words(200, String)}`)
  filled(1, () => `SREM set ${words(197, String)}`, replica)
  tidy(replica)
  assert.deepEqual([replica.cells.count, replica.run('SMEMBERS set')], [1, '*3 $3 197 $3 198 $3 199'])
  assert.equal(replica.dataset.usedBytes, filled(1, () => 'SADD set 197 198 199').dataset.usedBytes)
})

test('a snapshot has the items that stay in a collection that shrinks while it is read', () => {
  const leader = filled(1, () => `RPUSH list ${words(1_000, (at) => `${at}`.padEnd(20, '.'))}`)
  const follower = new Replica()
  for (const chunk of leader.dataset.snapshot(1)) {
    if (follower.apply([chunk]).reply('LLEN', 'list') === 1) leader.run('LPOP list 997')
  }
  assert.deepEqual(follower.apply(leader.dataset.seal().chunks()).contents(), leader.contents())
})

test('a flush frees its keys in steps, but only after its commit, and when no frozen dataset reads them', () => {
  const replica = filled(10_000, (number) => `SET ${number} value`)
  tidy(replica)
  const { keys } = replica.dataset.freeze()
  replica.run('FLUSHALL')
  const effects = replica.dataset.seal()
  effects.commit()
  assert.deepEqual([tidy(replica), replica.cells.count, replica.dataset.usedBytes], [0, 10_000, 0])
  assert.deepEqual(finish(keys.next())?.value, { type: 'string', value: 'value' })
  keys.close()
  assert.ok(replica.cells.count > 9_000 && tidy(replica) > 3)
  assert.equal(replica.cells.count, 0)
  assert.ok(replica.dataset.heldBytes < 10_000)
})

test('the keys of a split are freed when neither the split nor the child needs them', () => {
  for (const hasChild of [true, false]) {
    const parent = filled(1_000, (number) => `SET ${number} value`)
    const detached = finish(parent.dataset.detach(8_000))
    const child = new Replica()
    // A child whose start fails gets the keys again.
    for (let left = hasChild ? 2 : 0; left > 0; left--) {
      child.dataset.clear()
      tidy(parent)
      detached.moveTo(child.dataset)
    }
    detached.release()
    tidy(parent)
    const [own, given] = [parent.dataset.counts(0).keys, (child.reply('KEYS', '*') as string[]).length]
    assert.deepEqual([parent.cells.count, given], [own + given, hasChild ? 1_000 - own : 0])
    child.dataset.clear()
    tidy(parent)
    assert.equal(parent.cells.count, own)
  }
})

test('keys expire in the order of their expiries, however these have changed', () => {
  const [random, replica, expiries] = [new SeededRandom(1), new Replica(), new Map<string, number>()]
  for (let step = 0; step < 3_000; step++) {
    const [key, expiresAt] = [`${random.between(0, 700)}`, replica.nowMs + random.between(1, 1e6)]
    const line = random.pick([
      `SET # 1 PXAT ${expiresAt}`,
      `PEXPIREAT # ${expiresAt}`,
      'APPEND # 123456789',
      'SET # 1',
      'DEL #',
    ])
    replica.run(line.replace('#', key))
    expiries.set(key, replica.dataset.describe(0, key)?.expiresAt ?? Number.POSITIVE_INFINITY)
  }
  replica.nowMs += 600_000
  const expired = [...expiries.values()].filter((expiresAt) => expiresAt <= replica.nowMs)
  assert.equal(replica.reply('DBSIZE'), replica.dataset.counts(0).keys - expired.length)
  replica.events = []
  replica.dataset.expireSome(1_000)
  const order = replica.events
    .filter((event) => event.startsWith('changed'))
    .map((event) => expiries.get(event.slice(10)))
  assert.ok(expired.length > 50)
  assert.deepEqual(
    order,
    expired.sort((one, other) => one - other),
  )
})

test('keys with the same hashes stay apart', () => {
  const values = new Values(new Cells(), 1)
  values.hasher.of = () => values.hasher
  const table = new KeyTable(values)
  const cells = ['a', 'b', 'ab'].map((key) => values.newString(key, forms.string, '', undefined))
  for (const cell of cells) table.add(values.key.open(cell).key(), cell)
  assert.deepEqual(
    ['a', 'b', 'ab', 'c'].map((key) => table.find(key)),
    [...cells, noCell],
  )
})

test('an announcement of keys changes no lookup, whatever is added and deleted meanwhile', () => {
  const random = new SeededRandom(1)
  const values = new Values(new Cells({ isPoisoned: true }), 1)
  const table = new KeyTable(values)
  const model = new Map<string, number>()
  const anyKey = (): string => `${random.between(0, 40)}`.repeat(random.pick([1, 1, 1, 300]))
  for (let round = 0; round < 200; round++) {
    const keys = Array.from({ length: random.between(0, 50) }, anyKey)
    table.announce(keys)
    for (const announced of keys) {
      const key = random.chance(0.1) ? anyKey() : announced
      const cell = table.find(key)
      assert.equal(cell, model.get(key) ?? noCell)
      if (!random.chance(0.2)) continue
      if (cell === noCell) {
        model.set(key, values.newString(key, forms.string, '', undefined))
        table.add(key, model.get(key) ?? noCell)
      } else {
        table.delete(key, cell)
        values.free(cell)
        model.delete(key)
      }
    }
  }
})

test('the items of a new collection give the same key in one chunk as one by one, in any order and with repeats', () => {
  const random = new SeededRandom(1)
  for (let round = 0; round < 200; round++) {
    const kind = random.pick(['hash', 'set', 'sortedSet', 'list'] as const)
    const effects: Effect[] = [{ kind: 'create', database: 0, key: 'k', field: '', value: kind }]
    for (let at = 0, count = random.pick([3, 6, 70]); at < count; at++) {
      const [name, score] = [0, 0].map(() => (random.chance(2 / count) ? random.between(0, count) : at)) as [
        number,
        number,
      ]
      const value = kind === 'sortedSet' ? score >> 1 : kind === 'set' ? '' : `${at}`
      const field = kind === 'list' ? name : `${name}`
      effects.push({
        kind,
        database: 0,
        key: 'k',
        field,
        value: at > 1 && random.chance(0.5 / count) ? undefined : value,
      })
    }
    effects.push({ kind: 'expiry', database: 0, key: 'k', field: '', value: 2e6 })
    const [whole, single] = [undefined, 1].map((chunkSize) => {
      const replica = new Replica().apply(encodeEffects(effects, chunkSize))
      const read = {
        hash: 'HGETALL k',
        set: 'SMEMBERS k',
        sortedSet: 'ZRANGE k 0 -1',
        list: 'LRANGE k 0 -1',
      }[kind]
      return [replica.run(read), replica.dataset.checksum]
    })
    assert.deepEqual(whole, single, `round ${round}`)
  }
})
