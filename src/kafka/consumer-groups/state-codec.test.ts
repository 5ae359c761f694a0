import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import test from 'node:test'
import { bytesFromHex, hexFromBytes, latin1FromBytes, utf8Encode } from '../../base/util/index.ts'
import { decodeEpochGroup, encodeEpochGroup } from './epoch-state-codec.ts'
import { topicPartitionsOf } from './partition-sets.ts'
import { decodeGroup, encodeGroup } from './state-codec.ts'

/** The examples of the page about the format: the bytes of each line, without what they mean. */
const [example = '', epochExample = ''] = readFileSync('docs/internals/formats/consumer-group.md', 'utf8')
  .split('```')
  .filter((_, i) => i % 2 === 1)
  .map((text) =>
    text
      .split('\n')
      .map((line) => line.slice(0, 43).replaceAll(' ', ''))
      .join(''),
  )

test('the documented example is read and written', () => {
  const bytes = bytesFromHex(example)
  const group = decodeGroup(bytes)
  assert.deepEqual(
    [group.generation, group.protocolType, group.protocol, group.leaderId],
    [3, 'consumer', 'range', 'a-1'],
  )
  const [member, ...others] = group.members
  assert.ok(member !== undefined && others.length === 0)
  assert.deepEqual(
    [member.id, member.instanceId, member.clientId, member.clientHost],
    ['a-1', undefined, 'a', '::1'],
  )
  assert.deepEqual([member.sessionTimeoutMs, member.rebalanceTimeoutMs], [10_000, 60_000])
  assert.deepEqual(
    member.protocols.map(({ name, metadata }) => [name, latin1FromBytes(metadata)]),
    [['range', 't']],
  )
  assert.equal(latin1FromBytes(member.assignment), '0')
  assert.equal(hexFromBytes(encodeGroup(group)), example)
})

test('a static member keeps its instance id', () => {
  const group = decodeGroup(bytesFromHex(example))
  const members = group.members.map((member) => ({ ...member, instanceId: 'i', assignment: utf8Encode('x') }))
  const copy = decodeGroup(encodeGroup({ ...group, members }))
  assert.equal(copy.members[0]?.instanceId, 'i')
})

test('a damaged or newer state is refused', () => {
  const bytes = bytesFromHex(example)
  for (let length = 0; length < bytes.length; length++) {
    assert.throws(() => decodeGroup(bytes.subarray(0, length)), { code: 'frame-malformed' })
  }
  assert.throws(() => decodeGroup(bytesFromHex(`${example}00`)), { code: 'frame-malformed' })
  assert.throws(() => decodeGroup(bytesFromHex(`02${example.slice(2)}`)), { code: 'format-unsupported' })
})

test('the documented group of the newer protocol is read and written', () => {
  const bytes = bytesFromHex(epochExample)
  const group = decodeEpochGroup(bytes)
  const [{ member, target } = assert.fail('it has a member')] = group.members
  assert.deepEqual(
    [group.epoch, member.id, member.instanceId, member.epoch, member.previousEpoch],
    [3, 'a', 'one', 2, 1],
  )
  assert.deepEqual(member.topics, ['t'])
  const topicId = '7400000000000000000000000000000a'
  assert.deepEqual(topicPartitionsOf(member.assigned), [{ topicId, partitions: [0, 2] }])
  assert.deepEqual(topicPartitionsOf(member.revoking), [{ topicId, partitions: [5] }])
  assert.deepEqual(target, member.assigned)
  assert.equal(hexFromBytes(encodeEpochGroup(group)), epochExample)
  for (let length = 1; length < bytes.length; length++) {
    assert.throws(() => decodeEpochGroup(bytes.subarray(0, length)), { code: 'frame-malformed' })
  }
})
