import assert from 'node:assert/strict'
import test from 'node:test'
import type { PlannedNode } from './contract.ts'
import { placeNewGroups } from './new-groups.ts'

function nodesWithDrained(...drained: readonly bigint[]): PlannedNode[] {
  return [1n, 2n, 3n, 4n, 5n].map((id) => ({
    id,
    name: `n${id}`,
    zone: '',
    host: `host${id}`,
    roles: ['kafka'],
    isDraining: drained.includes(id),
    isLeaving: false,
    silentMs: 0,
  }))
}

function placed(nodes: readonly PlannedNode[]): Exclude<ReturnType<typeof placeNewGroups>, string> {
  const groups = placeNewGroups(nodes, [], { role: 'kafka', count: 6, copies: 3 })
  return typeof groups === 'string' ? assert.fail(groups) : groups
}

test('new groups avoid draining nodes', () => {
  for (const { voters } of placed(nodesWithDrained(1n, 4n))) assert.deepEqual(voters.toSorted(), [2n, 3n, 5n])
})

test('a draining node holds a new group that would otherwise lack a copy, but does not lead it', () => {
  for (const { voters, leader } of placed(nodesWithDrained(1n, 4n, 5n))) {
    assert.equal(voters.length, 3)
    assert.deepEqual(voters.slice(0, 2).toSorted(), [2n, 3n])
    assert.ok(leader === 2n || leader === 3n)
  }
})
