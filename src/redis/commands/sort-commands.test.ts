import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Replica } from '../../../test/support/redis-replica.ts'

test('SORT with a limit gives that part of its whole result, also if it drops items on the way', () => {
  const replica = new Replica()
  const numbers = Array.from({ length: 1_200 }, (_, at) => `${(at * 7_919) % 1_009}`)
  replica.reply('RPUSH', 'list', ...numbers)
  replica.reply('SADD', 'set', ...numbers)
  replica.reply('ZADD', 'zset', ...numbers.flatMap((number) => [number, number]))
  const sorted = (...words: readonly string[]) =>
    replica.reply(...words.join(' ').split(' ')) as readonly string[]
  assert.deepEqual(
    sorted('SORT list'),
    numbers.toSorted((one, other) => Number(one) - Number(other)),
  )
  assert.deepEqual(sorted('SORT list BY nosort DESC'), numbers.toReversed())
  for (const key of ['list', 'set', 'zset'])
    for (const order of ['ASC', 'ALPHA DESC', 'BY missing:* ALPHA', 'BY nosort', 'BY nosort DESC']) {
      const whole = sorted('SORT', key, order)
      assert.deepEqual(sorted('SORT', key, order, 'LIMIT 3 5'), whole.slice(3, 8), `${key} ${order}`)
      assert.deepEqual(sorted('SORT', key, order, 'LIMIT 1000 -1'), whole.slice(1_000), `${key} ${order}`)
    }
  replica.run('RPUSH list text')
  assert.match(replica.run('SORT list LIMIT 0 1'), /can't be converted/)
})
