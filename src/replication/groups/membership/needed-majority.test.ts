import assert from 'node:assert/strict'
import test from 'node:test'
import type { NodeId } from '../../../base/util/index.ts'
import type { MemberList } from './members.ts'
import type { MembershipRequest } from './membership.ts'
import { hasMajority, neededMajority, noMajorityError } from './needed-majority.ts'

/** A cluster with these voters and the learner 4. */
function clusterOf(...voters: NodeId[]): MemberList {
  const members = [...voters, 4n].map((id) => ({
    id,
    directoryId: id,
    name: id === 3n ? '' : `n${id}`,
    peerUrls: [`http://n${id}:2380`],
    clientUrls: [],
    isLearner: id === 4n,
    promoteWhenReady: false,
    commandVersion: 1,
  }))
  return { members, leaving: [], removed: [], clusterVersion: 1 }
}

const add = (isLearner: boolean): MembershipRequest => ({
  kind: 'add',
  peerUrls: ['http://n5:2380'],
  isLearner,
  salt: '',
})
const remove = (id: NodeId): MembershipRequest => ({ kind: 'remove', id })
const promote: MembershipRequest = { kind: 'promote', id: 4n }

/** 'allowed', or the error code if only the members in `alive` store the entry. */
function verdict(list: MemberList, request: MembershipRequest, alive: readonly NodeId[]): string {
  const needed = neededMajority(list, request)
  if (needed === undefined || hasMajority(needed, (id) => alive.includes(id))) return 'allowed'
  const missing = needed.voters.filter((id) => !alive.includes(id))
  return noMajorityError(list, request, needed, missing).code
}

test('a change is allowed only if a majority of the future voters stores an entry', () => {
  const three = clusterOf(1n, 2n, 3n)
  const rows: [string, MemberList, MembershipRequest, NodeId[], string][] = [
    ['one of three is removed, all are alive', three, remove(2n), [1n, 2n, 3n], 'allowed'],
    ['one of three is dead, a live one is removed', three, remove(2n), [1n, 2n], 'cluster-unhealthy'],
    ['one of three is dead and is removed', three, remove(3n), [1n, 2n], 'allowed'],
    ['one of three is dead, the leader is removed', three, remove(1n), [1n, 2n], 'cluster-unhealthy'],
    ['one of two is removed', clusterOf(1n, 2n), remove(2n), [1n], 'allowed'],
    [
      'one of five is dead, a live one is removed',
      clusterOf(1n, 2n, 3n, 5n, 6n),
      remove(2n),
      [1n, 2n, 5n, 6n],
      'allowed',
    ],
    ['a learner is removed', three, remove(4n), [1n], 'allowed'],
    ['a voter is added to three', three, add(false), [1n, 2n, 3n], 'allowed'],
    [
      'a voter is added while one of three is dead',
      three,
      add(false),
      [1n, 2n],
      'not-enough-started-members',
    ],
    ['a voter is added to one', clusterOf(1n), add(false), [1n], 'allowed'],
    ['a learner is added while one of three is dead', three, add(true), [1n, 2n], 'allowed'],
    ['a learner is promoted', three, promote, [1n, 2n, 4n], 'allowed'],
    [
      'a learner that is behind is promoted to the second voter',
      clusterOf(1n),
      promote,
      [1n],
      'learner-not-ready',
    ],
    [
      'a learner is promoted while two of four are dead',
      clusterOf(1n, 2n, 3n, 5n),
      promote,
      [1n, 4n],
      'cluster-unhealthy',
    ],
  ]
  for (const [about, list, request, alive, expected] of rows) {
    assert.equal(verdict(list, request, alive), expected, about)
  }
})

test('a refusal names the members that do not respond, and what to do', () => {
  const list = clusterOf(1n, 2n, 3n)
  const needed = { voters: [1n, 3n], count: 2 }
  const { message } = noMajorityError(list, remove(2n), needed, [3n])
  assert.equal(
    message,
    'the change needs 2 of 2 voters, but these do not answer: 0000000000000003. Start them or remove them first.',
  )
})
