import assert from 'node:assert/strict'
import { test } from 'node:test'
import { timestampAt, wallTimeOf } from '../../redis/clocks/index.ts'
import { describeProblem, participantsOf } from './problems.ts'
import { epochOf, watermarkOf } from './watermark.ts'

const epoch = epochOf([1n, 2n, 3n], [])

function watermarkMs(...settledMs: readonly number[]): number {
  const progress = settledMs.map((ms, i) => [BigInt(i + 1), { epoch, stable: timestampAt(ms) }] as const)
  return wallTimeOf(watermarkOf([1n, 2n, 3n], epoch, new Map(progress)))
}

test('the GC watermark follows the slowest node, in steps of five seconds', () => {
  assert.equal(watermarkMs(100_000, 62_000, 99_000), 60_000)
  assert.equal(watermarkMs(100_000, 62_000), 0, 'the third one has said nothing')
})

test('the progress of a node counts only within its epoch', () => {
  const progress = new Map([[1n, { epoch, stable: timestampAt(60_000) }]])
  assert.equal(watermarkOf([1n], epochOf([1n], [2n, 3n]), progress), 0)
  assert.notEqual(epochOf([1n, 2n], []), epochOf([1n, 2n], [3n]), 'somebody has come and gone')
  assert.equal(epochOf([2n, 1n], [4n, 3n]), epochOf([1n, 2n], [3n, 4n]))
})

test('of two nodes with the same actor id, one takes no part', () => {
  const twin = 2n ** 40n + 7n
  assert.deepEqual(participantsOf([twin, 8n, 7n]), [8n, 7n])
  assert.match(describeProblem('twin', twin), /quorate members remove 0000010000000007/)
})
