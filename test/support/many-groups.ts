// Simulated members that run several groups of tallies, on the default placement.
import assert from 'node:assert/strict'
import { silentLogger } from '../../src/base/io/index.ts'
import { bytesFromLatin1, type NodeId, present, SeededRandom } from '../../src/base/util/index.ts'
import type { Catalog } from '../../src/cluster/catalog/index.ts'
import { NodeTable } from '../../src/cluster/nodes/node-table.ts'
import { openPlacement, type PlacementServices } from '../../src/cluster/placement/index.ts'
import { NodeRpc } from '../../src/cluster/rpc/index.ts'
import {
  type Applied,
  type ConsistentCore,
  clusterVersionMax,
  createConsistentCore,
} from '../../src/etcd/mvcc/index.ts'
import { catalogOf } from '../../src/etcd/server/index.ts'
import {
  type CallOptions,
  defaultGroupLimits,
  type Group,
  type GroupLimits,
  openNode,
  type QuorateNode,
} from '../../src/replication/groups/index.ts'
import { createMemoryBackend, createStore } from '../../src/replication/tables/index.ts'
import { TallyMachine } from '../../src/testing/simulator/cluster/tally-machine.ts'
import { Scheduler } from '../../src/testing/simulator/environment/scheduler.ts'
import { SimulatedMachine, SimulatedNetwork } from '../../src/testing/simulator/index.ts'

export const names = ['n1', 'n2', 'n3'] as const
export type Name = (typeof names)[number] | 'n4' | 'n5'
export const urlOf = (name: string): string => `http://${name}:2380`
export const timeout: CallOptions = { timeoutMs: 5_000 }

interface Running {
  readonly node: QuorateNode<Applied>
  readonly catalog: Catalog
  readonly placement: PlacementServices
  readonly groups: Group<number>[]
  readonly machines: TallyMachine[]
  readonly failures: unknown[]
}

interface StartOptions {
  readonly forceNewCluster?: boolean
  /** The node starts only group 0. `startGroups` starts the others. */
  readonly isGroupZeroOnly?: boolean
}

export class ManyGroups {
  readonly scheduler: Scheduler = new Scheduler()
  readonly running: Map<string, Running> = new Map()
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
    const environment = { ...this.machineOf(name).boot(), logger: silentLogger }
    let core: ConsistentCore | undefined
    const node = await openNode<Applied>({
      ...environment,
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
      createMachine: (backend) => {
        core = createConsistentCore({ store: createStore(backend) })
        return core
      },
      failed: (error) => failures.push(error),
      ...change,
    })
    if (this.#voters.length === 0) this.#voters = node.raft.configuration.voters
    const catalog = catalogOf(node.group, present(core, 'the node is open'), environment.time)
    const common = { ...environment, node, catalog, isOutsideCore: false }
    const placement = openPlacement({ ...common, nodes: new NodeTable(common), rpc: new NodeRpc(node.rpc) })
    this.running.set(name, { node, catalog, placement, groups: [], machines: [], failures })
    if (isGroupZeroOnly !== true) await this.startGroups(name)
  }

  async startGroups(name: string): Promise<void> {
    const { node, placement, groups, machines, failures } = present(this.running.get(name), `${name} runs`)
    const voters = this.#voters
    placement.replicas.host({
      role: 'kafka',
      groups: () =>
        Array.from({ length: this.#groupCount }, (_, i) => ({
          number: i + 1,
          voters,
          leader: voters[i % voters.length],
        })),
      async start(shape) {
        const at = shape.group - 1
        const group = await node.startGroup({
          ...shape,
          createMachine() {
            machines[at] = new TallyMachine()
            return machines[at]
          },
          failed(error) {
            failures.push(error)
            shape.failed(error)
          },
        })
        groups[at] = group
        return { group, measure: () => ({ bytes: 0, operations: 0, units: 1 }) }
      },
      dropped: () => assert.fail('no replica is dropped without the planner'),
    })
    await placement.replicas.update()
  }

  /** Raises the cluster version, and resolves when the groups are adopted. Until then they are as release 0.3.0 leaves them. */
  async finishUpgrade(): Promise<void> {
    await this.scheduler.complete(this.of('n1').node.raiseClusterVersion(clusterVersionMax, timeout))
    await this.untilRest()
  }

  /** Resolves when all running nodes know a placement of each group, and none moves. */
  async untilRest(): Promise<void> {
    const isAtRest = ({ placement: { placements } }: Running): boolean =>
      placements.all().filter(({ former }) => former === undefined).length === this.#groupCount
    await this.until(() => [...this.running.values()].every(isAtRest))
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
