import assert from 'node:assert/strict'
import test from 'node:test'
import { SentEntries } from './sent-entries.ts'

test('a large entry is freed when the log no longer has it in memory', () => {
  let firstHeld = 1
  const entries = new SentEntries((index) => index >= firstHeld)
  const [first, second, small] = [new Uint8Array(20_000), new Uint8Array(20_000), new Uint8Array(100)]
  entries.applied(1, first)
  entries.applied(2, small)
  assert.equal(first.length, 20_000)
  firstHeld = 3
  entries.applied(3, second)
  assert.deepEqual([first.length, small.length, second.length], [0, 100, 20_000])
  firstHeld = 4
  entries.free()
  assert.equal(second.length, 0)
})
