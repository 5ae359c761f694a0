import assert from 'node:assert/strict'
import test from 'node:test'
import { checkOwners, type Ownership } from './check-owners.ts'

const owned = (fromAt: number, untilAt: number): Ownership => ({
  client: 'c',
  key: 'door/1',
  fromAt,
  untilAt,
})

test('owners may follow each other, and each one within the time of another is a violation', () => {
  assert.deepEqual(checkOwners([owned(5, 9), owned(0, 5), owned(9, Number.POSITIVE_INFINITY)]), [])
  assert.equal(checkOwners([owned(0, 6), owned(5, 9)]).length, 1)
  assert.equal(checkOwners([owned(3, 4), owned(1, 2), owned(0, Number.POSITIVE_INFINITY)]).length, 2)
})
