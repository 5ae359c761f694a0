import assert from 'node:assert/strict'
import test from 'node:test'
import type { NodeId } from '../../../base/util/index.ts'
import { contextOf, epochOf, nextMove } from './placed.ts'

const idsOf = (letters = ''): NodeId[] => [...letters].map((letter) => BigInt(letter.charCodeAt(0)))
const lettersOf = (ids: readonly NodeId[]): string => String.fromCharCode(...ids.map(Number).sort())

/** Configurations are written as `epoch voters learners`. A leads. */
function next(current: string, wanted: string, caughtUp: string, siblings = ''): string | undefined {
  const [epoch, voters, learners] = current.split(' ')
  const [wantedEpoch, wantedVoters, wantedLearners] = wanted.split(' ')
  const change = nextMove(
    { voters: idsOf(voters), learners: idsOf(learners), outgoing: [], context: contextOf(Number(epoch)) },
    {
      epoch: Number(wantedEpoch),
      voters: idsOf(wantedVoters),
      learners: idsOf(wantedLearners),
      siblings: idsOf(siblings),
    },
    { self: 65n, isCaughtUp: (id) => idsOf(caughtUp).includes(id) },
  )
  return (
    change && `${epochOf(change.context)} ${lettersOf(change.voters)} ${lettersOf(change.learners)}`.trim()
  )
}

test('a move adds a learner, waits for it, and swaps it in with one change', () => {
  assert.equal(next('1 ABC', '2 ABD', 'ABCD'), '2 ABC D')
  assert.equal(next('2 ABC D', '2 ABD', 'ABC'), undefined)
  assert.equal(next('2 ABC D', '2 ABD', 'AD'), '2 ABD')
  assert.equal(next('2 ABD', '2 ABD', 'ABD'), undefined)
})

test('several new replicas get their votes together', () => {
  assert.equal(next('2 ABC DE', '2 ADE', 'ABCD'), undefined)
  assert.equal(next('2 ABC DE', '2 ADE', 'ABCDE'), '2 ADE')
})

test('a leader that leaves keeps its vote until the new voters have theirs', () => {
  assert.equal(next('2 ABC D', '2 BCD', 'ABCD'), '2 ABCD')
  assert.equal(next('2 ABCD', '2 BCD', 'ABCD'), '2 BCD')
})

test('a leader does not vote beside its sibling, unless no other voter stays', () => {
  assert.equal(next('2 ABC D', '2 BCD', 'ABCD', 'AD'), '2 BCD')
  assert.equal(next('2 A D', '2 D', 'AD', 'AD'), '2 AD')
})

test('a learner of an earlier move must first store the new epoch', () => {
  assert.equal(next('2 ABC D', '4 ABD', 'ABCD'), '4 ABC D')
})

test('a cancelled move removes its learner, and an older placement changes nothing', () => {
  assert.equal(next('2 ABC D', '3 ABC', 'A'), '3 ABC')
  assert.equal(next('3 ABD', '2 ABC', 'ABCD'), undefined)
})

test('voters are removed only if a majority of the others has caught up', () => {
  assert.equal(next('2 ABCDE', '2 ABC', 'ADE'), undefined)
  assert.equal(next('2 ABCDE', '2 ABC', 'AB'), '2 ABC')
})

test('a wanted learner keeps its replica before it gets a vote, and after it has lost one', () => {
  assert.equal(next('1 ABC', '1 ABC ABCD', 'ABC'), '1 ABC D')
  assert.equal(next('2 ABC DE', '2 ABCD ABCDE', 'ABCD'), '2 ABCD E')
  assert.equal(next('2 ABCD', '3 ABC ABCD', 'ABC'), '3 ABC D')
  assert.equal(next('3 ABC D', '3 ABC', 'ABC'), '3 ABC')
})
