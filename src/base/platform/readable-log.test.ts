import assert from 'node:assert/strict'
import test from 'node:test'
import type { LogFields } from '../io/index.ts'
import { readableLine, styleFor } from './readable-log.ts'

const names: Record<string, string> = { '00000000000000ff': 'n1', '6fa5de418d82c23f': 'two\nlines' }
const time = new Date(2030, 0, 2, 3, 4, 5, 6)

function lineOf(fields: LogFields, stream: Parameters<typeof styleFor>[0] = { isTTY: true }): string {
  return readableLine(
    { time, level: 'warn', event: 'peer-lost', fields },
    styleFor(stream, (id) => names[id]),
  )
}

test('a readable line has names in place of the ids of members', () => {
  const voters = '00000000000000ff,00000000000000aa'
  const fields = {
    peer: 255n,
    voters,
    cause: 'no reply of 00000000000000ff.',
    path: 'log/00000000000000ff.wal',
  }
  assert.equal(
    lineOf({ ...fields, none: undefined, empty: '', count: 3 }),
    '03:04:05.006 WARN  peer-lost              peer=n1 voters=n1,00000000000000aa cause="no reply of n1." ' +
      'path=log/00000000000000ff.wal empty="" count=3',
  )
})

test('the text of a user forges no line, field or escape of the terminal', () => {
  const texts = [
    'a\r\n03:04:05.006 INFO',
    '\x1b[2J',
    '\x9b2J\x7f',
    'a\u2028\u202e',
    'a" b=\\',
    'x=1',
    'größe',
  ]
  assert.deepEqual(
    [...texts, 0x6fa5de418d82c23fn].map((group) => lineOf({ group }).split('group=')[1]),
    [
      ...['"a\\r\\n03:04:05.006 INFO"', '"\\u001b[2J"', '"\\u{9b}2J\\u{7f}"', '"a\\u{2028}\\u{202e}"'],
      ...['"a\\" b=\\\\"', '"x=1"', 'größe', '"two\\nlines"'],
    ],
  )
})

test('only a terminal that wants colors gets them, and a file gets the date', () => {
  assert.ok(lineOf({}, { isTTY: true, hasColors: () => true }).includes('\x1b[33mWARN \x1b[0m'))
  assert.equal(lineOf({}, { hasColors: () => true }), `${time.toISOString()} WARN  peer-lost`)
})
