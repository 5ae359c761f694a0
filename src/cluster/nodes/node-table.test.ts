// A member of group 0 and data members on simulated machines.

import assert from 'node:assert/strict'
import test from 'node:test'
import { silentLogger } from '../../base/io/index.ts'
import { type NodeId, present, SeededRandom, utf8Encode } from '../../base/util/index.ts'
import type { Catalog } from '../catalog/index.ts'
import { NodeRpc, rpcKinds } from '../rpc/index.ts'
import { type Applied, type ConsistentCore, createConsistentCore } from '../../etcd/mvcc/index.ts'
import { catalogOf } from '../../etcd/server/index.ts'
import { defaultGroupLimits, openNode, type QuorateNode } from '../../replication/groups/index.ts'
import { createMemoryBackend, createStore } from '../../replication/tables/index.ts'
import { Scheduler, SimulatedMachine, SimulatedNetwork } from '../../testing/simulator/index.ts'
import { answerCopies, ClusterFollower } from './catalog-copy.ts'
import { ClusterMembers } from './node-table.ts'

const urlOf = (name: string): string => `http://${name}:2380`
const timeoutMs = 5_000

interface Running {
  readonly node: QuorateNode<Applied>
  readonly core: ConsistentCore
  readonly catalog: Catalog
  readonly members: ClusterMembers
  readonly failures: unknown[]
}

class Machines {
  readonly #scheduler = new Scheduler()
  readonly #random = new SeededRandom(1)
  readonly #network = new SimulatedNetwork({ scheduler: this.#scheduler, random: this.#random.fork() })
  readonly #machines = new Map<string, SimulatedMachine>()

