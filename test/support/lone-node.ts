// One real node with the real state machine on a simulated machine. The test itself acts as its peers, if it has any.
import assert from 'node:assert/strict'
import { silentLogger } from '../../src/base/io/index.ts'
import { present, SeededRandom } from '../../src/base/util/index.ts'
import {
  type Applied,
  type ConsistentCore,
  createConsistentCore,
  type WatchLimits,
} from '../../src/etcd/mvcc/index.ts'
import {
  defaultGroupLimits,
  type GroupLimits,
  openNode,
  type QuorateNode,
} from '../../src/replication/groups/index.ts'
import { createMemoryBackend, createStore } from '../../src/replication/tables/index.ts'
import {
  type MachineWorld,
  Scheduler,
  SimulatedMachine,
  SimulatedNetwork,
} from '../../src/testing/simulator/index.ts'

export const initialToken = 'test'
export const peerUrlOf = (host: string): string => `http://${host}:2380`

export class LoneNode {
  readonly scheduler: Scheduler = new Scheduler()
  readonly random: SeededRandom
  readonly network: SimulatedNetwork
  readonly machine: SimulatedMachine
  readonly world: MachineWorld
  #core: ConsistentCore | undefined
  #node: QuorateNode<Applied> | undefined

  private constructor(seed: number) {
    this.random = new SeededRandom(seed)
    this.network = new SimulatedNetwork({ scheduler: this.scheduler, random: this.random.fork() })
    this.machine = new SimulatedMachine({
      name: 'n1',
      scheduler: this.scheduler,
      network: this.network,
      random: this.random.fork(),
    })
    this.world = this.machine.boot()
  }

  /** Opens member n1 of a cluster with n1 and `peers`. Without peers, waits until it is the leader. */
  static async open(
    seed: number,
    change: { peers?: readonly string[]; limits?: Partial<GroupLimits>; watchLimits?: WatchLimits } = {},
  ): Promise<LoneNode> {
    const lone = new LoneNode(seed)
    await lone.#open(change)
    return lone
  }

  get core(): ConsistentCore {
    return present(this.#core, 'it is open')
  }

  get node(): QuorateNode<Applied> {
    return present(this.#node, 'it is open')
  }

  async #open(change: NonNullable<Parameters<typeof LoneNode.open>[1]>): Promise<void> {
    const { peers = [], limits, watchLimits } = change
    const opening = openNode<Applied>({
      ...this.world,
      logger: silentLogger,
      dataDirectory: '/data',
      name: 'n1',
      peerUrls: [peerUrlOf('n1')],
      clientUrls: [],
      listenPeerAddresses: [{ host: 'n1', port: 2380 }],
      initialCluster: ['n1', ...peers].map((name) => ({ name, peerUrls: [peerUrlOf(name)] })),
      initialToken,
      initialState: 'new',
      dialAddresses: new Map(),
      limits: { ...defaultGroupLimits, ...limits },
      segmentBytesMax: 1_048_576,
      openBackend: async () =>
        createMemoryBackend({ random: this.random.fork(), schedule: async (finish) => finish() }),
      createMachine: (backend) => {
        const store = createStore(backend)
        this.#core = createConsistentCore(watchLimits === undefined ? { store } : { store, watchLimits })
        return this.#core
      },
      failed: (error) => assert.fail(String(error)),
    })
    this.#node = await this.scheduler.complete(opening)
    const { group } = this.node
    if (peers.length > 0) return
    assert.ok(await this.scheduler.runUntil(() => group.isSettledLeader, this.scheduler.now + 10_000))
  }
}
