import assert from 'node:assert/strict'
import test from 'node:test'
import { calendarOf, dueOccurrences, type Timing } from './occurrences.ts'

const msOf = (text: string): number => Date.parse(`2026-${text}Z`)
const inBerlin = (cron: string): Timing => ({ cron, timeZone: 'Europe/Berlin', everyMs: 0 })

/** The next occurrences, in UTC. */
function after(timing: Timing, start: string, count: number): string[] {
  const next = calendarOf(timing)
  let timeMs = msOf(start)
  return Array.from({ length: count }, () => {
    timeMs = next(timeMs) ?? assert.fail()
    return new Date(timeMs).toISOString().slice(5, 16)
  })
}

test('a time that the change to summer skips comes at the change, and one that winter repeats comes once', () => {
  assert.deepEqual(after(inBerlin('30 2 * * *'), '03-27T12:00', 3), [
    '03-28T01:30',
    '03-29T01:00',
    '03-30T00:30',
  ])
  assert.deepEqual(after(inBerlin('30 2 * * *'), '10-24T12:00', 2), ['10-25T00:30', '10-26T01:30'])
  assert.deepEqual(after(inBerlin('30 2 * * *'), '10-25T01:10', 1), ['10-26T01:30'])
})

test('a zone may have any name that Intl knows', () => {
  const nine = (timeZone: string): string[] =>
    after({ cron: '0 9 * * *', timeZone, everyMs: 0 }, '03-27T12:00', 1)
  assert.deepEqual([nine('JST'), nine('SystemV/EST5')], [['03-28T00:00'], ['03-27T14:00']])
})

test('each time of the day comes once through both changes, in lists, in steps, and before midnight', () => {
  const hours = (timing: Timing, start: string, count: number): string =>
    after(timing, start, count)
      .map((time) => time.slice(3))
      .join(' ')
  assert.equal(hours(inBerlin('30 2,14 * * *'), '03-29T00:00', 3), '29T01:00 29T12:30 30T00:30')
  assert.equal(hours(inBerlin('30 2,14 * * *'), '10-25T00:00', 3), '25T00:30 25T13:30 26T01:30')
  assert.equal(hours(inBerlin('0 */2 * * *'), '03-28T22:00', 3), '28T23:00 29T01:00 29T02:00')
  assert.equal(hours(inBerlin('0 */2 * * *'), '10-24T23:00', 3), '25T00:00 25T03:00 25T05:00')
  const inNuuk = { cron: '30 23 * * *', timeZone: 'America/Nuuk', everyMs: 0 }
  assert.equal(hours(inNuuk, '03-28T00:00', 3), '28T01:30 29T01:00 30T00:30')
  const onLordHowe = { cron: '45 1 * * *', timeZone: 'Australia/Lord_Howe', everyMs: 0 }
  assert.equal(hours(onLordHowe, '04-04T00:00', 2), '04T14:45 05T15:15')
})

test('an expression for every hour keeps its distance through both changes', () => {
  assert.deepEqual(after(inBerlin('30 * * * *'), '03-29T00:00', 3), [
    '03-29T00:30',
    '03-29T01:30',
    '03-29T02:30',
  ])
  assert.deepEqual(after(inBerlin('30 * * * *'), '10-25T00:00', 3), [
    '10-25T00:30',
    '10-25T01:30',
    '10-25T02:30',
  ])
})

test('names work in any letter case, and an interval counts from 1970', () => {
  for (const cron of ['0 9 * jan-DEC Mon', '0  9 * * 1', '0 0 9 * * 1'])
    assert.deepEqual(
      after({ cron, timeZone: 'europe/berlin', everyMs: 0 }, '01-01T00:00', 1),
      ['01-05T08:00'],
      cron,
    )
  assert.deepEqual(after({ cron: '', timeZone: '', everyMs: 900_000 }, '01-01T00:15', 2), [
    '01-01T00:30',
    '01-01T00:45',
  ])
})

test('a bad expression or time zone is refused with its name', () => {
  for (const cron of ['* * *', '61 * * * *', 'daily', '2027-01-01T00:00:00'])
    assert.throws(() => calendarOf(inBerlin(cron)), {
      code: 'invalid-argument',
      message: /^schedule: cron ".*" is not valid: ./,
    })
  assert.throws(
    () => calendarOf({ cron: '@daily', timeZone: 'Europe/Berln', everyMs: 0 }),
    /timeZone "Europe\/Berln" is not valid/,
  )
})

test('missed occurrences come in batches, or only the last one does', () => {
  const due = (missed: 'last' | 'all', nowMs: number): number[] =>
    dueOccurrences(calendarOf({ cron: '', timeZone: '', everyMs: 100 }), {
      firstMs: 200,
      nowMs,
      missed,
      countMax: 3,
    })
  assert.deepEqual(
    [due('all', 200), due('all', 399.5), due('all', 9_000)],
    [[200], [200, 300], [200, 300, 400]],
  )
  for (let nowMs = 200; nowMs < 2_000; nowMs += 33.3)
    assert.deepEqual(due('last', nowMs), [nowMs - (nowMs % 100)])
})

test('the last of a year of missed seconds is found in few steps', () => {
  const calendar = calendarOf(inBerlin('* * 9 * * *'))
  let callCount = 0
  const counted = (afterMs: number): number | undefined =>
    ++callCount > 100 ? assert.fail() : calendar(afterMs)
  const range = { firstMs: msOf('01-01T08:00'), nowMs: msOf('12-31T12:00') }
  assert.deepEqual(dueOccurrences(counted, { ...range, missed: 'last', countMax: 1 }), [
    msOf('12-31T08:59:59'),
  ])
})

test('a step may begin at a number, as in Quartz', () => {
  const minutesOf = (cron: string): number[] => {
    const next = calendarOf({ cron, timeZone: 'UTC', everyMs: 0 })
    const times = dueOccurrences(next, {
      firstMs: next(-1) ?? 0,
      nowMs: 3_600_000,
      missed: 'all',
      countMax: 9,
    })
    return times.map((timeMs) => timeMs / 60_000)
  }
  assert.deepEqual(minutesOf('0/20 * * * *'), [0, 20, 40, 60])
  assert.deepEqual(minutesOf('5/25 * * * *'), [5, 30, 55])
})
