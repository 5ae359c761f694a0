import assert from 'node:assert/strict'
import { test } from 'node:test'
import { slotOf } from '../../redis/crdt/index.ts'
import { Request } from '../../redis/server/index.ts'
import { needsNoReplica, type Plan, planRequest, planTransaction } from './plan.ts'

const parse = (line: string): Request => new Request(line.split(' '))

function describe(plan: Plan): string {
  if (plan.kind === 'slot') return `at ${['a', 'b'].find((key) => slotOf(key) === plan.slot)}`
  if (plan.kind === 'parts') return plan.parts.map(({ request }) => request.args.join(' ')).join(', ')
  return plan.kind === 'refused' ? (String(Object(plan.reply).error).split(' ')[0] ?? '') : plan.kind
}

test('a request runs where its keys are', () => {
  const cases: Readonly<Record<string, string>> = {
    PING: 'here',
    'get a': 'at a',
    'GET a b': 'here',
    'NOSUCH a': 'here',
    'RENAME {b}1 {b}2': 'at b',
    'RENAME a b': 'CROSSSLOT',
    'MSETNX a 1 b 2': 'CROSSSLOT',
    'ZUNIONSTORE a 1 b': 'CROSSSLOT',
    'BZPOPMIN a 0': 'at a',
    'BZPOPMIN a b 0': 'CROSSSLOT',
    'EVAL source 1 b a': 'at b',
    'EVAL source 0': 'here',
    'SORT a LIMIT 0 1': 'at a',
    'SORT a BY weight:*': 'ERR',
    'scan 0': 'allKeys',
    'MGET {a}1 {a}2': 'at a',
    'MGET a b {a}2': 'MGET a {a}2, MGET b',
    'mset a 1 b 2 a 3': 'mset a 1 a 3, mset b 2',
    'MSET a 1 b': 'here',
  }
  for (const [line, expected] of Object.entries(cases))
    assert.equal(describe(planRequest(parse(line))), expected, line)
})

test('the replies of the parts make the reply of the request', () => {
  const join = (
    line: string,
    ...replies: Parameters<Extract<Plan, { kind: 'parts' }>['join']>[0]
  ): unknown => {
    const plan = planRequest(parse(line))
    return plan.kind === 'parts' && plan.join(replies)
  }
  assert.deepEqual(join('MGET a b {a}2', ['1', null], ['2']), ['1', '2', null])
  assert.equal(join('DEL a b {a}2', 2, 1), 3)
  assert.deepEqual(join('MSET a 1 b 2', { status: 'OK' }, { status: 'OK' }), { status: 'OK' })
})

test('a transaction runs at one member, or not at all', () => {
  const plan = (watched: readonly string[], ...lines: readonly string[]): string =>
    describe(planTransaction(lines.map(parse), watched))
  assert.equal(plan([], 'INCR a', 'PUBLISH news a', 'EXPIRE {a}2 1'), 'at a')
  assert.equal(plan([], 'CLIENT ID'), 'here')
  assert.equal(plan(['b'], 'PING'), 'at b')
  assert.equal(plan([], 'INCR a', 'INCR b'), 'CROSSSLOT')
  assert.equal(plan(['b'], 'INCR a'), 'CROSSSLOT')
  assert.equal(plan([], 'INCR a', 'CLIENT SETNAME me'), 'EXECABORT')
  assert.equal(plan([], 'DBSIZE'), 'EXECABORT')
})

test('without a replica, only what does not depend on the data can run', () => {
  const runs = (line: string): boolean => needsNoReplica(parse(line), (key) => key === 'written')
  for (const line of [
    'SET a nx EX 1',
    'incr a',
    'HSET a f 1',
    'ZADD a 1 gt',
    'GET written',
    'EXPIRE written 1',
  ]) {
    assert(runs(line), line)
  }
  for (const line of [
    'GET a',
    'MGET written a',
    'DEL written',
    'SET a 1 get',
    'APPEND a 1',
    'ZADD a GT 1 m',
    'SREM a m',
  ]) {
    assert(!runs(line), line)
  }
})
