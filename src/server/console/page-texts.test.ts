import assert from 'node:assert/strict'
import test from 'node:test'
import { diffLines, indentJson } from '../../base/text/index.ts'
import { beginningOf, fromAddress, hexLines, lockOf, nameOf, textOf, toAddress } from './page/bytes.ts'
import { escapedLines } from './page/escapes.ts'
import { durationText, sizeText } from './page/format.ts'
import { healthOf } from './page/health.ts'
import { ownerCount } from './page/lock-owners.ts'
import { niceMaximum } from './page/series.ts'
import { fitsTextField, piecesOf } from './page/text-pieces.ts'
import type { MemberReport, ReportedMember } from './page-data.ts'

const healthy: MemberReport = {
  role: 'follower',
  term: 5,
  leader: '1',
  lastIndex: 9,
  durableIndex: 9,
  commitIndex: 9,
  appliedIndex: 9,
  revision: 3,
  keys: 1,
  leases: 0,
  watchers: 0,
  store: { used: 10, total: 10, quota: 0 },
  disk: { free: 50e9, total: 100e9 },
  logWrites: { count: 1, sumMs: 1 },
  loopLagMs: 1,
  memoryBytes: 1,
  uptimeSeconds: 1,
  problems: [],
  alarms: [],
}

function member(name: string, changes: Partial<MemberReport> | 'unreachable' = {}): ReportedMember {
  const known = { id: `id-${name}`, name, peerUrls: ['http://peer'], clientUrls: [], isLearner: false }
  return changes === 'unreachable'
    ? { ...known, silence: changes }
    : { ...known, report: { ...healthy, ...changes } }
}

/** The headline, and the titles of all findings with their tone. */
function words(...members: ReportedMember[]): string[] {
  const { summary, findings } = healthOf({ clusterId: '1', memberId: '2', members })
  return [`${summary.title}. ${summary.text}`, ...findings.map(({ tone, title }) => `${tone}: ${title}`)]
}

const leader = member('n1', { role: 'leader' })

test('the state of the cluster is described in words, the worst first', () => {
  assert.deepEqual(words(leader, member('n2'), member('n3')), [
    'All 3 members work. n1 leads in term 5. The cluster keeps working if one member fails.',
  ])
  assert.deepEqual(words(leader, member('n2'), member('n3', 'unreachable')), [
    'The cluster works, with a problem. n1 leads in term 5. If one more member fails, writes stop.',
    'warning: n3 does not answer',
  ])
  assert.deepEqual(words(member('n1'), member('n2', 'unreachable'), member('n3', 'unreachable')), [
    'The cluster needs you. There is no leader. If one more member fails, writes stop.',
    'bad: Writes are stopped: n2 and n3 do not answer',
  ])
  const full = { problems: ['the disk is full'], alarms: ['noSpace'], disk: { free: 0, total: 100 } } as const
  assert.deepEqual(words(leader, member('n2', { loopLagMs: 2_000 }), member('n3', full)).slice(1), [
    'bad: The disk of n3 is full',
    'warning: n2 was busy',
  ])
  const quota = { alarms: ['noSpace'], store: { used: 10, total: 10, quota: 10 } } as const
  assert.deepEqual(words(member('n1', { role: 'leader', ...quota })).slice(1), [
    'bad: The store of n1 has reached its limit',
    'hint: There is no second copy',
  ])
  const ahead = member('n1', { role: 'leader', commitIndex: 50_000, appliedIndex: 50_000 })
  assert.deepEqual(words(ahead, member('n2')).slice(1), [
    'warning: n2 is behind',
    'hint: 2 members tolerate no more failures than 1',
  ])
})

test('a difference has the removed and the added lines at their place', () => {
  const difference = (before: string, after: string): string =>
    diffLines(before.replaceAll(' ', '\n'), after.replaceAll(' ', '\n'))
      .map(({ kind, text }) => `${{ same: '', added: '+', removed: '-' }[kind]}${text}`)
      .join(' ')
  assert.equal(difference('a b c d', 'a x c d e'), 'a -b +x c d +e')
  assert.equal(difference('a a a', 'a a'), 'a a -a')
  assert.equal(difference('same', 'same'), 'same')
})

test('JSON is indented without a change of its digits', () => {
  assert.equal(
    indentJson('{"a":[1.0,{}],"b":12345678901234567890}'),
    '{\n  "a": [\n    1.0,\n    {}\n  ],\n  "b": 12345678901234567890\n}',
  )
  assert.equal(indentJson('["{,:", "\\"]"]'), '[\n  "{,:",\n  "\\"]"\n]')
  assert.deepEqual([indentJson('12'), indentJson('{"a"')], [undefined, undefined])
  const deep = indentJson('['.repeat(8_000) + ']'.repeat(8_000)) ?? ''
  assert.ok(deep.length > 16_000 && deep.length < 1_000_000, `${deep.length} characters`)
})

