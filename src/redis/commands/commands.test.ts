import assert from 'node:assert/strict'
import { test } from 'node:test'
import { heal, Member } from '../../../test/support/redis-member.ts'
import { slotCount, slotOf } from '../crdt/index.ts'

test('a session expires, and nothing of it comes back with the next one', () => {
  const member = new Member()
  member.run('HSET', 'session', 'user', 'ada', 'cart', '3')
  member.run('EXPIRE', 'session', '10')
  assert.equal(member.run('TTL', 'session'), ':10')
  member.nowMs += 10_000
  assert.equal(member.run('HGETALL', 'session'), '*0')
  assert.equal(member.run('DBSIZE'), ':0')
  member.run('HSET', 'session', 'user', 'bob')
  assert.equal(member.run('HGETALL', 'session'), '*2 $4 user $3 bob')
  assert.equal(member.run('TTL', 'session'), ':-1')
})

test('DBSIZE and KEYS leave out expired keys that are not deleted yet', () => {
  const member = new Member()
  member.run('SET', '{a}short', 'x', 'PX', '10')
  member.run('SET', '{a}long', 'x', 'PX', '11')
  member.run('SADD', '{a}set', 'x')
  member.run('PEXPIRE', '{a}set', '10')
  assert.equal(member.run('DBSIZE'), ':3')
  member.nowMs += 10
  assert.deepEqual([member.run('DBSIZE'), member.run('KEYS', '*')], [':1', '*1 $7 {a}long'])
})

test('expired keys free their memory, unless another node may have extended their TTL', () => {
  const member = new Member()
  for (let i = 0; i < 1_000; i++) {
    member.run('SET', `session:${i}`, 'x', 'PX', `${i + 1}`)
    member.run('SET', `account:${i}`, 'x')
  }
  const count = (): number => {
    let keys = 0
    for (let slot = 0; slot < slotCount; slot++) keys += [...member.data.liveKeysOf(slot, 0)].flat().length
    return keys
  }
  member.nowMs += 500
  assert(member.keyspace.expireSome(member.nowMs - 100, 100_000))
  assert.equal(count(), 1_600)
  let steps = 1
  while (!member.keyspace.expireSome(member.nowMs, 100)) steps++
  assert.equal(count(), 1_500)
  assert(steps > 1 && steps <= 20, `${steps} short steps`)
  member.run('PEXPIRE', 'session:999', '60000')
  member.nowMs += 10_000
  assert(member.keyspace.expireSome(member.nowMs, 100_000))
  assert.equal(count(), 1_001)
  assert.equal(member.run('EXISTS', 'session:999'), ':1')
})

test('a replica that merges the updates has the same keys', () => {
  const member = new Member()
  for (const line of [
    'SET a 1',
    'INCR a',
    'SADD s x y',
    'SREM s x',
    'RENAME s t',
    'SET b 2 EX 5',
    'DEL b',
    'HSET h f v',
  ]) {
    member.run(...line.split(' '))
  }
  const copy = new Member(2)
  for (const update of member.kept) copy.data.merge(update)
  for (const key of ['a', 's', 't', 'b', 'h']) {
    assert.equal(copy.data.digestOf(slotOf(key)), member.data.digestOf(slotOf(key)), key)
  }
  assert.equal(copy.run('GET', 'a'), '$1 2')
  assert.equal(copy.run('SMEMBERS', 't'), '*1 $1 y')
})

test('a refused command changes nothing', () => {
  const member = new Member()
  member.run('SET', 'a', 'text')
  const count = member.kept.length
  for (const line of [
    'INCR a',
    'SADD a x',
    'SET a 1 EX 0',
    'MSET a',
    'SET a 1 NX XX',
    'GET',
    'HINCRBY a f 1',
    'NONE a',
  ]) {
    assert.match(member.run(...line.split(' ')), /^-(ERR|WRONGTYPE) /, line)
  }
  assert.equal(member.kept.length, count)
})

test('a score that is set again stays, also if the member is removed elsewhere at that time', () => {
  const [left, right] = [new Member(1), new Member(2)]
  left.run('ZADD', 'online', '5', 'ada')
  heal(left, right)
  left.run('ZREM', 'online', 'ada')
  assert.equal(right.run('ZADD', 'online', '5', 'ada'), ':0')
  heal(left, right)
  assert.deepEqual([left.run('ZSCORE', 'online', 'ada'), right.run('ZCARD', 'online')], ['$1 5', ':1'])
})

test('a new key does not expire with a deleted one, although another node has set its expiry', () => {
  const [left, right] = [new Member(1), new Member(2)]
  left.run('SET', 'job', '1')
  heal(left, right)
  left.run('DEL', 'job')
  right.run('EXPIRE', 'job', '10')
  heal(left, right)
  left.run('SADD', 'job', 'x')
  assert.equal(left.run('TTL', 'job'), ':-1')
})

test('an empty set is gone, with the string that was written to its key elsewhere', () => {
  const [left, right] = [new Member(1), new Member(2)]
  left.run('SET', 'thing', 'text')
  right.run('SADD', 'thing', 'x', 'y')
  heal(left, right)
  assert.equal(left.run('SREM', 'thing', 'x', 'y'), ':2')
  assert.equal(left.run('EXISTS', 'thing'), ':0')
})

test('a short request takes neither endless memory nor endless time', () => {
  const member = new Member()
  member.run('SADD', 's', 'x')
  assert.equal(member.run('SRANDMEMBER', 's', '-5000000000'), '-ERR value is out of range')
  const digits = '1'.repeat(200_000)
  assert.equal(member.run('ZADD', 'z', `${digits}x`, 'm'), '-ERR value is not a valid float')
})

test('OBJECT IDLETIME counts from the last read or write, which a look at the type or TTL is not', () => {
  const member = new Member()
  const idleAfter = (line: string): string => {
    member.nowMs += 10_000
    member.run(...line.split(' '))
    member.nowMs += 2_000
    return member.run('OBJECT', 'IDLETIME', 'k')
  }
  const lines = ['SET k 1', 'TYPE k', 'TTL k', 'GET k', 'EXISTS k', 'TOUCH k', 'DEL k', 'SADD k a', 'SCARD k']
  assert.deepEqual(lines.map(idleAfter), [':2', ':14', ':26', ':2', ':14', ':2', '$-1', ':2', ':2'])
})
