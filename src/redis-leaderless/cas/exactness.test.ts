import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import test from 'node:test'
import { type Client, LeaderlessCluster } from '../../../test/support/leaderless-cluster.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { present, SeededRandom } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { commandFacts } from '../../redis/commands/index.ts'
import { isError, Request } from '../../redis/server/index.ts'
import { Scheduler } from '../../testing/simulator/index.ts'
import { exactnessOf } from './exactness.ts'

const lock = `if redis.call('EXISTS', KEYS[1]) == 1 then return 0 end redis.call('SETEX', KEYS[1], 60, 'me') return 1`
const sell = `if redis.call('GET', KEYS[1]) + 0 < 1 then return 0 end redis.call('DECR', KEYS[1]) return 1`
const semaphore = `if redis.call('ZCARD', KEYS[1]) > 0 then return 0 end return redis.call('ZADD', KEYS[1], 1, ARGV[1])`
const bucket = `local n = (redis.call('GET', KEYS[1]) or 0) + 1 redis.call('SETEX', KEYS[1], 60, n) return n`

async function start(seed = 1) {
  const scheduler = new Scheduler()
  const cluster = new LeaderlessCluster(scheduler, new SeededRandom(seed), 3)
  await cluster.startAll()
  await scheduler.run(3_000)
  const clients: Client[] = []
  for (const member of cluster.members) clients.push(await cluster.connect(member))
  const at = (node: number, ...args: string[]): Promise<Reply> =>
    scheduler.complete(present(clients[node], 'a client').call(...args))
  const atAll = (...args: string[]): Promise<Reply[]> =>
    scheduler.complete(
      Promise.all(
        clients.map((client, node) => client.call(...args.map((arg) => arg.replace('$', `${node}`)))),
      ),
    )
  const warnings = (node: number): string => `${cluster.members[node]?.running?.warnings()}`
  const isolateFirst = (): void => cluster.cut(cluster.members.slice(0, 1), cluster.members.slice(1))
  return { scheduler, cluster, clients, at, atAll, warnings, isolateFirst }
}

test('the page shows the table of exact writes', () => {
  const page = readFileSync('docs/use/redis-always-writable.md', 'utf8')
  const table = /## Exact commands\n[^|]*((?:\|.*\n)+)/.exec(page)?.[1] ?? ''
  const rows = table.split('\n').slice(2, 5)
  const shown = rows.map((row) => row.split('|')[1]?.trim().split(' ').sort())
  const namesOf = (exactness: string): string[] =>
    [...commandFacts.keys()].filter((name) => exactnessOf(new Request([name])) === exactness).sort()
  assert.deepEqual(shown, ['decided', 'tried', 'merged'].map(namesOf))
})

test('options and the type of the data decide whether a write is exact', () => {
  const expected = {
    decided: ['SET a b EX 5 NX', 'SET a b IFDNE c', 'MSETEX 1 a b XX'],
    merged: [
      'DELEX a',
      'MSETEX 1 nx xx',
      'MSETEX 5 a b NX',
      'GEOADD a 1 1 b',
      'SET a get',
      'ZADD a 1 nx',
      'EXPIRE a 5',
    ],
    inexact: [
      'GEOADD a NX 1 1 b',
      'INCR a',
      'GETDEL a',
      'SET a b GET',
      'ZADD a CH GT 1 b',
      'EXPIRE a 5 NX',
      'BZPOPMIN a 0',
    ],
    undefined: [
      'GEORADIUS a 1 1 1 m',
      'GET a',
      'LPUSH a b',
      'LMOVE a b LEFT RIGHT',
      'RPOPLPUSH a b',
      'LMPOP 1 a LEFT',
      'BLPOP a 0',
      'XADD a * b c',
      'EVAL_RO a 0',
      'PUBLISH a b',
    ],
  }
  for (const [exactness, lines] of Object.entries(expected))
    for (const line of lines) assert.equal(`${exactnessOf(new Request(line.split(' ')))}`, exactness, line)
})

test('a script that reads and writes has one winner, whatever its commands are', async () => {
  const { at, atAll, scheduler, warnings } = await start()
  await at(0, 'SET', 'stock', '1')
  await scheduler.run(100)
  for (const [script, key] of [
    [lock, 'lock'],
    [sell, 'stock'],
    [semaphore, 'holders'],
  ] as const)
    assert.deepEqual((await atAll('EVAL', script, '1', key, 'client$')).sort(), [0, 0, 1], key)
  assert.deepEqual((await atAll('EVAL', `return redis.call('INCR', KEYS[1])`, '1', 'hits')).sort(), [1, 2, 3])
  assert.deepEqual([0, 1, 2].map(warnings), ['', '', ''])
})

