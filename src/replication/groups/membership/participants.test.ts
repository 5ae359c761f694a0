import assert from 'node:assert/strict'
import test from 'node:test'
import type { NodeId } from '../../../base/util/index.ts'
import type { Configuration, PeerProgress } from '../../raft/index.ts'
import type { MemberList } from './members.ts'
import type { MembershipView } from './membership.ts'
import { hasParticipants, nextChange, type Participants, participantsFor } from './participants.ts'

const lastIndex = 100

/** The `match` of each peer. A negative number means that the peer has been silent for a long time. */
function viewOf(matches: Record<string, number>): MembershipView {
  const progress = new Map<NodeId, PeerProgress>()
  for (const [id, match] of Object.entries(matches)) {
    const silentTicks = match < 0 ? 1_000 : 0
    const known = { next: 0, state: 'replicate', inflight: 0, isLearner: false } as const
    progress.set(BigInt(id), { ...known, match: Math.abs(match), silentTicks })
  }
  return { lastIndex, progress, silentTicksMax: 10, learnersMax: 1 }
}

function configuration(voters: readonly NodeId[], learners: readonly NodeId[] = []): Configuration {
  return { voters, learners, outgoing: [], context: new Uint8Array(0) }
}

function next(current: Configuration, wanted: Participants, matches: Record<string, number>): unknown {
  const change = nextChange(current, wanted, 1n, viewOf(matches))
  return change === undefined ? undefined : [change.voters, change.learners]
}

test('a group that has the wanted participants does not change', () => {
  const wanted = { voters: [1n, 2n, 3n], learners: [4n] }
  assert.equal(next(configuration([3n, 2n, 1n], [4n]), wanted, { 2: 100, 3: 100, 4: 100 }), undefined)
  assert.ok(hasParticipants(configuration([3n, 2n, 1n], [4n]), wanted))
})

test('a new voter starts as a learner and gets its vote when it has caught up', () => {
  const wanted = { voters: [1n, 2n, 3n], learners: [] }
  const matches = { 2: 100, 3: 0 }
  assert.deepEqual(next(configuration([1n, 2n]), wanted, matches), [[1n, 2n], [3n]])
  assert.equal(next(configuration([1n, 2n], [3n]), wanted, matches), undefined)
  assert.deepEqual(next(configuration([1n, 2n], [3n]), wanted, { 2: 100, 3: 95 }), [[1n, 2n, 3n], []])
})

test('a node that left the cluster is removed from the group', () => {
  const wanted = { voters: [1n, 2n], learners: [] }
  assert.deepEqual(next(configuration([1n, 2n, 3n]), wanted, { 2: 100, 3: -100 }), [[1n, 2n], []])
})

test('a change waits until a majority of the new voters responds', () => {
  const wanted = { voters: [1n, 2n], learners: [] }
  assert.equal(next(configuration([1n, 2n, 3n]), wanted, { 2: -100, 3: 100 }), undefined)
})

test('no change starts while another one is under way', () => {
  const current = { ...configuration([1n, 2n]), outgoing: [1n, 2n, 3n] }
  assert.equal(next(current, { voters: [1n], learners: [] }, { 2: 100, 3: 100 }), undefined)
  assert.ok(!hasParticipants(current, { voters: [1n, 2n], learners: [] }))
})

test('a member votes in the other groups before group 0 gives it a vote, and no longer when it is removed', () => {
  const list = {
    members: [
      { id: 1n, isLearner: false, promoteWhenReady: false },
      { id: 2n, isLearner: false, promoteWhenReady: false, isBeingRemoved: true },
      { id: 3n, isLearner: true, promoteWhenReady: true },
      { id: 4n, isLearner: true, promoteWhenReady: false },
    ],
  } as unknown as MemberList
  assert.deepEqual(participantsFor(list), { voters: [1n, 3n], learners: [2n, 4n] })
})
