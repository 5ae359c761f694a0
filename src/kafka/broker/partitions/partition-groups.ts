import type { NodeId } from '../../../base/util/index.ts'
import type { GroupKind, LocalReplica, ReplicaHost, ReplicaShape } from '../../../cluster/placement/index.ts'
import { memoryShareOf } from '../../../replication/groups/index.ts'
import { PartitionThreads } from '../../segments/index.ts'
import { type Settings, SpareSlabs } from '../../state/index.ts'
import type { PartitionGroupEntry } from '../metadata/index.ts'
import { PartitionGroup, type PartitionGroupOptions } from './partition-group.ts'
import { PartitionSplitter, type PartitionSplitterOptions } from './partition-splitter.ts'

export interface PartitionGroupsOptions
  extends Omit<PartitionGroupOptions, 'directory' | 'threads' | 'spareSlabs'>,
    Omit<PartitionSplitterOptions, 'groups'> {
  readonly replicas: Pick<ReplicaHost, 'host' | 'update' | 'holds'>
  /** The memory for the recent batches of all groups together. */
  readonly recentBytesMax: number
  /** Directory for the partition files of all groups. */
  readonly directory: string
  /** Called after a group was started. */
  started(): void
  /** Returns the voter that should lead the group: the planned one, or another if clients could not reach that. */
  servingLeader(group: number, planned: NodeId | undefined): NodeId | undefined
  isBroker(id: NodeId): boolean
}

/** The partition groups of this node. The replica host says which ones it runs. */
export class PartitionGroups implements GroupKind {
  readonly role = 'kafka'
  readonly splitter: PartitionSplitter
  readonly #options: PartitionGroupsOptions
  readonly #running = new Map<number, PartitionGroup>()
  readonly #threads = new PartitionThreads()
  readonly #spareSlabs: SpareSlabs
  #named: readonly PartitionGroupEntry[] = []

  constructor(options: PartitionGroupsOptions) {
    this.#options = options
    this.#spareSlabs = new SpareSlabs(options.recentBytesMax / 2)
    this.splitter = new PartitionSplitter({ ...options, groups: this })
    options.splits.onChange(() => this.splitter.updateRoutes())
    this.splitter.updateRoutes()
    options.replicas.host(this)
  }

  get(number: number): PartitionGroup | undefined {
    return this.#running.get(number)
  }

  get all(): Iterable<PartitionGroup> {
    return this.#running.values()
  }

  /** A tombstone if any group has one, or else the settings with the highest version. */
  newestSettings(name: string): Settings | undefined {
    let newest: Settings | undefined
    for (const { log } of this.all) {
      const row = log.settings.get(name)
      if (row === undefined) continue
      if (row.configuration === undefined) return row
      if (newest === undefined || row.version > newest.version) newest = row
    }
    return newest
  }

  /** Starts and stops groups to follow `named`, the list of all groups in the catalog. */
  update(named: readonly PartitionGroupEntry[]): void {
    if (named === this.#named) return
    this.#named = named
    this.splitter.updateRoutes()
    void this.#options.replicas.update()
  }

  groups(): readonly PartitionGroupEntry[] {
    return this.#named
  }

  async start(shape: ReplicaShape): Promise<LocalReplica> {
    const { directory, started, servingLeader, isBroker } = this.#options
    const { group: number } = shape
    const failed = (error: unknown): void => {
      this.#running.delete(number)
      shape.failed(error)
    }
    const group = await PartitionGroup.start(
      {
        ...shape,
        failed,
        canServe: isBroker,
        preferredLeader: () => servingLeader(number, shape.preferredLeader()),
      },
      {
        ...this.#options,
        recentBytesMax: this.#recentShare(),
        directory: `${directory}/${number}`,
        threads: this.#threads,
        spareSlabs: this.#spareSlabs,
      },
    )
    this.#running.set(number, group)
    this.#options.configured(group.log.settings.keys())
    this.#shareMemory()
    this.splitter.updateRoutes()
    started()
    return group.replica
  }

  async dropped(number: number): Promise<void> {
    const { disk, directory } = this.#options
    this.#running.delete(number)
    this.#shareMemory()
    await disk.removeTree(`${directory}/${number}`)
  }

  async withFiles(): Promise<readonly number[]> {
    const { disk, directory } = this.#options
    return (await disk.exists(directory)) ? (await disk.list(directory)).map(Number) : []
  }

  /** Divides the memory among the running groups again, after one has started or stopped. */
  #shareMemory(): void {
    const recentBytesMax = this.#recentShare()
    for (const { log } of this.all) log.limitRecent(recentBytesMax)
    this.#threads.share = memoryShareOf(this.#running.size)
  }

  #recentShare(): number {
    const { replicas, recentBytesMax } = this.#options
    const held = this.#named.filter(({ number }) => replicas.holds(number))
    return recentBytesMax / Math.max(1, held.length, this.#running.size)
  }
}
