import assert from 'node:assert/strict'
import test from 'node:test'
import { slotOf } from '../state/index.ts'
import { beyondUnsavedTransactions, LastRows, offlineGroupOf } from './offline-groups.ts'
import type { BackupRow } from './rows.ts'

/** Its partition 0 is in group 1, and its partition 1 in group 2. */
const topic: BackupRow = { kind: 'catalog', name: 'topic/orders', value: '{"id":"t","partitions":[1,2]}' }
const secondOffline = [{ group: 2, coordinatorSlots: [slotOf('billing')] }]

function partition(number: number, end: number, late?: readonly number[]): BackupRow {
  const facts = { compactedEnd: 0, isCompacted: false, epochs: [], aborted: [] }
  return { kind: 'partition', name: `t-${number}`, eventGroup: number + 1, start: 0, end, late, ...facts }
}

function offset(group: string, name: string, value: number): BackupRow {
  return { kind: 'offset', group, partition: name, offset: value, leaderEpoch: -1, metadata: '' }
}

function contentOf(rows: readonly BackupRow[]): string[] {
  return rows.flatMap((row) => {
    if (row.kind === 'offset') return `${row.group} ${row.partition} at ${row.offset}`
    return row.kind === 'partition' ? `${row.name} to ${row.end}${row.late ? ' with late records' : ''}` : []
  })
}

test('an offline group has the rows of the last list that had them, or those of the base, or none', () => {
  const base = [topic, partition(0, 1), partition(1, 2), offset('billing', 't-0', 1)]
  const now = [topic, partition(0, 9)]
  const last = new LastRows()
  assert.deepEqual(contentOf(last.complete(now, secondOffline, [])), ['t-0 to 9', 't-1 to 0'])
  assert.deepEqual(contentOf(last.complete(now, secondOffline, base)), [
    't-0 to 9',
    't-1 to 2',
    'billing t-0 at 1',
  ])
  last.add(
    [
      topic,
      partition(0, 3),
      partition(1, 4, [3]),
      offset('billing', 't-0', 2),
      offset('billing', 'deleted-0', 1),
    ],
    [],
  )
  last.add([topic, partition(0, 5)], secondOffline)
  assert.deepEqual(contentOf(last.complete(now, secondOffline, base)), [
    't-0 to 9',
    't-1 to 4',
    'billing t-0 at 2',
  ])
  // The consumer group was deleted before the next outage.
  last.add([topic, partition(0, 6), partition(1, 7)], [])
  assert.deepEqual(contentOf(last.complete(now, secondOffline, base)), ['t-0 to 9', 't-1 to 7'])
})

test('no offset is beyond the end of an older partition', () => {
  const now = [topic, partition(0, 9), offset('mail', 't-0', 9), offset('mail', 't-1', 9)]
  const rows = new LastRows().complete(now, [offlineGroupOf(now, 2, [])], [partition(1, 2)])
  assert.deepEqual(contentOf(rows), ['t-0 to 9', 'mail t-0 at 9', 'mail t-1 at 2', 't-1 to 2'])
})

test('the log of an offline first group continues beyond the transactions that it may have begun', () => {
  const rows: BackupRow[] = [1, 2].map((number) => ({ kind: 'eventGroup', number, index: 5, term: 1 }))
  assert.deepEqual(beyondUnsavedTransactions(rows, secondOffline), rows)
  assert.partialDeepStrictEqual(beyondUnsavedTransactions(rows, [{ group: 1, coordinatorSlots: [0] }]), [
    { index: 5 + 2 ** 32 },
    { index: 5 },
  ])
})
