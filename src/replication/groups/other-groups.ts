import { assert } from '../../base/util/index.ts'
import { type GroupFiles, localGroupFirst } from './contract/index.ts'
import { dropReplica, type StoredReplica, storedEpoch } from './directory/index.ts'
import type { CatalogedGroups } from './membership/index.ts'
import type { ReplicaOwner } from './node-contract.ts'
import type { ReplicatedGroup } from './replica/index.ts'
import type { Seeds } from './snapshots/index.ts'

interface Started {
  readonly group: ReplicatedGroup<unknown>
  readonly files: Pick<GroupFiles<unknown>, 'close'> | undefined
  hasFailed: boolean
}

/** Stands for the catalog until placement has opened. Its answers make a change of the voters wait. */
const unknownGroups: CatalogedGroups = { placedOn: () => [], mayCountVote: () => true, owesVote: () => true }

/** The groups of a node except group 0, from their data on the disk to their drop. */
export class OtherGroups {
  readonly #seeds: Seeds
  readonly #started = new Map<number, Started>()
  /** Groups that have data on this node and do not run. */
  readonly #awaited = new Set<number>()
  /** Groups that have begun to start, and were not dropped since. A start that fails may leave files. */
  readonly #attempted = new Set<number>()

  constructor(seeds: Seeds) {
    this.#seeds = seeds
  }

  get running(): readonly ReplicatedGroup<unknown>[] {
    return [...this.#started.values()].filter(({ hasFailed }) => !hasFailed).map(({ group }) => group)
  }

  get stored(): readonly number[] {
    const all = new Set([...this.#attempted, ...this.#awaited, ...this.#seeds.unstarted])
    return [...all].filter((number) => number < localGroupFirst)
  }

  /** Returns the group if it has started and not failed. */
  get(number: number): ReplicatedGroup<unknown> | undefined {
    const started = this.#started.get(number)
    return started?.hasFailed === false ? started.group : undefined
  }

  /** What a change of the members knows about the groups without the catalog. Undefined if none waits for its start. */
  get uncataloged(): CatalogedGroups | undefined {
    return this.#awaited.size > 0 ? unknownGroups : undefined
  }

  /** Records that the start of the node has found data of these groups. */
  found(numbers: readonly number[]): void {
    for (const number of numbers) if (number > 0 && number < localGroupFirst) this.#awaited.add(number)
  }

  starting(number: number): void {
    this.#attempted.add(number)
  }

  add(group: ReplicatedGroup<unknown>, files: Started['files']): void {
    this.#started.set(group.number, { group, files, hasFailed: false })
    this.#awaited.delete(group.number)
  }

  failed(number: number): void {
    const started = this.#started.get(number)
    if (started !== undefined) started.hasFailed = true
  }

  /** See `QuorateNode.dropGroup`. */
  async drop(
    replica: StoredReplica,
    epoch: number,
    { stopped, deleteFiles }: ReplicaOwner,
  ): Promise<boolean> {
    const number = replica.group
    assert(!this.#seeds.isBase(number), 'a parent stays until its children have snapshots')
    const started = this.#started.get(number)
    // No `await` between this check and the end of a group that runs: it may be acknowledging a later epoch.
    if ((started?.group.replicas.epoch ?? (await storedEpoch(replica))) > epoch) return false
    this.#started.delete(number)
    this.#attempted.delete(number)
    this.#awaited.add(number)
    this.#seeds.starting(number)
    const stopping = started?.group.stop('at once')
    stopped()
    await stopping
    await started?.files?.close()
    await dropReplica(replica, deleteFiles)
    this.#seeds.release(number)
    this.#awaited.delete(number)
    return true
  }

  /** Called after the groups have stopped. */
  async closeFiles(): Promise<void> {
    await Promise.all([...this.#started.values()].map(({ files }) => files?.close()))
  }
}
