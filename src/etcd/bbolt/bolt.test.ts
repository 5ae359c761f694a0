import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'node:test'
import { sparseBytes } from '../../../test/support/sparse-bytes.ts'
import {
  emptyBytes,
  isQuorateError,
  latin1FromBytes,
  SeededRandom,
  utf8Encode,
} from '../../base/util/index.ts'
import { BoltReader, type BoltSource, BoltWriter } from './index.ts'

type Buckets = Readonly<Record<string, readonly (readonly [key: string, value: string])[]>>

const folder = join(import.meta.dirname, 'testdata')

function sourceOf(bytes: Uint8Array): BoltSource {
  return { size: bytes.length, read: (position, count) => bytes.subarray(position, position + count) }
}

function write(buckets: Buckets): Uint8Array {
  const writer = new BoltWriter()
  const parts: Uint8Array[] = []
  for (const [name, pairs] of Object.entries(buckets)) {
    const bucket = writer.beginBucket(utf8Encode(name))
    for (const [key, value] of pairs) bucket.put(utf8Encode(key), utf8Encode(value))
    bucket.end()
    parts.push(writer.take())
  }
  const head = writer.finish()
  return Buffer.concat([head, ...parts, writer.take()])
}

function read(bytes: Uint8Array): Buckets {
  const reader = new BoltReader(sourceOf(bytes))
  return Object.fromEntries(
    reader.buckets.map((name) => [
      name,
      Array.from(reader.pairs(name), ({ key, value }) => [latin1FromBytes(key), latin1FromBytes(value)]),
    ]),
  )
}

function numbered(count: number, valueSize: (at: number) => number): Buckets[string] {
  return Array.from({ length: count }, (_, at) => [
    `key${String(at).padStart(7, '0')}`,
    'v'.repeat(valueSize(at)),
  ])
}

test('files of the real library are read', () => {
  const names = readdirSync(folder)
  assert.ok(names.length >= 2, 'there are files to read')
  const expected: Buckets = {
    empty: [],
    large: [
      ['a', 'x'.repeat(2500)],
      ['b', ''],
      ['c', 'y'.repeat(600)],
    ],
    many: Array.from({ length: 60 }, (_, at) => [
      `key${String(5 * at).padStart(3, '0')}`,
      String(25 * at * at),
    ]),
    small: [['one', '1']],
  }
  for (const name of names)
    assert.deepEqual(read(sparseBytes(readFileSync(join(folder, name), 'utf8'))), expected, name)
})

test('a file that was written is read back: buckets of every size, and values larger than a page', () => {
  const random = new SeededRandom(1)
  const sizes = [0, 1, 5, 60, 61, 200, 9_000]
  for (const count of sizes) {
    const small = numbered(count, () => random.between(0, 40))
    const mixed = numbered(Math.min(count, 300), (at) => (at % 7 === 0 ? random.between(0, 20_000) : 10))
    const buckets = { a: mixed, b: small, c: [] }
    const bytes = write(buckets)
    assert.equal(bytes.length % 4096, 0)
    assert.deepEqual(read(bytes), buckets, `${count} pairs`)
    const reader = new BoltReader(sourceOf(bytes))
    for (const [key, value] of mixed) {
      assert.equal(latin1FromBytes(reader.get('a', utf8Encode(key)) ?? emptyBytes), value)
      assert.equal(reader.get('a', utf8Encode(`${key}x`)), undefined)
    }
    assert.equal(reader.get('a', utf8Encode('')), undefined)
  }
})

test('the writer keeps only unfinished pages, however many pairs there are', () => {
  const writer = new BoltWriter()
  const bucket = writer.beginBucket(utf8Encode('key'))
  let largest = 0
  let pages = 0
  for (const [key, value] of numbered(20_000, () => 100)) {
    bucket.put(utf8Encode(key), utf8Encode(value))
    largest = Math.max(largest, writer.waitingBytes)
    if (writer.waitingBytes > 0) pages += writer.take().length / 4096
  }
  assert.ok(pages > 600, `${pages} pages`)
  assert.ok(largest <= 4 * 4096, `${largest} bytes`)
})

test('a damaged file ends in an error or in other data, and never in an endless loop', () => {
  const whole = write({ a: numbered(400, (at) => (at === 7 ? 9_000 : 10)), b: [['x', 'y']], c: [] })
  const random = new SeededRandom(2)
  const codes = new Set<string>()
  for (let round = 0; round < 1_000; round++) {
    const bytes = Uint8Array.from(whole)
    // Most bytes of a page are content. Its structure is at the start.
    const page = random.between(0, bytes.length / 4096)
    const at = page * 4096 + random.between(0, random.chance(0.5) ? 64 : 4096)
    bytes[at] = random.between(0, 256)
    try {
      read(random.chance(0.1) ? bytes.subarray(0, random.between(0, bytes.length)) : bytes)
    } catch (error) {
      assert.ok(isQuorateError(error, 'data-damaged'), `round ${round}: ${error}`)
      codes.add(error.message.replaceAll(/\d+/g, '#'))
    }
  }
  assert.ok(codes.size >= 6, `kinds of damage that were noticed: ${[...codes].join('; ')}`)
})
