import assert from 'node:assert/strict'
import test from 'node:test'
import { SeededRandom } from './random.ts'
import { afterFirstStep, finish, isSteps, mapInSteps, sortInSteps } from './steps.ts'

test('only a generator counts as steps', () => {
  const values = [null, 1, 'a', [], {}, Promise.resolve(), [].values(), mapInSteps([], String)]
  assert.deepEqual(values.map(isSteps), [false, false, false, false, false, false, false, true])
})

test('work that ends in its first step has no steps afterwards, and other work keeps its first pause', () => {
  const visited: number[] = []
  const visit = (count: number) => mapInSteps(new Array(count).keys(), (item) => visited.push(item))
  assert.deepEqual(afterFirstStep(visit(2)), [1, 2])
  const long = afterFirstStep(visit(20))
  assert.ok(isSteps(long))
  assert.deepEqual([long.next().done, visited.length], [false, 2 + 16])
  assert.equal(finish(long).length, 20)
})

test('a sort in steps is stable', () => {
  const random = new SeededRandom(1)
  const items = Array.from({ length: 5_000 }, (_, at) => ({ at, rank: Math.floor(random.unit() * 100) }))
  const compare = (one: { rank: number }, other: { rank: number }): number => one.rank - other.rank
  assert.deepEqual(finish(sortInSteps(items, compare)), items.toSorted(compare))
})
