import assert from 'node:assert/strict'
import test from 'node:test'
import { ManualTime } from '../../../test/support/kafka/manual-time.ts'
import { TokenSource } from './token-source.ts'

test('connections share a token, which outlasts a failure of its source until it expires', async () => {
  const time = new ManualTime()
  const token = `e30.${Buffer.from(`{"exp":${time.wallMs() / 1_000 + 300}}`).toString('base64url')}.x`
  let callCount = 0
  const source = new TokenSource(
    async () => (++callCount === 1 ? `${token}\n` : assert.fail('no provider')),
    time,
  )
  assert.deepEqual(
    [...(await Promise.all([source.get(), source.get()])), await source.get(), callCount],
    [token, token, token, 1],
  )
  time.advance(200_000)
  assert.deepEqual([await source.get(), await source.get(), callCount], [token, token, 2])
  time.advance(100_000)
  const failing = assert.rejects(source.get(), { code: 'connect-failed', message: /no provider/ })
  await time.yieldTurn()
  time.advance(1_000)
  await failing
})
