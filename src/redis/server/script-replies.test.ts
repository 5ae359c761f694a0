import assert from 'node:assert/strict'
import test from 'node:test'
import { serveRedis } from '../../../test/support/redis-lines.ts'

test('a script can return big numbers, verbatim strings of any format, nan and -0', async (t) => {
  const client = await (await serveRedis(t))()
  const values = `{big_number='123'}, {verbatim_string={format='mkd', string='a'}}, {double=0/0}, {double=-1/math.huge}`
  const repliesAfter = async (hello: string): Promise<string> => {
    client.send(`${hello}\r\n`)
    await client.read('modules\r\n*0\r\n')
    client.send(`EVAL "return {${values}}" 0\r\nPING\r\n`)
    return await client.read('PONG\r\n')
  }
  assert.equal(await repliesAfter('HELLO 2'), '*4 $3 123 $1 a $3 nan $2 -0 +PONG')
  assert.equal(await repliesAfter('HELLO 3'), '*4 (123 =5 mkd:a ,nan ,-0 +PONG')
})
