import assert from 'node:assert/strict'
import test from 'node:test'
import type { Alarm } from '../../etcd/server/index.ts'
import { type Condition, conditionOf } from './condition.ts'

const full = (...ids: bigint[]): Alarm[] => ids.map((memberId) => ({ memberId, kind: 'noSpace' }))

/** The condition of member 1 in a group of three voters and a learner. `fullDisks` has the members with a full disk. */
function at(fullDisks: bigint[], problems: string[] = []): Condition {
  const members = [1n, 2n, 3n, 4n].map((id) => ({ id, isLearner: id === 4n }))
  const own = fullDisks.includes(1n) ? ['the disk is full'] : []
  const group = { leader: 2n, isLearner: false, problems: [...own, ...problems] }
  const corrupt = problems
    .filter((text) => text.startsWith('CORRUPT'))
    .map(() => ({ memberId: 1n, kind: 'corrupt' }) as const)
  return conditionOf(group, members, [...full(...fullDisks), ...corrupt], 1n)
}

test('a full disk affects only its own member while a majority has free space', () => {
  assert.deepEqual([at([2n]).alarms, at([2n]).diskProblem], [[], undefined])
  assert.deepEqual([at([2n, 4n]).alarms, at([2n, 4n]).diskProblem], [[], undefined])
  assert.deepEqual(at([1n]).alarms, ['noSpace'])
  assert.equal(at([1n]).diskProblem, 'the disk is full, but other members have free space')
})

test('without a majority with free space every member has the alarm, and none blames its own disk', () => {
  assert.deepEqual([at([2n, 3n]).alarms, at([2n, 3n]).diskProblem], [['noSpace'], undefined])
  assert.deepEqual([at([1n, 3n]).alarms, at([1n, 3n]).diskProblem], [['noSpace'], undefined])
})

test('a disk that does not answer and a corrupt state are problems of one member', () => {
  assert.equal(at([], ['the disk does not answer']).diskProblem, 'the disk does not answer')
  assert.deepEqual(at([], ['CORRUPT: it differs']).alarms, ['corrupt'])
  assert.equal(at([], ['no leader']).hasLeader, true)
})
