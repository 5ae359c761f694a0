import assert from 'node:assert/strict'
import test from 'node:test'
import { Pace } from './pace.ts'

type Worker = readonly [read: number, left: number, isRestoring?: true] | 'gone'

/** Each worker has read and has left so many offsets after this time. The first one asks. */
function isStraggler(seconds: number, ...workers: readonly Worker[]): boolean {
  const pace = new Pace()
  const shareOf = ([offsetsRead, offsetsLeft, isRestoring]: Exclude<Worker, 'gone'>) => ({
    assignment: isRestoring ? undefined : '',
    offsetsRead,
    offsetsLeft,
  })
  pace.isStraggler('0', new Map(workers.map((_, i) => [`${i}`, shareOf([0, 1])])), 0)
  const now = workers.flatMap((each, i) => (each === 'gone' ? [] : [[`${i}`, shareOf(each)] as const]))
  return pace.isStraggler('0', new Map(now), 1_000 * seconds)
}

test('when another is free, a worker gives way if it is far slower and has much left, and half of all stay', () => {
  assert.equal(isStraggler(5, [10, 90], [100, 0]), true)
  assert.equal(isStraggler(5, [0, 90], [100, 0], [80, 20]), true)
  assert.equal(isStraggler(5, [0, 90, true], [100, 0]), false)
  assert.equal(isStraggler(5, [30, 70], [100, 0]), false)
  assert.equal(isStraggler(5, [10, 5], [100, 0]), false)
  assert.equal(isStraggler(5, [10, 90], [100, 0], 'gone'), false)
})

test('while all are busy, it must be slower still, and for longer', () => {
  assert.equal(isStraggler(13, [5, 900], [100, 900]), true)
  assert.equal(isStraggler(11, [0, 900], [100, 900]), false)
  assert.equal(isStraggler(13, [15, 900], [100, 900]), false)
})
