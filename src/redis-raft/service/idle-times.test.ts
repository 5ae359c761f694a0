import assert from 'node:assert/strict'
import test from 'node:test'
import { Story } from '../../../test/support/consistent-story.ts'

test('a consumer that blocks in vain counts as seen, also for the next leader', async () => {
  const story = await Story.begin()
  const [leader, follower] = story.roles
  const idleTimes = async (): Promise<readonly number[]> => {
    const reply = await story.run(follower, 'xinfo consumers s g')
    return Array.from(reply.matchAll(/idle :(\d+)/g), ([, ms]) => Number(ms))
  }
  await story.run(follower, 'xgroup create s g 0 mkstream')
  void (await story.clientAt(leader))('xreadgroup group g asleep block 0 streams s >').catch(() => undefined)
  await story.pass(5_000)
  assert.equal(await story.run(follower, 'xreadgroup group g polling block 100 streams s >'), '$-1')
  await story.run(follower, 'xgroup create s other 0')
  const [asleepMs = 0, pollingMs = 0] = await idleTimes()
  assert.ok(asleepMs > 5_000 && pollingMs >= 100 && pollingMs < 1_000, `${asleepMs} and ${pollingMs} ms`)
  story.cluster.crash(leader)
  const [laterAsleepMs = 0, laterPollingMs = 0] = await idleTimes()
  assert.equal(laterAsleepMs - laterPollingMs, asleepMs - pollingMs)
})

test('after CLIENT NO-TOUCH, only TOUCH and writes use a key, also through a follower', async () => {
  const story = await Story.begin()
  const [leader, follower] = story.roles
  for (const node of [leader, follower]) {
    const send = await story.clientAt(node)
    const isUse = async (...commands: readonly string[]): Promise<boolean> => {
      await story.run(node, 'set a 1')
      await story.pass(2_000)
      await story.end(send(...commands))
      return (await story.run(node, 'object idletime a')) === ':0'
    }
    assert.equal(
      await isUse('client no-touch on', 'get a', 'mget a', "eval redis.call('strlen','a') 0"),
      false,
    )
    assert.equal(await isUse('touch a'), true)
    assert.equal(await isUse('reset', 'get a'), true)
  }
})
