import assert from 'node:assert/strict'
import test from 'node:test'
import { parseStart } from './start-position.ts'

test('a position can be a time from a log, but no day that the calendar lacks', () => {
  const timestamp = Date.UTC(2026, 2, 1, 14, 5, 30)
  for (const text of [
    '2026-03-01T14:05:30+00',
    '2026-03-01 15:05:30 +0100 CET',
    'March 1, 2026 14:05:30 UTC',
  ])
    assert.deepEqual(parseStart(text, 0), { timestamp }, text)
  for (const text of ['2026-02-30', '2026-02-30T10:00Z'])
    assert.throws(() => parseStart(text, 0), /none of these/)
})
