import assert from 'node:assert/strict'
import test from 'node:test'
import { emptyBytes } from '../../../base/util/index.ts'
import type { Configuration } from '../../raft/index.ts'
import { configurationOf } from '../membership/index.ts'
import { hasOnlyFormerVoters } from './force-new-cluster.ts'

const survivor = 1n

/** The survivor is its only voter. */
function coreWith(...learners: readonly bigint[]): Configuration {
  const members = [survivor, ...learners].map((id) => ({
    id,
    name: `n${id}`,
    peerUrls: [`http://n${id}:2380`],
    clientUrls: [],
    isLearner: id !== survivor,
    promoteWhenReady: id !== survivor,
    directoryId: 0n,
    commandVersion: 0,
  }))
  return configurationOf({ members, leaving: [], removed: [2n, 3n], clusterVersion: 1 })
}

function groupWith(voters: readonly bigint[], outgoing: readonly bigint[] = []): Configuration {
  return { voters, outgoing, learners: [], context: emptyBytes }
}

test('a group is forced as long as it has the voters of the old cluster, also after a member was added', () => {
  for (const core of [coreWith(), coreWith(4n)]) {
    assert.equal(hasOnlyFormerVoters(groupWith([1n, 2n, 3n]), core, survivor), true)
    assert.equal(hasOnlyFormerVoters(groupWith([1n]), core, survivor), false)
  }
})

test('a group is not forced again when new members vote in it that are still learners in group 0', () => {
  const core = coreWith(4n, 5n)
  assert.equal(hasOnlyFormerVoters(groupWith([1n, 4n, 5n]), core, survivor), false)
  assert.equal(hasOnlyFormerVoters(groupWith([1n], [1n, 4n, 5n]), core, survivor), false)
})
