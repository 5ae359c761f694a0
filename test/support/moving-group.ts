// One group on whole nodes, whose placement the test writes itself. No planner takes part.
import assert from 'node:assert/strict'
import { bytesFromLatin1, type NodeId, present } from '../../src/base/util/index.ts'
import { type Placement, placementChange } from '../../src/cluster/placement/index.ts'
import type { Group, GroupLimits } from '../../src/replication/groups/index.ts'
import type { WiredNode } from '../../src/server/wiring/index.ts'
import { TallyMachine } from '../../src/testing/simulator/cluster/tally-machine.ts'
import { type StoryNode, WiredCluster } from './wired-cluster.ts'

export const movingNumber = 900
const timeout = { timeoutMs: 20_000 }

/** With these limits, a new replica needs a snapshot after a few writes. */
export const manySnapshots: Partial<GroupLimits> = {
  windowBytesMax: 1,
  snapshotCount: 5,
  snapshotLogBytesMin: 0,
  snapshotLogShare: 0,
}

/** Nodes are named by their position in the cluster. */
export class MovingGroup extends WiredCluster {
  readonly acknowledged: string[] = []
  /** A node's catalog shows this placement of the group instead of the real one. */
  readonly stale: Map<number, Placement> = new Map()
  readonly #limits: Partial<GroupLimits>
  readonly #machines = new Map<StoryNode, TallyMachine>()
  #ids: NodeId[] = []
  #founders: readonly NodeId[] = []

  private constructor(count: number, limits: Partial<GroupLimits>) {
    super(count)
    this.#limits = limits
  }

  /** Creates the group on the first three nodes. Those in `idle` do not start it until they restart. */
  static async create(
    count: number,
    limits: Partial<GroupLimits> = {},
    idle: readonly number[] = [],
  ): Promise<MovingGroup> {
    const cluster = new MovingGroup(count, limits)
    await cluster.startAll()
    cluster.#ids = cluster.nodes.map((_, at) => cluster.wired(at).node.group.nodeId)
    cluster.#founders = cluster.ids([0, 1, 2])
    await cluster.#place(() => ({
      number: movingNumber,
      role: 'kafka',
      epoch: 1,
      voters: cluster.#founders,
      leader: cluster.#founders[0],
    }))
    await cluster.until(
      () => cluster.nodes.every((_, at) => cluster.wired(at).cluster.placements.all().length > 0),
      'all know the group',
    )
    for (const [at, node] of cluster.nodes.entries()) if (!idle.includes(at)) cluster.#host(node)
    await cluster.write('first')
    return cluster
  }

  override async start(node: StoryNode): Promise<void> {
    await super.start(node)
    if (this.#founders.length > 0) this.#host(node)
  }

  wired(at: number): WiredNode {
    return present(this.node(at).wired, 'the node runs')
  }

  ids(positions: readonly number[]): NodeId[] {
    return positions.map((at) => present(this.#ids[at], 'the node has started'))
  }

  replica(at: number): Group<unknown> | undefined {
    return this.node(at).wired?.cluster.replicas.get(movingNumber)?.group
  }

  get leader(): Group<unknown> | undefined {
    return this.nodes.map((_, at) => this.replica(at)).find((group) => group?.isSettledLeader)
  }

  /** The running nodes with anything of the group on their disk. */
  get holders(): number[] {
    return [...this.nodes.keys()].filter((at) =>
      this.node(at).wired?.node.storedGroups.includes(movingNumber),
    )
  }

  async write(text: string): Promise<void> {
    await this.until(() => this.leader !== undefined, 'the group has a leader')
    await this.scheduler.complete(present(this.leader, 'it leads').propose(bytesFromLatin1(text), timeout))
    this.acknowledged.push(text)
  }

  /** Begins a move, or changes one. The first of the voters should lead. */
  move(positions: readonly number[]): Promise<Placement> {
    const voters = this.ids(positions)
    return this.#place((old) => {
      const { epoch, former, ...rest } = present(old, 'the group is placed')
      const left = rest.voters.filter((id) => former === undefined || !voters.includes(id))
      return {
        ...rest,
        epoch: epoch + 1,
        voters,
        leader: voters[0],
        former: [...new Set([...(former ?? []), ...left])],
      }
    })
  }

  /** Waits until the group has carried out the move, and ends it as the planner does. */
  async finish({ epoch, voters }: Placement): Promise<void> {
    await this.until(() => {
      const replicas = this.leader?.replicas
      const isSame =
        replicas?.voters.length === voters.length && voters.every((id) => replicas.voters.includes(id))
      return isSame && replicas.isSettled && replicas.epoch === epoch
    }, `the move of epoch ${epoch} ends`)
    await this.#place((old) => ({ ...present(old, 'the group is placed'), former: undefined }))
  }

  /** Waits until exactly these nodes hold the group, and checks that each has every acknowledged write once. */
  async expectOn(positions: readonly number[]): Promise<void> {
    await this.write(`check ${this.acknowledged.length}`)
    const counts = (at: number) =>
      this.acknowledged.map((text) => this.#machines.get(this.node(at))?.counts.get(text))
    const expected = positions.toSorted().join()
    await this.until(
      () => this.holders.join() === expected && positions.every((at) => counts(at).at(-1) === 1),
      `the group is on ${expected}`,
    )
    for (const at of positions) assert.deepEqual(new Set(counts(at)), new Set([1]))
  }

  async #place(change: (old: Placement | undefined) => Placement): Promise<Placement> {
    const { catalog, cluster } = present(this.nodes.findLast(({ wired }) => wired)?.wired, 'a node runs')
    const plan = () => {
      const value = change(cluster.placements.all().find(({ number }) => number === movingNumber))
      return { value, changes: [placementChange(value, cluster.placements.versionOf(movingNumber))] }
    }
    return this.scheduler.complete(catalog.update(timeout.timeoutMs, plan))
  }

  #host(story: StoryNode): void {
    const { node, cluster, controller } = present(story.wired, 'the node runs')
    const { placements, replicas } = cluster
    // The test takes the place of the planner.
    controller.stop()
    Object.defineProperty(placements, 'isActive', { value: true })
    const stale = (): Placement | undefined => this.stale.get(this.nodes.indexOf(story))
    const [get, wantedVoters] = [placements.get.bind(placements), placements.wantedVoters.bind(placements)]
    placements.get = (number) => stale() ?? get(number)
    placements.wantedVoters = (number) => stale() ?? wantedVoters(number)
    const createMachine = (): TallyMachine => {
      const machine = new TallyMachine()
      this.#machines.set(story, machine)
      return machine
    }
    replicas.host({
      role: 'kafka',
      groups: () => [{ number: movingNumber, voters: this.#founders }],
      start: async (shape) => ({
        group: await node.startGroup({
          ...shape,
          createMachine,
          limits: this.#limits,
          failed: (error) => assert.fail(`${story.name}: ${error instanceof Error ? error.stack : error}`),
        }),
        measure: () => ({ bytes: 0, operations: 0, units: 1 }),
      }),
      dropped: async () => void this.#machines.delete(story),
    })
    void replicas.update()
  }
}
