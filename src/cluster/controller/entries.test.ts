import assert from 'node:assert/strict'
import test from 'node:test'
import type { Placement } from '../placement/index.ts'
import { movedTo } from '../placement/index.ts'
import { reconciled } from './entries.ts'
import { checkChange } from './invariants.ts'
import type { LeaderReport } from './reports.ts'

const atRest: Placement = { number: 1, role: 'kafka', epoch: 1, voters: [1n, 2n, 3n] }
const moving = movedTo(atRest, [1n, 2n, 4n], 'balance')
const arrived: LeaderReport = {
  term: 1,
  operations: 0,
  units: 1,
  dutyPercent: 0,
  epoch: 2,
  voters: moving.voters,
  learners: [],
  isSettled: true,
}

test('a move ends only when the group has committed its epoch and its voters', () => {
  const after = (change: Partial<LeaderReport>): Placement | undefined =>
    reconciled(moving, { ...arrived, ...change }, () => true)
  const ended = { ...moving, former: undefined }
  assert.deepEqual(after({}), ended)
  for (const early of [{ isSettled: false }, { epoch: 1 }, { voters: [1n, 2n, 3n, 4n] }]) {
    assert.equal(after(early), undefined)
    assert.throws(() => checkChange(moving, ended, { ...arrived, ...early }), /a move ends only/)
  }
})

test('a move that is changed has a new epoch, and names every node that may have a replica', () => {
  const { epoch, former } = movedTo(moving, [1n, 2n, 5n], 'repair')
  assert.deepEqual([epoch, former], [3, [1n, 2n, 3n, 4n]])
})
