import assert from 'node:assert/strict'
import test from 'node:test'
import { Member } from '../../../test/support/redis-member.ts'

/** Whether `after` breaks a watch of the key `k`. `wait` lets a second pass and runs active expiry; `idle` does not run it. */
function breaks(before: string, after: string): boolean {
  const member = new Member()
  const run = (lines: string): void => {
    for (const line of lines.split(', ')) {
      if (line === 'wait' || line === 'idle') member.nowMs += 1_000
      else member.run(...line.split(' '))
      if (line === 'wait') member.keyspace.expireSome(member.nowMs, 100)
    }
  }
  run(before)
  const watch = member.keyspace.watches.begin(() => member.nowMs)
  watch.add('k')
  run(after)
  return watch.isBroken
}

test('a watch breaks when it does in Redis', () => {
  const cases: readonly (readonly [before: string, after: string, isBroken: boolean])[] = [
    ['SET k 1 PX 500', 'idle', true],
    ['SET k 1 PX 500', 'wait', true],
    ['SET k 1 PX 5000', 'wait', false],
    ['SET k 1 PX 500, idle', 'wait, DEL k, FLUSHALL', false],
    ['SET k 1', 'SET k 1', true],
    ['SET k 1', 'FLUSHALL', true],
    ['SET k 1', 'EXPIRE k 100', true],
    ['SET k 1', 'SETBIT k 0 0, GETEX k PERSIST', false],
    ['SADD k a', 'SADD k a, SREM k b', false],
    ['ZADD k 1 a', 'ZADD k 1 a, ZINCRBY k 0 a', false],
    ['ZADD k 1 a', 'ZADD k 2 a', true],
    ['RPUSH k a', 'LTRIM k 0 -1', true],
    ['XADD k 1 f v', 'XGROUP CREATE k g 0, XREADGROUP GROUP g c STREAMS k >, XACK k g 1', false],
    ['XADD k 1 f v', 'XDEL k 1', true],
  ]
  for (const [before, after, isBroken] of cases)
    assert.equal(breaks(before, after), isBroken, `${before}; ${after}`)
})
