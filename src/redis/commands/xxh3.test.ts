import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import test from 'node:test'
import { finish } from '../../base/util/index.ts'
import { xxh3 } from './xxh3.ts'

test('the hashes of all sizes up to three blocks are those of libxxhash 0.8.1', () => {
  const all = createHash('sha1')
  let bytes = ''
  for (let size = 0; size < 2_200; size++) {
    all.update(finish(xxh3(bytes)))
    bytes += String.fromCharCode((size * size + 200) % 251)
  }
  assert.equal(all.digest('hex'), 'd0a30549c640e05feed4615c8db8d6427f9b1318')
})

test('a long string is hashed in steps', () => {
  assert.equal([...xxh3('x'.repeat(64 * 1_024))].length, 64)
})
