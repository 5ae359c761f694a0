import assert from 'node:assert/strict'
import { test } from 'node:test'
import { withChecksum } from '../../../test/support/rdb-samples.ts'
import { Member } from '../../../test/support/redis-member.ts'
import { Replica } from '../../../test/support/redis-replica.ts'

const payloadOf = (body: string, version = 10): string =>
  withChecksum(`${body}${String.fromCharCode(version)}\0`)
const hello = payloadOf('\0\x05hello')

test('RESTORE makes an equal key from what DUMP returns', () => {
  const member = new Member()
  const many = Array.from({ length: 250 }, (_, i) => `${i}`.repeat(i))
  member.run('SET', 'string', 'x'.repeat(70_000))
  member.run('RPUSH', 'list', ...many)
  member.run('SADD', 'set', ...many)
  member.run('HSET', 'hash', ...many)
  member.run('ZADD', 'scores', '-inf', 'a', '0.1', 'b')
  for (const [at, value] of many.entries())
    member.run('XADD', 'stream', `${at}-${300 - at}`, `f${at % 7 > 0}`, value)
  member.run('XGROUP', 'CREATE', 'stream', 'g', '0')
  for (const name of ['b', 'a', 'b'])
    member.run('XREADGROUP', 'GROUP', 'g', name, 'COUNT', '2', 'STREAMS', 'stream', '>')
  member.run('XDEL', 'stream', '1-299', '249-51')
  const reads = [
    'GET string',
    'LRANGE list 0 -1',
    'SMEMBERS set',
    'HGETALL hash',
    'ZRANGE scores 0 -1 WITHSCORES',
  ]
  const other = new Member()
  for (const key of member.reply('KEYS', '*') as string[])
    assert.equal(other.run('RESTORE', key, '0', member.reply('DUMP', key) as string), '+OK')
  for (const read of [...reads, 'XINFO STREAM stream FULL COUNT 0'])
    assert.equal(other.run(...read.split(' ')), member.run(...read.split(' ')))
  assert.equal(member.reply('DUMP', 'missing'), null)
})

test('RESTORE replaces a key only on request, and sets its TTL', () => {
  const member = new Member()
  member.run('RPUSH', 'k', 'old')
  assert.match(member.run('RESTORE', 'k', '0', hello), /^-BUSYKEY/)
  assert.equal(member.run('RESTORE', 'k', '500', hello, 'REPLACE', 'IDLETIME', '5'), '+OK')
  assert.deepEqual([member.reply('GET', 'k'), member.reply('PTTL', 'k')], ['hello', 500])
  member.run('RESTORE-ASKING', 'k', `${member.nowMs + 70}`, hello, 'REPLACE', 'ABSTTL')
  assert.equal(member.reply('PTTL', 'k'), 70)
  assert.equal(member.run('RESTORE', 'k', '70', hello, 'REPLACE', 'ABSTTL'), '+OK')
  assert.equal(member.reply('EXISTS', 'k'), 0)
})

test('a bad payload or option gets an error and changes nothing', () => {
  const member = new Member()
  member.run('SET', 'k', 'old')
  member.isOnlyWriter = false
  const changeCount = member.kept.length
  const cases: readonly (readonly [args: readonly string[], error: RegExp])[] = [
    [[hello.replace('hello', 'hallo')], /version or checksum are wrong/],
    [[payloadOf('\0\x05hello', 15)], /version or checksum are wrong/],
    [[''], /version or checksum are wrong/],
    [[payloadOf('\x02\x03\x01a\x01b')], /Bad data format$/],
    [[payloadOf('\x02\x02\x01a\x01a')], /Bad data format$/],
    [[payloadOf('\x02\x00')], /Bad data format$/],
    [[payloadOf('\0\x01ab')], /Bad data format$/],
    [[payloadOf('\x05\x01\x01a\0\0\0\0\0\0\xf8\x7f')], /Bad data format$/],
    [[payloadOf('\0\xc3\x02\x80\x01\0\0\0\0a')], /Bad data format$/],
    [[payloadOf('\x07\x81\x45\xe2\x52\x38\xdf\x91\x30\x03')], /module type ReJSON-RM/],
    [[payloadOf('\x01\x01\x01a')], /Lists/],
    [[payloadOf(`\x18${'\0'.repeat(5)}\x01\0\0\x01\x01\x01f\x01v`, 12)], /fields with a TTL/],
    [[hello, 'FREQ', '256'], /Invalid FREQ/],
    [[hello, 'IDLETIME', '-1'], /Invalid IDLETIME/],
    [[hello, 'IDLETIME', '1', 'FREQ', '1'], /syntax/],
  ]
  for (const [args, error] of cases) assert.match(member.run('RESTORE', 'k', '0', ...args, 'REPLACE'), error)
  assert.match(member.run('RESTORE', 'k', '-1', hello, 'REPLACE'), /Invalid TTL/)
  assert.equal(member.kept.length, changeCount)
})

