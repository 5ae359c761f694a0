import assert from 'node:assert/strict'
import test from 'node:test'
import { SeededRandom } from './random.ts'
import { StringMap } from './string-map.ts'

const keys = [0, 16_382, 16_383, 32_765, 32_766].flatMap((size) =>
  ['', 'a', 'b', 'ab'].map((end) => 'x'.repeat(size) + end),
)

test('a StringMap behaves like a Map, also with long keys and more entries than one table takes', () => {
  const random = new SeededRandom(1)
  const [own, model] = [new StringMap<number>(3), new Map<string, number>()]
  for (let step = 0; step < 500; step++) {
    const key = keys[Math.floor(random.unit() * keys.length)] as string
    assert.equal(own.get(key), model.get(key))
    if (random.unit() < 0.4) assert.equal(own.delete(key), model.delete(key))
    else assert.equal(own.set(key, step).size, model.set(key, step).size)
  }
  assert.deepEqual([...own], [...model])
})

test('no Map gets a key that V8 hashes by its length', (t) => {
  const set = t.mock.method(Map.prototype, 'set')
  const map = new StringMap<true>()
  for (const key of keys) map.set(key, true)
  const sizes = set.mock.calls.map(({ arguments: [key] }) => (typeof key === 'string' ? key.length : 0))
  assert.equal(Math.max(...sizes), 16_383)
})
