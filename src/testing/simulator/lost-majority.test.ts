// Tests a forced new cluster after a majority was lost: the data that the survivor keeps, and the members that must not return.
import assert from 'node:assert/strict'
import test from 'node:test'
import { Story } from '../../../test/support/simulator/story.ts'
import { present } from '../../base/util/index.ts'
import type { ClusterNode } from './cluster/cluster-node.ts'
import type { ListedMember } from './cluster/server-interface.ts'

type Trio = [ClusterNode, ClusterNode, ClusterNode]

async function openTrio(seed: number): Promise<{ story: Story; leader: ClusterNode; others: ClusterNode[] }> {
  const story = new Story(seed, { members: true, tuning: { snapshotEntries: seed % 2 === 0 ? 5 : 1_000 } })
  await story.until(() => story.mark('member-published') === 3)
  const leader = await story.leader()
  const others = (story.cluster.nodes.slice(0, 3) as Trio).filter((node) => node !== leader)
  return { story, leader, others }
}

/** Makes all later starts of this node force a new cluster. */
function force(node: ClusterNode): void {
  present(node.membership, 'it is a member').isForced = true
}

function listed(members: readonly ListedMember[] | undefined): string {
  return (members ?? []).map(({ host }) => host).join(', ')
}

async function add(story: Story, asked: ClusterNode, node: ClusterNode): Promise<void> {
  const peer = { name: node.name, host: node.name, port: 2380 }
  const request = { kind: 'memberAdd', peer, isLearner: false } as const
  const result = await story.scheduler.complete(story.begin(asked, request))
  assert.ok(result.kind === 'answered', `${node.name} is added`)
  const others = (result.answer.members ?? []).filter(({ host }) => host !== node.name)
  const peers = others.map(({ host, port }) => ({ name: host, host, port }))
  story.cluster.join(node, present(result.answer.added, 'it has an id'), peers)
  const isVoter = (): boolean =>
    story.applied(asked)?.some(({ host, isLearner }) => host === node.name && !isLearner) === true
  await story.until(isVoter)
}

test('the survivor keeps all acknowledged writes in its log, also those it did not know to be committed', async () => {
  for (const seed of [1, 2, 3, 4]) {
    const { story, leader, others } = await openTrio(seed)
    const [survivor, other] = others as [ClusterNode, ClusterNode]
    const answered = await story.putMany('kept', 50)
    await story.putUntilAnswered([survivor], 'last')
    // Two disks have the write, so it is acknowledged, but the survivor does not learn of the commit.
    other.machine.pause()
    const written = story.beginPut(leader, 'acknowledged')
    const [first, second] = [leader, survivor].map(({ life }) => present(life?.raft, 'it runs'))
    assert.ok(first !== undefined && second !== undefined)
    const before = first.lastIndex
    await story.until(() => second.durableIndex > before)
    story.cluster.network.partition([leader.name], [survivor.name], 'one-way')
    assert.equal((await story.scheduler.complete(written)).kind, 'answered')
    assert.ok(second.commitIndex < first.commitIndex)
    story.cluster.network.heal()
    story.cluster.loseMajority(survivor, [])
    assert.equal(await eventually(story, survivor), 'acknowledged')
    const found = await story.has(survivor, 'kept')
    for (const [key, value] of answered) assert.equal(found.get(key), value, `${key} was acknowledged`)
    assert.equal(listed(story.applied(survivor)), survivor.name)
    story.assertSound()
  }
})

/** Returns the value of the key as soon as the node serves. */
async function eventually(story: Story, node: ClusterNode): Promise<string> {
  await story.until(() => node.life?.server?.status().isLeader === true)
  return await story.get(node)
}

test('after a forced start members can be added, and a restart with the same flag does not remove them', async () => {
  const { story, leader, others } = await openTrio(5)
  const [survivor] = others as [ClusterNode, ClusterNode]
  await story.putUntilAnswered([survivor], 'kept')
  await story.until(() => story.cluster.checker.isComplete(present(survivor.life?.raft, 'it runs')))
  story.cluster.loseMajority(survivor, [])
  await eventually(story, survivor)
  await add(story, survivor, leader)
  await add(story, survivor, present(story.cluster.nodes[4], 'there is a spare machine'))
  story.cluster.kill(survivor)
  story.cluster.start(survivor)
  await story.until(() => story.mark('new-cluster-not-forced') === 1)
  await story.putUntilAnswered([survivor], 'three again')
  assert.equal(story.applied(survivor)?.length, 3)
  assert.equal(story.mark('new-cluster-forced'), 1)
  story.assertSound()
})

