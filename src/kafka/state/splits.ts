import type { EventCommand, PartitionName } from './contract.ts'
import type { PendingChanges } from './file-changes.ts'
import { type Row, SnapshotEncoder, type SnapshotHead, type SplitRow } from './snapshot.ts'

/** A split that was just applied. It has the members of `Split` in `replication`. */
export interface AppliedSplit {
  readonly child: number
  chunks(position: { readonly index: number; readonly term: number }): Iterable<Uint8Array>
  discard(): void
}

/**
 * The partitions that a group has given away. The group remembers them for ever, because a partition without a state counts as
 * empty, and a late command would begin it again.
 */
export class Splits {
  readonly #rows = new Map<number, SplitRow>()
  readonly #givenAway = new Set<PartitionName>()
  /** The split of the last command, until it is taken. */
  #last: { readonly child: number; readonly rows: readonly Row[] } | undefined

  get rows(): ReadonlyMap<number, SplitRow> {
    return this.#rows
  }

  /**
   * Adds a split. `childRows` is the state of the child while the command is applied, and undefined for a split from a snapshot.
   */
  add(row: SplitRow, childRows?: readonly Row[]): void {
    if (childRows !== undefined) this.#last = { child: row.child, rows: childRows }
    this.#rows.set(row.child, row)
    for (const name of row.partitions) this.#givenAway.add(name)
  }

  /**
   * Returns the split of the last command, once. The child starts with the digest, the group clock and the last delivery of its
   * parent's `head`.
   */
  take(head: SnapshotHead, changes: PendingChanges): AppliedSplit | undefined {
    if (this.#last === undefined) return undefined
    const { child, rows } = this.#last
    const atSplit = { ...head }
    this.#last = undefined
    return {
      child,
      chunks: ({ index, term }) => childChunks({ ...atSplit, appliedIndex: index, appliedTerm: term }, rows),
      discard: () => changes.discardGiven(),
    }
  }

  hasGivenAway(name: PartitionName): boolean {
    return this.#givenAway.size > 0 && this.#givenAway.has(name)
  }

  /**
   * Whether the whole command is refused because it names a partition that was given away. An `append` is refused per partition
   * instead, and a `drop` still has to delete committed offsets.
   */
  refuses(command: EventCommand): boolean {
    if (this.#givenAway.size === 0) return false
    const isGone = ({ partition }: { readonly partition: PartitionName }): boolean =>
      this.#givenAway.has(partition)
    switch (command.kind) {
      case 'deliver':
        return command.appends.some(isGone)
      case 'trim':
        return command.trims.some(isGone)
      case 'mark':
        return command.marks.some(isGone)
      case 'saveShare':
      case 'restore':
        return isGone(command)
      default:
        return false
    }
  }
}

/** Removes the rows of these partitions, and returns them in their order. */
export function takeRows<T>(rows: Map<PartitionName, T>, names: ReadonlySet<PartitionName>): T[] {
  const taken = [...rows].filter(([name]) => names.has(name))
  for (const [name] of taken) rows.delete(name)
  return taken.map(([, row]) => row)
}

/** Yields the first snapshot of a child. It resets the snapshot numbers of `rows`, so no other state may share them. */
function* childChunks(head: SnapshotHead, rows: readonly Row[]): Generator<Uint8Array, void, void> {
  for (const row of rows) row.snapshot = 0
  const encoder = new SnapshotEncoder(1, head, rows.values())
  for (let chunk = encoder.next(); chunk !== undefined; chunk = encoder.next()) yield chunk
}
