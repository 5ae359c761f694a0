import assert from 'node:assert/strict'
import test from 'node:test'
import { SeededRandom } from '../../base/util/index.ts'
import { plus, rounded, type Sum } from './sums.ts'

const sumOf = (amounts: number[]): Sum => amounts.reduce<Sum>(plus, 0)

test('a sum is the nearest number to the exact one, however its amounts are divided', () => {
  const random = new SeededRandom(1)
  for (let round = 0; round < 2_000; round++) {
    // Few bits far apart make ties likely.
    const amounts = Array.from({ length: 6 }, () => random.pick([-3, -1, 1, 3]) * 2 ** random.between(0, 120))
    const exact = Number(amounts.reduce((sum, amount) => sum + BigInt(amount), 0n))
    const cut = random.between(0, amounts.length)
    assert.equal(rounded(plus(sumOf(amounts.slice(cut)), sumOf(amounts.slice(0, cut)))), exact, `${amounts}`)
  }
})

test('a sum of whole numbers stays a number', () => {
  assert.equal(sumOf([1, 2 ** 52, -7]), 2 ** 52 - 6)
})
