// Three simulated members run several groups.
import assert from 'node:assert/strict'
import test from 'node:test'
import { isLeftOut } from '../../../test/support/slow.ts'
import { silentLogger } from '../../base/io/index.ts'
import { bytesFromLatin1, type NodeId, present, SeededRandom } from '../../base/util/index.ts'
import { type Applied, createConsistentCore } from '../../etcd/mvcc/index.ts'
import { TallyMachine } from '../../testing/simulator/cluster/tally-machine.ts'
import { Scheduler } from '../../testing/simulator/environment/scheduler.ts'
import { SimulatedMachine, SimulatedNetwork } from '../../testing/simulator/index.ts'
import { createMemoryBackend, createStore } from '../tables/index.ts'
import type { Group } from './contract/contract.ts'
import { localGroupFirst } from './contract/node-options.ts'
import { defaultGroupLimits, type GroupLimits } from './contract/options.ts'
import { openNode } from './node.ts'
import type { QuorateNode } from './node-contract.ts'
import { ReplicatedGroup } from './replica/group.ts'

const names = ['n1', 'n2', 'n3'] as const
type Name = (typeof names)[number] | 'n4' | 'n5'
const urlOf = (name: string): string => `http://${name}:2380`
const timeout = { timeoutMs: 5_000 }

interface Running {
  readonly node: QuorateNode<Applied>
  readonly groups: readonly Group<number>[]
  readonly machines: readonly TallyMachine[]
  readonly failures: unknown[]
}

interface StartOptions {
  readonly forceNewCluster?: boolean
  /** The node starts only group 0. `startGroups` starts the others. */
  readonly isGroupZeroOnly?: boolean
}

class Cluster {
  readonly scheduler = new Scheduler()
  readonly running = new Map<string, Running>()
  readonly #random: SeededRandom
  readonly #network: SimulatedNetwork
  readonly #machines = new Map<string, SimulatedMachine>()
  readonly #groupCount: number
  readonly #limits: GroupLimits
  /** The members that create the cluster. The others join it. */
  readonly #founders: readonly string[]
  #voters: readonly NodeId[] = []

  constructor(groupCount: number, limits: Partial<GroupLimits> = {}, founders: readonly Name[] = names) {
    this.#founders = founders
    this.#random = new SeededRandom(1)
    this.#network = new SimulatedNetwork({ scheduler: this.scheduler, random: this.#random.fork() })
    this.#groupCount = groupCount
    this.#limits = { ...defaultGroupLimits, ...limits }
  }

