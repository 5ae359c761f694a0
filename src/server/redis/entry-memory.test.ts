import assert from 'node:assert/strict'
import test from 'node:test'
import { Story } from '../../../test/support/consistent-story.ts'
import { present } from '../../base/util/index.ts'

test('the leader frees a large entry when its log has dropped it, and not while a follower may get it from memory', async (t) => {
  const story = await Story.begin()
  const [leader, , lagging] = story.roles
  const groupAt = (node: typeof leader) =>
    present(node.wired?.redis?.consistent.routes, 'the node has a replica')
  const propose = t.mock.method(present(groupAt(leader).group, 'the replica runs'), 'propose')
  const value = 'x'.repeat(20_000)

  story.isolate(lagging)
  await story.run(leader, `SET first ${value}`)
  await story.run(leader, `SET second ${value}`)
  const part = present(propose.mock.calls[0], 'the write was proposed').arguments[0]
  assert.ok(part.length > value.length)
  story.cluster.network.heal()
  await story.pass(90_000)
  assert.equal(groupAt(lagging).dataset?.keyspace(0).string('first'), value)

  await story.run(leader, 'SET third 1')
  assert.equal(part.buffer.byteLength, 0)
})
