// A member of group 0 and data members on simulated machines.

import assert from 'node:assert/strict'
import test from 'node:test'
import { silentLogger } from '../../base/io/index.ts'
import { type NodeId, present, SeededRandom, utf8Encode } from '../../base/util/index.ts'
import { type Applied, type ConsistentCore, createConsistentCore } from '../../etcd/mvcc/index.ts'
import { catalogOf } from '../../etcd/server/index.ts'
import { defaultGroupLimits, openNode, type QuorateNode } from '../../replication/groups/index.ts'
import { createMemoryBackend, createStore } from '../../replication/tables/index.ts'
import { Scheduler, SimulatedMachine, SimulatedNetwork } from '../../testing/simulator/index.ts'
import { CatalogCopy } from '../feed/index.ts'
import { decodeUpdate, encodeUpdate } from '../feed/messages.ts'
import { rpcKinds } from '../rpc/index.ts'
import { type Cluster, membersViewOf, openCluster } from './index.ts'

const urlOf = (name: string): string => `http://${name}:2380`
const timeoutMs = 5_000

interface Running extends Cluster {
  readonly node: QuorateNode<Applied>
  readonly failures: unknown[]
}

class Machines {
  readonly #scheduler = new Scheduler()
  readonly #random = new SeededRandom(1)
  readonly #network = new SimulatedNetwork({ scheduler: this.#scheduler, random: this.#random.fork() })
  readonly #machines = new Map<string, SimulatedMachine>()

