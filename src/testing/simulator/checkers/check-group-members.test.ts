// A correct history of a group with two members, and one change of it for each promise.
import assert from 'node:assert/strict'
import test from 'node:test'
import { checkGroupMembers, groupPromises } from './check-group-members.ts'
import type { MemberGeneration, OffsetCall } from './check-topics.ts'

function generation(
  member: string,
  number: number,
  partitions: number[],
  returnedAt: number,
): MemberGeneration {
  return { group: 'g', generation: number, member, partitions, returnedAt }
}

function commit(member: string, number: number, offset: number, calledAt: number): OffsetCall {
  const outcome = { kind: 'answered', returnedAt: calledAt + 1 } as const
  const committer = { member, generation: number }
  return { kind: 'commit', group: 'g', partition: 0, calledAt, offset, outcome, committer }
}

const generations = [generation('a', 1, [0, 1], 10), generation('a', 2, [1], 20), generation('b', 2, [0], 21)]
const commits = [commit('a', 1, 5, 12), commit('a', 1, 7, 19), commit('b', 2, 7, 22), commit('b', 2, 9, 30)]

test('a correct history of a consumer group has no violation', () => {
  assert.deepEqual(checkGroupMembers(generations, commits), [])
  // A response that comes late, and commits whose outcome is unknown, prove nothing.
  const late: OffsetCall = { ...commit('a', 1, 6, 40), outcome: { kind: 'unknown' } }
  assert.deepEqual(checkGroupMembers(generations, [...commits, late]), [])
})

test('each broken promise of a consumer group is reported', () => {
  const broken = [
    [groupPromises.owner, [...generations, generation('a', 2, [0], 23)], commits],
    [groupPromises.fenced, generations, [...commits, commit('a', 1, 9, 33)]],
    [groupPromises.forward, generations, [...commits, commit('b', 2, 8, 33)]],
  ] as const
  for (const [promise, changed, calls] of broken)
    assert.deepEqual([...new Set(checkGroupMembers(changed, calls).map((one) => one.promise))], [promise])
})
