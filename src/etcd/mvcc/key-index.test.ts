import { strict as assert } from 'node:assert'
import { test } from 'node:test'
import { compareBytes, hexFromBytes, SeededRandom } from '../../base/util/index.ts'
import { KeyIndex } from './key-index.ts'
import { encodeKey, encodeLiveRow, rowModRevision } from './rows.ts'

function rowOf(modRevision: number): Uint8Array {
  return encodeLiveRow({ modRevision, sub: 0, createRevision: 1, version: 1, lease: 0n })
}

test('random changes give the same content as a sorted list', () => {
  const random = new SeededRandom(7)
  const index = new KeyIndex()
  let model = new Map<string, { encodedKey: Uint8Array; revision: number }>()
  let pairs: { encodedKey: Uint8Array; revision: number }[] = []
  const draw = (): Uint8Array => {
    const size = random.between(0, 50) === 0 ? 1 + random.between(0, 5_000) : 1 + random.between(0, 4)
    return encodeKey(Uint8Array.from({ length: size }, () => random.between(0, 8)))
  }
  const sort = (): void => {
    pairs = [...model.values()].sort((left, right) => compareBytes(left.encodedKey, right.encodedKey))
  }
  for (let step = 1; step <= 30_000; step++) {
    // The index first grows and then shrinks until it is empty.
    const encodedKey =
      step > 15_000 && pairs.length > 0 ? (pairs[step % pairs.length]?.encodedKey ?? draw()) : draw()
    const name = hexFromBytes(encodedKey)
    assert.equal(index.has(encodedKey), model.has(name))
    const row = index.get(encodedKey)
    assert.equal(row && rowModRevision(row), model.get(name)?.revision)
    if (model.has(name) && (step > 15_000 || random.between(0, 4) === 0)) {
      index.delete(encodedKey)
      model.delete(name)
    } else if (step <= 15_000) {
      index.set(encodedKey, rowOf(step))
      model.set(name, { encodedKey, revision: step })
    }
    if (step % 500 !== 0) continue
    sort()
    const [one, other] = [draw(), draw()]
    const [first, end] = compareBytes(one, other) <= 0 ? [one, other] : [other, one]
    for (const bounds of [
      { first: Uint8Array.of(0), end: undefined },
      { first, end },
      { first, end: undefined },
      { first: end, end: first },
    ]) {
      const expected = pairs.filter(
        ({ encodedKey: at }) =>
          compareBytes(at, bounds.first) >= 0 &&
          (bounds.end === undefined || compareBytes(at, bounds.end) < 0),
      )
      assert.equal(index.count(bounds), expected.length)
      const seen: { encodedKey: Uint8Array; revision: number }[] = []
      assert.ok(
        index.scan(bounds, (at, found) => seen.push({ encodedKey: at, revision: rowModRevision(found) }) > 0),
      )
      assert.deepEqual(seen, expected)
      const walked: { encodedKey: Uint8Array; revision: number }[] = []
      for (const cursor = index.cursor(bounds); cursor.encodedKey !== undefined; cursor.advance()) {
        walked.push({ encodedKey: cursor.encodedKey, revision: rowModRevision(cursor.row) })
      }
      assert.deepEqual(walked, expected)
    }
    if (step === 15_000) assert.ok(pairs.length > 1_000, 'there were many leaves')
  }
  assert.equal(index.count({ first: Uint8Array.of(0), end: undefined }), 0)
  index.set(encodeKey(Uint8Array.of(1)), rowOf(1))
  index.clear()
  model = new Map()
  assert.equal(index.count({ first: Uint8Array.of(0), end: undefined }), 0)
})

test('a key inserted at any place of a full leaf is found', () => {
  const all = { first: Uint8Array.of(0), end: undefined }
  const encodedKeyOf = (number: number): Uint8Array => encodeKey(Uint8Array.of(1, number >> 8, number))
  for (let place = 0; place <= 256; place++) {
    const index = new KeyIndex()
    for (let number = 1; number <= 256; number++) index.set(encodedKeyOf(2 * number), rowOf(number))
    const encodedKey = encodedKeyOf(2 * place + 1)
    index.set(encodedKey, rowOf(1_000))
    assert.deepEqual(
      [index.count(all), index.count({ first: encodedKey, end: undefined })],
      [257, 257 - place],
    )
    let last = new Uint8Array(0)
    index.scan(all, (at) => {
      assert.ok(compareBytes(last, at) < 0)
      last = Uint8Array.from(at)
      return true
    })
    index.delete(encodedKey)
    assert.equal(index.has(encodedKey), false)
    assert.equal(index.count(all), 256)
  }
})

test('get returns a copy, and a visitor can stop a scan but not write', () => {
  const index = new KeyIndex()
  for (let key = 0; key < 1_000; key++) index.set(encodeKey(Uint8Array.of(key >> 8, key)), rowOf(1))
  const encodedKey = encodeKey(Uint8Array.of(2, 2))
  const before = index.get(encodedKey)
  index.set(encodedKey, rowOf(2))
  assert.equal(before && rowModRevision(before), 1)
  let visited = 0
  assert.equal(
    index.scan({ first: Uint8Array.of(0), end: undefined }, () => ++visited < 300),
    false,
  )
  assert.equal(visited, 300)
  assert.throws(
    () =>
      index.scan({ first: Uint8Array.of(0), end: undefined }, (at) => {
        index.delete(at)
        return true
      }),
    /written to while they were read/,
  )
  assert.throws(() => index.delete(encodeKey(Uint8Array.of(9, 9, 9))), /was live/)
})
