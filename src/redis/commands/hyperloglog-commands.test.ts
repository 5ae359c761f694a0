import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Member } from '../../../test/support/redis-member.ts'
import { Replica } from '../../../test/support/redis-replica.ts'

test('PFCOUNT knows about how many different elements there were', () => {
  const member = new Member()
  const users = Array.from({ length: 2_000 }, (_, i) => `user ${i}`)
  member.run('PFADD', 'monday', ...users.slice(0, 1_200))
  member.run('PFADD', 'tuesday', ...users.slice(800))
  assert.equal(member.run('PFADD', 'monday', 'user 7', 'user 8'), ':0')
  // Redis has the same numbers.
  assert.equal(member.run('PFCOUNT', 'monday'), ':1206')
  assert.equal(member.run('PFCOUNT', 'monday', 'tuesday'), ':2001')
})

test('PFADD changes a dense HyperLogLog in place, with the same result', () => {
  const replica = new Replica()
  const users = Array.from({ length: 5_000 }, (_, i) => `user ${i}`)
  replica.reply('PFADD', 'whole', ...users)
  replica.reply('PFADD', 'parts', ...users.slice(0, 4_700))
  replica.reply('PFCOUNT', 'parts')
  replica.dataset.seal()
  const replies = users.slice(4_700).map((user) => replica.reply('PFADD', 'parts', user))
  assert.deepEqual(new Set(replies), new Set([0, 1]))
  assert.equal(replica.reply('PFADD', 'parts', ...users.slice(-200)), 0)
  assert.ok(replica.dataset.pendingBytes < 300 * 32)
  assert.equal(replica.reply('PFCOUNT', 'parts'), replica.reply('PFCOUNT', 'whole'))
  assert.equal(replica.reply('GET', 'parts'), replica.reply('GET', 'whole'))
})

test('another string is no HyperLogLog, and a made-up one has a count, too', () => {
  const member = new Member()
  member.run('SET', 'text', 'hello')
  assert.equal(member.run('PFADD', 'text', 'a'), '-WRONGTYPE Key is not a valid HyperLogLog string value.')
  member.run('SET', 'text', `HYLLa${'\x33'.repeat(20_000)}`)
  assert.equal(member.run('PFCOUNT', 'text'), `:${Number.MAX_SAFE_INTEGER}`)
  member.run('SET', 'text', 'HYLLf\xff')
  assert.equal(member.run('PFCOUNT', 'text'), ':0')
})

test('a key that is named very often is read once', (t) => {
  const member = new Member()
  member.run('PFADD', 'a', 'x', 'y')
  const reads = t.mock.method(member.keyspace, 'string')
  assert.equal(member.run('PFCOUNT', ...Array.from({ length: 1_000 }, () => 'a')), ':2')
  assert.equal(reads.mock.callCount(), 1)
})

test('PFCOUNT caches its count in the header, until an element is added', () => {
  const replica = new Replica()
  const cache = () => replica.reply('GETRANGE', 'seen', '8', '15')
  replica.run('PFADD seen a b c')
  assert.equal(replica.run('PFCOUNT seen'), ':3')
  assert.equal(cache(), '\x03\0\0\0\0\0\0\0')
  replica.run('PFADD seen d')
  assert.equal(cache(), '\x03\0\0\0\0\0\0\x80')
  assert.equal(replica.run('PFCOUNT seen'), ':4')
})

const ofRedis = `HYLL\x01${'\0'.repeat(10)}\x80\x60\xf3\x80\x50\xb1\x84\x4b\xfb\x80\x42\x5a`

test('the string is that of Redis in both modes', () => {
  const member = new Member()
  for (const database of [member, new Replica()]) {
    database.reply('PFADD', 'seen', 'a', 'b', 'c')
    assert.equal(database.reply('GET', 'seen'), ofRedis)
  }
  member.run('APPEND', 'seen', 'x')
  assert.equal(member.run('PFCOUNT', 'seen'), '-INVALIDOBJ Corrupted HLL object detected')
})

test('a stored HyperLogLog with an early encoding is read, and leaves in the encoding of Redis', () => {
  const member = new Member()
  member.run('SET', 'early', 'HYLLf\x20\xf4\x01\x31\xa7\x02\x3d\xa4\x01')
  member.run('SET', 'current', ofRedis)
  assert.equal(member.run('PFCOUNT', 'early', 'current'), ':3')
  assert.equal(member.reply('DUMP', 'early'), member.reply('DUMP', 'current'))
  for (const key of ['early', 'current']) member.run('PFADD', key, 'd')
  assert.equal(member.reply('GET', 'early'), member.reply('GET', 'current'))
})

test('a sparse HyperLogLog that grows by single elements has the bytes of one that got them at once, until it is dense', () => {
  const replica = new Replica()
  const users = Array.from({ length: 2_100 }, (_, i) => `user ${i}`)
  const encodings = new Set<string>()
  for (const [at, user] of users.entries()) {
    replica.reply('PFADD', 'single', user)
    if (at < 300 || at % 100 !== 0) continue
    replica.reply('DEL', 'whole')
    replica.reply('PFADD', 'whole', ...users.slice(0, at + 1))
    assert.equal(replica.reply('PFCOUNT', 'single'), replica.reply('PFCOUNT', 'whole', 'absent'))
    const [single, whole] = ['single', 'whole'].map((key) => `${replica.reply('GET', key)}`)
    assert.equal(single?.slice(16), whole?.slice(16))
    encodings.add(`${single?.charCodeAt(4)}`)
  }
  assert.deepEqual([...encodings], ['1', '0'])
})
