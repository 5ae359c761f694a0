import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Member } from '../../../test/support/redis-member.ts'

test('SORT refuses to show so much that the memory could be full', () => {
  const member = new Member()
  member.run('RPUSH', 'l', ...Array.from({ length: 1_000 }, (_, i) => `${i}`))
  const shown = Array.from({ length: 5_001 }, () => ['GET', '#']).flat()
  assert.equal(member.run('SORT', 'l', ...shown), '-ERR value is out of range')
  assert.equal(member.run('SORT', 'l', 'LIMIT', '7', '1', ...shown).slice(0, 11), '*5001 $1 7 ')
})
