import assert from 'node:assert/strict'
import test from 'node:test'
import { createNodeEntropy } from './index.ts'

test('entropy fills the whole target', () => {
  const target = new Uint8Array(256)
  createNodeEntropy().fill(target.subarray(0, 128))
  assert.ok(new Set(target.subarray(0, 128)).size > 16)
  assert.deepEqual(new Set(target.subarray(128)), new Set([0]))
})
