// Flips bits in the file of an open store. LMDB sees them at once, because it maps the file.
import assert from 'node:assert/strict'
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'node:test'
import { isQuorateError, latin1FromBytes, utf8Encode } from '../../base/util/index.ts'
import { CheckedBackend, type KeyRange, type StoreReader } from '../tables/index.ts'
import { openLmdbStore } from './store.ts'

const rowCount = 40
/** Four pages for all rows, so that some keys have a copy in a branch. */
const valueBytes = 300
const keyOf = (row: number): Uint8Array => utf8Encode(`key ${10 + 2 * row}`)
const rows = Array.from({ length: rowCount }, (_, row) => ({
  key: keyOf(row),
  value: new Uint8Array(valueBytes).fill(row),
}))

type Read = (store: StoreReader) => string

function readOf(range: KeyRange): Read {
  return (store) =>
    Array.from(store.range('leases', range), ({ key, value }) => latin1FromBytes(key) + value.at(-1)).join()
}

/** Each key, also one between two rows, and ranges in both directions that begin and end at many places. */
const reads: readonly Read[] = [
  ...[...rows.keys(), 7.5].map((row) => (store: StoreReader) => `${store.get('leases', keyOf(row))?.at(-1)}`),
  ...[false, true].flatMap((reverse) => [
    readOf({ reverse }),
    ...[0, 7, 13, 20, 26, 33].map((row) => readOf({ first: keyOf(row), end: keyOf(row + 6), reverse })),
  ]),
]

test('with a flipped bit in a key or a value, each read has the right result or finds the damage', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-rows-'))
  t.after(() => rmSync(directory, { recursive: true }))
  const store = new CheckedBackend(await openLmdbStore(directory))
  await store.commit([{ table: 'leases', changes: rows }])
  const expected = reads.map((read) => read(store))
  const path = join(directory, 'data.mdb')
  const content = readFileSync(path)
  const file = openSync(path, 'r+')

  /** Returns the number of reads that find the damage. */
  const readFlipped = (at: number, bit: number): number => {
    writeSync(file, Uint8Array.of((content[at] as number) ^ bit), 0, 1, at)
    const failed = reads.filter((read, i) => {
      try {
        assert.equal(read(store), expected[i], `read ${i} with bit ${bit} of byte ${at}`)
        return false
      } catch (error) {
        if (!isQuorateError(error, 'data-damaged')) throw error
        return true
      }
    })
    writeSync(file, content, at, 1, at)
    return failed.length
  }

  let branchKeys = 0
  for (const { key, value } of rows) {
    let isFound = false
    // A key can also be in a branch, and in the unused part of a page.
    for (let at = content.indexOf(key); at >= 0; at = content.indexOf(key, at + 1)) {
      // It becomes the smallest key, the largest, that of another row, and one between two rows.
      const found = [
        readFlipped(at, 0x40),
        readFlipped(at, 0x80),
        readFlipped(at + 4, 1),
        readFlipped(at + 5, 1),
      ]
      const valueAt = at + key.length + 1
      if (content.subarray(valueAt, valueAt + valueBytes).equals(value))
        isFound ||= ![...found, readFlipped(valueAt + valueBytes - 1, 4)].includes(0)
      else if (found.some((count) => count > 0)) branchKeys++
    }
    assert.ok(isFound, `each damage of ${latin1FromBytes(key)} is found`)
  }
  assert.ok(branchKeys > 0, 'a key of a branch has misled a search')
  closeSync(file)
  await store.close()
})
