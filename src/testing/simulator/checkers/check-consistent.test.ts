import assert from 'node:assert/strict'
import test from 'node:test'
import { checkConsistent, consistentPromises } from './check-consistent.ts'
import type { AtomicCall, AtomicOutcome, AtomicValue } from './consistent-history.ts'

type Result = readonly AtomicValue[] | 'failed' | 'unknown'

/** A call from `calledAt` until 5 ms later. Semicolons part its commands, and `@` stands for the round. */
function call(calledAt: number, text: string, result: Result, more: Partial<AtomicCall> = {}): AtomicCall {
  const round = text.includes('@owner') ? 'lock1' : 'data1'
  const commands = text.split('; ').map((command) => command.replaceAll('@', `${round}:`).split(' '))
  const outcomes = { failed: { kind: 'failed', error: 'NOQUORUM' }, unknown: { kind: 'unknown' } } as const
  const outcome: AtomicOutcome =
    typeof result === 'string'
      ? outcomes[result]
      : { kind: 'answered', returnedAt: calledAt + 5, replies: result }
  return { round, origin: 'r1', commands, calledAt, outcome, ...more }
}

function broken(calls: readonly AtomicCall[], heard: string[] = []): string[] {
  return checkConsistent({ calls, heard: [heard], clockErrorMs: 10 }).map(({ promise }) => promise)
}

const { once, failed, kept, committed, serializable, locks } = consistentPromises
const finalLog = (...log: string[]): AtomicCall => call(900, 'LRANGE @log', [log], { isFinal: true })

test('a write with an unknown outcome runs once or never, a failed one never, an acknowledged one once', () => {
  const check = (result: Result, ...log: string[]) =>
    broken([call(0, 'RPUSH @log a', result), finalLog(...log)])
  assert.deepEqual([check('unknown'), check('unknown', 'a'), check('failed'), check([1], 'a')].flat(), [])
  assert.deepEqual([check('unknown', 'a', 'a'), check('failed', 'a'), check([1])].flat(), [
    once,
    failed,
    kept,
  ])
})

test('no read and no message shows a write that is gone in the end, and no message comes twice', () => {
  const write = call(0, 'RPUSH @log a; PUBLISH channel a', 'unknown')
  assert.deepEqual(broken([write, call(10, 'LRANGE @log', [['a']]), finalLog()]), [committed])
  assert.deepEqual(broken([write, finalLog()], ['a']), [committed])
  assert.deepEqual(broken([write, finalLog('a')], ['a']), [])
  assert.deepEqual(broken([write, finalLog('a')], ['a', 'a']), [once])
})

test('only a read after READONLY may be stale, and it too sees all of a transaction or nothing', () => {
  const write = call(0, 'RPUSH @log a; INCR @count', [1, 1])
  const check = (replies: AtomicValue[], mayBeStale: boolean) =>
    broken([write, call(10, 'LRANGE @log; GET @count', replies, { mayBeStale })])
  assert.deepEqual([check([['a'], '1'], false), check([[], null], true)].flat(), [])
  assert.deepEqual([check([[], null], false), check([['a'], null], true)].flat(), [
    serializable,
    serializable,
  ])
})

test('an element goes to one client, and only a pop without a reply can make it vanish', () => {
  const [push, none] = [call(0, 'RPUSH @jobs a', [1]), call(30, 'BLPOP @jobs', [null])]
  assert.deepEqual(broken([push, call(10, 'BLPOP @jobs', ['a']), call(11, 'BLMOVE @jobs @active', ['a'])]), [
    serializable,
  ])
  assert.deepEqual(broken([push, call(10, 'BLPOP @jobs', 'unknown'), none]), [])
  assert.deepEqual(broken([push, call(10, 'BLPOP @jobs', 'failed'), none]), [serializable])
  const deliver = (at: number): AtomicCall => call(at, 'XREADGROUP STREAMS @stream >', ['a'])
  assert.deepEqual(broken([call(0, 'XADD @stream a', ['OK']), deliver(10)]), [])
  assert.deepEqual(broken([call(0, 'XADD @stream a', ['OK']), deliver(10), deliver(20)]), [serializable])
})

test('WATCH has one winner, and a pipeline keeps its order', () => {
  const swap = call(0, 'SET @count 1', ['OK'], { watched: { key: 'data1:count', value: null } })
  assert.deepEqual([broken([swap]), broken([swap, swap])], [[], [serializable]])
  const check = (...counts: number[]) =>
    broken(
      counts.map((count, position) => call(0, 'INCR @count', [count], { pipeline: { name: 'p', position } })),
    )
  assert.deepEqual([check(1, 2), check(2, 1)], [[], [serializable]])
})

/** Tries to take the lock for 100 ms. The replies are the owner before, the expiry, and the time of the database. */
function take(at: number, owner: string, replies: AtomicValue[]): AtomicCall {
  return call(at, `SET @owner ${owner} NX GET PX 100; PEXPIRETIME @owner; XADD @clock`, replies)
}

test('a lock ends neither early nor late, never comes back, and the time of the server does not go back', () => {
  const check = (...later: AtomicCall[]) => broken([take(0, 'a', [null, 1_100, 1_000]), ...later])
  assert.deepEqual(check(take(50, 'b', ['a', 1_100, 1_050]), take(90, 'b', [null, 1_200, 1_100])), [])
  assert.deepEqual(check(call(10, 'RELEASE @owner a', [1]), take(20, 'b', [null, 1_120, 1_020])), [])
  assert.deepEqual(check(take(80, 'b', [null, 1_200, 1_100])), [locks])
  assert.deepEqual(check(call(620, 'GET @owner', ['a'])), [locks])
  assert.deepEqual(check(call(90, 'GET @owner', [null]), call(100, 'GET @owner', ['a'])), [locks])
  assert.deepEqual(check(take(200, 'b', [null, 1_099, 999])), [locks])
  assert.deepEqual(check(take(200, 'b', [null, 1_100, 999])), [locks])
})

test('an expiry may include what the time gains while it catches up, and no more', () => {
  const check = (expiresAtMs: number) => broken([take(0, 'a', [null, expiresAtMs, 1_000])])
  assert.deepEqual([1_099, 1_100, 1_101, 1_102].map(check), [[locks], [], [], [locks]])
  assert.deepEqual(broken([take(0, 'a', [null, 1_101, 1_000]), take(200, 'b', [null, 1_100, 1_000])]), [])
})
