import assert from 'node:assert/strict'
import test from 'node:test'
import { slotCount, slotOf } from '../structures/index.ts'
import { SlotSizes } from './slot-sizes.ts'

const keys = Array.from({ length: 2_000 }, (_, i) => `key${i}`)

test('each slot has the count of its own keys, on every page', () => {
  const sizes = new SlotSizes()
  const expected = new Array<number>(slotCount).fill(0)
  for (const key of keys) sizes.addKeys(key, 1, 0)
  for (const key of keys.slice(1_500)) sizes.addKeys(key, -1, 0)
  for (const slot of keys.slice(0, 1_500).map(slotOf)) expected[slot] = (expected[slot] ?? 0) + 1
  assert.deepEqual(
    expected.map((_, slot) => sizes.countIn(slot)),
    expected,
  )
  assert.equal(sizes.usedCount, expected.filter((count) => count > 0).length)
})

test('the middle of a range parts its bytes, also across pages without keys', () => {
  const sizes = new SlotSizes()
  assert.equal(sizes.middleOf(0, slotCount), slotCount / 2)
  assert.deepEqual(['b', 'c', 'a'].map(slotOf), [3_300, 7_365, 15_495])
  sizes.addContent('b', 200, 0)
  for (const key of ['c', 'a']) sizes.addContent(key, 100, 0)
  assert.equal(sizes.middleOf(0, slotCount), 7_365)
})
