import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Member } from '../../../test/support/redis-member.ts'
import { Replica } from '../../../test/support/redis-replica.ts'
import { SeededRandom } from '../../base/util/index.ts'

test('a scan in steps returns every key once', () => {
  const member = new Member()
  const names = Array.from({ length: 500 }, (_, index) => `key:${index}`)
  for (const name of names) member.run('SET', name, '')
  const found: string[] = []
  let cursor = '0'
  do {
    const [next, keys] = member.reply('SCAN', cursor, 'COUNT', '20', 'MATCH', 'key:*') as [string, string[]]
    cursor = next
    found.push(...keys)
  } while (cursor !== '0')
  assert.deepEqual(found.sort(), names.sort())
})

test('a scan returns each member that stays from its start to its end, while others come and go', () => {
  for (let seed = 1; seed <= 8; seed++) {
    const random = new SeededRandom(seed)
    const member = new Member(seed)
    const size = random.between(100, 1_000)
    const staying = new Set(Array.from({ length: size }, (_, index) => `${index}`))
    member.run('SADD', 'set', ...staying)
    const found = new Set<string>()
    let [cursor, steps] = ['0', 0]
    do {
      for (let i = 0; i < 20; i++) {
        const gone = `${random.between(0, size)}`
        if (random.chance(0.3) && staying.delete(gone)) member.run('SREM', 'set', gone)
        else member.run('SADD', 'set', `new ${random.between(0, 200)}`)
      }
      const [next, members] = member.reply('SSCAN', 'set', cursor, 'COUNT', '40') as [string, string[]]
      for (const one of members) found.add(one)
      cursor = next
      steps++
    } while (cursor !== '0')
    assert.deepEqual(
      [...staying].filter((one) => !found.has(one)),
      [],
      `seed ${seed}`,
    )
    assert.ok(steps <= 2 + (size + 200) / 40, `seed ${seed}: a scan has an end`)
  }
})

test('random members of a large set are different ones, and each has about the same chance', () => {
  const member = new Member()
  const names = Array.from({ length: 500 }, (_, index) => `${index}`)
  member.run('SADD', 'set', ...names)
  const counts = new Map<string, number>()
  for (let i = 0; i < 500; i++) {
    const picked = member.reply('SRANDMEMBER', 'set', '20') as string[]
    assert.equal(new Set(picked).size, 20)
    for (const one of picked) counts.set(one, (counts.get(one) ?? 0) + 1)
  }
  for (const name of names) {
    const count = counts.get(name) ?? 0
    assert.ok(count > 2 && count < 50, `${name} was picked ${count} times and not about 20`)
  }
  assert.equal((member.reply('SRANDMEMBER', 'set', '-700') as string[]).length, 700)
  const popped = new Set<unknown>()
  while (member.run('EXISTS', 'set') === ':1') popped.add(member.reply('SPOP', 'set'))
  assert.equal(popped.size, 500)
})

test('SCAN, KEYS and RANDOMKEY visit only the slots of a consistent database that have keys', (t) => {
  for (const count of [1, 40, 3_000]) {
    const replica = new Replica()
    const names = Array.from({ length: count }, (_, index) => `key:${index}`).sort()
    for (const name of names) replica.reply('SET', name, '')
    const keysOf = t.mock.method(replica.dataset.keyspace(0), 'keysOf')
    const found: string[] = []
    let cursor = '0'
    do {
      const [next, keys] = replica.reply('SCAN', cursor, 'COUNT', '7') as [string, string[]]
      cursor = next
      found.push(...keys)
    } while (cursor !== '0')
    assert.deepEqual(found.sort(), names)
    assert.deepEqual((replica.reply('KEYS', '*') as string[]).toSorted(), names)
    for (let i = 0; i < 10; i++) assert.ok(names.includes(replica.reply('RANDOMKEY') as string))
    assert.ok(keysOf.mock.callCount() <= 2 * count + 10)
  }
})

test('a cursor has at most 64 bits', () => {
  const member = new Member()
  assert.deepEqual(member.reply('SCAN', '18446744073709551615'), ['0', []])
  for (const request of [['SCAN'], ['HSCAN', 'h']])
    assert.deepEqual(member.reply(...request, '18446744073709551616'), { error: 'ERR invalid cursor' })
})
