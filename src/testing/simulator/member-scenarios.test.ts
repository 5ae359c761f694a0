// Scenarios of membership changes with the real node. Each one failed in an earlier simulation, or could fail.
import assert from 'node:assert/strict'
import test from 'node:test'
import { electionMs, Story } from '../../../test/support/simulator/story.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { present, SeededRandom } from '../../base/util/index.ts'
import type { ClusterNode } from './cluster/cluster-node.ts'
import type { ListedMember, MembersRequest, ServerMember } from './cluster/server-interface.ts'
import { Operator } from './loads/operator.ts'

/** A story with the calls that an administrator makes to change members. */
class MemberStory extends Story {
  constructor(seed: number, nodes = 3, groups = 0) {
    // Joining members read the log in small steps and never need a snapshot.
    super(seed, {
      nodes,
      groups,
      members: true,
      tuning: { snapshotEntries: 1_000, appendBytesMax: 64, inflightMax: 1 },
    })
  }

  /** Sends the request to the nodes until one responds. */
  async ask(nodes: readonly ClusterNode[], request: MembersRequest): Promise<readonly ListedMember[]> {
    for (let i = 0; i < 200; i++) {
      const { life } = present(nodes[i % nodes.length], 'there is a node')
      const result = life && (await this.scheduler.complete(this.paths.call(life, request)))
      if (result?.kind === 'answered') return present(result.answer.members, 'members are listed')
      await this.scheduler.run(50)
    }
    assert.fail(`${request.kind} was never answered`)
  }

  async listedAs(asked: ClusterNode, name: string): Promise<ListedMember | undefined> {
    const members = await this.ask([asked], { kind: 'memberList' })
    return members.find(({ host }) => host === name)
  }

  async idOf(asked: ClusterNode, node: ClusterNode): Promise<bigint> {
    return present(await this.listedAs(asked, node.name), `${node.name} is a member`).id
  }

  async remove(asked: ClusterNode, node: ClusterNode): Promise<void> {
    const id = await this.idOf(asked, node)
    present(node.membership, 'it is a member').isRemoved = true
    await this.ask([asked], { kind: 'memberRemove', id })
  }

  /** Adds this machine as a voter and starts it. Resolves when it votes. */
  async join(asked: ClusterNode, node: ClusterNode): Promise<void> {
    const peer = peerOf(node)
    const members = await this.ask([asked], { kind: 'memberAdd', peer, isLearner: false })
    const added = present(
      members.find(({ host }) => host === node.name),
      'it was added',
    )
    const others = members.filter(({ host }) => host !== node.name)
    this.cluster.join(
      node,
      added.id,
      others.map(({ host, port }) => ({ name: host, host, port })),
    )
    for (let i = 0; i < 100; i++) {
      if ((await this.listedAs(asked, node.name))?.isLearner === false) return
      await this.scheduler.run(100)
    }
    assert.fail(`${node.name} never became a voter`)
  }

  /** Adds another member, so that this one is not needed for a majority, and makes each operation of its disk take a second. */
  async lag(node: ClusterNode): Promise<void> {
    const leader = await this.leader()
    await this.join(leader, present(this.cluster.nodes[3], 'there is a spare machine'))
    await this.allAgree(this.cluster.healableNodes)
    node.machine.disk.setLatency(() => 1_000)
  }

  async allAgree(nodes: readonly ClusterNode[]): Promise<void> {
    const texts = (): Set<string> =>
      new Set(
        nodes.map(({ life }) => {
          const status = life?.server?.status()
          return `${status?.appliedIndex} ${status?.digest}`
        }),
      )
    await this.until(() => texts().size === 1 && nodes.every(({ life }) => life?.server !== undefined))
  }
}

function peerOf(node: ClusterNode, port = 2380): ServerMember {
  return { name: node.name, host: node.name, port }
}

