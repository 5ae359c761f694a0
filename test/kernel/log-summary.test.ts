import assert from 'node:assert/strict'
import test from 'node:test'
import { entryKind } from '../../src/replication/raft/index.ts'
import { logSummary } from './log-summary.ts'

const entryAt = (index: number) => ({
  index,
  term: 1,
  kind: entryKind.command,
  chain: index,
  payload: Uint8Array.of(index),
})

test('the sweep of flipped bits accepts a log that has lost a release, and no other difference', () => {
  const entries = [3, 4, 5].map(entryAt)
  const untouched = logSummary(2, entries, 0)
  assert.deepEqual(logSummary(0, [1, 2, 3, 4, 5].map(entryAt), 2), untouched)
  assert.notDeepEqual(logSummary(3, entries.slice(1), 2), untouched)
  assert.notDeepEqual(logSummary(2, entries.slice(0, -1), 2), untouched)
  for (const damage of [{ term: 2 }, { chain: 0 }, { payload: Uint8Array.of(7) }])
    assert.notDeepEqual(logSummary(2, entries.with(0, { ...entryAt(3), ...damage }), 2), untouched)
})