  /** `asked`: the member that a data member asks. Without it, the node is a cluster of its own. */
  start(name: string, asked?: string, port = 2380): Promise<Running> {
    return this.done(this.#start(name, asked, port))
  }

  /** `name` takes the place of the only member of group 0, which is killed. */
  async replace(old: Running, name: string): Promise<Running> {
    const { group } = old.node
    await this.done(group.addMember([urlOf(name)], false, { timeoutMs }))
    const next = await this.done(this.#start(name, undefined, 2380, old.node.name))
    await this.until('both vote', () => next.node.lastingVoters?.length === 2)
    await this.done(next.node.group.removeMember(group.nodeId, { timeoutMs }))
    this.kill(old.node.name)
    return next
  }

  /** `voter`: the member of an existing cluster, to which this node was added. */
  async #start(name: string, asked: string | undefined, port: number, voter?: string): Promise<Running> {
    const others = voter === undefined ? [] : [{ name: voter, peerUrls: [urlOf(voter)] }]
    const peerUrls = [`http://${name}:${port}`]
    const world = this.#machineOf(name).boot()
    const failures: unknown[] = []
    let core: ConsistentCore | undefined
    const node = await openNode<Applied>({
      ...world,
      logger: silentLogger,
      dataDirectory: '/data',
      name,
      peerUrls,
      clientUrls: [],
      listenPeerAddresses: [{ host: name, port }],
      initialCluster: [{ name, peerUrls }, ...others],
      initialToken: 'test',
      initialState: voter === undefined ? 'new' : 'existing',
      dialAddresses: new Map(),
      joinAddresses: asked === undefined ? [] : [{ host: asked, port: 2380 }],
      limits: defaultGroupLimits,
      segmentBytesMax: 65_536,
      openBackend: async () =>
        createMemoryBackend({ random: this.#random.fork(), schedule: async (finish) => finish() }),
      createMachine: (backend) => {
        core = createConsistentCore({ store: createStore(backend) })
        return core
      },
      failed: (error) => failures.push(error),
    })
    await node.group.readBarrier({ timeoutMs })
    await node.published({ timeoutMs })
    const isDataMember = asked !== undefined
    const opened = { node, core: present(core, 'an open node has its state'), logger: silentLogger }
    const catalog = catalogOf(node.group, opened.core, world.time)
    const members = new ClusterMembers({ node, catalog, isDataMember })
    const rpc = new NodeRpc(node.group)
    rpc.handle(rpcKinds.sharedData, () => utf8Encode(name))
    if (isDataMember) {
      const self = { id: node.group.nodeId, name, peerUrls }
      await new ClusterFollower({ ...opened, time: world.time, self }).ready()
    } else answerCopies({ ...opened, members, rpc, run: 1 })
    return { ...opened, catalog, members, failures }
  }

  #machineOf(name: string): SimulatedMachine {
    const random = this.#random.fork()
    const created = { name, scheduler: this.#scheduler, network: this.#network, random }
    const machine = this.#machines.get(name) ?? new SimulatedMachine(created)
    this.#machines.set(name, machine)
    return machine
  }

  kill(name: string): void {
    this.#machineOf(name).kill()
  }

  done<Result>(promise: Promise<Result>): Promise<Result> {
    return this.#scheduler.complete(promise)
  }

  /** Whether the condition is reached within some seconds. */
  reaches(isReached: () => boolean): Promise<boolean> {
    return this.#scheduler.runUntil(isReached, this.#scheduler.now + 20_000)
  }

  async until(what: string, isReached: () => boolean): Promise<void> {
    assert.ok(await this.reaches(isReached), what)
  }
}

const idsOf = ({ members }: Running): readonly NodeId[] => [...members.list().ids].sort()

test('data members join through any member, know the same members and users, and reach each other', async () => {
  const machines = new Machines()
  const core = await machines.start('core')
  await assert.rejects(machines.start('one', 'core'), {
    code: 'handshake-refused',
    message: /run "quorate members add http:\/\/one:2380"/,
  })
  machines.kill('one')
  for (const name of ['one', 'two']) await machines.done(core.members.expect(urlOf(name)))
  const one = await machines.start('one', 'core')
  const two = await machines.start('two', 'one')
  const ids = [core, one, two].map(({ node }) => node.group.nodeId).sort()
  await machines.until('all know all', () =>
    [core, one, two].every((each) => idsOf(each).join() === ids.join()),
  )

  const user = { name: 'user/ann', value: utf8Encode('{"roles":[]}'), expected: 0 }
  await machines.done(core.catalog.commit([user], { timeoutMs }))
  await machines.until('the user is copied', () => two.core.catalog.get('user/ann') !== undefined)

  const question = Uint8Array.of(1, rpcKinds.sharedData)
  const ask = (from: Running, to: Running): Promise<Uint8Array> =>
    machines.done(from.node.group.askReplica(to.node.group.nodeId, question, { timeoutMs }))
  // The first question opens the connection, and its sender tries again.
  await assert.rejects(ask(one, two), { code: 'no-leader' })
  await machines.until('they are connected', () => one.node.outside.members.length === 3)
  assert.deepEqual(await ask(two, core), utf8Encode('core'))
})

test('a data member starts while it is alone, and one that was removed cannot return', async () => {
  const machines = new Machines()
  const core = await machines.start('core')
  await machines.done(core.members.expect(urlOf('one')))
  const one = await machines.start('one', 'core')
  await machines.until('both know both', () => idsOf(one).length === 2)
  const known = one.members.list()
  machines.kill('core')
  machines.kill('one')
  const again = await machines.start('one', 'core', 2399)
  assert.deepEqual(again.members.list(), known)

  const restarted = await machines.start('core')
  const isAtNewAddress = (): boolean => restarted.members.dataMembers[0]?.peerUrls[0] === 'http://one:2399'
  await machines.until('its new address is known', isAtNewAddress)
  const id = again.node.group.nodeId
  assert.equal(await machines.done(restarted.members.remove(id)), true)
  assert.deepEqual(restarted.members.list(), { ids: [restarted.node.group.nodeId], removed: [id] })
  await machines.until('it has ended', () => again.failures.length > 0)
  const removed = { code: 'member-not-found', message: /was removed from the cluster/ }
  await assert.rejects(Promise.reject(again.failures[0]), removed)
  machines.kill('one')
  await assert.rejects(machines.start('one', 'core', 2399), { code: 'stopped' })
})

test('a data member whose voters were all replaced finds the new ones where it is to join, and no other cluster', async () => {
  const machines = new Machines()
  const old = await machines.start('old')
  await machines.done(old.members.expect(urlOf('one')))
  await machines.start('one', 'old')
  machines.kill('one')
  const next = await machines.replace(old, 'next')

  const foreign = await machines.start('foreign')
  await machines.done(foreign.members.expect(urlOf('one')))
  const misled = await machines.start('one', 'foreign')
  const isInTouch = (): boolean => misled.node.reportedPeers.length + foreign.members.dataMembers.length > 0
  assert.equal(await machines.reaches(isInTouch), false)
  assert.deepEqual(misled.failures, [])
  machines.kill('one')

  // It has moved, too, so nobody can connect to it.
  const one = await machines.start('one', 'next', 2399)
  await machines.until('it knows the new voter', () => idsOf(one).join() === idsOf(next).join())
  const isAtNewAddress = (): boolean => next.members.dataMembers[0]?.peerUrls[0] === 'http://one:2399'
  await machines.until('its new address is known', isAtNewAddress)
})
