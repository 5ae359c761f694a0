import assert from 'node:assert/strict'
import test from 'node:test'
import { WiredCluster } from '../../../test/support/wired-cluster.ts'
import { present } from '../../base/util/index.ts'

test('the refusal of a new voter names only the voter that is down', async () => {
  const cluster = new WiredCluster(3)
  await cluster.startAll()
  const leader = cluster.nodes.find(({ wired }) => wired?.node.group.isSettledLeader)
  const dead = cluster.nodes.find((node) => node !== leader)
  cluster.crash(present(dead, 'there is a follower'))
  await cluster.scheduler.run(5_000)
  const { group } = present(leader?.wired, 'there is a leader').node
  const added = group.addMember(['http://n4:2380'], false, { timeoutMs: 10_000 })
  await assert.rejects(cluster.scheduler.complete(added), {
    message: new RegExp(`do not answer: \\w+ \\(${dead?.name}\\)\\. `),
  })
})
