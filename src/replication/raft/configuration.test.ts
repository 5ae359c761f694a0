import assert from 'node:assert/strict'
import test from 'node:test'
import * as fc from 'fast-check'
import { voterSet } from '../../../test/support/raft/disk.ts'
import {
  AssertionError,
  hexFromBytes,
  isQuorateError,
  type NodeId,
  utf8Encode,
} from '../../base/util/index.ts'
import {
  ConfigurationHistory,
  decodeConfiguration,
  encodeConfiguration,
  majorityIndex,
  nextConfiguration,
  quorumIndex,
  tally,
} from './configuration.ts'

const sample = {
  voters: [1n, 2n],
  outgoing: [3n],
  learners: [0xffff_ffff_ffff_ffffn],
  context: utf8Encode('x'),
}

test('a configuration entry has the documented payload', () => {
  const ids =
    '02' + '0100000000000000' + '0200000000000000' + '01' + '0300000000000000' + '01' + 'ffffffffffffffff'
  assert.equal(hexFromBytes(encodeConfiguration(sample)), `01${ids}0178`)
  assert.deepEqual(decodeConfiguration(encodeConfiguration(sample)), sample)
})

test('a newer version and truncated payloads are rejected with their error codes', () => {
  const bytes = encodeConfiguration(sample)
  const newer = Uint8Array.from(bytes).fill(2, 0, 1)
  assert.throws(
    () => decodeConfiguration(newer),
    (error) => isQuorateError(error, 'format-unsupported'),
  )
  for (let size = 0; size < bytes.length; size++) {
    const cut = bytes.subarray(0, size)
    assert.throws(
      () => decodeConfiguration(cut),
      (error) => isQuorateError(error, 'frame-malformed'),
    )
  }
})

test('arbitrary bytes cause only errors with a code', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 80 }), (bytes) => {
      try {
        decodeConfiguration(Uint8Array.from([1, ...bytes]))
      } catch (error) {
        assert.ok(isQuorateError(error))
      }
    }),
  )
})

test('a change is joint exactly when the voters change', () => {
  const change = { voters: [2n, 1n], learners: [3n], context: new Uint8Array(0) }
  assert.deepEqual(nextConfiguration(voterSet(1n, 2n), change).outgoing, [])
  assert.deepEqual(nextConfiguration(voterSet(1n, 3n), { ...change, learners: [] }).outgoing, [1n, 3n])
})

test('an invalid change fails an assertion', () => {
  const context = new Uint8Array(0)
  const changes = [
    { voters: [], learners: [], context },
    { voters: [1n, 1n], learners: [], context },
    { voters: [1n], learners: [1n], context },
    { voters: [0n], learners: [], context },
  ]
  for (const change of changes) {
    assert.throws(() => nextConfiguration(voterSet(1n), change), AssertionError)
  }
})

test('truncation restores the previous configuration, and never removes a committed one', () => {
  const history = new ConfigurationHistory([{ index: 0, configuration: voterSet(1n) }])
  history.append(5, voterSet(1n, 2n), 0)
  history.append(9, voterSet(1n, 2n, 3n), 6)
  history.truncateAfter(8)
  assert.deepEqual([history.index, history.current], [5, voterSet(1n, 2n)])
  assert.throws(() => history.truncateAfter(4), AssertionError)
})

function indexOf(indexes: readonly number[]): (id: NodeId) => number {
  return (id) => indexes[Number(id) - 1] ?? 0
}

test('a majority is more than half of the voters, also of an even number', () => {
  const cases: [indexes: number[], expected: number][] = [
    [[5], 5],
    [[5, 3], 3],
    [[12, 12, 5], 12],
    [[5, 12, 7], 7],
    [[12, 12, 5, 5], 5],
    [[9, 1, 8, 2, 7], 7],
  ]
  for (const [indexes, expected] of cases) {
    const voters = indexes.map((_, slot) => BigInt(slot + 1))
    assert.equal(majorityIndex(voters, indexOf(indexes)), expected, String(indexes))
  }
})

test('a joint configuration needs both majorities', () => {
  const joint = { ...voterSet(4n, 5n, 6n), outgoing: [1n, 2n, 3n] }
  assert.equal(quorumIndex(joint, indexOf([9, 9, 9, 2, 3, 1])), 2)
  const votes = new Map<NodeId, boolean>([1n, 2n, 3n].map((id) => [id, true]))
  assert.equal(
    tally(joint, (id) => votes.get(id)),
    'pending',
  )
  votes.set(4n, false).set(5n, false)
  assert.equal(
    tally(joint, (id) => votes.get(id)),
    'lost',
  )
  votes.set(4n, true).set(5n, true)
  assert.equal(
    tally(joint, (id) => votes.get(id)),
    'won',
  )
})
