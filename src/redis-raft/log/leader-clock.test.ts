import assert from 'node:assert/strict'
import test from 'node:test'
import { gainWithin, ttlUntil } from '../../redis/commands/index.ts'
import { LeaderClock, lagBehind } from './leader-clock.ts'

const start = 1_000_000

test('the time stands still while the clock of the new leader is behind the log', () => {
  const clock = new LeaderClock({ loggedMs: start, lagMs: 0, wallMs: start - 300 })
  assert.deepEqual(
    [-300, -1, 0, 50, 20, 60].map((ms) => clock.read(start + ms) - start),
    [0, 0, 0, 50, 50, 60],
  )
})

test('a new leader whose clock is ahead shortens a lock by less than one percent, and catches up', () => {
  const wallMs = start + 400
  const clock = new LeaderClock({ loggedMs: start, lagMs: 400, wallMs })
  assert.equal(clock.read(wallMs), start)
  assert.equal(clock.read(wallMs + 10_000), start + 10_050)
  assert.equal(clock.read(wallMs + 80_000), wallMs + 80_000)
})

test('a TTL that begins while the time catches up ends in its last millisecond, and counts down evenly', () => {
  for (const ttlMs of [1, 60, 200, 201, 1_000])
    for (let setMs = start; setMs < start + 700; setMs += 7) {
      const clock = new LeaderClock({ loggedMs: 0, lagMs: 3, wallMs: start })
      const timeAt = (wallMs: number) => ({ nowMs: clock.read(wallMs), catchUpMs: clock.catchUpMs(wallMs) })
      const set = timeAt(setMs)
      const expiresAt = set.nowMs + ttlMs + gainWithin(set, ttlMs)
      for (let leftMs = ttlMs; leftMs > 0; leftMs--)
        assert.equal(ttlUntil(timeAt(setMs + ttlMs - leftMs), expiresAt), leftMs)
      assert.ok(clock.read(setMs + ttlMs - 1) < expiresAt)
      assert.equal(clock.read(setMs + ttlMs), expiresAt)
    }
})

test('a clock that was years ahead does not stop expiry after its correction', () => {
  const clock = new LeaderClock({ loggedMs: 1_000 * start, lagMs: 0, wallMs: start })
  assert.equal(clock.read(start), start)
})

test('the lag is at most the clock error, also after an old entry, and a new group has none', () => {
  assert.deepEqual(
    [-200, 3, 700, 5_000].map((ms) => lagBehind(start + ms, start)),
    [0, 3, 500, 500],
  )
  assert.equal(lagBehind(start, 0), 0)
})
