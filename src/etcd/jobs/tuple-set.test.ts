import assert from 'node:assert/strict'
import test from 'node:test'
import { SeededRandom } from '../../base/util/index.ts'
import { type Place, TupleSet } from './tuple-set.ts'

const compare = (one: Place, other: Place): number => one.rank - other.rank || one.member - other.member

test('a set of tuples behaves as sorted arrays while it grows to many leaves and shrinks to none', () => {
  const random = new SeededRandom(1)
  const set = new TupleSet()
  const lists: Place[][] = [[], [], []]
  for (let step = 0; step < 8_000 || lists.flat().length > 0; step++) {
    const list = random.between(0, lists.length)
    const places = lists[list] as Place[]
    const place = { rank: random.between(-20, 20), member: step + 1 }
    const before = places.filter((other) => compare(other, place) < 0).length
    assert.deepEqual(set.first(list, place.rank, place.member), places[before])
    assert.deepEqual(set.last(list, place.rank, place.member), places[before - 1])
    assert.equal(set.count(list, place.rank, place.member), before)
    if (random.chance(step < 4_000 ? 0.7 : 0.2)) {
      set.add(list, place.rank, place.member)
      places.splice(before, 0, place)
    } else if (places.length > 0)
      for (const { rank, member } of places.splice(random.between(0, places.length), 1))
        set.delete(list, rank, member)
    if (step % 500 === 0) assert.deepEqual([...set.from(list)], places)
  }
  assert.equal(set.first(0), undefined)
})
