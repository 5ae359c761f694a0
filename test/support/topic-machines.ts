import assert from 'node:assert/strict'
import type { LogFields, Logger } from '../../src/base/io/index.ts'
import { present, SeededRandom, utf8Encode } from '../../src/base/util/index.ts'
import type { Catalog, CatalogChange } from '../../src/cluster/catalog/index.ts'
import { Liveness } from '../../src/cluster/liveness/index.ts'
import { NodeTable } from '../../src/cluster/nodes/node-table.ts'
import { openPlacement } from '../../src/cluster/placement/index.ts'
import { NodeRpc } from '../../src/cluster/rpc/index.ts'
import {
  type Applied,
  type ConsistentCore,
  clusterVersionMax,
  createConsistentCore,
} from '../../src/etcd/mvcc/index.ts'
import { catalogOf, type TransactRecords } from '../../src/etcd/server/index.ts'
import { type Topic, TopicBroker } from '../../src/kafka/broker/index.ts'
import { readRecords, writeBatch } from '../../src/kafka/codec/index.ts'
import {
  defaultGroupLimits,
  type GroupLimits,
  openNode,
  type QuorateNode,
} from '../../src/replication/groups/index.ts'
import { createMemoryBackend, createStore, type MemoryBackend } from '../../src/replication/tables/index.ts'
import { recordTransactions } from '../../src/server/wiring/index.ts'
import { Scheduler } from '../../src/testing/simulator/environment/scheduler.ts'
import { SimulatedMachine, SimulatedNetwork } from '../../src/testing/simulator/index.ts'

export const timeoutMs = 5_000

/** A node that serves topics on a simulated machine. */
interface Running {
  readonly node: QuorateNode<Applied>
  readonly core: ConsistentCore
  readonly catalog: Catalog
  readonly broker: TopicBroker
  readonly placement: ReturnType<typeof openPlacement>
}

function urlOf(member: string): string {
  return `http://${member}:2380`
}

/** Simulated machines that form a cluster with topics. */
export class TopicMachines {
  readonly scheduler: Scheduler = new Scheduler()
  /** All members, also those that joined later. */
  names: readonly string[]
  /** Names of the log events of all nodes, with the name of the node. */
  readonly events: string[] = []
  /** The last cause that each of them had. */
  readonly causes: Map<string, string> = new Map()
  readonly #firstNames: readonly string[]
  readonly #limits: GroupLimits
  readonly #partitionGroupsMax: number
  readonly #random = new SeededRandom(1)
  readonly #network: SimulatedNetwork
  readonly #machines = new Map<string, SimulatedMachine>()
  readonly #backends = new Map<string, MemoryBackend>()
  readonly #running = new Map<string, Running>()
  #hasVersion = false

  /** By default, each member leads one event group. More of them take more time. */
  constructor(
    names: readonly string[],
    limits: Partial<GroupLimits> = {},
    partitionGroupsMax: number = names.length,
  ) {
    this.names = names
    this.#firstNames = names
    this.#partitionGroupsMax = partitionGroupsMax
    this.#limits = { ...defaultGroupLimits, ...limits }
    const { scheduler } = this
    this.#network = new SimulatedNetwork({ scheduler, random: this.#random.fork() })
    for (const name of names) this.#addMachine(name)
  }

