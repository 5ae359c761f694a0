import assert from 'node:assert/strict'
import test from 'node:test'
import { storageInMemory } from './storage.ts'

test('a node that crashes before it has opened its store keeps the content', async () => {
  const first = storageInMemory()
  const store = await first.parts.openBackend('store', false)
  await store.commit([{ table: 'meta', changes: [{ key: Uint8Array.of(1), value: Uint8Array.of(2) }] }])
  const image = first.image()
  assert.equal(image?.tables.get('meta')?.length, 1)
  assert.deepEqual(storageInMemory(image).image(), image)
})