test('the beginning of a text is text, and that of other bytes is hardly shorter', () => {
  const start = (text: string, count: number): string =>
    nameOf(beginningOf(new TextEncoder().encode(text), count))
  assert.deepEqual(
    [1, 2, 3, 4, 5, 6, 7, 99].map((count) => start('aé語b', count)),
    ['a', 'a', 'aé', 'aé', 'aé', 'aé語', 'aé語b', 'aé語b'],
  )
  assert.deepEqual(
    [0, 3, 4].map((count) => start('🙂b', count)),
    ['', '', '🙂'],
  )
  assert.equal(beginningOf(new Uint8Array(100).fill(0x80), 50).length, 47)
})

test('keys of any bytes have a name and an address', () => {
  const bytes = Uint8Array.of(0, 255, 47, 62, 63)
  assert.equal(nameOf(bytes), '\\x00\\xff/>?')
  assert.equal(nameOf(new TextEncoder().encode('größe\n')), 'größe\\n')
  assert.deepEqual(fromAddress(toAddress(bytes)), bytes)
  assert.equal(textOf(Uint8Array.of(0xc3)), undefined)
  assert.equal(hexLines(Uint8Array.of(65, 0)), `000000  41 00${' '.repeat(42)}  A.`)
})

test('the key of a lock ends with its lease', () => {
  const lock = (key: string, lease: string): string | undefined => {
    const name = lockOf(new TextEncoder().encode(key), lease)
    return name && nameOf(name)
  }
  assert.equal(lock('/locks/a/ff', '255'), '/locks/a')
  assert.equal(lock('a/ffffffffffffffff', '-1'), 'a')
  assert.deepEqual(
    [lock('/locks/a/fe', '255'), lock('a/0', '0'), lock('ff', '255')],
    [undefined, undefined, undefined],
  )
})

test('the first contender has a lock, or all who share it, or all with a permit', () => {
  const owners = (name: string, ...values: string[]): number =>
    ownerCount(
      new TextEncoder().encode(name),
      values.map((value) => new TextEncoder().encode(value)),
    )
  assert.equal(owners('a', '', ''), 1)
  assert.equal(owners('a', 'shared', 'shared', '', 'shared'), 2)
  assert.equal(owners('a', 'shared', 'shared'), 2)
  assert.equal(owners('pool/held', '', '', ''), 3)
  assert.equal(owners('held', 'host-a', 'host-b'), 1)
  assert.equal(owners('start/here', '', ''), 0)
})

test('numbers are written for people', () => {
  assert.equal(sizeText(821), '821 bytes')
  assert.deepEqual([0, 1, 999, 1_500, 999_600, 74e9].map(sizeText), [
    '0 bytes',
    '1 byte',
    '999 bytes',
    '1.5 kB',
    '1.0 MB',
    '74.0 GB',
  ])
  assert.deepEqual([59, 61, 3_700, 90_000].map(durationText), ['59 s', '1 min', '1 h 1 min', '1 d 1 h'])
  assert.deepEqual([niceMaximum([], 10), niceMaximum([11], 1), niceMaximum([201], 1)], [10, 20, 500])
})

test('the headline has the age of the newest backup, and a failure is a warning', () => {
  const backup = { ageSeconds: 40, isOverdue: false, isFailing: true }
  const [headline = '', ...findings] = words(
    member('n1', { role: 'leader', backup }),
    member('n2'),
    member('n3'),
  )
  assert.match(headline, / The newest backup is 40 s old\.$/)
  assert.deepEqual(findings, ['warning: The last backup has failed'])
})

test('a long text is shown in short pieces of whole characters, which end with lines where there are some', () => {
  for (const text of ['', 'ab 😀 '.repeat(5_000), `a${'😀'.repeat(5_000)}`, 'a line\n'.repeat(5_000)]) {
    const pieces = piecesOf(text)
    assert.equal(pieces.join(''), text)
    assert.ok(pieces.every((piece) => piece.length <= 2_000 && piece.isWellFormed()))
    assert.ok(pieces.every((piece) => piece.endsWith('\n') === text.endsWith('\n')))
  }
  assert.deepEqual(
    ['ab 😀 ', 'ab cd '].map((word) => fitsTextField(word.repeat(20_000))),
    [false, true],
  )
})

test('the data of a job shows its invisible characters, except for line feeds and tabs', () => {
  assert.equal(escapedLines('a\u0007\u202e\u2028\u2029\n\t'), 'a\\u{7}\\u{202e}\\u{2028}\\u{2029}\n\t')
})
