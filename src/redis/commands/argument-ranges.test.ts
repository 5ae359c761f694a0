import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Member } from '../../../test/support/redis-member.ts'

test('numbers beyond the ranges of Redis get its errors, and change nothing', () => {
  const member = new Member()
  member.run('SET', 'a', '1')
  member.run('XGROUP', 'CREATE', 's', 'g', '0', 'MKSTREAM')
  const cases = {
    'EXPIRE a -9223372036854776': "-ERR invalid expire time in 'expire' command",
    'XAUTOCLAIM s g c 0 0 COUNT 8070450532247928833': '-ERR COUNT must be > 0',
    'ZPOPMIN a -1': '-ERR value is out of range, must be positive',
    'ZPOPMAX a 0': '-WRONGTYPE Operation against a key holding the wrong kind of value',
    'TTL a': ':-1',
  }
  for (const [line, reply] of Object.entries(cases)) assert.equal(member.run(...line.split(' ')), reply, line)
})
