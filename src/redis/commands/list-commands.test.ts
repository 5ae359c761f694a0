import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Member } from '../../../test/support/redis-member.ts'
import { SeededRandom } from '../../base/util/index.ts'

test('inserts at the same position never run out of room', () => {
  const member = new Member()
  const expected = ['first', 'last']
  member.run('RPUSH', 'list', ...expected)
  for (let i = 0; i < 600; i++) {
    member.run('LINSERT', 'list', 'BEFORE', 'last', `${i}`)
    expected.splice(-1, 0, `${i}`)
  }
  assert.deepEqual(member.reply('LRANGE', 'list', '0', '-1'), expected)
})

test('random changes leave the same elements as in an array, also far from the start', () => {
  const seed = 7
  const random = new SeededRandom(seed)
  const member = new Member()
  // As after months of a queue.
  member.keyspace.setElement('list', 2 ** 40, 'first')
  const expected = ['first']
  for (let step = 0; step < 1_000; step++) {
    const text = `${step}`
    const index = random.between(0, expected.length)
    const pivot = expected[index] as string
    const actions = [
      () => member.run('RPUSH', 'list', text) && expected.push(text),
      () => member.run('LPUSH', 'list', text) && expected.unshift(text),
      () => member.run('LINSERT', 'list', 'AFTER', pivot, text) && expected.splice(index + 1, 0, text),
      () => member.run('LINSERT', 'list', 'BEFORE', pivot, text) && expected.splice(index, 0, text),
      () => expected.length > 1 && member.run('LREM', 'list', '1', pivot) && expected.splice(index, 1),
      () => member.run('RPOPLPUSH', 'list', 'list') && expected.unshift(expected.pop() as string),
    ]
    random.pick(actions)()
  }
  assert.deepEqual(member.reply('LRANGE', 'list', '0', '-1'), expected, `seed ${seed}`)
})

test('while several nodes write the data, lists can only be read', () => {
  const member = new Member()
  member.run('RPUSH', 'list', 'a', 'b')
  member.isOnlyWriter = false
  for (const line of [
    'RPUSH list c',
    'LPOP list',
    'RENAME list other',
    'COPY list other',
    'LMPOP 1 none LEFT',
    'LMOVE none other LEFT LEFT',
  ]) {
    assert.match(member.run(...line.split(' ')), /^-ERR Lists can only be changed/, line)
  }
  assert.equal(member.run('LRANGE', 'list', '0', '-1'), '*2 $1 a $1 b')
})
