import assert from 'node:assert/strict'
import test from 'node:test'
import type { MemberList } from '../membership/members.ts'
import { KnownDirectories } from './known-directories.ts'

function listed(directoryId: bigint): MemberList {
  const role = { isLearner: false, promoteWhenReady: false, commandVersion: 1 }
  const member = { id: 1n, directoryId, name: '', peerUrls: [], clientUrls: [], ...role }
  return { members: [member], leaving: [], removed: [], clusterVersion: 1 }
}

test('the directory in the member list replaces the first one seen', () => {
  const known = new KnownDirectories()
  assert.ok(known.admits(listed(0n), 1n, 8n))
  assert.ok(known.admits(listed(9n), 1n, 9n))
  assert.ok(!known.admits(listed(9n), 1n, 8n))
})

test('while the list has no directory for a member, only the first one seen is accepted', () => {
  const known = new KnownDirectories()
  assert.ok(known.admits(listed(0n), 1n, 8n))
  assert.ok(known.admits(listed(0n), 1n, 8n))
  assert.ok(!known.admits(listed(0n), 1n, 9n))
})

test('the directory of a node outside the member list is not remembered', () => {
  const known = new KnownDirectories()
  assert.ok(known.admits(listed(0n), 2n, 8n))
  assert.ok(known.admits(listed(0n), 2n, 9n))
})
