import assert from 'node:assert/strict'
import test from 'node:test'
import { type BufferCounting, bufferCountingOf, type HeapGrowth, heapGrowthOf } from './heap-growth.ts'

const mebibyte = 1024 * 1024
const leftToV8 = 0

/** Sizes in MiB. With the default budget, garbage is collected before 700 MiB are used. */
function growthWith(
  counting: BufferCounting,
  { heap = 0, buffers = 0, budget = 1_000, heapMax = 4_000 },
): HeapGrowth {
  const sizes = {
    heapBytes: heap * mebibyte,
    bufferBytes: buffers * mebibyte,
    budgetBytes: budget * mebibyte,
    heapBytesMax: heapMax * mebibyte,
  }
  return heapGrowthOf(sizes, counting)
}

function growthOf(sizes: Parameters<typeof growthWith>[1]): number {
  return growthWith('on request', sizes).percent
}

test('V8 chooses the growth while the heap has room for four times its size', () => {
  assert.equal(growthOf({ heap: 20 }), leftToV8)
  assert.equal(growthOf({ heap: 174 }), leftToV8)
  assert.equal(growthOf({ heap: 176 }), 290)
})

test('the growth falls as heap and buffers fill the budget, rounded down to steps of 10 %', () => {
  assert.equal(growthOf({ heap: 300 }), 130)
  assert.equal(growthOf({ heap: 300, buffers: 200 }), 40)
  assert.equal(growthOf({ heap: 550 }), 20)
})

test('the growth stays at 10 % without room, also above the budget', () => {
  assert.equal(growthOf({ heap: 690 }), 10)
  assert.equal(growthOf({ heap: 1_200 }), 10)
})

test('the small heap of a full cache may grow by a hundredth of the budget', () => {
  assert.equal(growthOf({ heap: 24, buffers: 720 }), 40)
  assert.equal(growthOf({ heap: 24, buffers: 14_800, budget: 20_000 }), 300)
})

test('the heap limit of V8 bounds the growth too, and buffers do not count against it', () => {
  assert.equal(growthOf({ heap: 300, budget: 8_000, heapMax: 1_000 }), 130)
  assert.equal(growthOf({ heap: 300, buffers: 2_000, budget: 8_000, heapMax: 1_000 }), 130)
})

test('a heap of up to 64 MiB with at least as much in buffers gets the highest growth that fits', () => {
  assert.equal(growthOf({ heap: 25, buffers: 25 }), 300)
  assert.equal(growthOf({ heap: 25, buffers: 24 }), leftToV8)
  assert.equal(growthOf({ heap: 64, buffers: 65 }), 300)
  assert.equal(growthOf({ heap: 65, buffers: 65 }), leftToV8)
  assert.equal(growthOf({ heap: 25, buffers: 644 }), 120)
})

test('V8 is asked to count buffers beside a larger heap, while their sum is within the heap limit', () => {
  const counts = (heap: number, buffers: number): boolean =>
    growthWith('on request', { heap, buffers, budget: 20_000 }).countsBuffers
  assert.deepEqual(
    [counts(64, 10), counts(65, 10), counts(65, 3_900), counts(65, 4_000)],
    [false, true, true, false],
  )
})

test('where V8 counts buffers, their growth must fit too, and they are no reason for more garbage', () => {
  const percentOf = (heap: number, buffers: number, budget: number): number =>
    growthWith('on request', { heap, buffers, budget }).percent
  assert.equal(percentOf(100, 50, 1_000), leftToV8)
  assert.equal(percentOf(100, 100, 1_000), 150)
  assert.equal(percentOf(290, 200, 1_000), 40)
  assert.equal(percentOf(100, 900, 20_000), 30)
  assert.equal(growthWith('always', { heap: 30, buffers: 12_000, budget: 20_000 }).percent, 10)
})

test('only the versions of V8 that have the flag are asked', () => {
  const versions = ['14.6.202.34-node.59', '14.7.1', '14.8.1', '15.0.1']
  assert.deepEqual(versions.map(bufferCountingOf), ['on request', 'on request', 'always', 'always'])
})
