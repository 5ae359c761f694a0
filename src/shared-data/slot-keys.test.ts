import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SeededRandom } from '../base/index.ts'
import { SharedKey } from './shared-key.ts'
import { SlotKeys } from './slot-keys.ts'

function namesOf(keys: Iterable<SharedKey>): string[] {
  return [...keys].map(({ name }) => name)
}

/** Adds the key with this name, or removes it, in both. */
function toggle(keys: SlotKeys, expected: Map<string, SharedKey>, name: string): void {
  const known = expected.get(name) ?? new SharedKey(name)
  if (expected.delete(name)) keys.remove(known)
  else {
    keys.add(known)
    expected.set(name, known)
  }
}

test('a slot has the keys that a Map has after the same changes', () => {
  for (let seed = 1; seed <= 20; seed++) {
    const random = new SeededRandom(seed)
    const [keys, expected] = [new SlotKeys(seed, undefined), new Map<string, SharedKey>()]
    for (let step = 0; step < 2_000; step++) {
      toggle(keys, expected, `${random.between(0, 10 * seed)}`)
      const name = `${random.between(0, 10 * seed)}`
      assert.equal(keys.get(name), expected.get(name), `seed ${seed}`)
    }
    assert.equal(keys.size, expected.size)
    assert.deepEqual(namesOf(keys).sort(), [...expected.keys()].sort(), `seed ${seed}`)
  }
})

test('a key that stays is read once, while others come and go and the table grows', () => {
  for (let seed = 1; seed <= 20; seed++) {
    const random = new SeededRandom(seed)
    const [keys, expected] = [new SlotKeys(seed, undefined), new Map<string, SharedKey>()]
    const staying = Array.from({ length: 30 }, (_, i) => `stays ${i}`)
    for (const name of staying) toggle(keys, expected, name)
    const read: string[] = []
    for (const { name } of keys) {
      if (name.startsWith('stays')) read.push(name)
      for (let i = 0; i < 10; i++) toggle(keys, expected, `${random.between(0, 500)}`)
    }
    assert.deepEqual(read.sort(), staying.sort(), `seed ${seed}`)
  }
})

test('the buckets of the keys depend on the seed', () => {
  const orderWith = (seed: number): string[] => {
    const keys = new SlotKeys(seed, undefined)
    for (let i = 0; i < 30; i++) keys.add(new SharedKey(`${i}`))
    return namesOf(keys)
  }
  assert.notDeepEqual(orderWith(1), orderWith(2))
})
