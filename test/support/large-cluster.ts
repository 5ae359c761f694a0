// Up to 100 whole nodes in three zones, in virtual time. Controller, catalog feed, gossip, Raft and log are the production code.
// Only the state machine of the groups is a counter, which reports a size that it does not have.
import assert from 'node:assert/strict'
import { bytesFromLatin1, isQuorateError, type NodeId, present } from '../../src/base/util/index.ts'
import { type GroupKind, placementChange } from '../../src/cluster/placement/index.ts'
import type { WiredNode } from '../../src/server/wiring/index.ts'
import { watchMessages } from '../../src/testing/playground/message-watcher.ts'
import { TallyMachine } from '../../src/testing/simulator/cluster/tally-machine.ts'
import { PlacedCluster } from './placed-cluster.ts'
import type { StoryNode } from './wired-cluster.ts'

export interface Costs {
  readonly messagesPerWrite: number
  readonly syncsPerWrite: number
  /** What a node sends in a second at rest: on average, and the one that sends the most. */
  readonly idleMessages: number
  readonly idleMessagesMax: number
}

const zones = 3
const mebibyte = 1024 * 1024
const commonFlags = ['--listen-redis-urls=', '--repair-after=10s']
const measuredWrites = 200
const idleMs = 2_000

export class LargeCluster extends PlacedCluster {
  readonly #firstVoters = new Map<number, readonly NodeId[]>()
  readonly #machines = new Map<string, TallyMachine>()
  readonly #acknowledged = new Map<number, string[]>()
  readonly #sent = new Map<string, number>()
  #appendMessages = 0
  #writes = 0

  static async open(nodes: number, groups: number): Promise<LargeCluster> {
    const cluster = new LargeCluster(zones)
    for (const [at, node] of cluster.nodes.entries()) node.flags = [...commonFlags, `--zone=z${at}`]
    cluster.#countMessages()
    await cluster.startAll()
    while (cluster.nodes.length < nodes) await cluster.addNodes(Math.min(10, nodes - cluster.nodes.length))
    await cluster.ask((control) => control.activate(), 'n1')
    await cluster.untilView(
      (view) => view.nodes.every(({ silentSeconds }) => silentSeconds === 0),
      'all report',
    )
    await cluster.#addGroups(groups)
    await cluster.untilRest()
    return cluster
  }

