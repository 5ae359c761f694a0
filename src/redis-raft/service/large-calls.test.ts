// The leader decodes a forwarded call with many arguments in steps.
import assert from 'node:assert/strict'
import test, { type TestContext } from 'node:test'
import { Story } from '../../../test/support/consistent-story.ts'
import type { StoryNode } from '../../../test/support/wired-cluster.ts'
import { isSteps, present, type Steps } from '../../base/util/index.ts'
import type { ReceivedCall, ReceivedMessage } from './messages.ts'

/** Makes each step of decoding take so long. Returns the sequences of the calls that have had steps. */
function slowDown(t: TestContext, { wired }: StoryNode, stepMs: number): number[] {
  const { routes } = present(wired?.redis, 'it serves').consistent
  const { turns } = present(routes.leadership(), 'it leads').server
  const handle = routes.handle.bind(routes)
  const decoded: number[] = []
  function* slowly(steps: Steps<ReceivedCall>): Steps<ReceivedCall> {
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done === true) return step.value
      yield* turns.pauseFor(steps, stepMs)
    }
  }
  t.mock.method(routes, 'handle', (message: ReceivedMessage) => {
    if (message.call === undefined || !isSteps<ReceivedCall>(message.call)) return handle(message)
    decoded.push(message.number)
    return handle({ ...message, call: slowly(message.call) })
  })
  return decoded
}

const words = (count: number): string => Array.from({ length: count }, (_, at) => `w${at}`).join(' ')

test('a call that is decoded for longer than every timeout runs once, and no later write overtakes it', async (t) => {
  const story = await Story.begin()
  const [leader, follower, other] = story.roles
  const [sendLarge, sendLater] = [await story.clientAt(follower), await story.clientAt(other)]
  const decoded = slowDown(t, leader, 4_000)
  const large = sendLarge(`rpush list ${words(5_000)}`)
  await story.pass(1_000)
  assert.deepEqual(await story.end(Promise.all([large, sendLater('rpush list last')])), [':5000', ':5001'])
  assert.equal(decoded.length, 1)
})

test('a blocking pop takes nothing if its client leaves while it is decoded', async (t) => {
  const story = await Story.begin()
  const [leader, follower] = story.roles
  await story.run(leader, 'rpush w0 job')
  const connection = await story.end(story.cluster.connect(follower))
  const decoded = slowDown(t, leader, 1_000)
  connection.call(`blpop ${words(5_000)} 0`.split(' '), 100_000).catch(() => undefined)
  await story.pass(1_000)
  connection.close('the client ends')
  await story.pass(5_000)
  assert.equal(await story.run(leader, 'lrange w0 0 -1'), '*1 job')
  assert.equal(decoded.length, 1)
})
