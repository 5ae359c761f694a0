import assert from 'node:assert/strict'
import test from 'node:test'
import { idsWithData } from './member-ids.ts'
import { configurationOf, type MemberList, type MemberRecord } from './members.ts'

function listOf(...members: readonly Pick<MemberRecord, 'id' | 'isLearner' | 'directoryId'>[]): MemberList {
  const rest = { name: '', peerUrls: [], clientUrls: [], promoteWhenReady: false, commandVersion: 0 }
  return { members: members.map((one) => ({ ...rest, ...one })), leaving: [], removed: [], clusterVersion: 1 }
}

test('a learner counts from its first start on, and a voter always', () => {
  const voter = { id: 1n, isLearner: false, directoryId: 0n }
  const added = listOf(voter, { id: 2n, isLearner: true, directoryId: 0n })
  const started = listOf(voter, { id: 2n, isLearner: true, directoryId: 9n })
  assert.deepEqual(idsWithData(added, configurationOf(added), 3n), [1n])
  assert.deepEqual(idsWithData(listOf(voter), configurationOf(added), 1n), [1n])
  assert.deepEqual(idsWithData(added, configurationOf(started), 1n), [1n, 2n], 'also if only the log says so')
  assert.deepEqual(idsWithData(added, configurationOf(added), 2n), [1n, 2n], 'it knows that it runs')
})
