import assert from 'node:assert/strict'
import test from 'node:test'
import { bytesFromHex, hexFromBytes, isQuorateError } from '../../base/util/index.ts'
import { SharePartition } from './index.ts'

const limits = { lockMs: 1_000, deliveriesMax: 5, openMax: 100, retryDelayMs: 0, hasDeadLetters: true }

test('a share partition has the bytes of version 1', () => {
  const partition = new SharePartition(300, limits)
  const batches = [{ first: 300, end: 306, isHidden: false }]
  partition.acquire({ member: 'a', from: 300, batches, countMax: 6, isExact: true }, 0)
  // Record 300 is held, 301 and 302 are done, 303 is rejected, 304 and 305 are returned.
  const acknowledgement = { firstOffset: 301, lastOffset: 305, acknowledgeTypes: [1, 0, 3, 2, 2] }
  partition.acknowledge('a', [acknowledgement], 0)
  const bytes = partition.encode()
  assert.equal(hexFromBytes(bytes), '01 ac02 01 00 01 02 01 00 01 02 01 02 00 01'.replaceAll(' ', ''))
  assert.deepEqual(SharePartition.restore(bytes, limits, 0).encode(), bytes)
})

test('a damaged state is refused', () => {
  for (const hex of ['02', '01', '01 00 01', '01 00 01 00', '01 00 01 04 00'])
    assert.throws(
      () => SharePartition.restore(bytesFromHex(hex.replaceAll(' ', '')), limits, 0),
      (error) => isQuorateError(error, 'format-unsupported', 'frame-malformed'),
    )
})
