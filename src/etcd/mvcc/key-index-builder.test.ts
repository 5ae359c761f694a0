import { strict as assert } from 'node:assert'
import { test } from 'node:test'
import { isThorough } from '../../../test/support/slow.ts'
import { compareBytes, hexFromBytes, SeededRandom } from '../../base/util/index.ts'
import { KeyIndex } from './key-index.ts'
import { KeyIndexBuilder } from './key-index-builder.ts'
import { encodeKey, encodeLiveRow, rowModRevision } from './rows.ts'

const all = { first: Uint8Array.of(0), end: undefined }

function rowOf(modRevision: number, version: number): Uint8Array {
  return encodeLiveRow({ modRevision, sub: 0, createRevision: 1, version, lease: 0n })
}

function contentOf(index: KeyIndex): string[] {
  const found: string[] = []
  index.scan(all, (encodedKey, row) => found.push(`${hexFromBytes(encodedKey)} ${rowModRevision(row)}`) > 0)
  return found
}

/** Adds `count` versions, some of them tombstones, to a builder and, one by one, to an index. */
function buildBoth(count: number, draw: (i: number) => Uint8Array): { built: KeyIndex; expected: KeyIndex } {
  const random = new SeededRandom(count)
  const [builder, built, expected] = [new KeyIndexBuilder(), new KeyIndex(), new KeyIndex()]
  for (let i = 1; i <= count; i++) {
    const key = draw(i)
    const encodedKey = encodeKey(key)
    const isTombstone = random.chance(0.2)
    builder.add(key, rowOf(i, isTombstone ? 0 : 1))
    if (i % 100 === 0) for (const _ of builder.settle());
    if (!isTombstone) expected.set(encodedKey, rowOf(i, 1))
    else if (expected.has(encodedKey)) expected.delete(encodedKey)
  }
  for (const _ of builder.finish(built));
  return { built, expected }
}

test('the builder makes the same index as single changes', () => {
  const random = new SeededRandom(3)
  const text = (value: string): Uint8Array => Uint8Array.from(value, (letter) => letter.charCodeAt(0))
  const many = isThorough ? 60_000 : 6_000
  const number = (): string => String(random.between(0, many)).padStart(8, '0')
  for (const [name, count, draw] of [
    ['nothing', 0, () => text('')],
    ['one key', many, () => text('a')],
    ['keys with long beginnings in common', many, () => text(`/registry/pods/default/${number()}/status`)],
    ['ascending keys', many, (i: number) => text(String(i).padStart(9, '0'))],
    [
      'short keys with zeros',
      many,
      () => Uint8Array.from({ length: random.between(1, 9) }, () => random.between(0, 3)),
    ],
    ['long keys', isThorough ? 300 : 60, () => new Uint8Array(random.between(20_000, 20_100)).fill(7)],
  ] as const) {
    const { built, expected } = buildBoth(count, draw)
    const [found, wanted] = [contentOf(built), contentOf(expected)]
    // To compare so many texts one by one takes longer than to build both indexes.
    if (found.join() !== wanted.join()) assert.deepEqual(found, wanted, name)
    assert.equal(built.count(all), expected.count(all), name)
  }
})

test('packed leaves restore an index, which then accepts changes', () => {
  const random = new SeededRandom(4)
  const draw = (): Uint8Array =>
    Uint8Array.from({ length: 1 + random.between(0, 9) }, () => random.between(0, 9))
  const count = isThorough ? 20_000 : 5_000
  const { built } = buildBoth(count, draw)
  const again = new KeyIndex()
  for (const packedLeaf of built.packedLeaves()) again.append(packedLeaf.slice())
  assert.deepEqual(contentOf(again), contentOf(built))
  for (let i = 0; i < count; i++) {
    const encodedKey = encodeKey(draw())
    for (const index of [again, built]) {
      if (i % 3 > 0) index.set(encodedKey, rowOf(i, 1))
      else if (index.has(encodedKey)) index.delete(encodedKey)
    }
  }
  assert.deepEqual(contentOf(again), contentOf(built))
  let last: Uint8Array | undefined
  again.scan(all, (encodedKey) => {
    assert.ok(last === undefined || compareBytes(last, encodedKey) < 0)
    last = encodedKey
    return true
  })
  assert.deepEqual([...new KeyIndex().packedLeaves()], [])
})
