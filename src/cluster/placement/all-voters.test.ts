// Changes of the members while every group is on all voters.
import assert from 'node:assert/strict'
import test from 'node:test'
import { ManyGroups, type Name, names, timeout, urlOf } from '../../../test/support/many-groups.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { type NodeId, present } from '../../base/util/index.ts'
import { defaultGroupLimits } from '../../replication/groups/index.ts'
import { ReplicatedGroup } from '../../replication/groups/replica/group.ts'
import { allVotersClusterVersion, isPlannerBorrowed } from './mixed-releases.ts'
import { movedTo, placementChange } from './placement-table.ts'

test('a dead voter is removed from all groups', async () => {
  const cluster = new ManyGroups(3)
  await cluster.start()
  await cluster.finishUpgrade()
  await cluster.until(() => cluster.leaders().every((leader) => leader !== undefined))
  const { group, raft } = cluster.of('n1').node
  const gone = cluster.of('n3').node.group.nodeId
  cluster.kill('n3')
  await cluster.scheduler.complete(group.removeMember(gone, timeout))
  await cluster.until(() =>
    cluster.of('n1').groups.every((other) => other.status().peers.size <= 1 && other.leader !== 0n),
  )
  assert.equal(raft.configuration.voters.length, 2)
  // Only n1 and n2 are left as voters, so the write needs both.
  assert.equal(await cluster.write('n2', 3, 'after'), 1)
})

test('a member is not removed while a group needs its vote, also if a restart has not applied that vote yet', async () => {
  const cluster = new ManyGroups(1, {}, ['n1'])
  const { scheduler } = cluster
  await cluster.start(['n1'])
  await cluster.finishUpgrade()
  const { added } = await scheduler.complete(
    cluster.of('n1').node.group.addMember([urlOf('n2')], false, timeout),
  )
  await cluster.start(['n2'])
  await cluster.until(() => cluster.of('n1').node.lastingVoters?.length === 2)
  cluster.kill('n1')
  cluster.kill('n2')
  await cluster.start(['n1'])
  // Group 1 has no majority, so n1 does not learn which of its entries are committed.
  await cluster.start(['n2'], { isGroupZeroOnly: true })
  const { group } = cluster.of('n1').node
  await scheduler.complete(group.readBarrier(timeout))
  if (!group.isSettledLeader) {
    await scheduler.complete(cluster.of('n2').node.group.transferLeadership(group.nodeId, timeout))
  }
  await assert.rejects(scheduler.complete(group.removeMember(added.id, timeout)), {
    code: 'change-in-progress',
  })

  await scheduler.complete(cluster.startGroups('n2'))
  await scheduler.complete(group.removeMember(added.id, timeout))
  cluster.kill('n2')
  assert.equal(await cluster.write('n1', 1, 'alone'), 1)
})

test('a group gives no vote to a new member whose removal is under way', async () => {
  const cluster = new ManyGroups(1, {}, ['n1'])
  const { scheduler } = cluster
  await cluster.start(['n1'])
  await cluster.finishUpgrade()
  const { group, raft } = cluster.of('n1').node
  const { added } = await scheduler.complete(group.addMember([urlOf('n2')], false, timeout))
  await cluster.start(['n2'], { isGroupZeroOnly: true })
  await scheduler.complete(cluster.of('n2').node.published(timeout))
  // The removal is in the log of group 0, and the slow disk delays its commit while n2 catches up in group 1.
  const { disk } = cluster.machineOf('n1')
  disk.hang()
  const removal = group.removeMember(added.id, timeout)
  await cluster.until(() => raft.lastIndex > raft.commitIndex)
  await scheduler.complete(cluster.startGroups('n2'))
  await scheduler.run(4 * defaultGroupLimits.tickMs)
  disk.resume()
  await scheduler.complete(removal)
  cluster.kill('n2')
  assert.equal(await cluster.write('n1', 1, 'alone'), 1)
})