test('a compare-and-set has one winner, and needs a majority also in a script', async () => {
  const { at, atAll, scheduler, warnings, isolateFirst } = await start()
  await at(0, 'MSET', 'a', 'old', 'b', 'old', 'c', 'old', 'd', 'old', 'kept', 'old')
  await scheduler.run(100)
  for (const line of [
    'SET a $ IFEQ old',
    'SET b new IFNE new',
    'DELEX c IFEQ old',
    'DELIFEQ d old',
    'MSETEX 2 {e}1 $ {e}2 $ NX EX 60',
  ]) {
    const replies = await atAll(...line.split(' '))
    assert.deepEqual([replies.filter(Boolean).length, replies.some(isError)], [1, false], line)
  }
  assert.deepEqual((await atAll('INCREX', 'n', 'UBOUND', '2')).map(String).sort(), ['1,1', '2,0', '2,1'])
  assert.deepEqual([0, 1, 2].map(warnings), ['', '', ''])
  assert.match(JSON.stringify(await at(0, 'MSETEX', '2', 'f', '1', 'g', '1', 'NX')), /CROSSSLOT/)
  isolateFirst()
  for (const line of [
    'SET kept new IFEQ old',
    'DELEX kept IFEQ old',
    'DELIFEQ kept old',
    'MSETEX 1 kept new XX',
  ]) {
    for (const script of [[], ['EVAL', 'return redis.call(unpack(ARGV))', '1', 'kept']])
      assert.match(JSON.stringify(await at(0, ...script, ...line.split(' '))), /NOQUORUM/, line)
  }
})

test('a lock that has just expired can neither be renewed nor taken by a comparison', async () => {
  const { at, scheduler } = await start()
  await at(0, 'SET', 'lock', 'held', 'NX', 'PX', '1000')
  await scheduler.run(1_200)
  assert.equal(await at(0, 'SET', 'lock', 'held', 'IFEQ', 'held'), null)
  assert.equal(await at(0, 'SET', 'lock', 'held', 'IFNE', 'held'), null)
  await scheduler.run(1_000)
  assert.deepEqual(await at(1, 'SET', 'lock', 'held', 'IFNE', 'held'), { status: 'OK' })
})

test('without a majority, INCREX goes on with a warning, and its increments count later', async () => {
  const { at, atAll, cluster, scheduler, warnings, isolateFirst } = await start()
  isolateFirst()
  await atAll('INCREX', 'hits')
  assert.match(warnings(0), /use INCREX in/)
  cluster.heal()
  await scheduler.run(10_000)
  assert.equal(await at(1, 'GET', 'hits'), '3')
})

test('increments with fractions all count, and a later write of the same node follows them', async () => {
  const { at, atAll, cluster, clients, scheduler } = await start()
  for (let round = 0; round < 4; round++) {
    await atAll('INCRBYFLOAT', 'sum', '1.5')
    await atAll('HINCRBYFLOAT', 'sums', 'a', '0.25')
  }
  assert.deepEqual([await atAll('GET', 'sum'), await at(1, 'HGET', 'sums', 'a')], [['18', '18', '18'], '3'])
  const other = await cluster.connect(present(cluster.members[0], 'a member'))
  for (let delayMs = 2; delayMs < 30; delayMs += 3) {
    await at(0, 'SET', 'sum', '100')
    const added = present(clients[0], 'a client').call('INCRBYFLOAT', 'sum', '1')
    await scheduler.run(delayMs)
    await scheduler.complete(Promise.all([added, other.call('DEL', 'sum')]))
    assert.notEqual(await at(0, 'GET', 'sum'), '101', `${delayMs} ms`)
  }
})

test('without a majority, scripts go on with a warning, and only those that take a lock are refused', async () => {
  const { at, scheduler, cluster, warnings, isolateFirst, atAll } = await start()
  assert.equal(await at(0, 'EVAL', bucket, '1', 'tokens'), 1)
  isolateFirst()
  assert.equal(await at(0, 'GET', 'tokens'), '1')
  assert.equal(await at(0, 'EVAL', `redis.call('SET', KEYS[1], 1) return 7`, '1', 'blind'), 7)
  assert.equal(warnings(0), '')
  assert.equal(await at(0, 'EVAL', bucket, '1', 'tokens'), 2)
  assert.equal(await at(0, 'EVAL', bucket, '1', 'tokens'), 3)
  const beganMs = scheduler.now
  assert.equal(await at(0, 'INCRBYFLOAT', 'sum', '0.5'), '0.5')
  assert(scheduler.now - beganMs < 100, 'only the first ones wait')
  assert.match(warnings(0), /use EVAL, INCRBYFLOAT in .* 1 to 15, or --redis-mode consistent/)
  assert.match(JSON.stringify(await at(0, 'EVAL', lock, '1', 'lock')), /NOQUORUM/)
  assert.equal(await at(0, 'EXISTS', 'lock'), 0)
  cluster.heal()
  await scheduler.run(6_000)
  assert.deepEqual((await atAll('EVAL', bucket, '1', 'tokens')).sort(), [4, 5, 6])
})

