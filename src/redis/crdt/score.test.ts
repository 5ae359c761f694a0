import assert from 'node:assert/strict'
import { test } from 'node:test'
import { emptyRegister, mergeRegisters, write } from './register.ts'
import { type ScoreRegister, scoreOf } from './score.ts'

test('of two concurrent scores, the later one wins', () => {
  const earlier: ScoreRegister = write(emptyRegister, { actor: 2, timestamp: 1 }, 20)
  const later: ScoreRegister = write(emptyRegister, { actor: 1, timestamp: 2 }, 10)
  assert.deepEqual(
    [scoreOf(mergeRegisters(earlier, later)), scoreOf(mergeRegisters(later, earlier))],
    [10, 10],
  )
})