test('a member of before that comes back is refused and ends, and its writes go nowhere', async () => {
  const { story, leader, others } = await openTrio(6)
  const [survivor, old] = others as [ClusterNode, ClusterNode]
  await story.putUntilAnswered([leader], 'kept')
  await story.until(() => story.cluster.checker.isComplete(present(survivor.life?.raft, 'it runs')))
  story.cluster.loseMajority(survivor, [old])
  await eventually(story, survivor)
  story.cluster.start(old)
  await story.until(() => old.life?.server !== undefined)
  const late = await story.put(old, 'late')
  assert.notEqual(late.kind, 'answered')
  await story.until(() => old.membership === undefined)
  assert.equal(story.mark('removed-ended'), 1)
  assert.equal(await story.get(survivor), 'kept')
  story.assertSound()
})

test('a forced start that a power cut interrupts is completed by the next start', async () => {
  const forcedBefore = new Set<number>()
  for (let step = 0; step < 24; step++) {
    const { story, others } = await openTrio(100 + step)
    const [survivor] = others as [ClusterNode, ClusterNode]
    await story.putUntilAnswered([survivor], 'kept')
    await story.until(() => story.cluster.checker.isComplete(present(survivor.life?.raft, 'it runs')))
    story.cluster.loseMajority(survivor, [])
    await story.scheduler.run(step * 0.7)
    forcedBefore.add(story.mark('new-cluster-forced'))
    story.cluster.crash(survivor)
    story.cluster.start(survivor)
    assert.equal(await eventually(story, survivor), 'kept', `a crash after ${step * 0.7} ms`)
    assert.equal(listed(story.applied(survivor)), survivor.name)
    story.assertSound()
  }
  assert.deepEqual([...forcedBefore].sort(), [0, 1])
})

test('a learner that forces a new cluster becomes its voter', async () => {
  const { story, leader } = await openTrio(7)
  const learner = present(story.cluster.nodes[3], 'there is a spare machine')
  const peer = { name: learner.name, host: learner.name, port: 2380 }
  const added = await story.scheduler.complete(
    story.begin(leader, { kind: 'memberAdd', peer, isLearner: true }),
  )
  assert.ok(added.kind === 'answered')
  const asked = [{ name: leader.name, host: leader.name, port: 2380 }]
  story.cluster.join(learner, present(added.answer.added, 'it has an id'), asked)
  await story.putUntilAnswered([leader], 'kept')
  const raft = (): boolean =>
    learner.life?.raft !== undefined && story.cluster.checker.isComplete(learner.life.raft)
  await story.until(raft)
  story.cluster.loseMajority(learner, [])
  assert.equal(await eventually(story, learner), 'kept')
  await story.putUntilAnswered([learner], 'alone')
  story.assertSound()
})

test('a member that is forced by mistake does not stop the members that continue without it', async () => {
  const { story, leader, others } = await openTrio(8)
  const [mistaken, other] = others as [ClusterNode, ClusterNode]
  await story.putUntilAnswered([leader], 'before')
  story.cluster.crash(mistaken)
  force(mistaken)
  story.cluster.start(mistaken)
  await story.until(() => mistaken.life?.server?.status().isLeader === true)
  for (const node of [leader, other]) {
    // Restart one after the other. Each must be rejected before its leader contacts it again.
    story.cluster.kill(node)
    story.cluster.start(node)
    await story.putUntilAnswered([leader, other], `after the restart of ${node.name}`)
  }
  await story.scheduler.run(10_000)
  assert.ok(story.mark('refused-by-peer') > 0)
  assert.deepEqual(
    [leader, other].map(({ life }) => life?.server !== undefined),
    [true, true],
  )
  assert.equal(await story.get(other), `after the restart of ${other.name}`)
})
