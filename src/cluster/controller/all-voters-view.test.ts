import assert from 'node:assert/strict'
import test from 'node:test'
import { PlacedCluster } from '../../../test/support/placed-cluster.ts'
import { isLeftOut } from '../../../test/support/slow.ts'

test('without the planner, the view shows every group on every voter, and the groups that lack one', async (t) => {
  if (isLeftOut(t)) return
  const cluster = new PlacedCluster(3)
  await cluster.startAll()
  await cluster.createTopic(3)
  await cluster.write(1_000)
  await cluster.scheduler.run(2_000)
  const { controller } = cluster.wired('n1')
  const { isActive, nodes, groups } = controller.localView()
  assert.equal(isActive, false)
  assert.ok(
    groups.length > 0 && nodes.every(({ replicas, bytes }) => replicas === groups.length && bytes > 3_000),
  )
  assert.equal(
    nodes.reduce((sum, { leaders }) => sum + leaders, 0),
    groups.length,
  )
  const all = (text: string) => () =>
    controller
      .localView()
      .groups.every(({ liveCopies, copies, leader }) => `${liveCopies}/${copies} ${leader !== ''}` === text)
  assert.ok(all('3/3 true')())
  cluster.crash(cluster.named('n3'))
  await cluster.until(all('2/3 true'), 'the groups lack a replica')
  cluster.crash(cluster.named('n2'))
  await cluster.until(all('1/3 false'), 'the groups lack a leader')
})
