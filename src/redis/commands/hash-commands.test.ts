import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { test } from 'node:test'

const memberUrl = new URL('../../../test/support/redis-member.ts', import.meta.url)

test('a hash that is larger than the heap can be scanned, hidden and removed', () => {
  const program = `
    import { Member } from '${memberUrl}'
    const [member, other] = [new Member(1), new Member(2)]
    for (let i = 0; i < 25_000; i++) {
      member.run('HSET', 'pages', String(i), 'x'.repeat(4_000))
      member.kept.length = 0
    }
    const [, found] = member.reply('HSCAN', 'pages', '0', 'COUNT', '1')
    member.run('HDEL', 'pages', '24999')
    other.run('SET', 'pages', 'earlier')
    member.data.merge(other.kept[0])
    console.log(found.length, member.run('TYPE', 'pages'), member.run('DEL', 'pages'))`
  const flags = [
    '--max-old-space-size=48',
    '--max-semi-space-size=1',
    '--input-type=module',
    '--eval',
    program,
  ]
  assert.equal(execFileSync(process.execPath, flags, { encoding: 'utf8', stdio: 'pipe' }), '2 +hash :1\n')
})
