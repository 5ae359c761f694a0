import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Member } from '../../../test/support/redis-member.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { execute } from './execute.ts'

test('BITFIELD and BITOP take as many arguments as a request can have', (t) => {
  if (isLeftOut(t)) return
  const member = new Member()
  const fields = Array.from({ length: 250_000 }, () => ['SET', 'u1', '0', '1']).flat()
  const answers = execute(member.keyspace, ['BITFIELD', 'a', ...fields]) as readonly unknown[]
  assert.equal(answers.length, 250_000)
  const keys = Array.from({ length: 250_000 }, () => 'a')
  assert.equal(execute(member.keyspace, ['BITOP', 'OR', 'b', ...keys]), 1)
})
