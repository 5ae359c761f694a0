import assert from 'node:assert/strict'
import test from 'node:test'
import { shortened } from './notes.ts'

test('a text is shortened between two characters, and only a surrogate that was alone is replaced', () => {
  assert.deepEqual(
    [1, 2, 3, 4].map((length) => shortened('a😀b', length)),
    ['a', 'a', 'a😀', 'a😀b'],
  )
  assert.deepEqual([shortened('a\ud83d', 2), shortened('\ud83dab', 1)], ['a\ufffd', '\ufffd'])
})