test('each removed leader transfers its leadership at once and stops, until one member serves alone', async () => {
  const story = new MemberStory(20)
  let left = [...story.cluster.nodes.slice(0, 3)]
  await story.putUntilAnswered(left, 'three')
  while (left.length > 1) {
    const leader = await story.leader()
    const { term } = present(leader.life?.server, 'it runs').status()
    const askedAt = story.scheduler.now
    await story.remove(leader, leader)
    left = left.filter((node) => node !== leader)
    await story.putUntilAnswered(left, `without ${leader.name}`)
    assert.ok(story.scheduler.now - askedAt < electionMs, `it took ${story.scheduler.now - askedAt} ms`)
    const next = await story.leader()
    assert.equal(present(next.life?.server, 'it runs').status().term, term + 1)
    await story.until(() => leader.membership === undefined)
  }
  assert.equal(story.mark('removed-ended'), 2)
  story.assertSound()
})

test('with several groups, each removed leader answers and stops, and all groups continue', async (t) => {
  if (isLeftOut(t)) return
  for (let seed = 60; seed < 66; seed++) {
    const story = new MemberStory(seed, 3, 2)
    let left = [...story.cluster.nodes.slice(0, 3)]
    await story.putUntilAnswered(left, 'three')
    while (left.length > 1) {
      const leader = await story.leader()
      await story.remove(leader, leader)
      left = left.filter((node) => node !== leader)
      await story.putUntilAnswered(left, `without ${leader.name}`)
      await story.until(() => leader.membership === undefined)
      const removedAt = story.scheduler.now
      await story.until(() => story.cluster.groups.haveServedSince(removedAt))
    }
    story.assertSound()
  }
})

test('a member can join when no first member is left and the early lists in the log lack the leader', async () => {
  const story = new MemberStory(21)
  const [a, b, c, d, e] = story.cluster.nodes as [
    ClusterNode,
    ClusterNode,
    ClusterNode,
    ClusterNode,
    ClusterNode,
  ]
  await story.putUntilAnswered([a], 'first')
  await story.join(a, d)
  for (const gone of [a, b, c]) await story.remove(d, gone)
  await story.putUntilAnswered([d], 'alone')
  await story.join(d, e)
  await story.allAgree([d, e])
  assert.equal(story.mark('snapshot-installed'), 0, 'the member read the log and no snapshot')
  assert.equal(await story.get(e), 'alone')
  story.assertSound()
})

test('right after a member died, a living member cannot be removed but the dead one can', async () => {
  for (const [seed, waitMs] of [0, 1, 20, 100, 400, 3_000].entries()) {
    const story = new MemberStory(40 + seed)
    const leader = await story.leader()
    await story.putUntilAnswered([leader], 'before')
    const [dead, living] = story.others(leader).filter(({ membership }) => membership !== undefined)
    assert.ok(dead && living)
    const [deadId, livingId] = [await story.idOf(leader, dead), await story.idOf(leader, living)]
    story.cluster.crash(dead)
    await story.scheduler.run(waitMs)
    for (const id of [livingId, await story.idOf(leader, leader)]) {
      const asked = story.paths.call(present(living.life, 'it runs'), { kind: 'memberRemove', id })
      const refused = await story.scheduler.complete(asked)
      assert.deepEqual(refused, { kind: 'failed', code: 'cluster-unhealthy' }, `${waitMs} ms after the death`)
    }
    await story.putUntilAnswered([living], 'after')
    present(dead.membership, 'it is a member').isRemoved = true
    await story.ask([living], { kind: 'memberRemove', id: deadId })
    await story.putUntilAnswered([living], 'two are left')
    story.assertSound()
  }
})

test('a member with a wrong address in the list is still reached, and the address can be corrected', async () => {
  const story = new MemberStory(46)
  const leader = await story.leader()
  const [dead, moved] = story.others(leader).filter(({ membership }) => membership !== undefined)
  assert.ok(dead && moved)
  await story.until(() => story.mark('member-published') === 3)
  const id = await story.idOf(leader, moved)
  story.cluster.crash(dead)
  for (const port of [9_999, 2380]) {
    await story.ask([leader], { kind: 'memberUpdate', id, peer: peerOf(moved, port) })
    for (let cut = 0; cut < 3; cut++) {
      story.cluster.network.cutConnections(leader.name, moved.name)
      await story.scheduler.run(200)
      await story.putUntilAnswered([leader, moved], `${port} ${cut}`)
    }
  }
  story.assertSound()
})