  async start(started: readonly string[] = names, change: StartOptions = {}): Promise<void> {
    await this.scheduler.complete(
      Promise.all(started.map((name) => this.#open(name, change))).then(() => undefined),
    )
  }

  async #open(name: string, { isGroupZeroOnly, ...change }: StartOptions): Promise<void> {
    const isFounder = this.#founders.includes(name)
    const initial = isFounder ? this.#founders : [...this.#founders, name]
    const failures: unknown[] = []
    const node = await openNode<Applied>({
      ...this.machineOf(name).boot(),
      logger: silentLogger,
      dataDirectory: '/data',
      name,
      peerUrls: [urlOf(name)],
      clientUrls: [],
      listenPeerAddresses: [{ host: name, port: 2380 }],
      initialCluster: initial.map((member) => ({ name: member, peerUrls: [urlOf(member)] })),
      initialToken: 'test',
      initialState: isFounder ? 'new' : 'existing',
      dialAddresses: new Map(),
      limits: this.#limits,
      segmentBytesMax: 65_536,
      openBackend: async () =>
        createMemoryBackend({ random: this.#random.fork(), schedule: async (finish) => finish() }),
      createMachine: (backend) => createConsistentCore({ store: createStore(backend) }),
      failed: (error) => failures.push(error),
      ...change,
    })
    if (this.#voters.length === 0) this.#voters = node.raft.configuration.voters
    this.running.set(name, { node, groups: [], machines: [], failures })
    if (isGroupZeroOnly !== true) await this.startGroups(name)
  }

  async startGroups(name: string): Promise<void> {
    const { node, failures } = present(this.running.get(name), `${name} runs`)
    const machines: TallyMachine[] = []
    const groups = await Promise.all(
      Array.from({ length: this.#groupCount }, async (_, i) => {
        const create = (): TallyMachine => {
          machines[i] = new TallyMachine()
          return machines[i]
        }
        return await node.startGroup({
          group: i + 1,
          voters: this.#voters,
          createMachine: create,
          preferredLeader: () => this.#voters[i % this.#voters.length],
          failed: (error) => failures.push(error),
        })
      }),
    )
    this.running.set(name, { node, groups, machines, failures })
  }

  machineOf(name: string): SimulatedMachine {
    const known = this.#machines.get(name)
    if (known !== undefined) return known
    const random = this.#random.fork()
    const machine = new SimulatedMachine({ name, scheduler: this.scheduler, network: this.#network, random })
    this.#machines.set(name, machine)
    return machine
  }

  of(name: Name): Running {
    return present(this.running.get(name), `${name} runs`)
  }

  kill(name: Name): void {
    this.machineOf(name).kill()
    this.running.delete(name)
  }

  /** The node that leads each group, as that node sees it. */
  leaders(): (string | undefined)[] {
    return Array.from(
      { length: this.#groupCount },
      (_, i) => [...this.running].find(([, { groups }]) => groups[i]?.isSettledLeader === true)?.[0],
    )
  }

  async until(isReached: () => boolean, ms = 30_000): Promise<void> {
    assert.ok(
      await this.scheduler.runUntil(isReached, this.scheduler.now + ms),
      'the condition is reached in time',
    )
  }

  /** Resolves when the states of every group are equal on all running nodes. */
  async untilEqual(): Promise<void> {
    const isEqual = (_: unknown, i: number): boolean =>
      new Set([...this.running.values()].map(({ machines }) => machines[i]?.digest)).size === 1
    await this.until(() => this.of('n1').machines.every(isEqual))
  }

  async write(name: Name, group: number, text: string): Promise<number> {
    const target = present(this.of(name).groups[group - 1], 'the group runs')
    return (await this.scheduler.complete(target.propose(bytesFromLatin1(text), timeout))).result
  }
}

test('every group commits on its own, and the leaders are spread over the nodes', async () => {
  const cluster = new Cluster(6)
  await cluster.start()
  await cluster.until(() =>
    names.every((name) => cluster.leaders().filter((leader) => leader === name).length === 2),
  )
  assert.equal(await cluster.write('n1', 1, 'a'), 1)
  assert.equal(await cluster.write('n2', 1, 'a'), 2)
  assert.equal(await cluster.write('n3', 2, 'a'), 1)
  await cluster.untilEqual()
  assert.deepEqual(
    cluster.of('n3').machines.map(({ counts }) => counts.get('a')),
    [2, 1, undefined, undefined, undefined, undefined],
  )
})

test('after a node is killed, every group has a leader within an election timeout, and the node catches up later', async () => {
  const cluster = new Cluster(6)
  await cluster.start()
  await cluster.until(() => cluster.leaders().filter((leader) => leader === 'n2').length === 2)
  const killedMs = cluster.scheduler.now
  cluster.kill('n2')
  await cluster.until(() => cluster.leaders().every((leader) => leader !== undefined))
  assert.ok(cluster.scheduler.now - killedMs < 1_000, `${cluster.scheduler.now - killedMs} ms`)
  for (let group = 1; group <= 6; group++) await cluster.write('n1', group, 'b')
  await cluster.start(['n2'])
  await cluster.untilEqual()
  assert.ok(cluster.of('n2').machines.every(({ counts }) => counts.get('b') === 1))
  await cluster.until(() => cluster.leaders().filter((leader) => leader === 'n2').length === 2)
})

test('a group without a store is restored from its snapshot and the log', async () => {
  const cluster = new Cluster(1, { snapshotCount: 10, snapshotLogBytesMin: 0, snapshotLogShare: 0 })
  await cluster.start()
  for (let i = 0; i < 35; i++) await cluster.write('n1', 1, `k${i % 7}`)
  await cluster.untilEqual()
  await cluster.until(() => cluster.of('n1').groups.every((group) => group.status().firstIndex > 1))
  for (const name of names) cluster.kill(name)
  await cluster.start()
  assert.equal(await cluster.write('n3', 1, 'k0'), 6)
  await cluster.untilEqual()
  assert.equal(cluster.of('n1').machines[0]?.counts.get('k6'), 5)
})

test('when a group fails, its node and the other groups continue', async () => {
  const cluster = new Cluster(2)
  await cluster.start()
  await cluster.write('n1', 1, 'a')
  const failing = cluster.of('n1').groups[0]?.propose(bytesFromLatin1('fail'), timeout)
  await assert.rejects(cluster.scheduler.complete(present(failing, 'the group runs')))
  // Each leader fails when it applies the command. The last replica has no majority, so it does not apply it.
  const failed = (): Name[] => names.filter((name) => cluster.of(name).failures.length === 1)
  await cluster.until(() => failed().length === 2)
  for (const name of failed()) {
    assert.match(String(cluster.of(name).failures[0]), /this command fails the group/)
  }
  assert.equal(await cluster.write('n1', 2, 'a'), 1)
  const { group } = cluster.of('n2').node
  await cluster.scheduler.complete(group.readBarrier(timeout))
})

test('all groups take over the members of group 0', async () => {
  const cluster = new Cluster(3)
  await cluster.start()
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
  const cluster = new Cluster(1, {}, ['n1'])
  const { scheduler } = cluster
  await cluster.start(['n1'])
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
  const cluster = new Cluster(1, {}, ['n1'])
  const { scheduler } = cluster
  await cluster.start(['n1'])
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
  const cluster = new Cluster(1)
  const { scheduler } = cluster
  await cluster.start()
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
  const cluster = new Cluster(1)
  await cluster.start()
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

test('a leader that has missed a removal gives the member no vote, and the removal waits for it', async (t) => {
  if (isLeftOut(t)) return
  const all = [...names, 'n4', 'n5'] as const
  const cluster = new Cluster(1, {}, all)
  const { scheduler } = cluster
  await cluster.start(all)
  await scheduler.run(6_000)
  const leader = cluster.of(cluster.leaders()[0] as Name)
  const [stale, leaves] = all
    .map((name) => cluster.of(name))
    .filter((one) => one !== leader && !one.node.group.isSettledLeader)
  assert.ok(stale?.node.group instanceof ReplicatedGroup && leaves !== undefined)
  const deafness = t.mock.method(stale.node.group, 'receive', () => undefined)
  let hasUnstarted = true
  for (const { node } of cluster.running.values())
    node.cataloged = { isPlaced: () => false, placedOn: () => [], hasUnstarted: () => hasUnstarted }
  const id = leaves.node.group.nodeId
  const removal = leader.node.group.removeMember(id, { timeoutMs: 30_000 })
  const group = present(leader.groups[0], 'it runs')
  await cluster.until(() => group.replicas.learners.includes(id) && group.replicas.isSettled)
  await scheduler.run(1_000)
  await scheduler.complete(group.transferLeadership(stale.node.group.nodeId, timeout))
  hasUnstarted = false
  await scheduler.run(4_000)
  assert.deepEqual([group.replicas.learners, leader.node.group.members().length], [[id], 5])
  deafness.mock.restore()
  assert.equal((await scheduler.complete(removal)).length, 4)
})

test('groups that each member has for itself take no part in changes of the members', async () => {
  const cluster = new Cluster(1)
  await cluster.start()
  const startLocal = async (name: Name): Promise<unknown> => {
    const { node } = cluster.of(name)
    const { nodeId } = node.group
    const definition = { group: localGroupFirst, voters: [nodeId], createMachine: () => new TallyMachine() }
    const group = await node.startGroup({ ...definition, failed: assert.fail })
    return group.propose(bytesFromLatin1('own'), timeout)
  }
  await cluster.scheduler.complete(Promise.all(names.map(startLocal)))
  const findLeader = (): Name | undefined => names.find((name) => cluster.of(name).node.group.isSettledLeader)
  await cluster.until(() => findLeader() !== undefined)
  const leader = present(findLeader(), 'a node leads')
  const { group } = cluster.of(leader).node
  await cluster.scheduler.complete(group.removeMember(group.nodeId, timeout)).catch(() => undefined)
  const left = names.filter((name) => name !== leader)
  await cluster.until(() => left.every((name) => cluster.of(name).node.group.members().length === 2))
  for (const name of left) cluster.kill(name)
  await cluster.start(left)
  // The log still has these groups, and nobody has started them.
  const [first, second] = left.map((name) => cluster.of(name).node.group)
  assert.ok(first !== undefined && second !== undefined)
  const learner = await cluster.scheduler.complete(first.addMember(['http://n4:2380'], true, timeout))
  await cluster.scheduler.complete(first.removeMember(learner.added.id, timeout))
})

test('a member that is forced to continue alone does so in all groups', async () => {
  const cluster = new Cluster(2)
  await cluster.start()
  await cluster.write('n1', 2, 'kept')
  await cluster.untilEqual()
  await cluster.scheduler.complete(cluster.of('n1').node.group.readBarrier(timeout))
  for (const name of names) cluster.kill(name)
  await cluster.start(['n1'], { forceNewCluster: true })
  assert.equal(await cluster.write('n1', 2, 'kept'), 2)
})

test('the snapshots of all quiet groups together cost no more than the log that they release', async (t) => {
  if (isLeftOut(t)) return
  const cluster = new Cluster(11, { snapshotLogBytesMin: 100_000 })
  await cluster.start()
  for (let group = 2; group <= 11; group++) await cluster.write('n1', group, 'q'.repeat(100_000))
  await cluster.scheduler.run(3_000)
  const entries = (): number => cluster.of('n1').groups[1]?.status().lastIndex ?? 0
  const before = entries()
  for (let i = 0; i < 60; i++) {
    await cluster.write('n1', 1, 'x'.repeat(50_000))
    await cluster.scheduler.run(2 * defaultGroupLimits.tickMs)
  }
  // Each snapshot of a quiet group needs a new entry. Ten of them have 1 MB, and the busy group has written 3 MB.
  assert.ok(entries() - before >= 2 && entries() - before <= 5, `${entries() - before} snapshots`)
})

test('a quiet group does not keep the log files that other groups fill', async () => {
  const limits = { snapshotCount: 20, snapshotLogBytesMin: 100_000, snapshotLogShare: 0 }
  const cluster = new Cluster(2, limits)
  await cluster.start()
  await cluster.write('n1', 2, 'quiet')
  const text = 'x'.repeat(20_000)
  const segments = (): number => cluster.of('n1').node.log.gauges.segments
  for (let i = 0; i < 100; i++) {
    await cluster.write('n1', 1, text)
    await cluster.scheduler.run(defaultGroupLimits.tickMs)
  }
  assert.ok(segments() < 20, `${segments()} files after 2 MB in files of 64 KiB`)
  assert.equal(await cluster.write('n1', 2, 'quiet'), 2)
})

test('a member that was away for minutes catches up with the entries that the others have only on their disks', async () => {
  const cluster = new Cluster(1)
  await cluster.start()
  await cluster.write('n1', 1, 'a')
  cluster.kill('n3')
  await cluster.write('n1', 1, 'b')
  const missed = present(cluster.of('n1').machines[0], 'the group runs').appliedIndex
  await cluster.write('n1', 1, 'b')
  await cluster.write('n1', 1, 'b')
  await cluster.until(
    () => [...cluster.running.values()].every(({ groups }) => !groups[0]?.holdsEntry(missed)),
    61_000,
  )
  await cluster.start(['n3'])
  await cluster.untilEqual()
  assert.equal(cluster.of('n3').machines[0]?.counts.get('b'), 3)
})
