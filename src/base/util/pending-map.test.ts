import assert from 'node:assert/strict'
import test from 'node:test'
import { PendingMap } from './pending-map.ts'

test('a value is taken once, and a loop does not visit one that was taken meanwhile', () => {
  const map = new PendingMap<number, string>()
  for (const [key, value] of ['a', 'b', 'c'].entries()) map.set(key, value)
  const visited: (string | undefined)[][] = []
  for (const value of map.values()) visited.push([value, map.take(1)])
  assert.deepEqual(visited, [
    ['a', 'b'],
    ['c', undefined],
  ])
  assert.deepEqual([map.size, [...map.keys()], map.get(2), map.has(1)], [2, [0, 2], 'c', false])
})
