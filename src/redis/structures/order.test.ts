import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SeededRandom } from '../../base/util/index.ts'
import { orderByScore } from './score-order.ts'

test('members are in the order of their scores after any changes, also when there are many', () => {
  const random = new SeededRandom(3)
  const scores = new Map<string, number>()
  const order = orderByScore([])
  for (let step = 0; step < 20_000; step++) {
    const member = `${random.between(0, 3_000)}`
    const before = scores.get(member)
    if (before !== undefined) order.remove({ member, score: before })
    scores.delete(member)
    if (random.chance(0.7)) {
      const score = random.between(0, 50)
      order.add({ member, score })
      scores.set(member, score)
    }
  }
  const expected = [...scores].map(([member, score]) => ({ member, score }))
  expected.sort((one, other) => one.score - other.score || (one.member < other.member ? -1 : 1))
  assert.deepEqual(order.slice(0, order.count), expected)
  assert.deepEqual(orderByScore([...expected].reverse()).slice(500, 900), expected.slice(500, 900))
  for (const position of [0, 700, expected.length - 1]) {
    assert.equal(order.rankOf(expected[position] as (typeof expected)[0]), position)
  }
  const below = expected.findIndex(({ score }) => score >= 20)
  assert.equal(
    order.countBefore(({ score }) => score < 20),
    below,
  )
})

test('ranks stay right while an order grows to three levels and shrinks to nothing', () => {
  const random = new SeededRandom(4)
  const all = Array.from({ length: 6_000 }, (_, at) => ({ member: `${10_000 + at}`, score: (at >> 2) / 3 }))
  const shuffled = () =>
    all
      .map((one) => ({ one, place: random.unit() }))
      .sort((first, second) => first.place - second.place)
      .map(({ one }) => one)
  const order = orderByScore(shuffled())
  const left = new Set(all)
  for (const one of shuffled()) {
    if (left.size % 500 === 0 || left.size < 5) {
      const expected = [...left]
      assert.deepEqual([...order], expected)
      assert.deepEqual([order.at(0), order.at(left.size - 1)], [expected[0], expected.at(-1)])
      assert.equal(order.rankOf(one), expected.indexOf(one))
    }
    assert.equal(order.find({ ...one }), one)
    assert.deepEqual([order.remove({ ...one }), order.remove(one), order.find(one)], [true, false, undefined])
    left.delete(one)
  }
  assert.deepEqual([order.count, order.at(0), order.slice(-1, 5)], [0, undefined, []])
})
