import assert from 'node:assert/strict'
import test from 'node:test'
import { boundAfter, encodeKey } from './rows.ts'

test('boundAfter copies the key, even if it is a Buffer of the store', () => {
  const encodedKey = Buffer.from(encodeKey(Uint8Array.of(0x61)))
  assert.deepEqual([...boundAfter(encodedKey)], [0x61, 0, 1])
  assert.deepEqual([...encodedKey], [0x61, 0, 0])
})
