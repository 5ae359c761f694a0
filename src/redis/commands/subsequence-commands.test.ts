import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Member } from '../../../test/support/redis-member.ts'

test('LCS gives the subsequence, its length or its runs, and refuses too much work', () => {
  const member = new Member()
  member.run('MSET', 'a', 'ohmytext', 'b', 'mynewtext', 'long', 'x'.repeat(12_000))
  assert.equal(member.reply('LCS', 'a', 'b'), 'mytext')
  assert.equal(member.reply('LCS', 'a', 'none'), '')
  assert.equal(member.reply('LCS', 'a', 'b', 'LEN'), 6)
  assert.equal(
    member.run('LCS', 'a', 'b', 'IDX'),
    '*4 $7 matches *2 *2 *2 :4 :7 *2 :5 :8 *2 *2 :2 :3 *2 :0 :1 $3 len :6',
  )
  assert.equal(
    member.run('LCS', 'a', 'b', 'IDX', 'MINMATCHLEN', '4', 'WITHMATCHLEN'),
    '*4 $7 matches *1 *3 *2 :4 :7 *2 :5 :8 :4 $3 len :6',
  )
  assert.match(member.run('LCS', 'long', 'long'), /^-ERR Insufficient memory/)
})
