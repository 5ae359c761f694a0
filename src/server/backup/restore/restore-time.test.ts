import assert from 'node:assert/strict'
import test from 'node:test'
import { gapWarning, parseRestoreTime, timeText } from './restore-time.ts'

test('--at is local time and today unless it says otherwise, and never a guess', () => {
  process.env.TZ = 'Asia/Tokyo'
  const read = (text: string): string => timeText(parseRestoreTime(text, Date.parse('2026-12-24T20:00Z')))
  assert.equal(read('04:05'), '2026-12-24T19:05:00.000Z')
  assert.equal(read('2026-12-24 14:05:30'), '2026-12-24T05:05:30.000Z')
  assert.equal(read('2026-12-24T14:05+01:00'), '2026-12-24T13:05:00.000Z')
  assert.equal(read('2026-12-24T13:05:00.123Z'), '2026-12-24T13:05:00.123Z')
  assert.throws(() => read('14:05'), /in the future/)
  for (const text of ['', '5', '25:00', '04:05Z', '2026-12-24', '2026-02-30 10:00', 'yesterday'])
    assert.throws(() => read(text), /must be a time/, text)
})

test('--at takes a time from a log, and never rounds it up', () => {
  process.env.TZ = 'Asia/Tokyo'
  const read = (text: string): string => timeText(parseRestoreTime(text, Date.parse('2026-12-24T20:00Z')))
  assert.equal(read('2026-12-24 13:05:30.999999+00'), '2026-12-24T13:05:30.999Z')
  assert.equal(read('Thu Dec 24 14:05:30 CET 2026'), '2026-12-24T13:05:30.000Z')
  assert.equal(read('04:05:30,123456'), '2026-12-24T19:05:30.123Z')
  assert.throws(() => read('Thu Dec 24 14:05:30 CST 2026'), /an offset such as/)
})

test('a state from long before --at gets a warning', () => {
  assert.equal(gapWarning(30_000, timeText(0)), undefined)
  assert.match(gapWarning(600_000, timeText(0)) ?? '', /from 1970-01-01T00:00:00.000Z, 600 s earlier/)
})
