// `npm run bench -- scale` tells the same story with 100 nodes and 1,000 groups, which takes minutes.
import assert from 'node:assert/strict'
import test from 'node:test'
import { LargeCluster } from '../../../test/support/large-cluster.ts'
import { isLeftOut } from '../../../test/support/slow.ts'

test('a write costs as on three nodes, a new node gets only its share, and a lost zone loses nothing', async (t) => {
  if (isLeftOut(t)) return
  const small = await (await LargeCluster.open(3, 6)).measure()
  const cluster = await LargeCluster.open(12, 48)
  const large = await cluster.measure()
  assert.ok(
    Math.abs(large.messagesPerWrite / small.messagesPerWrite - 1) < 0.05,
    JSON.stringify([small, large]),
  )
  assert.deepEqual([small.syncsPerWrite, large.syncsPerWrite], [3, 3])
  const { moved, share } = await cluster.growByOne()
  assert.ok(Math.abs(moved / share - 1) < 0.2, `${moved} replicas moved, and its share is ${share}`)
  await cluster.loseZone()
  assert.ok((await cluster.checkWrites()) >= 3 * 48)
})