  /** `via`: the member that a data member asks. Without it, the node is a cluster of its own. */
  start(name: string, via?: string, port = 2380): Promise<Running> {
    return this.done(this.#start(name, via, port))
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
  async #start(name: string, via: string | undefined, port: number, voter?: string): Promise<Running> {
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
      joinAddresses: via === undefined ? [] : [{ host: via, port: 2380 }],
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
    const applied = present(core, 'an open node has its state')
    const catalog = catalogOf(node.group, applied, world.time)
    const copyOptions = { ...world, logger: silentLogger, dataDirectory: '/data', hasRoles: false }
    const cluster = openCluster({
      ...world,
      logger: silentLogger,
      node,
      catalog,
      applied,
      name,
      peerUrls,
      dataDirectory: '/data',
      zone: `${name}-zone`,
      version: '1',
      splitRule: 'keep-all',
      copy: via === undefined ? undefined : await CatalogCopy.open(copyOptions),
    })
    cluster.rpc.handle(rpcKinds.sharedData, () => utf8Encode(name))
    node.group.setRpcHandler(async () => utf8Encode('the leader'))
    await cluster.ready()
    return { ...cluster, node, failures }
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

  get nowMs(): number {
    return this.#scheduler.now
  }

  /** Whether the condition is reached within some seconds. */
  reaches(isReached: () => boolean): Promise<boolean> {
    return this.#scheduler.runUntil(isReached, this.#scheduler.now + 20_000)
  }

  async until(what: string, isReached: () => boolean): Promise<void> {
    assert.ok(await this.reaches(isReached), what)
  }
}

const idsOf = ({ nodes }: Running): readonly NodeId[] => [...nodes.list().ids].sort()
const dataMembersOf = ({ nodes }: Running) => nodes.all().filter(({ role }) => role === 'data')

test('data members join through any member, know the same members and users, and reach each other', async () => {
  const machines = new Machines()
  const core = await machines.start('core')
  await assert.rejects(machines.start('one', 'core'), {
    code: 'handshake-refused',
    message: /run "quorate members add http:\/\/one:2380"/,
  })
  machines.kill('one')
  for (const name of ['one', 'two']) await machines.done(core.nodes.expect(urlOf(name)))
  const one = await machines.start('one', 'core')
  const two = await machines.start('two', 'one')
  const ids = [core, one, two].map(({ node }) => node.group.nodeId).sort()
  await machines.until('all know all', () =>
    [core, one, two].every((each) => idsOf(each).join() === ids.join()),
  )

  const user = { name: 'user/ann', value: utf8Encode('{"roles":[]}'), expected: 0 }
  await machines.done(core.catalog.commit([user], { timeoutMs }))
  await machines.until('the user is copied', () => two.catalog.get('user/ann') !== undefined)

  const request = Uint8Array.of(1, rpcKinds.sharedData)
  const call = (from: Running, to: Running): Promise<Uint8Array> =>
    machines.done(from.rpc.call(to.node.group.nodeId, request, { timeoutMs }))
  // The first request opens the connection, and its caller retries.
  await assert.rejects(call(one, two), { code: 'no-leader' })
  await machines.until('they are connected', () => one.node.peers.outside.members.length === 3)
  assert.deepEqual(await call(two, core), utf8Encode('core'))
})

test('a data member starts while it is alone, and one that was removed cannot return', async () => {
  const machines = new Machines()
  const core = await machines.start('core')
  await machines.done(core.nodes.expect(urlOf('one')))
  const one = await machines.start('one', 'core')
  await machines.until('both know both', () => idsOf(one).length === 2)
  const known = one.nodes.list()
  machines.kill('core')
  machines.kill('one')
  const again = await machines.start('one', 'core', 2399)
  assert.deepEqual(again.nodes.list(), known)

  const restarted = await machines.start('core')
  const isAtNewAddress = (): boolean => dataMembersOf(restarted)[0]?.peerUrls[0] === 'http://one:2399'
  await machines.until('its new address is known', isAtNewAddress)
  const id = again.node.group.nodeId
  assert.equal(await machines.done(restarted.nodes.remove(id)), true)
  assert.deepEqual(restarted.nodes.list(), { ids: [restarted.node.group.nodeId], removed: [id] })
  await machines.until('it has ended', () => again.failures.length > 0)
  const removed = { code: 'member-not-found', message: /was removed from the cluster/ }
  await assert.rejects(Promise.reject(again.failures[0]), removed)
  machines.kill('one')
  await assert.rejects(machines.start('one', 'core', 2399), { code: 'stopped' })
})

/** A core of one node, and a data member of it. */
async function openPair() {
  const machines = new Machines()
  const core = await machines.start('core')
  await machines.done(core.nodes.expect(urlOf('one')))
  const one = await machines.start('one', 'core')
  const addUser = (name: string): Promise<number> => {
    const change = { name: `user/${name}`, value: utf8Encode('{"roles":[]}'), expected: 0 }
    return machines.done(core.catalog.commit([change], { timeoutMs }))
  }
  const confirms = async (name: string): Promise<boolean> =>
    (await machines.done(one.catalog.confirm(timeoutMs))).get(`user/${name}`) !== undefined
  return { machines, core, one, addUser, confirms }
}

test('a data member follows the feed, and confirms its catalog at the core', async (t) => {
  const { machines, one, addUser, confirms } = await openPair()
  const calls = t.mock.method(one.rpc, 'call').mock
  const startMs = machines.nowMs
  for (const name of ['ann', 'bob', 'eve']) {
    await addUser(name)
    assert.equal(await confirms(name), true)
  }
  assert.ok(machines.nowMs - startMs < 500, 'nothing waits for a poll')
  assert.deepEqual([...new Set(calls.calls.map((call) => call.arguments[1][1]))], [rpcKinds.feed])
  machines.kill('core')
  await assert.rejects(confirms('ann'), { code: 'timeout' })
})

test('a data member that is ahead of the core keeps its copy, and does not stop the core', async () => {
  const { machines, core, one, addUser } = await openPair()
  const call = one.rpc.call.bind(one.rpc)
  let isForced = true
  // The updates seem to come from the survivor of a forced cluster, whose term is far ahead.
  one.rpc.call = async (to, request, options) => {
    const response = await call(to, request, options)
    if (!isForced || request[1] !== rpcKinds.feed) return response
    const update = decodeUpdate(response)
    return encodeUpdate({ ...update, stamp: { ...update.stamp, term: 1_000 } })
  }
  for (const name of ['ann', 'bob']) {
    await addUser(name)
    await machines.until('the user is copied', () => one.catalog.get(`user/${name}`) !== undefined)
  }
  isForced = false
  await addUser('eve')
  assert.equal(await machines.reaches(() => one.catalog.get('user/eve') !== undefined), false)
  assert.deepEqual([...core.failures, ...one.failures], [])
})

test('a data member whose voters were all replaced finds the new ones where it is to join, and no other cluster', async () => {
  const machines = new Machines()
  const old = await machines.start('old')
  await machines.done(old.nodes.expect(urlOf('one')))
  await machines.start('one', 'old')
  machines.kill('one')
  const next = await machines.replace(old, 'next')

  const foreign = await machines.start('foreign')
  await machines.done(foreign.nodes.expect(urlOf('one')))
  const misled = await machines.start('one', 'foreign')
  const isInTouch = (): boolean => misled.node.peers.reportedPeers.length + dataMembersOf(foreign).length > 0
  assert.equal(await machines.reaches(isInTouch), false)
  assert.deepEqual(misled.failures, [])
  machines.kill('one')

  // It has moved, too, so nobody can connect to it.
  const one = await machines.start('one', 'next', 2399)
  await machines.until('it knows the new voter', () => idsOf(one).join() === idsOf(next).join())
  const isAtNewAddress = (): boolean => dataMembersOf(next)[0]?.peerUrls[0] === 'http://one:2399'
  await machines.until('its new address is known', isAtNewAddress)
})

test('the table has the role and zone of every node from the catalog, and gossip reports a killed node as failed', async (t) => {
  const machines = new Machines()
  const core = await machines.start('core')
  await machines.done(core.nodes.expect(urlOf('one')))
  const one = await machines.start('one', 'core')
  await machines.done(core.node.group.addMember([urlOf('late')], true, { timeoutMs }))
  const rows = (): string[] =>
    core.nodes
      .all()
      .map(({ name, role, zone }) => `${name} ${role} ${zone}`)
      .sort()
  const states = (): string[] => membersViewOf(core.gossip, core.nodes).members.map(({ state }) => state)
  await machines.until('the zone is published', () => rows().includes('core voter core-zone'))
  assert.deepEqual(rows(), [' learner ', 'core voter core-zone', 'one data '])
  assert.deepEqual(states(), ['alive', 'unknown'])
  const calls = t.mock.method(core.rpc, 'call').mock
  for (const { gossip } of [core, one]) gossip.start()
  await machines.until('both are alive', () => states().join() === 'alive,alive')
  machines.kill('one')
  await machines.until('it has failed', () => states()[1] === 'failed')
  const sentOnce = new Set(calls.calls.map((call) => call.arguments[2]?.isSentOnce))
  assert.deepEqual([...sentOnce], [true], 'a retry would hide a lost ping')
})