test('RESTORE refuses more data than a command may write before it writes any', (t) => {
  const member = new Member()
  t.mock.method(member.keyspace.journal, 'isTooMuch', (bytes: number) => bytes > 100)
  assert.match(member.run('RESTORE', 'k', '0', payloadOf('\x01\x02\x01a\x01b')), /can write at most/)
  assert.equal(member.kept.length, 0)
})

test('in a consistent database, a payload keeps the TTLs of fields, and only then needs Redis 7.4', () => {
  const replica = new Replica()
  replica.run('HSET h a 1 b 2 c 3')
  assert.equal((replica.reply('DUMP', 'h') as string).at(-10), '\x0a')
  const expiries = replica.dataset.keyspace(0).fieldExpiries
  expiries?.set('h', 'a', replica.nowMs + 10)
  expiries?.set('h', 'b', replica.nowMs + 20)
  const payload = replica.reply('DUMP', 'h') as string
  assert.equal(payload.at(-10), '\x0c')
  replica.nowMs += 15
  replica.reply('RESTORE', 'copy', '0', payload, 'IDLETIME', '1000')
  assert.equal(replica.run('OBJECT IDLETIME copy'), ':1000')
  assert.equal(replica.run('HMGET copy a b c'), '*3 $-1 $1 2 $1 3')
  assert.deepEqual([expiries?.get('copy', 'b'), expiries?.get('copy', 'c')], [replica.nowMs + 5, Infinity])
})

test('a payload keeps the idempotent ids and released entries of a stream, and only then needs Redis 8.8', () => {
  const [source, target] = [new Replica(), new Replica()]
  const dump = (): string => source.reply('DUMP', 's') as string
  source.run('XGROUP CREATE s g 0 MKSTREAM')
  assert.equal(dump().at(-10), '\x0b')
  source.run('XCFGSET s IDMP-DURATION 5 IDMP-MAXSIZE 7')
  const retries = ['IDMP p 1 * f v', 'IDMPAUTO p * a 1 b 2', 'IDMPAUTO q * gone 1'].map(
    (rest) => `XADD s ${rest}`,
  )
  const replies = retries.map((line) => source.run(line))
  const [first, second, third] = replies.map((reply) => reply.split(' ')[1])
  const lines = ['XREADGROUP GROUP g c STREAMS s >', 'XGROUP CREATECONSUMER s g new', `XDEL s ${third}`]
  for (const line of [...lines, `XNACK s g FATAL IDS 2 ${second} ${first}`]) source.run(line)
  assert.equal(dump().at(-10), '\x0e')
  assert.deepEqual(target.reply('RESTORE', 's', '0', dump()), { status: 'OK' })
  assert.deepEqual(
    retries.map((line) => target.run(line)),
    retries.map((line) => source.run(line)),
  )
  for (const line of ['XINFO STREAM s FULL', 'XREADGROUP GROUP g d CLAIM 1 STREAMS s >'])
    assert.equal(target.run(line), source.run(line))
  target.nowMs += 5_001
  assert.notEqual(target.run(retries[0] as string), replies[0])
})

test('RESTORE keeps the idempotent id and the released entries of a payload from Redis 8.8', () => {
  // Its DUMP of three entries that the consumer c has read. XNACK has released the first two, and the third has an idempotent id.
  const base64 = [
    'GwEQAAAAAAAAAAEAAAAAAAAAAMMzOxE7AAAAFAADAQABAQGBYQIAAQIgCgUAAYFiAgQgCgAB4AEKCfRHqe3JogEAAAmAHQEB',
    '/wOBAAABosntqUgAAQAAAAMBAWeBAAABosntqUgAAwMAAAAAAAAAAQAAAAAAAAAAAAAAAAAAAAABAAAAAAAAAAIAAAAAAAAA',
    'AAAAAAAAAAAAgX//////////AAABosntqUgAAAAAAAAAAEip7cmiAQAAAQEBY0ip7cmiAQAASKntyaIBAAABAAABosntqUgA',
    'AAAAAAAAAAIAAAAAAAAAAQAAAAAAAAAAAAAAAAAAAAIAAAAAAAAAAEBkQGQBAXABAWmBAAABosntqUgAAQAOAIrV6kO8QY1K',
  ]
  const member = new Member()
  assert.ok(member.nowMs < 1798684125512, 'the clock of that Redis is ahead')
  assert.equal(member.run('RESTORE', 's', '0', atob(base64.join(''))), '+OK')
  const pending = member.reply('XPENDING', 's', 'g', '-', '+', '9') as string[][]
  assert.deepEqual(
    pending.map(([id, consumer]) => `${id} ${consumer}`),
    ['1-0 ', '2-0 ', '1798684125512-0 c'],
  )
  assert.equal(member.reply('XADD', 's', 'IDMP', 'p', 'i', '*', 'a', 'b'), '1798684125512-0')
})
