import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Replica } from '../../../test/support/redis-replica.ts'
import { SeededRandom } from '../../base/util/index.ts'
import { Cells } from '../cells/index.ts'
import {
  consumerField,
  deliveryField,
  encodeDelivery,
  groupField,
  hashOfString,
  type StreamGroup,
  StreamGroups,
} from '../structures/index.ts'
import { Collection } from './collection.ts'
import type { Stream } from './stream.ts'

/** Two names with the same hash. */
const twins = ['f46803', 'f47766']

test('a hash keeps the order of arrival up to 512 fields, also of fields with equal hashes', () => {
  assert.equal(new Set(twins.map(hashOfString)).size, 1)
  const random = new SeededRandom(1)
  const hash = new Collection('hash', new Cells({ isPoisoned: true }))
  const expected = new Map<string, string>()
  const put = (field: string, value: string | undefined): void => {
    assert.equal(hash.put(field, value), expected.get(field))
    if (value === undefined) expected.delete(field)
    else expected.set(field, value)
    hash.cells.tidySome()
  }
  while (expected.size < 512) put(`${random.between(0, 900)}`, random.pick(['a', 'longer', '', undefined]))
  assert.deepEqual([...hash.items.walk()], [...expected])
  for (const field of [...expected.keys()].slice(0, 2)) put(field, undefined)
  for (const field of twins) put(field, field)
  assert.deepEqual([...hash.items.walk()], [...expected])
  put('one more', 'a')
  assert.deepEqual(new Map(hash.items.walk()), expected)
})

test('a collection of any type frees all its cells', () => {
  const cells = new Cells({ isPoisoned: true })
  const filled = (['hash', 'set', 'sortedSet', 'list', 'stream'] as const).map(
    (type) => new Collection(type, cells),
  )
  const [hash, set, sortedSet, list, stream] = filled
  for (let at = 0; at < 300; at++) {
    const id = `d${1_000 + at}a0`
    hash?.put(id, 'v'.repeat(1_000))
    hash?.putExpiry(id, at)
    set?.put(id, '')
    sortedSet?.put(id, at % 7)
    list?.put(at, id)
    stream?.put(id, 'entry')
    stream?.put(
      deliveryField(`g${at % 2}`, id),
      encodeDelivery({ atMs: at, count: 1, consumer: `c${at % 5}` }),
    )
  }
  const { groups } = (stream as Collection).items as Stream
  groups?.byName.get('g0')?.indexByTime()
  for (const collection of filled) cells.drop(collection)
  while (cells.tidySome());
  assert.deepEqual([cells.count, filled.flatMap(({ items }) => [...items.walk()])], [0, []])
})

test('the packed pending entries of a stream are those that the heap would have', () => {
  const random = new SeededRandom(2)
  const stream = new Collection('stream', new Cells({ isPoisoned: true }))
  const expected = new StreamGroups()
  const shown = (group: StreamGroup | undefined): unknown =>
    group && [
      [...group.deliveries],
      [...group.indexByTime()],
      [...group.consumers].map(([name, { value, deliveries }]) => [name, value, [...deliveries]]),
    ]
  for (let step = 1; step <= 3_000; step++) {
    const group = random.pick(['g', ''])
    const ms = `${random.pick([1, 1e12, 1e15, 1e19])}`
    const id = `${String.fromCharCode(96 + ms.length)}${ms}c${random.between(100, 200)}`
    const delivery = { atMs: random.between(0, 50), count: 1, consumer: random.pick(['a', 'b', '']) }
    const [field, value] = random.pick([
      [groupField(group), 'state'],
      [consumerField(group, delivery.consumer), random.pick(['1', undefined])],
      [deliveryField(group, id), encodeDelivery(delivery)],
      [deliveryField(group, id), encodeDelivery({ ...delivery, release: step })],
      [deliveryField(group, id), undefined],
    ] as const)
    stream.put(field, value)
    expected.set(field, value)
    stream.cells.tidySome()
    if (step % 1_000 === 0)
      assert.deepEqual(
        shown((stream.items as Stream).groups?.byName.get(group)),
        shown(expected.byName.get(group)),
      )
  }
})

test('a reply that no client could receive is refused before more is copied', () => {
  const replica = new Replica()
  const long = 'v'.repeat(4 * 1024 * 1024)
  const often = (arg: string): string[] => new Array(10_000).fill(arg)
  replica.reply('HSET', 'h', 'f', long)
  replica.reply('XADD', 'x', '1', 'f', long)
  replica.run('XGROUP CREATE x g 0')
  for (const args of [
    ['HMGET', 'h', ...often('f')],
    ['XREAD', 'STREAMS', ...often('x'), ...often('0')],
    ['XCLAIM', 'x', 'g', 'c', '0', ...often('1'), 'FORCE'],
  ]) {
    assert.deepEqual(replica.reply(...args), {
      error: 'ERR The reply would be too large. Ask for less at a time.',
    })
  }
})

test('a group with many pending entries has their index by time before its first claim', () => {
  const groups = new StreamGroups()
  const isIndexed = Array.from({ length: 600 }, (_, at) => {
    groups.set(deliveryField('g', `d${1_000 + at}a0`), encodeDelivery({ atMs: at, count: 1, consumer: 'c' }))
    return groups.byName.get('g')?.byTime?.count === at + 1
  })
  assert.deepEqual([isIndexed.indexOf(true), isIndexed.lastIndexOf(false)], [512, 511])
})

test('a trim that keeps little writes little, with the result of removing each item, and can be undone', () => {
  const names = Array.from({ length: 400 }, (_, at) => `${at + 1}`)
  const filled = (): Replica => {
    const replica = new Replica()
    replica.reply('RPUSH', 'l', ...names)
    replica.reply('ZADD', 'z', ...names.flatMap((name) => [name, name]))
    for (const name of names) replica.reply('XADD', 'x', name, 'f', 'v')
    replica.run('XGROUP CREATE x g 0')
    replica.run('XREADGROUP GROUP g c COUNT 2 STREAMS x >')
    for (const key of 'lzx') replica.run(`PEXPIRE ${key} 9000`)
    return replica
  }
  const [leader, slow, follower] = [filled(), filled(), new Replica()]
  Object.assign(slow.dataset.keyspace(0), { keepOnly: undefined })
  follower.apply(leader.dataset.seal().chunks())
  slow.dataset.seal()
  const before = leader.dataset.checksum
  const lines =
    `LTRIM l 1 0|ZREMRANGEBYRANK z 0 -1|ZREMRANGEBYSCORE z (5 +inf|XTRIM x MAXLEN 0|XADD x MAXLEN 3 * f v
    LTRIM l 200 209|ZREMRANGEBYRANK z 0 -11|XTRIM x MINID 391`.split(/\||\n */)
  for (const [at, line] of lines.entries()) {
    assert.equal(leader.run(line), slow.run(line), line)
    assert.equal(leader.dataset.checksum, slow.dataset.checksum, line)
    assert.ok(leader.dataset.pendingBytes < slow.dataset.pendingBytes / 5, line)
    const [effects, slowEffects] = [leader.dataset.seal(), slow.dataset.seal()]
    if (at >= lines.length - 3) follower.apply(effects.chunks())
    else {
      for (const one of [effects, slowEffects]) one.undo()
      assert.equal(leader.dataset.checksum, before, line)
    }
  }
  assert.deepEqual(follower.contents(), slow.contents())
  assert.equal(leader.run('XINFO STREAM x FULL'), slow.run('XINFO STREAM x FULL'))
})
