import assert from 'node:assert/strict'
import test from 'node:test'
import { independenceOf } from './silent-removal.ts'

test('a moving group can lose a silent node only if a leader of its epoch reports a live majority', () => {
  const isLive = (id: bigint): boolean => id !== 3n
  const led = { epoch: 5, isSettled: true, voters: [1n, 2n, 3n] }
  assert.equal(independenceOf(5, led, isLive), 'shown')
  assert.equal(independenceOf(6, led, isLive), 'pending')
  assert.equal(independenceOf(5, { ...led, isSettled: false }, isLive), 'pending')
  assert.equal(independenceOf(5, { ...led, voters: [1n, 3n] }, isLive), 'unproven')
  assert.equal(independenceOf(5, undefined, isLive), 'unproven')
})
