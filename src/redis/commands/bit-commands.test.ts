import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Member } from '../../../test/support/redis-member.ts'
import { Replica } from '../../../test/support/redis-replica.ts'
import { stepsOf } from '../../base/util/index.ts'
import { start } from './execute.ts'

test('bits of a long string are counted, found and combined in steps', () => {
  const member = new Member()
  for (const offset of [3, 524_287, 524_288, 8_000_005]) member.run('SETBIT', 'a', `${offset}`, '1')
  const cases = {
    'BITCOUNT a': 4,
    'BITCOUNT a 4 8000004 BIT': 2,
    'BITPOS a 1 524289 -1 BIT': 8_000_005,
    'BITOP NOT b a': 1_000_001,
    'BITCOUNT b': 8_000_004,
    'BITPOS b 0 65537': 8_000_005,
  }
  for (const [line, expected] of Object.entries(cases)) {
    const steps = stepsOf(start(member.keyspace, line.split(' ')))
    let [step, count] = [steps.next(), 1]
    for (; step.done !== true; count++) step = steps.next()
    assert.deepEqual([step.value, count > 10], [expected, true], line)
  }
})

test('BITCOUNT counts each range of bits, wherever it begins and ends within a word', () => {
  const replica = new Replica()
  const text = '\xff\x81\x00\x7e\xa5\x01\xfe\x80\x33\xff\x10\xc7\xff'
  const bits = [...text].flatMap((byte) => [...byte.charCodeAt(0).toString(2).padStart(8, '0')])
  replica.reply('SET', 'bits', text)
  for (let first = 0; first < bits.length; first += 3)
    for (let last = first; last < bits.length; last++) {
      const count = bits.slice(first, last + 1).filter((bit) => bit === '1').length
      assert.equal(replica.reply('BITCOUNT', 'bits', `${first}`, `${last}`, 'BIT'), count)
    }
})
