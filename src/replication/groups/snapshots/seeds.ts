import { noNode } from '../../../base/util/index.ts'
import type { SnapshotMetadata } from '../../raft/index.ts'
import type { RecoveredGroup, SnapshotStore } from '../../wal/index.ts'
import type { Split, StateMachine } from '../contract/index.ts'

/** The first state of a child, in memory. */
export interface Seed {
  readonly mark: SnapshotMetadata
  handOver(child: StateMachine<unknown>): void
}

/** A child that may acknowledge writes without a snapshot. Its base on the disk is the snapshot and the log of its parent. */
interface Unsaved {
  readonly parent: number
  /** The child's first state in memory. Undefined after a restart. */
  readonly seed: Seed | undefined
  ended(): void
}

interface SeedsOptions {
  recovered(group: number): RecoveredGroup | undefined
  openSnapshots(group: number): Promise<SnapshotStore>
  /** Called when `hasUnsaved` becomes false. */
  allSaved(): void
}

/** The children that the groups of a node seed. */
export class Seeds {
  readonly openSnapshots: SeedsOptions['openSnapshots']
  /** Splits whose child cannot start, because its snapshot is being written. */
  readonly writing: Set<Split> = new Set()
  /** Children that were seeded since the node opened, and have neither started nor been dropped. */
  readonly unstarted: Set<number> = new Set()
  readonly #options: SeedsOptions
  /** Groups that have begun to start since the node opened. */
  readonly #started = new Set<number>()
  /** Seeded children whose parent this node led. */
  readonly #favoured = new Set<number>()
  readonly #unsaved = new Map<number, Unsaved>()

  constructor(options: SeedsOptions) {
    this.#options = options
    this.openSnapshots = options.openSnapshots
  }

  /** Whether this node has ever started a replica of the group. Such a replica may have fetched files. */
  hasStarted(group: number): boolean {
    return this.#started.has(group) || this.#options.recovered(group) !== undefined
  }

  /**
   * Whether a replica on this node may have voted or logged. Such a group is never seeded. A term alone does not count: a crash
   * during the first start of a child leaves one.
   */
  hasRun(group: number): boolean {
    const onDisk = this.#options.recovered(group)
    return this.#started.has(group) || (onDisk !== undefined && !hasOnlyTerm(onDisk))
  }

  isSeeding(group: number): boolean {
    return [...this.writing].some(({ child }) => child === group)
  }

  favour(child: number): void {
    this.#favoured.add(child)
  }

  /** Records that the group starts. Returns whether the replica should campaign at once. */
  starting(group: number): boolean {
    this.#started.add(group)
    this.unstarted.delete(group)
    return this.#favoured.delete(group)
  }

  // ---- children without a snapshot ----------------------------------------------------------------------------

  get hasUnsaved(): boolean {
    return this.#unsaved.size > 0
  }

  isUnsaved(group: number): boolean {
    return this.#unsaved.has(group)
  }

  /** Whether a child needs the snapshot and the log of this group. */
  isBase(group: number): boolean {
    return [...this.#unsaved.values()].some(({ parent }) => parent === group)
  }

  seedOf(child: number): Seed | undefined {
    return this.#unsaved.get(child)?.seed
  }

  /** The splits that a restart has interrupted, and in which this group is the parent or the child. */
  interrupted(group: number): { readonly parent: number; readonly child: number }[] {
    return [...this.#unsaved]
      .filter(([child, { parent, seed }]) => seed === undefined && (group === parent || group === child))
      .map(([child, { parent }]) => ({ parent, child }))
  }

  /** Records a child without a snapshot. Resolves when `release` is called for it. */
  addUnsaved(child: number, parent: number, seed?: Seed): Promise<void> {
    return new Promise((ended) => this.#unsaved.set(child, { parent, seed, ended }))
  }

  /** Records that the group does not need its parent any more, because it has a snapshot or was dropped. */
  release(group: number): void {
    this.#unsaved.get(group)?.ended()
    if (this.#unsaved.delete(group) && !this.hasUnsaved) this.#options.allSaved()
  }
}

function hasOnlyTerm({ hardState, end, tombstone, lostEnd }: RecoveredGroup): boolean {
  return hardState.vote === noNode && end.index === 0 && tombstone === undefined && lostEnd === undefined
}