test('a leader that is behind in another group removes no voter before it has caught up there', async (t) => {
  const cluster = new ManyGroups(1)
  const { scheduler } = cluster
  await cluster.start()
  await cluster.finishUpgrade()
  await cluster.write('n1', 1, 'a')
  await cluster.untilEqual()
  // From now on, n3 hears nothing in group 1.
  const [behind] = cluster.of('n3').groups
  assert.ok(behind instanceof ReplicatedGroup)
  const deafness = t.mock.method(behind, 'receive', () => undefined)
  const idOf = (name: Name): NodeId => cluster.of(name).node.group.nodeId
  const lead = async (name: Name): Promise<void> => {
    const findLeader = () => [...cluster.running.values()].find(({ node }) => node.group.isSettledLeader)
    await cluster.until(() => findLeader() !== undefined)
    const { group } = present(findLeader(), 'a node leads').node
    if (group.nodeId !== idOf(name)) await scheduler.complete(group.transferLeadership(idOf(name), timeout))
    await cluster.until(() => cluster.of(name).node.group.isSettledLeader)
  }
  await lead('n1')
  const { node } = cluster.of('n1')
  for (const name of ['n4', 'n5'] as const) {
    await scheduler.complete(node.group.addMember([urlOf(name)], false, timeout))
    await cluster.start([name])
    await cluster.until(() => node.lastingVoters?.includes(idOf(name)) === true)
  }
  await scheduler.complete(node.group.removeMember(idOf('n2'), timeout))
  cluster.kill('n2')

  // Group 1 has the voters n1, n3, n4 and n5. Without the last two it could never change them again.
  await lead('n3')
  const remove = (id: NodeId): Promise<unknown> => scheduler.complete(node.group.removeMember(id, timeout))
  const added = [idOf('n4'), idOf('n5')]
  // The time of the call may end while the leader still tries to catch up.
  for (const id of added) await assert.rejects(remove(id), { code: /^(change-in-progress|outcome-unknown)$/ })
  assert.equal(node.group.members().length, 4)

  deafness.mock.restore()
  // A dead member can still be removed.
  cluster.kill('n4')
  for (const id of added) await remove(id)
  cluster.kill('n5')
  assert.equal(await cluster.write('n1', 1, 'a'), 2)
})

test('a member gets its votes back soon after its removal was abandoned', async () => {
  const cluster = new ManyGroups(1)
  await cluster.start()
  await cluster.finishUpgrade()
  await cluster.scheduler.run(4_000)
  const [stays, leaves] = names
    .filter((name) => name !== cluster.leaders()[0])
    .map((name) => cluster.of(name))
  assert.ok(stays !== undefined && leaves !== undefined)
  // A removal takes more than a tick.
  const removal = stays.node.group.removeMember(leaves.node.group.nodeId, { timeoutMs: 60 })
  await assert.rejects(cluster.scheduler.complete(removal))
  await cluster.until(() => stays.groups[0]?.replicas.voters.length === 2)
  await cluster.until(() => stays.groups[0]?.replicas.voters.length === 3, 2_000)
})

test('a leader that has missed a removal gives the member no vote', async (t) => {
  if (isLeftOut(t)) return
  const all = [...names, 'n4', 'n5'] as const
  const cluster = new ManyGroups(1, {}, all)
  const { scheduler } = cluster
  await cluster.start(all)
  await cluster.finishUpgrade()
  await scheduler.run(6_000)
  const leader = cluster.of(cluster.leaders()[0] as Name)
  const [stale, leaves] = all
    .map((name) => cluster.of(name))
    .filter((one) => one !== leader && !one.node.group.isSettledLeader)
  assert.ok(stale?.node.group instanceof ReplicatedGroup && leaves !== undefined)
  t.mock.method(stale.node.group, 'receive', () => undefined)
  const holds = [...cluster.running.values()].map(({ placement }) =>
    t.mock.method(placement.allVoters, 'mayCountVote', () => true),
  )
  const id = leaves.node.group.nodeId
  const removal = leader.node.group.removeMember(id, { timeoutMs: 30_000 })
  const group = present(leader.groups[0], 'it runs')
  await cluster.until(() => group.replicas.learners.includes(id) && group.replicas.isSettled)
  await scheduler.run(1_000)
  await scheduler.complete(group.transferLeadership(stale.node.group.nodeId, timeout))
  await scheduler.run(4_000)
  assert.deepEqual([group.replicas.learners, leader.node.group.members().length], [[id], 5])
  for (const hold of holds) hold.mock.restore()
  assert.equal((await scheduler.complete(removal)).length, 4)
})

