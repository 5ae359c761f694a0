import assert from 'node:assert/strict'
import { test } from 'node:test'
import { emptyPlace, mergePlaces, write } from './place.ts'
import { type ScorePlace, scoreOf } from './score.ts'

test('of two scores that were set without knowledge of each other, the later one wins', () => {
  const earlier: ScorePlace = write(emptyPlace, { actor: 2, stamp: 1 }, 20)
  const later: ScorePlace = write(emptyPlace, { actor: 1, stamp: 2 }, 10)
  assert.deepEqual([scoreOf(mergePlaces(earlier, later)), scoreOf(mergePlaces(later, earlier))], [10, 10])
})
