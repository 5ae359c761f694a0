import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SeededRandom } from '../../base/util/index.ts'
import { LoneValue } from '../clocks/index.ts'
import { seededHashOf, slotOf } from '../structures/index.ts'
import { CrdtMap } from './crdt-map.ts'
import { HashRegisters } from './hash-registers.ts'
import { PackedKeys, type PackedRegisters, packedSizeMax } from './packed-keys.ts'
import { LoneSum, type Register, remove } from './register.ts'

const timestamp = 2 ** 52 + 1
const stringRegister = (string: string): LoneValue<string> => new LoneValue(7, timestamp, string)
const removed = <Value>(value: Value): Register<Value, never> =>
  remove(new LoneValue(7, 1, value), { actor: 7, timestamp })
const textAt = (packed: PackedKeys, key: string): string | undefined =>
  packed.get(key)?.string.values[0]?.value

test('strings, counters and expiries come back as they were', () => {
  const packed = new PackedKeys(1, slotOf)
  const allBytes = String.fromCharCode(...Array.from({ length: 256 }, (_, byte) => byte))
  const keys: Record<string, PackedRegisters> = {
    '': { string: stringRegister(''), expiry: undefined },
    [allBytes]: { string: stringRegister(allBytes), expiry: undefined },
    session: {
      string: new LoneValue(2 ** 31 - 1, timestamp, 'x'),
      expiry: new LoneValue(0, timestamp + 1, 2 ** 63),
    },
    kept: { string: new LoneValue(0, 1, 'x'), expiry: new LoneValue(3, 2, Number.POSITIVE_INFINITY) },
    lowest: {
      string: new LoneSum({ actor: 7, timestamp }, timestamp - 5, -(2n ** 63n)),
      expiry: new LoneValue(7, 9, 1_000),
    },
  }
  for (const [key, { string, expiry }] of Object.entries(keys)) assert(packed.set(key, string, expiry))
  for (const [key, registers] of Object.entries(keys)) assert.deepEqual(packed.get(key), registers)
})

test('a key that a cell cannot hold is refused, and its old cell goes', () => {
  const unusual: Record<string, Partial<PackedRegisters>> = {
    long: { string: stringRegister('x'.repeat(packedSizeMax)) },
    removed: { string: removed('x') },
    'large actor': { string: new LoneValue(2 ** 31, timestamp, 'x') },
    'large sum': { string: new LoneSum({ actor: 7, timestamp }, 1, 2n ** 63n) },
    'removed end': { string: stringRegister('x'), expiry: removed(5) },
    'only an end': { expiry: new LoneValue(7, 2, 5) },
  }
  const packed = new PackedKeys(1, slotOf)
  for (const [key, { string, expiry }] of Object.entries(unusual)) {
    packed.set(key, stringRegister('old'), undefined)
    assert.equal(packed.set(key, string, expiry), false, key)
    assert.equal(packed.get(key), undefined, key)
  }
  assert.equal(packed.size, 0)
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
  const packed = new PackedKeys(1, slotOf)
  packed.set(one, stringRegister('one'), undefined)
  assert.equal(packed.get(other), undefined)
  packed.set(other, stringRegister('other'), undefined)
  assert.deepEqual([textAt(packed, one), textAt(packed, other)], ['one', 'other'])
  packed.delete(one)
  assert.deepEqual([textAt(packed, one), textAt(packed, other)], [undefined, 'other'])
})

test('keys that come, grow, shrink and go at random are those of a Map', () => {
  const random = new SeededRandom(1)
  const packed = new PackedKeys(1, slotOf)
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
        packed.set(key, stringRegister(model.get(key) as string), undefined)
      }
    }
    for (const key of names) assert.equal(textAt(packed, key), model.get(key))
    for (const slot of new Set(names.map(slotOf))) {
      const expected = [...model.keys()].filter((key) => slotOf(key) === slot)
      assert.deepEqual([...packed.keysOf(slot, () => true)].sort(), expected.sort())
      assert.equal(packed.countOf(slot), expected.length)
    }
  }
})

test('an iteration over a slot in several turns gets the current state of each key that stays, while cells move', () => {
  const data = new CrdtMap()
  const set = (key: string, string: string, later: number): void => {
    data.merge({ key, part: 'string', field: '', register: new LoneValue(7, timestamp + later, string) })
  }
  const names = Array.from({ length: 30 }, (_, i) => `{a}${i}`)
  for (const key of names) set(key, 'first', 0)
  const read = new Map<string, unknown>()
  for (const { key, register } of data.updatesOf(slotOf('a'))) {
    assert.equal(register.values[0]?.value, data.key(key)?.string)
    read.set(key, register)
    // Each key goes to a cell of another size, or to the heap.
    for (const name of names) set(name, 'x'.repeat((read.size % 3) * 3_000), read.size)
  }
  assert.deepEqual([...read.keys()].sort(), names.sort())
})

test('a walk over a large hash gets each field that stays, while fields are removed and written again', () => {
  const registers = new HashRegisters(1)
  const fields = Array.from({ length: 2_000 }, (_, i) => `${i}`)
  for (const field of fields) registers.set(field, stringRegister(field))
  const random = new SeededRandom(1)
  const read = new Set<string>()
  for (const [field, register] of registers) {
    assert.deepEqual(register, registers.get(field))
    read.add(field)
    const changed = random.pick(fields)
    registers.set(changed, random.pick([removed('x'), stringRegister('again')]))
  }
  assert.deepEqual([read.size, registers.size], [2_000, 2_000])
  for (const field of fields) registers.delete(field)
  assert.deepEqual([registers.size, [...registers]], [0, []])
})