test('a member that is forced to continue alone does so in all groups', async () => {
  const cluster = new ManyGroups(2)
  await cluster.start()
  await cluster.finishUpgrade()
  await cluster.write('n1', 2, 'kept')
  await cluster.untilEqual()
  await cluster.scheduler.complete(cluster.of('n1').node.group.readBarrier(timeout))
  for (const name of names) cluster.kill(name)
  await cluster.start(['n1'], { forceNewCluster: true })
  assert.equal(await cluster.write('n1', 2, 'kept'), 2)
})

test('a learner has a replica of every group, and votes in each before it does in group 0', async () => {
  const cluster = new ManyGroups(3, {}, ['n1'])
  const { scheduler } = cluster
  await cluster.start(['n1'])
  await cluster.finishUpgrade()
  await cluster.write('n1', 2, 'a')
  const { node, groups } = cluster.of('n1')
  const { added } = await scheduler.complete(node.group.addMember([urlOf('n2')], true, timeout))
  await cluster.start(['n2'])
  await cluster.untilEqual()
  for (const { replicas } of groups) assert.deepEqual(replicas.learners, [added.id])
  const promotion = node.group.promoteMember(added.id, timeout)
  await cluster.until(() => node.raft.configuration.voters.length === 2)
  for (const { replicas } of groups) assert.deepEqual([replicas.voters.length, replicas.isSettled], [2, true])
  await scheduler.complete(promotion)
})

test('a learner that is forced to continue alone has the data of all groups', async () => {
  const cluster = new ManyGroups(2, {}, ['n1'])
  await cluster.start(['n1'])
  await cluster.finishUpgrade()
  await cluster.scheduler.complete(cluster.of('n1').node.group.addMember([urlOf('n2')], true, timeout))
  await cluster.start(['n2'])
  await cluster.write('n1', 2, 'kept')
  await cluster.untilEqual()
  for (const name of ['n1', 'n2'] as const) cluster.kill(name)
  await cluster.start(['n2'], { forceNewCluster: true })
  assert.equal(await cluster.write('n2', 2, 'kept'), 2)
})

test('a forced survivor whose catalog is older than its groups gives them new voters', async (t) => {
  const cluster = new ManyGroups(1)
  const { scheduler } = cluster
  await cluster.start()
  await cluster.finishUpgrade()
  const name = present(
    names.find((one) => !cluster.of(one).node.group.isSettledLeader && one !== cluster.leaders()[0]),
    'a node leads nothing',
  )
  const { node, groups } = cluster.of(name)
  assert.ok(node.group instanceof ReplicatedGroup)
  t.mock.method(node.group, 'receive', () => undefined)
  const other = cluster.of(name === 'n1' ? 'n2' : 'n1')
  for (const _ of [1, 2]) {
    const { placements } = other.placement
    const placement = present(placements.get(1), 'the group is placed')
    const change = placementChange(movedTo(placement, placement.voters, 'copies'), placements.versionOf(1))
    await scheduler.complete(other.catalog.commit([change], timeout))
    await scheduler.run(1_000)
  }
  assert.equal(groups[0]?.replicas.epoch, 3)
  for (const one of names) cluster.kill(one)
  await cluster.start([name], { forceNewCluster: true })
  await cluster.until(() => cluster.of(name).placement.placements.get(1)?.epoch === 4)
  await cluster.untilRest()
  assert.equal(await cluster.write(name, 1, 'alone'), 1)
})