test('a new member is listed as a voter only when the old majority is no longer needed', async () => {
  const story = new MemberStory(29)
  const leader = await story.leader()
  const [gone, needed] = story.others(leader).filter(({ membership }) => membership !== undefined)
  const fresh = present(story.cluster.nodes[3], 'there is a spare machine')
  assert.ok(gone && needed)
  const listed = (): string | undefined =>
    story
      .applied(leader)
      ?.map(({ host, isLearner, isBecomingVoter }) => {
        const role = isBecomingVoter ? ' is to vote' : ' learns'
        return isLearner ? host + role : host
      })
      .sort()
      .join(', ')
  const joints = (): number => story.mark('joint configuration')
  const rest = [leader.name, needed.name].sort().join(', ')
  const id = await story.idOf(leader, gone)
  present(gone.membership, 'it is a member').isRemoved = true
  const removal = story.begin(leader, { kind: 'memberRemove', id })
  await story.until(() => joints() === 1)
  assert.equal(listed(), 'n1, n2, n3')
  await story.scheduler.complete(removal)
  assert.equal(listed(), rest)

  await story.ask([leader], { kind: 'memberAdd', peer: peerOf(fresh), isLearner: false })
  const added = present(await story.listedAs(leader, fresh.name), 'it was added')
  story.cluster.join(fresh, added.id, [peerOf(leader), peerOf(needed)])
  const before = joints()
  await story.until(() => joints() > before)
  assert.equal(listed(), `${rest}, n4 is to vote`)
  await story.until(() => listed() === `${rest}, n4`)
  story.assertSound()
})

test('an address change that needs both voters is committed over the old address', async () => {
  const story = new MemberStory(22)
  const leader = await story.leader()
  const [gone, moved] = story.others(leader).filter(({ membership }) => membership !== undefined)
  assert.ok(gone && moved)
  await story.remove(leader, gone)
  const id = await story.idOf(leader, moved)
  moved.machine.disk.setLatency(() => 100)
  const request = { kind: 'memberUpdate', id, peer: peerOf(moved, 2381) } as const
  const asked = story.paths.call(present(leader.life, 'it runs'), request)
  // The change is in the leader's log but not committed. To commit it, the leader must find the other member again.
  await story.scheduler.run(50)
  story.cluster.network.cutConnections(leader.name, moved.name)
  assert.equal((await story.scheduler.complete(asked)).kind, 'answered')
  present(moved.membership, 'it is a member').port = 2381
  // Both lose power. Afterwards they know each other's address only from their logs.
  for (const node of [leader, moved]) story.cluster.crash(node)
  for (const node of [leader, moved]) story.cluster.start(node)
  await story.putUntilAnswered([leader, moved], 'moved')
  await story.allAgree([leader, moved])
  story.assertSound()
})

test('a lagging server answers a membership change with a list that contains it', async () => {
  const story = new MemberStory(23)
  const leader = await story.leader()
  const [late, other] = story.others(leader).filter(({ membership }) => membership !== undefined)
  assert.ok(late && other)
  await story.lag(late)
  const old = await story.idOf(leader, other)
  await story.remove(leader, other)
  assert.equal(story.applied(late)?.find(({ id }) => id === old)?.host, other.name, 'it lags')
  const added = await story.ask([late], { kind: 'memberAdd', peer: peerOf(other), isLearner: true })
  assert.deepEqual(
    added.filter(({ host }) => host === other.name).map(({ id }) => id === old),
    [false],
  )
  story.assertSound()
})

