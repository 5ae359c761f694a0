import assert from 'node:assert/strict'
import test from 'node:test'
import { withBeginning } from './beginning.ts'
import type { BackupRow, PartitionRow } from './rows.ts'

function partition(name: string, fields: Partial<PartitionRow>): PartitionRow {
  const empty = { start: 0, end: 0, compactedEnd: 0, isCompacted: false, epochs: [], aborted: [] }
  return { kind: 'partition', name, eventGroup: 1, ...empty, ...fields }
}

function share(name: string, version: number): BackupRow {
  return { kind: 'share', partition: name, group: 'workers', version, state: '' }
}

test('a partition reaches from its first start to its last end, with the first progress of its share groups', () => {
  const [deleted, kept, added] = [
    [7, 2, 3],
    [7, 5, 6],
    [7, 8, 9],
  ] as const
  const first = partition('t-0', { start: 2, end: 7, epochs: [[1, 2]], aborted: [deleted, kept] })
  const last = partition('t-0', {
    start: 4,
    end: 10,
    epochs: [
      [1, 4],
      [2, 8],
    ],
    aborted: [kept, added],
  })
  assert.deepEqual(withBeginning([first, share('t-0', 1)], [last, share('t-0', 2)]), [
    partition('t-0', {
      start: 2,
      end: 10,
      epochs: [
        [1, 2],
        [2, 8],
      ],
      aborted: [deleted, kept, added],
    }),
    share('t-0', 1),
  ])
})

test('a partition that is created meanwhile is saved whole and unread, and a deleted one is left out', () => {
  const first = [partition('old-0', { end: 1 }), share('old-0', 1)]
  const last = [partition('new-0', { start: 1, end: 2 }), share('new-0', 2)]
  assert.deepEqual(withBeginning(first, last), [partition('new-0', { end: 2 })])
})