test('a new voter that does not catch up delays no removal', async () => {
  const cluster = new ManyGroups(2)
  const { scheduler } = cluster
  await cluster.start()
  await cluster.finishUpgrade()
  const { node, placement } = cluster.of('n1')
  const { added } = await scheduler.complete(node.group.addMember([urlOf('n4')], false, timeout))
  await cluster.start(['n4'], { isGroupZeroOnly: true })
  await cluster.until(() => placement.placements.groupsOn(added.id).length === 2)
  await scheduler.complete(node.group.removeMember(cluster.of('n3').node.group.nodeId, timeout))
  cluster.kill('n3')
  assert.equal(await cluster.write('n1', 1, 'a'), 1)
  await scheduler.complete(cluster.startGroups('n4'))
  await cluster.until(() => node.lastingVoters?.includes(added.id) === true)
})

test('the leader of group 0 is removed right after its death, within the timeout of etcdctl', async () => {
  const cluster = new ManyGroups(12)
  await cluster.start()
  await cluster.finishUpgrade()
  const dead = present(
    names.find((name) => cluster.of(name).node.group.isSettledLeader),
    'a node leads',
  )
  const { nodeId } = cluster.of(dead).node.group
  const other = dead === 'n1' ? 'n2' : 'n1'
  cluster.kill(dead)
  await cluster.scheduler.complete(cluster.of(other).node.group.removeMember(nodeId, { timeoutMs: 2_500 }))
  for (const { replicas } of cluster.of(other).groups) assert.equal(replicas.voters.length, 2)
})

test('groups without a placement are adopted when the upgrade ends, also after a power cut at any time', async (t) => {
  if (isLeftOut(t)) return
  for (let cutMs = 0; cutMs <= 400; cutMs += 50) {
    const cluster = new ManyGroups(3)
    await cluster.start()
    await cluster.write('n1', 2, 'a')
    await cluster.scheduler.run(1_000)
    assert.deepEqual(cluster.of('n1').catalog.entries('replicas/'), [], 'a rollback finds no placement')
    await cluster.scheduler.complete(
      cluster.of('n1').node.raiseClusterVersion(allVotersClusterVersion, timeout),
    )
    await cluster.scheduler.run(cutMs)
    for (const name of names) cluster.machineOf(name).crash()
    await cluster.start()
    await cluster.untilRest()
    const { placements } = cluster.of('n1').placement
    for (const { epoch, voters } of placements.all()) assert.deepEqual([epoch, voters.length], [1, 3])
    assert.equal(placements.isActive, false)
    assert.equal(await cluster.write('n1', 2, 'a'), 2)
  }
})

for (const isNeeded of [false, true]) {
  test(`a planner that was borrowed during an upgrade ${isNeeded ? 'stays if a group is pinned' : 'is returned'}`, async () => {
    const cluster = new ManyGroups(1)
    const { scheduler } = cluster
    await cluster.start()
    const { node, catalog, placement } = cluster.of('n1')
    const { voters } = node.raft.configuration
    // These nodes have no controller that could take the groups to other voters.
    await assert.rejects(
      scheduler.complete(node.group.removeMember(cluster.of('n3').node.group.nodeId, timeout)),
    )
    assert.ok(isPlannerBorrowed(catalog))
    const adopted = { number: 1, role: 'kafka', epoch: 1, voters, isPinned: isNeeded } as const
    await scheduler.complete(catalog.commit([placementChange(adopted, 0)], timeout))
    await cluster.finishUpgrade()
    await cluster.until(() => !isPlannerBorrowed(catalog))
    assert.equal(placement.placements.isActive, isNeeded)
  })
}
