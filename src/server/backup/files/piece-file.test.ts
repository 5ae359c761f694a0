import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'node:test'
import { frameOf, readPieces } from './piece-file.ts'

test('a file of pieces is read as it was written, and a large or cut piece is damage', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-pieces-'))
  t.after(() => rmSync(directory, { recursive: true }))
  const path = join(directory, 'pieces')
  const texts = ['one', '', 'three']
  const content = Buffer.concat(texts.map((text) => frameOf(Buffer.from(text))))
  assert.equal(content.toString(), '\x03\0\0\0one\0\0\0\0\x05\0\0\0three')
  writeFileSync(path, content)

  const damaged = new Error('damaged')
  const read = (pieceBytesMax: number): string[] =>
    Array.from(readPieces(path, { bytes: content.length, pieceBytesMax, damaged }), String)
  assert.deepEqual(read(5), texts)
  assert.throws(() => read(4), damaged)
  truncateSync(path, content.length - 1)
  assert.throws(() => read(5), damaged)
})
