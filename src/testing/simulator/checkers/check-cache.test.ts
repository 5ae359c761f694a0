import assert from 'node:assert/strict'
import test from 'node:test'
import { cachePromises, checkCache } from './check-cache.ts'

/** Each read takes 10 ms. */
function brokenBy(...reads: readonly (readonly [calledAt: number, value: string | null])[]): string[] {
  return checkCache(
    reads.map(([calledAt, value]) => ({ key: 'a', host: 'n1', calledAt, returnedAt: calledAt + 10, value })),
  ).map(({ promise }) => promise)
}

test('a key may go at any time, but does not return or change', () => {
  assert.deepEqual(brokenBy([0, 'a'], [20, null], [25, 'a'], [40, null]), [])
  assert.deepEqual(brokenBy([0, null], [20, 'a']), [cachePromises.back])
  assert.deepEqual(brokenBy([0, 'b']), [cachePromises.value])
})
