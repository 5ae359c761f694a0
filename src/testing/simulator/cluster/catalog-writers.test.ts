import assert from 'node:assert/strict'
import test from 'node:test'
import { utf8Encode } from '../../../base/util/index.ts'
import { CatalogWriters } from './catalog-writers.ts'

/** Reports the version and the value that servers have seen of the entry. */
function violationsOf(...seen: readonly (readonly [number, string])[]): readonly string[] {
  const writers = new CatalogWriters(() => 0)
  for (const [version, text] of seen) writers.saw(1n, { name: 'list', version, value: utf8Encode(text) })
  return writers.violations.map(({ facts }) => facts)
}

test('lists that continue each other are accepted, in any order and with gaps', () => {
  assert.deepEqual(violationsOf([3, '1,a'], [9, '4,b,c,d'], [5, '2,a,b'], [3, '1,a']), [])
  assert.deepEqual(violationsOf([3, '1,a'], [90, '40,x,y']), [])
})

test('a lost, replaced or exchanged item is a violation', () => {
  assert.equal(violationsOf([3, '2,a,b'], [5, '2,a,c']).length, 1, 'the count did not grow')
  assert.equal(violationsOf([3, '2,a,b'], [5, '3,a,c,d']).length, 1)
  assert.equal(violationsOf([5, '3,a,c,d'], [3, '2,a,b']).length, 1, 'the later list was seen first')
  assert.equal(violationsOf([3, '2,a,b'], [3, '2,a,c']).length, 1, 'two servers differ at a version')
})
