// Whole nodes without data nodes or settings: what their operator sees of placement.
import assert from 'node:assert/strict'
import test from 'node:test'
import { PlacedCluster } from '../../../test/support/placed-cluster.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { initialCluster, peerUrlOf } from '../../../test/support/wired-cluster.ts'

const timeout = { timeoutMs: 5_000 }

test('a node grows to three and is replaced by them, and its data stays in the same groups', async (t) => {
  if (isLeftOut(t)) return
  const flags = ['--split-bytes=65536']
  const cluster = new PlacedCluster(1, flags)
  const { scheduler } = cluster
  await cluster.startAll()
  await cluster.createTopic(8)
  await cluster.write(50_000)
  await cluster.run(cluster.node(0), 'SET colour green')
  const names = ['n1']
  for (const name of ['n2', 'n3']) {
    const { node } = cluster.wired('n1')
    await scheduler.complete(node.group.addMember([peerUrlOf(name)], false, timeout))
    names.push(name)
    cluster.plan(name, [initialCluster(names), '--initial-cluster-state=existing'], flags)
    await cluster.startAll()
    await cluster.until(() => node.lastingVoters?.length === names.length, `${name} votes`)
    for (const { voters, former } of cluster.placements)
      assert.deepEqual([voters.length, former], [names.length, undefined])
  }
  await scheduler.run(15_000)
  const versions = (): number[] =>
    cluster.placements.map(({ number }) => cluster.wired('n2').cluster.placements.versionOf(number))
  const atRest = versions()
  await cluster.write()
  await scheduler.run(15_000)
  assert.deepEqual(versions(), atRest)
  const leaders = cluster.placements.flatMap(({ leader }) => leader ?? [])
  assert.deepEqual([cluster.placements.length, leaders.length, new Set(leaders).size], [5, 4, 3])

  // n3 is the only voter in the end.
  for (const name of ['n1', 'n2']) {
    cluster.failed = (node) => assert.equal(node.name, name)
    await scheduler.complete(cluster.wired('n3').node.group.removeMember(cluster.idOf(name), timeout))
    cluster.crash(cluster.named(name))
    await cluster.checkRecords()
  }
  assert.deepEqual(await cluster.run(cluster.named('n3'), 'STRLEN colour'), [5])
  assert.deepEqual([cluster.events, cluster.wired('n3').cluster.placements.isActive], [[], false])
})

test('the first data node takes its share of groups that were on all voters, and a learner gives them up', async (t) => {
  if (isLeftOut(t)) return
  const cluster = new PlacedCluster(3)
  await cluster.startAll()
  await cluster.createTopic(12)
  await cluster.write()
  await cluster.scheduler.complete(cluster.wired('n1').node.group.addMember([peerUrlOf('n4')], true, timeout))
  cluster.plan('n4', [initialCluster(['n1', 'n2', 'n3', 'n4']), '--initial-cluster-state=existing'])
  await cluster.startAll()
  const heldBy = (name: string): number => [...cluster.wired(name).cluster.replicas.all].length
  await cluster.until(() => heldBy('n4') >= 12, 'the learner has all groups')
  await cluster.addDataNodes(['d1'])
  await cluster.untilRest()
  assert.deepEqual([heldBy('n4'), heldBy('d1') > 0], [0, true])
  for (const { group } of cluster.wired('d1').cluster.replicas.all)
    assert.deepEqual(group.replicas.learners, [])
  await cluster.checkRecords()
})
