import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import test from 'node:test'
import { finish } from '../../base/util/index.ts'
import { xxh3, xxh3Wide } from './xxh3.ts'

test('the hashes of all sizes up to three blocks are those of libxxhash 0.8.1', () => {
  const all = createHash('sha1')
  let bytes = ''
  for (let size = 0; size < 2_200; size++) {
    all.update(finish(xxh3(bytes)))
    bytes += String.fromCharCode((size * size + 200) % 251)
  }
  assert.equal(all.digest('hex'), 'd0a30549c640e05feed4615c8db8d6427f9b1318')
})

test('the wide hashes of all sizes up to two blocks are those of libxxhash 0.8.1', () => {
  const all = createHash('sha1')
  let bytes = 'four'
  for (let size = 4; size < 1_100; size++) {
    all.update(finish(xxh3Wide(bytes)).join())
    bytes += String.fromCharCode((size * size + 200) % 251)
  }
  assert.equal(all.digest('hex'), '7781a550a68a17ef4e1f9c47f8c15327968abdd3')
})

test('a long string is hashed in steps', () => {
  assert.equal([...xxh3('x'.repeat(64 * 1_024))].length, 64)
})
