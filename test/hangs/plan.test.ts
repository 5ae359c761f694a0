import assert from 'node:assert/strict'
import test from 'node:test'
import { SeededRandom } from '../../src/base/util/index.ts'
import { deckOf, drawFaults, faultKinds } from './plan.ts'

test('every target is struck once before any is struck again, for 1 to 15 s', () => {
  const deck = deckOf(true, faultKinds)
  const faults = drawFaults(new SeededRandom(1), deck, 200)
  const first = faults
    .slice(0, deck.length)
    .map(({ kind, victim, process }) => `${kind} ${victim} ${process}`)
  assert.equal(new Set(first).size, deck.length)
  const seconds = faults.map(({ durationMs }) => Math.round(durationMs / 1_000))
  assert.deepEqual([faults.length, Math.min(...seconds), Math.max(...seconds)], [200, 1, 15])
})

test('only a cluster with role processes has hangs of one process', () => {
  const processesOf = (hasProcesses: boolean) => [
    ...new Set(deckOf(hasProcesses, faultKinds).flatMap(({ process }) => process ?? [])),
  ]
  assert.deepEqual(processesOf(false), [])
  assert.deepEqual(processesOf(true), ['main', 'kafka-1', 'redis-1'])
})
