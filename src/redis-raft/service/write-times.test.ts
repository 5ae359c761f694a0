import assert from 'node:assert/strict'
import test from 'node:test'
import { Request } from '../../redis/server/index.ts'
import { WriteTimes } from './write-times.ts'

function callOf(...lines: readonly string[]) {
  return { batches: lines.map((line) => new Request(line.split(' '))) }
}

test('a write may undo those of its keys that have run since it was sent, and all of earlier terms', () => {
  const times = new WriteTimes(100)
  assert.equal(times.mayUndo(callOf('SET a 1'), 99), true)
  assert.equal(times.mayUndo(callOf('FLUSHALL'), 101), false)
  times.note(callOf('GET c', 'MSET a 1 b 2'), 200)
  const undoing = (sentMs: number): string[] =>
    ['SET b 1', 'SET c 1', 'RENAME c a', 'FLUSHALL', 'EVAL return 1 c'].filter((line) =>
      times.mayUndo(callOf(line), sentMs),
    )
  assert.deepEqual(undoing(200), ['SET b 1', 'RENAME c a', 'FLUSHALL', 'EVAL return 1 c'])
  assert.deepEqual(undoing(201), [])
})

test('a script counts for all keys, whichever it names', () => {
  const times = new WriteTimes(0)
  times.note(callOf('EVAL return 1 a'), 200)
  assert.equal(times.mayUndo(callOf('SET b 1'), 150), true)
})

test('steady traffic counts for all keys, until there is a break in it', () => {
  const times = new WriteTimes(0)
  for (let atMs = 1; atMs <= 5_000; atMs++) times.note(callOf('INCR a'), atMs)
  assert.equal(times.mayUndo(callOf('SET b 1'), 4_900), true)
  times.note(callOf('INCR a'), 6_000)
  assert.equal(times.mayUndo(callOf('SET b 1'), 5_100), false)
})
