import assert from 'node:assert/strict'
import test from 'node:test'
import { serveRedis } from '../../../test/support/redis-lines.ts'
import { writeReply } from '../codec/index.ts'
import { alwaysWritableStringSizeMax as sizeMax } from '../commands/index.ts'

test('the always-writable database takes its longest strings, and refuses a longer one without closing', async (t) => {
  const client = await (await serveRedis(t))()
  const longest = 'x'.repeat(sizeMax)
  client.send(writeReply(['HSET', longest, longest, longest], 2) + writeReply(['SET', 'a', longest], 2))
  assert.match(await client.run('STRLEN a', 'APPEND a x'), /^:1 \+OK :5242880 -ERR string exceeds/)
  client.send(`MULTI\r\n${writeReply(['SET', 'b', `${longest}x`], 2)}`)
  assert.match(await client.run('EXEC', 'EXISTS b'), /^\+OK -TOOLARGE .* consistent one -EXECABORT .* :0$/)
})
