import assert from 'node:assert/strict'
import test from 'node:test'
import { bytesFromHex, hexFromBytes } from '../../base/util/index.ts'
import { SegmentIndex } from './segment-index.ts'

/** The example in docs/internals/formats/topics.md. */
const example = `
  51554f52 53494458 01000000 41ca22d1
  00000000 8023f140 00000000 00000040
  00000000 00001c40 00000000 00000000
  00000000 0070a740 00000000 00002440
  00000000 401df140 00000000 00409f40`.replace(/\s/g, '')

function createIndex(): SegmentIndex {
  const index = new SegmentIndex()
  index.add({ baseOffset: 7, lastOffset: 7, maxTimestamp: 1000, size: 100 })
  index.add({ baseOffset: 8, lastOffset: 9, maxTimestamp: 3000, size: 70_000 })
  index.add({ baseOffset: 10, lastOffset: 10, maxTimestamp: 2000, size: 100 })
  return index
}

test('an index has one entry for each block', () => {
  const index = createIndex()
  assert.equal(index.blockCount, 2)
  assert.equal(index.end, 70_200)
  assert.deepEqual(
    [7, 9, 10, 11].map((offset) => Object.values(index.findOffset(offset))),
    [
      [0, 7],
      [0, 7],
      [70_100, 10],
      [70_100, 10],
    ],
  )
  assert.deepEqual(
    [0, 2500, 3000, 3001].map((time) => index.findTimestamp(time)),
    [0, 0, 0, undefined],
  )
})

test('an index file has the format of its page, and old files can be read', () => {
  assert.equal(hexFromBytes(createIndex().encode()), example)
  const old = SegmentIndex.decode(bytesFromHex(example))
  assert.equal(old?.end, 70_200)
  assert.equal(hexFromBytes(old.encode()), example)
})

test('a damaged index file is not used', () => {
  const whole = bytesFromHex(example)
  for (let at = 0; at < whole.length; at++) {
    const damaged = new Uint8Array(whole)
    damaged[at] = (damaged[at] as number) ^ 1
    // These two bytes have no meaning.
    if (at !== 10 && at !== 11) assert.equal(SegmentIndex.decode(damaged), undefined, `byte ${at}`)
    assert.equal(SegmentIndex.decode(whole.subarray(0, at)), undefined, `${at} bytes`)
  }
})
