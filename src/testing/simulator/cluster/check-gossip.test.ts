import assert from 'node:assert/strict'
import test from 'node:test'
import { type GossipWitness, gossipProblem } from './check-gossip.ts'

/** Node `id` sees the nodes 1, 2, ... in these states. */
function witness(id: bigint, states: string, coordinator = 1n, entry = 'version'): GossipWitness {
  const rest = {
    stateSeconds: 0,
    suspicionHundredths: 0,
    startedMs: 0,
    entries: [{ name: entry, value: '' }],
  }
  const members = states.split(' ').map((state, i) => ({ id: BigInt(i + 1), state, ...rest }))
  return { name: `n${id}`, id, view: { coordinator, members } }
}

test('views converge when they show the running nodes as alive, and no others', () => {
  const problemWith = (second: GossipWitness): string | undefined =>
    gossipProblem([witness(1n, 'alive alive failed'), second], [1n, 2n])
  assert.equal(problemWith(witness(2n, 'alive alive suspected')), undefined)
  assert.equal(problemWith(witness(2n, 'failed alive')), 'n2 sees n1 as failed')
  assert.equal(problemWith(witness(2n, 'alive')), 'n2 sees n2 as missing')
  assert.equal(problemWith(witness(2n, 'alive alive', 1n, 'zone')), 'n2 lacks the version of n1')
  assert.equal(problemWith(witness(2n, 'alive alive', 2n)), 'n1 and n2 have different coordinators')
  assert.match(problemWith(witness(2n, 'alive alive alive')) ?? '', /^n2 sees 0+3 as alive/)
  assert.match(gossipProblem([witness(1n, 'alive failed', 2n)], [1n]) ?? '', /^n1 has the coordinator/)
})
