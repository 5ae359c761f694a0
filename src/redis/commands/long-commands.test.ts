import assert from 'node:assert/strict'
import test from 'node:test'
import { countWork } from '../../../test/support/count-work.ts'
import { Member } from '../../../test/support/redis-member.ts'
import { finish, isSteps } from '../../base/util/index.ts'
import { slotOf } from '../crdt/index.ts'
import { start } from './execute.ts'

const count = 1_200
const names = Array.from({ length: count }, (_, at) => `${at}`)
const twice = names.flatMap((name) => [name, name])

/** Counts the lookups of keys: all reads and writes of an element begin with one. */
function measure(member: Member, args: readonly string[]): { total: number; longestStep: number } {
  const { data } = member
  const key = data.key
  let [total, longestStep, before] = [0, 0, 0]
  data.key = (name) => {
    total++
    return key.call(data, name)
  }
  const work = start(member.keyspace, args)
  for (let isDone = false; !isDone; before = total) {
    isDone = !isSteps(work) || work.next().done === true
    longestStep = Math.max(longestStep, total - before)
  }
  data.key = key
  return { total, longestStep }
}

test('commands with many arguments or much data work in short steps', () => {
  const member = new Member()
  const run = (line: string, more: readonly string[] = []): void => {
    const { total, longestStep } = measure(member, [...line.split(' '), ...more])
    assert.ok(total >= count && longestStep < count / 4, `${line}: ${longestStep} of ${total}`)
  }
  for (const name of ['MSET', `MSETEX ${count}`, 'HSET h', 'HSET g', 'ZADD z']) run(name, twice)
  run(`HGETDEL g FIELDS ${count}`, names)
  for (const name of ['MGET', 'EXISTS', 'HMGET h', 'SADD s', 'RPUSH l']) run(name, names)
  for (const name of names) member.run('XADD', 'x', `1-${name}`, 'f', 'v')
  member.run('XGROUP', 'CREATE', 'x', 'g', '0')
  const lines = `HGETALL h, COPY h i, SET i text, ZUNIONSTORE u 2 z s, ZINTER 2 z s, SINTERSTORE t s s, SORT l BY * STORE m,
    RENAME m n, LTRIM n 0 0, SPOP t 1200, ZPOPMIN u 1200, XREADGROUP GROUP g c STREAMS x >, XGROUP DESTROY x g,
    XTRIM x MAXLEN 0, DEL z, EXPIRE s 0`
  for (const line of lines.split(/,\s+/)) run(line)
  member.run('PEXPIRE', 'h', '1')
  member.nowMs++
  run('HSET h a 1')
  assert.equal(member.run('HLEN', 'h'), ':1')
  assert.equal(member.data.key('i')?.elementCount, 0)
  run('FLUSHALL')
})

const tagged = Array.from({ length: 4_500 }, (_, at) => `{app}${at}`)

test('keys under one hash tag are listed, counted and expired in short steps', () => {
  const member = new Member()
  const { keyspace } = member
  for (const [at, key] of tagged.entries()) keyspace.setString(key, '', member.nowMs + 1 + (at % 2))
  member.nowMs++
  for (const line of ['KEYS *', 'SCAN 0', 'DBSIZE', 'RANDOMKEY']) {
    const { total, longestStep } = measure(member, line.split(' '))
    assert.ok(total >= tagged.length && longestStep < 300, `${line}: ${longestStep} of ${total}`)
  }
  for (const leftCount of [tagged.length / 2, 0]) {
    assert.equal(member.run('DBSIZE'), `:${leftCount}`)
    for (let isAll = false; !isAll;) {
      const before = keyspace.journal.changeCount
      isAll = keyspace.expireSome(member.nowMs, 200)
      assert.ok(keyspace.journal.changeCount - before < 1_000)
    }
    assert.equal(tagged.filter((key) => member.data.key(key)?.type !== undefined).length, leftCount)
    member.nowMs++
  }
})

test('a walk through a large slot finds each key once, although keys change between its pages', () => {
  const { keyspace, data } = new Member()
  for (const key of tagged) keyspace.setString(key, '')
  const found: string[] = []
  for (const keys of keyspace.keysOf(slotOf('app'))) {
    found.push(...keys)
    for (const key of keys) finish(keyspace.remove(key))
    data.collectTombstonesBefore(Number.MAX_SAFE_INTEGER)
    // The longer value moves a key out of its cell.
    for (const key of tagged.slice(found.length, found.length + 10))
      if (keyspace.typeOf(key) !== undefined) keyspace.setString(key, 'x'.repeat(5_000))
  }
  assert.deepEqual(found.sort(), tagged.toSorted())
  assert.equal(data.isEmpty, true)
})

test('a key that is named many times is read once', () => {
  const member = new Member()
  member.run('SADD', 's', ...names)
  member.run('SADD', 't', ...names)
  member.run('SET', 'bits', 'a'.repeat(1_000))
  const often = (key: string): readonly string[] => names.map(() => key)
  for (const args of [
    ['SINTER', 's', ...often('t')],
    ['SDIFF', 's', ...names],
    ['ZDIFF', `${count + 1}`, 's', ...names],
  ]) {
    assert.ok(measure(member, args).total < 30 * count, args[0])
  }
  assert.ok(countWork(() => member.run('BITOP', 'XOR', 'sum', ...often('bits'))) < 200 * count)
  assert.equal(member.reply('GET', 'sum'), '\0'.repeat(1_000))
})

test('a short request cannot make the node copy or write gigabytes', () => {
  const member = new Member()
  const long = 'k'.repeat(300_000)
  member.run('SADD', 's', ...names)
  for (const args of [
    ['SADD', long, ...names],
    ['RENAME', 's', long],
    ['SUNIONSTORE', long, 's'],
  ]) {
    assert.equal(member.run(...args), '-ERR The name of the key is too long for so many elements')
  }
  const often = (arg: string, times: number): readonly string[] => new Array(times).fill(arg)
  assert.match(member.run('ZUNION', '9000', ...often('s', 9_000)), /^-ERR The request repeats too much work/)
  member.run('HSET', 'h', 'f', 'v'.repeat(4_000))
  assert.match(member.run('HMGET', 'h', ...often('f', 40_000)), /^-ERR The reply would be too large/)
})

test('a large expired key is deleted over several calls, and never a new one of its name', () => {
  const member = new Member()
  const sweep = (): boolean => member.keyspace.expireSome(member.nowMs, 20)
  for (const key of ['gone', 'again']) {
    member.run('SADD', key, ...names)
    member.run('PEXPIRE', key, '1')
    member.nowMs++
    while (member.data.key(key)?.elementCount === count) sweep()
    assert.ok((member.data.key(key)?.elementCount ?? 0) > count / 2)
    if (key === 'again') member.run('SADD', key, ...names)
    while (!sweep());
  }
  assert.equal(member.data.key('gone')?.elementCount, 0)
  assert.equal(member.run('SCARD', 'again'), `:${count}`)
})

test('tombstones can be collected in batches', () => {
  const member = new Member()
  member.run('MSET', ...twice)
  member.run('FLUSHALL')
  const forget = (): boolean => member.data.collectTombstonesBefore(Number.MAX_SAFE_INTEGER, 500)
  assert.deepEqual([forget(), forget(), forget(), member.data.isEmpty], [false, false, true, true])
})
