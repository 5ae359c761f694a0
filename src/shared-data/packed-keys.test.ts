import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SeededRandom } from '../base/index.ts'
import { LoneValue } from '../versions/index.ts'
import { CellIndex } from './cell-index.ts'
import { Cells, cellSizeMax, noAddress } from './cells.ts'
import { seededHashOf } from './hash.ts'
import { PackedKeys } from './packed-keys.ts'
import { LoneSum, remove } from './place.ts'
import { SharedData } from './shared-data.ts'
import { SharedKey } from './shared-key.ts'
import { slotOf } from './slot.ts'

const stamp = 2 ** 52 + 1
const textKey = (text: string): SharedKey => new SharedKey(new LoneValue(7, stamp, text))
const placesOf = (known: SharedKey | undefined): unknown => [known?.onlyText, known?.end]

test('texts, counters and ends come back as they were', () => {
  const packed = new PackedKeys(1)
  const allBytes = String.fromCharCode(...Array.from({ length: 256 }, (_, byte) => byte))
  const keys = {
    '': textKey(''),
    [allBytes]: textKey(allBytes),
    session: new SharedKey(new LoneValue(2 ** 31 - 1, stamp, 'x'), new LoneValue(0, stamp + 1, 2 ** 63)),
    kept: new SharedKey(new LoneValue(0, 1, 'x'), new LoneValue(3, 2, Number.POSITIVE_INFINITY)),
    lowest: new SharedKey(
      new LoneSum({ actor: 7, stamp }, stamp - 5, -(2n ** 63n)),
      new LoneValue(7, 9, 1_000),
    ),
  }
  for (const [key, known] of Object.entries(keys)) assert(packed.set(key, known))
  for (const [key, known] of Object.entries(keys))
    assert.deepEqual(placesOf(packed.get(key)), placesOf(known))
})

test('a key that a cell cannot hold is refused, and its old cell goes', () => {
  const withField = textKey('x')
  withField.merge('hash', 'field', new LoneValue(7, stamp, 'y'), true)
  const unusual = {
    long: textKey('x'.repeat(cellSizeMax)),
    removed: new SharedKey(remove(new LoneValue(7, 1, 'x'), { actor: 7, stamp })),
    'large actor': new SharedKey(new LoneValue(2 ** 31, stamp, 'x')),
    'large sum': new SharedKey(new LoneSum({ actor: 7, stamp }, 1, 2n ** 63n)),
    'removed end': new SharedKey(
      new LoneValue(7, 1, 'x'),
      remove(new LoneValue(7, 2, 5), { actor: 7, stamp }),
    ),
    withField,
  }
  const packed = new PackedKeys(1)
  for (const [key, known] of Object.entries(unusual)) {
    packed.set(key, textKey('old'))
    assert.equal(packed.set(key, known), false, key)
    assert.equal(packed.get(key), undefined, key)
  }
  assert(packed.isEmpty)
})

test('two keys with the same hash stay apart', () => {
  const byHash = new Map<number, string>()
  let [one, other]: [string | undefined, string] = [undefined, '']
  for (let i = 1_000_000; one === undefined; i++) {
    other = `${i}`
    one = byHash.get(seededHashOf(1, other))
    byHash.set(seededHashOf(1, other), other)
  }
  assert.notEqual(seededHashOf(2, one), seededHashOf(2, other), 'only with this seed')
  const packed = new PackedKeys(1)
  packed.set(one, textKey('one'))
  assert.equal(packed.get(other), undefined)
  packed.set(other, textKey('other'))
  assert.deepEqual([packed.get(one)?.text, packed.get(other)?.text], ['one', 'other'])
  packed.delete(one)
  assert.deepEqual([packed.get(one)?.text, packed.get(other)?.text], [undefined, 'other'])
})

test('keys that come, grow, shrink and go at random are those of a Map', () => {
  const random = new SeededRandom(1)
  const packed = new PackedKeys(1)
  const model = new Map<string, string>()
  const names = Array.from({ length: 6_000 }, (_, i) => `{${i % 5}}${i}`)
  // Pages and tables fill, empty, and fill again.
  for (const removalsOfTen of [1, 9, 3, 10]) {
    for (let step = 0; step < 15_000; step++) {
      const key = random.pick(names)
      if (random.between(0, 10) < removalsOfTen) {
        packed.delete(key)
        model.delete(key)
      } else {
        model.set(key, `${step}`.padEnd(random.pick([5, 5, 30, 700]), key))
        packed.set(key, textKey(model.get(key) as string))
      }
    }
    for (const key of names) assert.equal(packed.get(key)?.text, model.get(key))
    for (const slot of new Set(names.map(slotOf))) {
      const expected = [...model.keys()].filter((key) => slotOf(key) === slot)
      assert.deepEqual([...packed.keysOf(slot, () => true)].sort(), expected.sort())
      assert.equal(packed.countOf(slot), expected.length)
    }
  }
})

test('the index finds all cells of a hash, also where a run of entries passes the end of its table', () => {
  const random = new SeededRandom(1)
  const index = new CellIndex()
  const hashes = [0, 1, 2, 0xfffd, 0xfffe, 0xffff]
  const model = new Map<number, number>()
  for (let step = 0; step < 2_000; step++) {
    const address = random.between(0, 24)
    const known = model.get(address)
    if (known === undefined) {
      model.set(address, random.pick(hashes))
      index.add(model.get(address) as number, address)
    } else {
      model.delete(address)
      index.remove(known, address)
    }
    const found = new Map<number, number>()
    for (const hash of hashes) {
      for (let at = index.find(hash); at !== noAddress; at = index.find(hash, at)) found.set(at, hash)
    }
    assert.deepEqual(found, model)
  }
})

test('the memory of cells returns when most of them are freed, wherever those are', () => {
  const cells = new Cells()
  const addresses = Array.from({ length: 50_000 }, () => cells.take(400))
  assert(cells.heldBytes < 1.01 * 50_000 * 400)
  for (let left = 50_000; left > 1_000; left--) cells.free(addresses[7_919 % left] as number)
  assert(cells.heldBytes <= 3 * 1_024 * 400)
})

test('who reads a slot over several turns gets each key that stays, as it is then, while cells move', () => {
  const data = new SharedData()
  const set = (key: string, text: string, later: number): void => {
    data.merge({ key, part: 'text', field: '', place: new LoneValue(7, stamp + later, text) })
  }
  const names = Array.from({ length: 30 }, (_, i) => `{a}${i}`)
  for (const key of names) set(key, 'first', 0)
  const read = new Map<string, unknown>()
  for (const { key, place } of data.updatesOf(slotOf('a'))) {
    assert.equal(place.values[0]?.value, data.key(key)?.text)
    read.set(key, place)
    // Each key goes to a cell of another size, or to the heap.
    for (const name of names) set(name, 'x'.repeat((read.size % 3) * 3_000), read.size)
  }
  assert.deepEqual([...read.keys()].sort(), names.sort())
})
