import assert from 'node:assert/strict'
import test from 'node:test'
import { offlineBrokers } from './offline-brokers.ts'

/** `unreachableMs`: for the brokers 1, 2 and 3. */
function offline(...unreachableMs: number[]): number[] {
  const brokers = [1, 2, 3].map((id) => ({ id, member: BigInt(id) }))
  const node = {
    lastingVoters: [1n, 2n, 3n],
    unreachableMs: (member: bigint) => unreachableMs[Number(member) - 1] ?? 0,
  }
  return [...offlineBrokers(node, brokers)]
}

test('a broker is offline when it has been unreachable for three seconds', () => {
  assert.deepEqual(offline(0, 0, 2_999), [])
  assert.deepEqual(offline(0, 0, 3_000), [3])
})

test('a node that is cut off from the majority calls nobody offline', () => {
  assert.deepEqual(offline(0, 60_000, 60_000), [])
})