test('a server that does not know a member yet can still remove it, and answers after the removal', async () => {
  const story = new MemberStory(27)
  const leader = await story.leader()
  const [late] = story.others(leader).filter(({ membership }) => membership !== undefined)
  const fresh = present(story.cluster.nodes[4], 'there is a spare machine')
  assert.ok(late)
  await story.lag(late)
  await story.ask([leader], { kind: 'memberAdd', peer: peerOf(fresh), isLearner: true })
  const { id } = present(
    story.applied(leader)?.find(({ host }) => host === fresh.name),
    'it was added',
  )
  leader.machine.disk.setLatency(() => 200)
  await story.ask([late], { kind: 'memberRemove', id })
  assert.ok(story.applied(leader)?.every((member) => member.id !== id))
  story.assertSound()
})

test('a member that joins with the address of a removed one gets its identity from the current list', async () => {
  const story = new MemberStory(24)
  const leader = await story.leader()
  const [late, other] = story.others(leader).filter(({ membership }) => membership !== undefined)
  assert.ok(late && other)
  await story.lag(late)
  await story.remove(leader, other)
  const members = await story.ask([leader], { kind: 'memberAdd', peer: peerOf(other), isLearner: false })
  const { id } = present(
    members.find(({ host }) => host === other.name),
    'it was added',
  )
  story.cluster.join(other, id, [peerOf(late)])
  await story.until(() => other.life?.server !== undefined)
  late.machine.disk.clearFaults()
  await story.allAgree([leader, late, other])
  story.assertSound()
})

test('a member that lost its disk is rejected with its old identity, also before the first commit', async () => {
  const story = new MemberStory(25)
  const [, , victim] = story.cluster.nodes
  assert.ok(victim)
  await story.until(() => story.mark('peer-connected') === 6)
  assert.equal(story.mark('member-published'), 0)
  story.cluster.wipe(victim)
  story.cluster.start(victim)
  await story.until(() => victim.membership?.wipe === 'refused')
  await story.putUntilAnswered(story.cluster.nodes.slice(0, 2), 'without it')
  story.assertSound()
})

test('a member that lost its disk is rejected by one that has not applied its directory id yet', async () => {
  const story = new MemberStory(28)
  const leader = await story.leader()
  const [victim, other] = story.others(leader).filter(({ membership }) => membership !== undefined)
  assert.ok(victim && other)
  await story.until(() => story.mark('member-published') === 3)
  // All members lose power. The two that return need the vote of the one that lost its disk.
  for (const node of [leader, victim, other]) story.cluster.crash(node)
  story.cluster.wipe(victim)
  for (const node of [victim, other]) story.cluster.start(node)
  await story.until(() => victim.membership?.wipe === 'refused')
  assert.equal(story.cluster.leader, undefined)
  story.cluster.start(leader)
  await story.putUntilAnswered([leader, other], 'without it')
  story.assertSound()
})

test('a member that lost its disk is rejected, replaced under the same address, and gets all data again', async () => {
  const story = new MemberStory(26)
  const leader = await story.leader()
  const [victim, other] = story.others(leader).filter(({ membership }) => membership !== undefined)
  assert.ok(victim && other)
  await story.putUntilAnswered([victim], 'kept')
  await story.until(() => story.mark('member-published') === 3)
  await story.allAgree([leader, victim, other])
  story.cluster.wipe(victim)
  story.cluster.start(victim)
  await story.until(() => victim.membership?.wipe === 'refused')
  await story.remove(leader, victim)
  await story.join(leader, victim)
  await story.allAgree([leader, victim, other])
  assert.equal(await story.get(victim, true), 'kept')
  story.assertSound()
})