  override async start(node: StoryNode): Promise<void> {
    await super.start(node)
    const wired = this.wired(node.name)
    wired.cluster.replicas.host(this.#kindOn(wired))
    await wired.cluster.replicas.update()
  }

  async addNodes(count: number): Promise<StoryNode[]> {
    const added = Array.from({ length: count }, () =>
      this.planDataNode(`d${this.nodes.length + 1}`, [
        ...commonFlags,
        `--zone=z${this.nodes.length % zones}`,
      ]),
    )
    await this.scheduler.complete(Promise.all(added.map((node) => this.start(node))))
    return added
  }

  /** One write at a time, so that none shares a message or a sync with another. */
  async measure(): Promise<Costs> {
    // The log's writes are durable by themselves.
    const syncs = (): number =>
      this.nodes.reduce((sum, { machine: { disk } }) => sum + disk.countOf('sync') + disk.countOf('write'), 0)
    this.#sent.clear()
    await this.scheduler.run(idleMs)
    const idle = [...this.#sent.values()].map((count) => (1_000 * count) / idleMs)
    const before = { messages: this.#appendMessages, syncs: syncs() }
    for (let at = 0; at < measuredWrites; at++) {
      assert.ok(await this.scheduler.complete(this.#write(1 + ((7 * at) % this.#firstVoters.size))))
      await this.scheduler.run(5)
    }
    assert.deepEqual(this.events, [], 'nothing has moved since the groups were created')
    return {
      messagesPerWrite: (this.#appendMessages - before.messages) / measuredWrites,
      syncsPerWrite: (syncs() - before.syncs) / measuredWrites,
      idleMessages: idle.reduce((sum, count) => sum + count, 0) / idle.length,
      idleMessagesMax: Math.max(...idle),
    }
  }

  /** Adds a node, and returns the replicas that it got and its share of those in its zone. Fails if any other replica moves. */
  async growByOne(): Promise<{ readonly moved: number; readonly share: number }> {
    const before = new Map(this.placements.map(({ number, voters }) => [number, voters]))
    this.events.length = 0
    const [{ name } = { name: '' }] = await this.addNodes(1)
    await this.writeToAll()
    await this.untilRest()
    const gained = this.placements.flatMap(({ number, voters }) =>
      voters.filter((id) => !before.get(number)?.includes(id)),
    )
    assert.deepEqual(new Set(gained), new Set([this.idOf(name)]))
    assert.equal(this.events.filter((event) => event.startsWith('move-started')).length, gained.length)
    return { moved: gained.length, share: before.size / this.#zone(this.nodes.length - 1).length }
  }

  /** Cuts the power of the smallest zone amid writes, and waits until each group has three replicas again. */
  async loseZone(): Promise<void> {
    await this.writeToAll()
    for (const number of this.#firstVoters.keys()) void this.#write(number)
    await this.scheduler.run(2)
    for (const node of this.#zone(zones - 1)) this.crash(node)
    await this.writeToAll()
    await this.untilView(
      ({ nodes }) => nodes.some(({ silentSeconds }) => silentSeconds > 0),
      'the loss is noticed',
    )
    await this.untilView(
      ({ groups, moves }) => moves.length === 0 && groups.every(({ liveCopies }) => liveCopies === 3),
      'all is repaired',
      600_000,
    )
  }

  /** The state machine of one replica throws at its next command. */
  async failReplica(name: string, number: number): Promise<void> {
    present(this.#machines.get(`${this.idOf(name)}/${number}`), 'the replica runs').apply = () => {
      throw new Error('this replica is broken')
    }
    await this.writeToAll()
  }

  /** Resolves when each group has acknowledged one more write. */
  async writeToAll(): Promise<void> {
    const open = new Set(this.#firstVoters.keys())
    for (const endMs = this.scheduler.now + 60_000; open.size > 0; await this.scheduler.run(200)) {
      assert.ok(this.scheduler.now < endMs, `groups ${[...open]} take no write`)
      await this.scheduler.complete(
        Promise.all([...open].map(async (number) => (await this.#write(number)) && open.delete(number))),
      )
    }
  }

  /** Every voter of each group has applied each acknowledged write once. Returns the number of these writes. */
  async checkWrites(): Promise<number> {
    await this.scheduler.run(1_000)
    for (const { number, voters } of this.placements)
      for (const id of voters) {
        const { counts } = present(this.#machines.get(`${id}/${number}`), 'a voter has a replica')
        for (const text of this.#acknowledged.get(number) ?? [])
          assert.equal(counts.get(text), 1, `${text} in group ${number}`)
      }
    return [...this.#acknowledged.values()].flat().length
  }

  #zone(at: number): StoryNode[] {
    return this.nodes.filter(({ flags }) => flags.includes(`--zone=z${at % zones}`))
  }

  async #write(number: number): Promise<boolean> {
    const group = this.nodes
      .map(({ wired }) => wired?.cluster.replicas.get(number)?.group)
      .find((one) => one?.isSettledLeader)
    const text = `write ${++this.#writes}`
    if (group === undefined) return false
    try {
      await group.propose(bytesFromLatin1(text), { timeoutMs: 3_000 })
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return false
    }
    this.#acknowledged.get(number)?.push(text)
    return true
  }

  async #addGroups(count: number): Promise<void> {
    const { controller, catalog } = this.wired('n1')
    const changes = controller.newGroups({ role: 'kafka', count }).map((group, at) => {
      this.#firstVoters.set(at + 1, group.voters)
      this.#acknowledged.set(at + 1, [])
      return placementChange({ ...group, number: at + 1, role: 'kafka', epoch: 1 }, 0)
    })
    await this.scheduler.complete(catalog.commit(changes, { timeoutMs: 10_000 }))
  }

  #kindOn({ node, cluster }: WiredNode): GroupKind {
    const keyOf = (number: number): string => `${node.group.nodeId}/${number}`
    return {
      role: 'kafka',
      groups: () =>
        cluster.placements
          .all()
          .map(({ number }) => ({ number, voters: this.#firstVoters.get(number) ?? [] })),
      start: async (shape) => {
        const machine = new TallyMachine()
        const group = await node.startGroup({ ...shape, createMachine: () => machine })
        const bytes = (80 + ((37 * shape.group) % 41)) * mebibyte
        this.#machines.set(keyOf(shape.group), machine)
        return { group, measure: () => ({ bytes, operations: machine.counts.size, units: 1 }) }
      },
      dropped: async (number) => void this.#machines.delete(keyOf(number)),
    }
  }

  #countMessages(): void {
    const attach = this.network.attach.bind(this.network)
    this.network.attach = (name, ...others) =>
      watchMessages(attach(name, ...others), (_, message) => {
        this.#sent.set(name, (this.#sent.get(name) ?? 0) + 1)
        if (message.kind === 'appendRequest' || message.kind === 'appendResponse') this.#appendMessages++
      })
  }
}
