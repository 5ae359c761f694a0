import assert from 'node:assert/strict'
import test from 'node:test'
import { readTime, readZonedTime } from './times.ts'

/** By the program that prints it. Each is 14:05:30 UTC, and has either no fraction or one that begins with 123. */
const printed: Readonly<Record<string, readonly string[]>> = {
  date: [
    'Sun Mar  1 14:05:30 UTC 2026',
    'Sun Mar  1 11:05:30 -03 2026',
    'Sun Mar  1 03:05:30 PM CET 2026',
    'Sun  1 Mar 14:05:30 GMT 2026',
    'Sun, 01 Mar 2026 19:35:30 +0530',
    '2026-03-01T15:05:30,123456789+01:00',
  ],
  PostgreSQL: ['2026-03-01 14:05:30.123456+00', '2026-03-01 19:35:30+05:30', '2026-03-01 09:05:30.123 EST'],
  Python: ['2026-03-01 14:05:30.123999+00:00', '2026-03-01T14:05:30+0000'],
  Go: [
    '2026-03-01 14:05:30.123456789 +0000 UTC m=+0.000012001',
    '2026-03-01 22:05:30 +0800 CST',
    '2026-03-01 11:05:30 -0300 -03',
  ],
  Java: ['2026-03-01T15:05:30.123456789+01:00[Europe/Berlin]', '2026-03-01T14:05:30Z[Etc/UTC]'],
}

test('a time is read as the usual programs print it', () => {
  for (const text of Object.values(printed).flat())
    assert.equal(
      Date.parse(readZonedTime(text)),
      Date.UTC(2026, 2, 1, 14, 5, 30, /[.,]123/.test(text) ? 123 : 0),
      text,
    )
})

test('a time without a zone stays without one', () => {
  const local = {
    '2026-03-01 14:05:30,5': '2026-03-01T14:05:30.500',
    '2024/02/29 14:05:30': '2024-02-29T14:05:30.000',
    'Sun Mar  1 12:05:30 AM 2026': '2026-03-01T00:05:30.000',
    'Sun Mar  1 12:05:30 PM 2026': '2026-03-01T12:05:30.000',
  }
  for (const [text, iso] of Object.entries(local)) {
    assert.deepEqual(readTime(text), { iso, hasZone: false })
    assert.equal(readZonedTime(text), '')
  }
  assert.equal(readZonedTime('2026-03-01'), '2026-03-01T00:00:00.000+00:00')
})

test('a time that could mean several, or none, is not guessed', () => {
  const texts = [
    'Sun Mar  1 14:05:30 CST 2026',
    '2026-03-01 14:05:30 IST',
    '2026-03-01 14:05:30 UTC+1',
    '2026-03-01 14:05:30 PM',
    '2026-03-01T14:05:30[Europe/Berlin]',
    '2026-03-01T14:05:30+01:00:30',
    '01/03/2026 14:05:30',
    '2100-02-29T14:05Z',
    '2026-13-01T14:05Z',
    'Sun Mrz  1 14:05:30 UTC 2026',
  ]
  for (const text of texts) assert.equal(readTime(text), undefined, text)
})
