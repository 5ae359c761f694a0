import assert from 'node:assert/strict'
import test from 'node:test'
import { moveRows } from './member-placement.ts'

test('moves that wait for the same reason share a row, and each running one keeps its number', () => {
  const move = { from: ['n1'], to: [], reason: 'repair', bytes: 2 ** 20, copiedBytes: 0 } as const
  const moves = [
    ...[1, 2].map((group) => ({ ...move, group, isRunning: true, obstacle: '' })),
    ...[3, 4, 5].map((group) => ({ ...move, group, isRunning: false, obstacle: 'n1 is silent' })),
    { ...move, group: 6, isRunning: false, obstacle: 'no space' },
  ]
  assert.deepEqual(
    moveRows({ moves, isMeasured: true }).map((row) => row.join()),
    [
      '1,n1,,repair,1,0 %',
      '2,n1,,repair,1,0 %',
      '3 groups,n1,,repair,3,waiting: n1 is silent',
      '6,n1,,repair,1,waiting: no space',
    ],
  )
})
