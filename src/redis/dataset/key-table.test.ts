import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SeededRandom } from '../../base/util/index.ts'
import { slotCount } from '../structures/index.ts'
import { KeyTable, type Linked } from './key-table.ts'

interface Item extends Linked<Item> {}

test('a table that grows and shrinks has the keys of a Map, also those with one hash', () => {
  const seed = 1
  const [random, table, expected] = [new SeededRandom(seed), new KeyTable<Item>(), new Map<string, Item>()]
  // All in one shard, and a third in one chain.
  const hashOf = (number: number): number => 7 + (number % 3 === 0 ? 0 : number * 1_024)
  for (const addedShare of [0.9, 0.02, 0.5, 0]) {
    for (let step = 0; step < 6_000; step++) {
      const number = random.between(0, 600)
      const item = { key: `${number}`, hash: hashOf(number), next: undefined }
      const found = table.get(item.key, item.hash)
      assert.equal(found, expected.get(item.key), `seed ${seed}`)
      if (found !== undefined && expected.delete(item.key)) table.delete(found)
      if (random.unit() >= addedShare) continue
      table.add(item)
      expected.set(item.key, item)
    }
    const listed = Array.from({ length: slotCount }, (_, slot) =>
      table.slot(slot).map(({ key }) => `${slot} ${key}`),
    )
    assert.deepEqual(
      listed.flat().sort(),
      [...expected.values()].map(({ key, hash }) => `${hash % slotCount} ${key}`).sort(),
    )
    assert.equal(table.random(() => random.unit()) === undefined, expected.size === 0)
    for (const item of expected.values()) {
      let size = 0
      for (let other: Item | undefined = item; other !== undefined; other = other.next) size++
      assert.ok(size <= 16)
    }
  }
})
