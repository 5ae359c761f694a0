import assert from 'node:assert/strict'
import test from 'node:test'
import { heal, Member } from '../../../test/support/redis-member.ts'
import { SeededRandom } from '../../base/util/index.ts'
import { slotOf } from '../structures/index.ts'

test('the running total equals the sum of the keys, also after merges, and a dropped slot leaves nothing', () => {
  const seed = 3
  const random = new SeededRandom(seed)
  const members = [new Member(1), new Member(2)]
  const keys = ['string', 'hash', 'set', 'sorted']
  for (let step = 0; step < 1_000; step++) {
    const [field, text] = [`f${random.between(0, 3)}`, 'x'.repeat(random.between(0, 50))]
    const lines = [`SET string ${text}`, 'INCR string', `HSET hash ${field} ${text}`, `HDEL hash ${field}`]
    lines.push(`SADD set ${field}`, `SREM set ${field}`, `ZINCRBY sorted 1 ${field}`, `ZREM sorted ${field}`)
    lines.push(...['DEL #', 'EXPIRE # 100', 'PERSIST #'].map((line) => line.replace('#', random.pick(keys))))
    const { data } = random.pick(members)
    random.pick(members).run(...random.pick(lines).split(' '))
    if (step % 50 === 0) heal(...members)
    const bytes = keys.reduce((sum, key) => sum + data.bytesOf(key), 0)
    const expiring = keys.filter((key) => Number.isFinite(data.key(key)?.expiresAt))
    assert.deepEqual(
      [data.usedBytes, data.expiringCount],
      [bytes, expiring.length],
      `seed ${seed}, step ${step}`,
    )
  }
  for (const { data } of members) {
    assert.ok(data.usedBytes > 0)
    for (const key of keys) data.drop(slotOf(key))
    assert.deepEqual([data.usedBytes, data.expiringCount], [0, 0])
  }
})
