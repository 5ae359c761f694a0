import assert from 'node:assert/strict'
import test from 'node:test'
import { Story } from '../../../test/support/consistent-story.ts'
import { present } from '../../base/util/index.ts'

test('a follower does not send the whole rest of a pipeline again whenever the leader has ended a call early', async (t) => {
  const story = await Story.begin()
  const [, follower] = story.roles
  const { mock } = t.mock.method(
    present(follower.wired?.redis, 'it serves').consistent.routes.forwarder,
    'send',
  )
  const send = await story.clientAt(follower)
  const sentAfter = async (commands: readonly string[]): Promise<readonly number[]> => {
    mock.resetCalls()
    // The requests behind a blocked one arrive before it ends, and so form one pipeline.
    await story.end(send('blpop none 0.5', ...commands))
    return mock.calls.slice(1).map(({ arguments: [call] }) => call.batches.length)
  }
  const padding = 'x'.repeat(4_000)
  // Each takes more than 10 ms, so the leader runs two in a call.
  const source = "for i = 1, 2 do local s = ('x'):rep(15e6) end return redis.call('incr', 'n')"
  const slow = `eval ${source.replaceAll(' ', '\t')} 0 ${padding}`
  const sent = await sentAfter(Array.from({ length: 60 }, () => slow))
  assert.equal(await story.end(send('get n')), '60')
  assert.ok(sent.length > 10 && sent.reduce((sum, count) => sum + count) < 3 * 60, `${sent}`)
  const quick = await sentAfter(Array.from({ length: 200 }, () => `set a ${padding}`))
  assert.ok(quick.length < 12, `the window opens again: ${quick}`)
})
