// A user with Redis' ACL rules: two passwords, commands, keys, channels and a selector.
import assert from 'node:assert/strict'
import { withRedis } from '../support/redis-client.ts'
import { auth } from './key-samples.ts'
import type { Sample, Server } from './sample.ts'

const rules = 'on >pen >ink ~ann:* %R~shared:* &news.* +@read +set +publish -strlen (+del ~scratch:*)'
const allowed = ['SET ann:1 a', 'GET shared:1', 'PUBLISH news.1 a', 'DEL scratch:1']
const forbidden = ['SET shared:1 a', 'GET other', 'STRLEN ann:1', 'PUBLISH other a', 'DEL ann:1']

const root = { name: 'root', password: 'password of root' }

/** It needs the sample `users`, and leaves access control off. */
export const redisRules: Sample = {
  async write(server) {
    await auth(server, 'enable', {})
    await withRedis(server, async (client) => {
      await client.must(['AUTH', root.name, root.password])
      await client.must(`ACL SETUSER ann ${rules}`)
    })
    const { token } = await auth(server, 'authenticate', root)
    await auth(server, 'disable', {}, String(token))
  },

  /** The rules show only with access control. */
  read: () => Promise.resolve(undefined),

  resume: assertRulesHold,
}

/** Access control must be on. */
export function assertRulesHold(server: Server): Promise<void> {
  return withRedis(server, async (client) => {
    await assert.rejects(client.must('AUTH ann wrong'), /WRONGPASS/)
    for (const password of ['pen', 'ink']) await client.must(`AUTH ann ${password}`)
    for (const command of allowed) await client.must(command)
    for (const command of forbidden) await assert.rejects(client.must(command), /NOPERM/, command)
  })
}
