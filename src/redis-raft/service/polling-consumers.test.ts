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