  #addMachine(name: string): void {
    const { scheduler } = this
    const random = this.#random.fork()
    this.#machines.set(name, new SimulatedMachine({ name, scheduler, network: this.#network, random }))
  }

  run<T>(work: () => Promise<T>): Promise<T> {
    return this.scheduler.complete(work())
  }

  async until(isReached: () => boolean, what: string): Promise<void> {
    assert.ok(await this.scheduler.runUntil(isReached, this.scheduler.now + 60_000), `${what}, in time`)
  }

  brokerOf(name: string): TopicBroker {
    return present(this.#running.get(name), `${name} runs`).broker
  }

  catalogOf(name: string): Catalog {
    return present(this.#running.get(name), `${name} runs`).catalog
  }

  placementOf(name: string): Running['placement'] {
    return present(this.#running.get(name), `${name} runs`).placement
  }

  diskOf(name: string): SimulatedMachine['disk'] {
    return present(this.#machines.get(name), 'the machine exists').disk
  }

  /** The keys and the catalog on this node. */
  coreOf(name: string): ConsistentCore {
    return present(this.#running.get(name), `${name} runs`).core
  }

  get running(): readonly string[] {
    return [...this.#running.keys()]
  }

  nodeOf(name: string): QuorateNode<Applied> {
    return present(this.#running.get(name), `${name} runs`).node
  }

  /** Undefined if that member does not run. */
  nameOf(member: bigint): string | undefined {
    return this.running.find((name) => this.nodeOf(name).group.nodeId === member)
  }

  serves(name: string, topic: Topic, partition: number): boolean {
    try {
      return this.brokerOf(name).partition(topic, partition) !== undefined
    } catch {
      return false
    }
  }

  /** The node that serves this partition, as the running nodes see it. */
  leaderOf(topic: Topic, partition: number): string | undefined {
    return this.running.find((name) => this.serves(name, topic, partition))
  }

  async start(names: readonly string[] = this.names): Promise<void> {
    await this.run(async () => void (await Promise.all(names.map((name) => this.#open(name)))))
    if (this.#hasVersion || !this.#firstNames.every((name) => this.#running.has(name))) return
    this.#hasVersion = true
    const nodes = this.running.map((name) => this.nodeOf(name))
    await this.run(async () => {
      await Promise.all(nodes.map((node) => node.raiseClusterVersion(clusterVersionMax, { timeoutMs })))
    })
  }

  /** Adds a member to the running cluster, and starts it. */
  async join(name: string): Promise<void> {
    const { group } = this.nodeOf(present(this.running[0], 'a member runs'))
    await this.run(() => group.addMember([urlOf(name)], false, { timeoutMs }))
    this.names = [...this.names, name]
    this.#addMachine(name)
    await this.start([name])
  }

  /** Removes a running member. */
  async leave(name: string): Promise<void> {
    const others = this.running.filter((each) => each !== name)
    const { group } = this.nodeOf(present(others[0], 'another member runs'))
    await this.run(() => group.removeMember(this.nodeOf(name).group.nodeId, { timeoutMs: 4 * timeoutMs }))
    this.names = this.names.filter((each) => each !== name)
    this.kill(name)
  }

  async stop(names: readonly string[] = [...this.#running.keys()]): Promise<void> {
    await this.run(async () => {
      for (const name of names) {
        const { node, broker, placement } = present(this.#running.get(name), `${name} runs`)
        await broker.stop()
        await placement.stop()
        await node.stop()
      }
    })
    for (const name of names) this.kill(name)
  }

  kill(name: string): void {
    present(this.#machines.get(name), 'the machine exists').kill()
    this.#running.delete(name)
  }

  /** Cuts the power. */
  crash(name: string): void {
    present(this.#machines.get(name), 'the machine exists').crash()
    this.#running.delete(name)
  }

  /** Flips a bit in each file of a member whose path matches, at `share` of its size. Returns the number of files. */
  damage(name: string, paths: RegExp, share: number): number {
    const { disk } = present(this.#machines.get(name), 'the machine exists')
    const damaged = disk.paths('cached').filter((path) => paths.test(path))
    for (const path of damaged) {
      const first = Math.floor(share * (disk.cachedBytes(path)?.length ?? 0))
      disk.rot(path, { first, end: first + 1 })
    }
    return damaged.length
  }

  async #open(name: string): Promise<void> {
    const logger: Logger = {
      log: (_level: string, event: string, fields?: LogFields) => {
        this.events.push(`${name} ${event}`)
        if (typeof fields?.cause === 'string') this.causes.set(`${name} ${event}`, fields.cause)
      },
    }
    const environment = { ...present(this.#machines.get(name), 'the machine exists').boot(), logger }
    const isFirst = this.#firstNames.includes(name)
    const cluster = isFirst ? this.#firstNames : this.names
    let core: ConsistentCore | undefined
    const node = await openNode<Applied>({
      ...environment,
      dataDirectory: '/data',
      name,
      peerUrls: [urlOf(name)],
      clientUrls: [],
      listenPeerAddresses: [{ host: name, port: 2380 }],
      initialCluster: cluster.map((member) => ({ name: member, peerUrls: [urlOf(member)] })),
      initialToken: 'test',
      initialState: isFirst ? 'new' : 'existing',
      dialAddresses: new Map(),
      limits: this.#limits,
      segmentBytesMax: 65_536,
      openBackend: async () => this.#openBackend(name),
      createMachine: (backend) => {
        core = createConsistentCore({ store: createStore(backend) })
        return core
      },
      failed: (error) => assert.fail(`${name} has failed: ${error}`),
    })
    const opened = present(core, 'an open node has a state machine')
    const catalog = catalogOf(node.group, opened, environment.time)
    const nodes = new NodeTable({ ...environment, node, catalog, isOutsideCore: false })
    const rpc = new NodeRpc(node.rpc)
    const placement = openPlacement({ ...environment, node, catalog, nodes, rpc, isOutsideCore: false })
    const broker = new TopicBroker({
      ...environment,
      ...placement,
      // A test that activates the planner takes its place, and gets no further groups.
      controller: {
        activate: () => assert.fail('these machines have no planner'),
        defaultCopies: () => placement.allVoters.voters.length,
        newGroups: ({ count }) => (placement.placements.isActive ? [] : placement.allVoters.newGroups(count)),
      },
      rpc,
      node,
      nodes,
      catalog,
      liveness: new Liveness({
        time: environment.time,
        node,
        nodes,
        rpc: { call: () => assert.fail('a broker sends no probes') },
      }),
      dataDirectory: '/data',
      partitionGroupsMax: this.#partitionGroupsMax,
    })
    this.#running.set(name, { node, core: opened, catalog, broker, placement })
    broker.register({ host: name, port: 9092 })
  }

  #openBackend(name: string): MemoryBackend {
    const schedule = async (finish: () => void): Promise<void> => finish()
    const opened =
      this.#backends.get(name)?.crash() ?? createMemoryBackend({ random: this.#random.fork(), schedule })
    this.#backends.set(name, opened)
    return opened
  }

  async changeCatalog(name: string, changes: readonly CatalogChange[]): Promise<void> {
    const { catalog } = present(this.#running.get(name), `${name} runs`)
    await this.run(() => catalog.commit(changes, { timeoutMs }))
  }

  transactOn(name: string): TransactRecords {
    const { node, catalog, broker } = present(this.#running.get(name), `${name} runs`)
    return recordTransactions({ outbox: broker.outbox, group: node.group, catalog })
  }

  // ---- records ----------------------------------------------------------------------------------------------------

  /** Appends a record at the leader of the partition. Returns its offset. */
  async append(topic: Topic, partition: number, value: string, timestamp = 1_000): Promise<number> {
    await this.until(() => this.leaderOf(topic, partition) !== undefined, 'the partition has a leader')
    const broker = this.brokerOf(present(this.leaderOf(topic, partition), 'the partition has a leader'))
    const batch = writeBatch([{ value: utf8Encode(value) }], { timestamp })
    const [result] = await this.run(() => broker.append([{ topic, partition, batch }], timeoutMs))
    assert.equal(result?.errorCode, 0)
    return result.baseOffset
  }

  /** Reads all values of a partition from its leader. */
  async valuesOf(topic: Topic, partition: number): Promise<string[]> {
    await this.until(() => this.leaderOf(topic, partition) !== undefined, 'the partition has a leader')
    const broker = this.brokerOf(present(this.leaderOf(topic, partition), 'the partition has a leader'))
    const values: string[] = []
    const { startOffset, endOffset } = broker.partition(topic, partition)
    for (let offset = startOffset; offset < endOffset;) {
      for (const batch of await this.run(() => broker.read(topic, partition, offset, 1_000))) {
        for (const record of readRecords(batch)) {
          assert.equal(record.offset, offset)
          offset++
          values.push(new TextDecoder().decode(record.value))
        }
      }
    }
    return values
  }
}
