import assert from 'node:assert/strict'
import test from 'node:test'
import { SeededRandom } from '../../base/util/index.ts'
import { boundsOf, hasExpired } from './index.ts'

test('a lock has no second owner, although the clocks of the nodes differ and one of them is moved', () => {
  const errorMsMax = 500
  const durationMs = 10_000
  let [earliest, latest] = [Number.POSITIVE_INFINITY, 0]
  for (let seed = 1; seed <= 500; seed++) {
    const random = new SeededRandom(seed)
    const offsets = Array.from({ length: 3 }, () => random.between(0, errorMsMax))
    const start = Date.UTC(2026, 11, 24)
    /** The clock of the node that grants the lock, and later that of another one. */
    const clock = (realMs: number): number => start + realMs + random.pick(offsets)
    const expiresAt = boundsOf([clock(0)], errorMsMax).latestMs + durationMs
    let realMs = durationMs - 2_000
    while (!hasExpired(expiresAt, boundsOf([clock(realMs)], errorMsMax), 'others')) realMs += 10
    assert(realMs >= durationMs, `seed ${seed}: taken after ${realMs} ms, while its owner still has it`)
    assert(hasExpired(expiresAt, boundsOf([clock(realMs)], errorMsMax), 'owner'), `seed ${seed}`)
    earliest = Math.min(earliest, realMs)
    latest = Math.max(latest, realMs)
  }
  assert(earliest < durationMs + 100 && latest <= durationMs + 2 * errorMsMax, `${earliest} to ${latest} ms`)
})
