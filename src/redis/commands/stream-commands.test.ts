import assert from 'node:assert/strict'
import { test } from 'node:test'
import { countWork } from '../../../test/support/count-work.ts'
import { heal, Member } from '../../../test/support/redis-member.ts'
import { Replica } from '../../../test/support/redis-replica.ts'
import { isLeftOut, isThorough } from '../../../test/support/slow.ts'

test('an entry costs the same in a long stream as in a short one', () => {
  const member = new Member()
  const add = (): void => {
    for (let i = 0; i < 100; i++) member.run('XADD', 's', 'MAXLEN', '~', '200000', '*', 'f', 'v')
  }
  add()
  const short = countWork(add)
  const length = isThorough ? 100_000 : 20_000
  for (let i = 0; i < length; i++) member.keyspace.setStreamValue('s', `g${5_000_000 + i}a0`, '1,1,1 1fv')
  const long = countWork(add)
  assert.ok(long < 3 * short, `${long} steps instead of ${short}`)
})

test('ids and counts go on after the last entry was removed, also on a replica', () => {
  const [member, copy] = [new Member(), new Member(2)]
  member.run('XADD', 's', '5-1', 'f', 'v')
  member.run('XADD', 's', '5-*', 'f', 'v')
  assert.equal(member.run('XDEL', 's', '5-2'), ':1')
  assert.equal(member.run('XTRIM', 's', 'MAXLEN', '0'), ':1')
  heal(member, copy)
  for (const one of [member, copy]) {
    assert.equal(one.run('XADD', 's', '5-2', 'f', 'v').slice(0, 4), '-ERR')
    assert.equal(one.run('XADD', 's', '5-*', 'f', 'v'), '$3 5-3')
    assert.match(one.run('XINFO', 'STREAM', 's'), /max-deleted-entry-id \$3 5-2 \$13 entries-added :3 /)
  }
})

test('ids follow the clock, and also the last entry while the clock is behind', () => {
  const member = new Member()
  assert.equal(member.run('XADD', 's', '*', 'f', 'v'), '$9 1000000-0')
  assert.equal(member.run('XADD', 's', '*', 'f', 'v'), '$9 1000000-1')
  member.nowMs -= 5
  assert.equal(member.run('XADD', 's', '*', 'f', 'v'), '$9 1000000-2')
  member.nowMs += 7
  assert.equal(member.run('XADD', 's', '*', 'f', 'v'), '$9 1000002-0')
})

test('with ~, trimming removes batches of a hundred entries', () => {
  const member = new Member()
  for (let i = 0; i < 250; i++) member.run('XADD', 's', '*', 'f', 'v')
  assert.equal(member.run('XTRIM', 's', 'MAXLEN', '~', '10', 'LIMIT', '150'), ':100')
  assert.equal(member.run('XTRIM', 's', 'MAXLEN', '~', '10'), ':100')
  assert.equal(member.run('XLEN', 's'), ':50')
})

test('with ~, a batch of large entries has about 4 KiB', () => {
  for (const [size, lengthMax] of [
    [20_000, 10],
    [1_000, 13],
  ] as const) {
    const member = new Member()
    const lengths = Array.from({ length: 30 }, () => {
      member.run('XADD', 's', 'MAXLEN', '~', '10', '*', 'f', 'v'.repeat(size))
      return member.reply('XLEN', 's') as number
    })
    assert.deepEqual([Math.min(...lengths.slice(9)), Math.max(...lengths)], [10, lengthMax])
  }
})

test('LIMIT 0 lifts the limit of trimming', () => {
  const replica = new Replica()
  for (let i = 0; i < 10_200; i++)
    replica.dataset.keyspace(0).setStreamValue('s', `g${5_000_000 + i}a0`, '1,1,1 1fv')
  assert.equal(replica.run('XTRIM s MAXLEN ~ 100 LIMIT 0'), ':10100')
})

test('while several nodes write the data, streams can only be read', () => {
  const member = new Member()
  member.run('XADD', 's', '1-1', 'f', 'v')
  member.isOnlyWriter = false
  for (const line of ['XADD s * f v', 'XDEL s 1-1', 'COPY s t', 'XREAD BLOCK 0 STREAMS s $'])
    assert.match(member.run(...line.split(' ')), /^-ERR Streams can only be changed/, line)
  assert.equal(member.run('XLEN', 's'), ':1')
})

test('the reply for a stream that is named very often is bounded', (t) => {
  if (isLeftOut(t)) return
  const member = new Member()
  for (let i = 0; i < 2_000; i++) member.run('XADD', 's', '*', 'f', 'v')
  const [names, ids] = ['s', '0'].map((arg) => Array.from({ length: 1_000 }, () => arg)) as [
    string[],
    string[],
  ]
  const { named } = member.reply('XREAD', 'STREAMS', ...names, ...ids) as { named: readonly unknown[] }
  assert.equal(named.length, 2 * 551)
})

test('a range of several pages has each entry once, in both directions', () => {
  const replica = new Replica()
  const entries = Array.from({ length: 50 }, (_, at) => [`${at + 1}-0`, ['n', `${at}`]] as const)
  for (const [id, fields] of entries) replica.reply('XADD', 's', id, ...fields)
  assert.deepEqual(replica.reply('XRANGE', 's', '3', '+', 'COUNT', '35'), entries.slice(2, 37))
  assert.deepEqual(replica.reply('XREVRANGE', 's', '48', '-', 'COUNT', '35'), entries.slice(13, 48).reverse())
  assert.deepEqual(replica.reply('XREVRANGE', 's', '+', '-'), entries.toReversed())
  assert.deepEqual(replica.reply('XRANGE', 's', '9', '3'), [])
})