test('clients avoid a founder that lost its disk and founded another cluster, until it is replaced', async () => {
  const story = new MemberStory(31, 1)
  const { cluster } = story
  const [founder, ...others] = cluster.nodes
  assert.ok(founder && others.length === 2)
  await story.putUntilAnswered([founder], 'kept')
  for (const node of others) await story.join(founder, node)
  await story.until(() => story.mark('member-published') === 3)
  await story.allAgree(cluster.nodes)
  // While the founder is isolated, no member can reject it. It serves its new cluster until the network is healed.
  const names = others.map(({ name }) => name)
  cluster.network.partition([founder.name], names, 'both')
  cluster.wipe(founder)
  cluster.start(founder)
  const leads = ({ life }: ClusterNode): boolean => life?.server?.status().isLeader === true
  await story.until(() => leads(founder) && others.some(leads))
  const servingNames = (): string[] => cluster.serving.map(({ node }) => node.name)
  assert.deepEqual(servingNames(), names)
  assert.notEqual(cluster.leader, founder)
  const answered = await story.putMany('meanwhile', 20)
  assert.equal(founder.membership?.wipe, 'wiped', 'the founder serves its new cluster')

  cluster.network.heal()
  await story.until(() => {
    assert.ok(!servingNames().includes(founder.name), 'clients avoid the founder')
    return founder.membership?.wipe === 'refused'
  })
  assert.equal(founder.life, undefined)
  const leader = await story.leader()
  await story.remove(leader, founder)
  await story.join(leader, founder)
  await story.allAgree(cluster.nodes)
  assert.deepEqual(servingNames(), [founder.name, ...names])
  assert.equal(await story.get(founder, true), 'kept')
  const found = await story.has(founder, 'meanwhile')
  for (const [key, value] of answered) assert.equal(found.get(key), value, `${key} was acknowledged`)
  story.assertSound()
})

test('a machine that is replaced repeatedly under one address gets a new identity and all data each time', async (t) => {
  if (isLeftOut(t)) return
  const story = new MemberStory(19)
  const leader = await story.leader()
  const machine = present(story.others(leader)[0], 'there are others')
  const keeper = present(story.others(leader)[1], 'there is a third')
  const seen = new Set<bigint>()
  for (let round = 0; round < 3; round++) {
    const answered = await story.putMany(`round ${round}`, 20)
    const asked = round % 2 === 0 ? leader : keeper
    const id = await story.idOf(asked, machine)
    assert.ok(!seen.has(id), `round ${round}: the id ${id} is new`)
    seen.add(id)
    await story.remove(asked, machine)
    // A wrong clock must not decide which member is the new one.
    asked.machine.clock.jumpWall(round === 0 ? -3_600_000 : 7_200_000)
    await story.join(asked, machine)
    await story.allAgree(story.cluster.healableNodes)
    const found = await story.has(machine, `round ${round}`)
    for (const [key, value] of answered) assert.equal(found.get(key), value, `${key} was acknowledged`)
  }
  story.assertSound()
})

test('the operator stops a member without an identity before it adds another one with the same address', async () => {
  const story = new MemberStory(30)
  const { cluster, paths, scheduler } = story
  const leader = await story.leader()
  await story.putUntilAnswered([leader], 'kept')
  const fresh = present(cluster.nodes[3], 'there is a spare machine')
  const others = story.others(fresh).map(({ name }) => name)
  cluster.network.partition([fresh.name], others, 'both')
  await story.ask([leader], { kind: 'memberAdd', peer: peerOf(fresh), isLearner: false })
  const first = await story.idOf(leader, fresh)
  cluster.join(fresh, first, [peerOf(leader)])
  await scheduler.run(1_000)
  await story.remove(leader, fresh)

  const operator = new Operator({ cluster, paths, random: new SeededRandom(30) })
  await scheduler.complete(operator.add(fresh, false))
  cluster.network.heal()
  // If another server waited there, it would now have time to take the identity of the new member.
  await scheduler.run(5_000)
  await scheduler.complete(operator.settle(scheduler.now + 20_000), 30_000)
  assert.equal(story.mark('node-failed: data-wiped'), 0)
  await story.allAgree(cluster.healableNodes)
  assert.deepEqual(operator.violations, [])
  assert.notEqual(await story.idOf(leader, fresh), first)
  assert.equal((await story.listedAs(leader, fresh.name))?.isLearner, false)
  story.assertSound()
})
