// A learner that is added while nodes of the previous release run. The groups get it only when the upgrade has ended.
import assert from 'node:assert/strict'
import test from 'node:test'
import { lineOf } from '../../../test/support/consistent-story.ts'
import { initialCluster, peerUrlOf, WiredCluster } from '../../../test/support/wired-cluster.ts'
import { present } from '../../base/util/index.ts'
import { ClusterVersion } from '../../cluster/nodes/cluster-version.ts'

test('a learner that is added during a rolling upgrade serves Redis clients', async (t) => {
  // The cluster keeps the version of the previous release.
  t.mock.method(ClusterVersion.prototype, 'start', async () => undefined)
  const cluster = new WiredCluster(1)
  const voter = cluster.node(0)
  await cluster.startAll()
  assert.equal(lineOf(await cluster.run(voter, 'SELECT 1', 'SET a 1')), '+OK +OK')
  const { group } = present(voter.wired, 'it runs').node
  await cluster.scheduler.complete(group.addMember([peerUrlOf('n2')], true, { timeoutMs: 10_000 }))
  const learner = cluster.plan('n2', [initialCluster(['n1', 'n2']), '--initial-cluster-state=existing'])
  await cluster.scheduler.complete(cluster.start(learner))
  await cluster.scheduler.run(3_000)
  assert.equal(lineOf(await cluster.run(learner, 'SELECT 1', 'INCR a', 'GET a')), '+OK :2 2')
})
