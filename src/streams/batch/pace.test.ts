import assert from 'node:assert/strict'
import test from 'node:test'
import { Pace } from './pace.ts'

/** Each worker has read and has left so many offsets after five seconds. The first one asks. */
function isStraggler(...workers: readonly (readonly [read: number, left: number] | 'gone')[]): boolean {
  const pace = new Pace()
  const share = (offsetsRead: number, offsetsLeft: number) => ({ assignment: '', offsetsRead, offsetsLeft })
  pace.isStraggler('0', new Map(workers.map((_, i) => [`${i}`, share(0, 1)])), 0)
  const now = workers.flatMap((each, i) => (each === 'gone' ? [] : [[`${i}`, share(...each)] as const]))
  return pace.isStraggler('0', new Map(now), 5_000)
}

test('a worker gives way only if it is far slower, has much left, another is free, and half of all stay', () => {
  assert.equal(isStraggler([10, 90], [100, 0]), true)
  assert.equal(isStraggler([0, 90], [100, 0], [80, 20]), true)
  assert.equal(isStraggler([30, 70], [100, 0]), false)
  assert.equal(isStraggler([10, 5], [100, 0]), false)
  assert.equal(isStraggler([10, 90], [100, 1]), false)
  assert.equal(isStraggler([10, 90], [100, 0], 'gone'), false)
})