test('a script whose keys a majority cannot decide runs on its node, with a warning', async () => {
  const { at, warnings } = await start()
  const count = `return redis.call('INCR', KEYS[1]) + redis.call('INCR', KEYS[2] or 'unnamed')`
  assert.equal(await at(0, 'EVAL', count, '2', 'a', 'b'), 2)
  assert.equal(await at(1, 'EVAL', count, '1', 'c'), 2)
  await at(2, 'HSET', 'large', 'text', 'x'.repeat(600_000))
  assert.equal(await at(2, 'HINCRBYFLOAT', 'large', 'sum', '1'), '1')
  for (const node of [0, 1, 2]) assert.match(warnings(node), /use (EVAL|HINCRBYFLOAT) in/)
})

test('the first use of each inexact command is reported', async () => {
  const { at, warnings } = await start()
  for (const line of ['SET a 1', 'GETDEL', 'INCR a', 'INCR a', 'WATCH a', 'MULTI', 'GETDEL a', 'EXEC'])
    await at(0, ...line.split(' '))
  assert.match(warnings(0), /^Redis clients use INCR, WATCH, GETDEL in the always-writable database 0/)
  assert.equal(warnings(1), '')
})

test('a script that needs a list changes nothing, and its error names the remedy', async () => {
  const { at } = await start()
  for (const first of [
    `redis.call('GET', KEYS[1]) redis.call('SET', KEYS[1], 1)`,
    `redis.call('INCR', KEYS[1])`,
  ]) {
    const reply = await at(0, 'EVAL', `${first} redis.call('LPUSH', KEYS[2], 'job')`, '2', 'id', 'wait')
    assert.match(JSON.stringify(reply), /ERR Lists .* 1 to 15, or --redis-mode consistent/)
    assert.equal(await at(0, 'EXISTS', 'id'), 0)
  }
})

test('commands with several keys work after SET NX', async () => {
  const { at } = await start()
  await at(0, 'SET', 'a', '1', 'NX')
  await at(0, 'MSET', 'a', '2', 'b', '3')
  assert.deepEqual(await at(0, 'MGET', 'b', 'none', 'a'), ['3', null, '2'])
  assert.equal(await at(0, 'DEL', 'a', 'b'), 2)
})

test('clients of all nodes that keep competing for a key get no error, and none waits long', async (t) => {
  if (isLeftOut(t)) return
  const { scheduler, clients } = await start()
  const release = `if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0`
  let slowestMs = 0
  const endMs = scheduler.now + 5_000
  const compete = async (client: Client, node: number): Promise<void> => {
    const call = async (...args: string[]): Promise<Reply> => {
      const beganMs = scheduler.now
      const reply = await client.call(...args)
      assert(!isError(reply), JSON.stringify(reply))
      slowestMs = Math.max(slowestMs, scheduler.now - beganMs)
      return reply
    }
    while (scheduler.now < endMs) {
      if ((await call('SET', 'lock', `${node}`, 'NX')) !== null)
        assert.equal(await call('EVAL', release, '1', 'lock', `${node}`), 1)
      await call('INCRBYFLOAT', '{lock}sum', '1')
    }
  }
  await scheduler.complete(Promise.all(clients.map(compete)))
  assert(slowestMs < 600, `${slowestMs} ms`)
})

test('keyspace notifications do not change the verdict of a trial, and leave once', async () => {
  const { at, cluster, scheduler, warnings, isolateFirst } = await start()
  await at(0, 'CONFIG', 'SET', 'notify-keyspace-events', 'KAn')
  const blind = `redis.call('SET', KEYS[1], 1) return 7`
  let heardCount = 0
  cluster.heard = () => heardCount++
  await at(0, 'EVAL', blind, '1', 'a')
  await scheduler.run(100)
  assert.equal(heardCount, 4, 'two other nodes hear "new" and "set"')
  isolateFirst()
  assert.deepEqual([await at(0, 'EVAL', blind, '1', 'b'), warnings(0)], [7, ''])
})
