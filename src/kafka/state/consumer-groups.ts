import type { CommittedOffset, PartitionName, PlacedShare, SaveShare, StoredOffset } from './contract.ts'

/** An offset that a consumer group has committed. */
export interface OffsetRow extends StoredOffset {
  readonly kind: 'offset'
  readonly group: string
  /** Number of the last snapshot that has this row. */
  snapshot: number
}

/** The state of a consumer group, as its coordinator saved it. */
export interface GroupRow {
  readonly kind: 'group'
  readonly group: string
  readonly state: Uint8Array
  /** Group clock when the state was saved. For an empty group, this is when it became empty. */
  readonly savedMs: number
  snapshot: number
}

/** How far a share group is in a partition, as the leader of the partition saved it. */
export interface ShareRow extends PlacedShare {
  readonly kind: 'share'
  snapshot: number
}

type GroupsRow = OffsetRow | GroupRow | ShareRow

/** Committed offsets and saved states of consumer groups and share groups. Rows never change: a write replaces the row. */
export class ConsumerGroups {
  readonly #offsets = new Map<string, Map<PartitionName, OffsetRow>>()
  readonly #saved = new Map<string, GroupRow>()
  readonly #shares = new Map<PartitionName, Map<string, ShareRow>>()
  readonly #beforeRemoval: (row: GroupsRow) => void

  /** `beforeRemoval` is called before a row is deleted or replaced. */
  constructor(beforeRemoval: (row: GroupsRow) => void) {
    this.#beforeRemoval = beforeRemoval
  }

  /** Groups with committed offsets. */
  names(): Iterable<string> {
    return this.#offsets.keys()
  }

  offset(group: string, partition: PartitionName): OffsetRow | undefined {
    return this.#offsets.get(group)?.get(partition)
  }

  offsetsOf(group: string): Iterable<OffsetRow> {
    return this.#offsets.get(group)?.values() ?? []
  }

  /** The offsets that the groups have committed for this partition. */
  *offsetsIn(partition: PartitionName): Iterable<OffsetRow> {
    for (const offsets of this.#offsets.values()) {
      const row = offsets.get(partition)
      if (row !== undefined) yield row
    }
  }

  /** All rows. Rows that are added meanwhile may be among them, removed ones are not. */
  *rows(): Generator<GroupsRow, void, void> {
    for (const offsets of this.#offsets.values()) yield* offsets.values()
    yield* this.#saved.values()
    yield* this.shares()
  }

  saved(): Iterable<GroupRow> {
    return this.#saved.values()
  }

  commit(group: string, offset: CommittedOffset, stamp: { committedMs: number; snapshot: number }): void {
    let offsets = this.#offsets.get(group)
    if (offsets === undefined) {
      offsets = new Map()
      this.#offsets.set(group, offsets)
    }
    const { partition, leaderEpoch, metadata } = offset
    const { committedMs, snapshot } = stamp
    const before = offsets.get(partition)
    if (before !== undefined) this.#beforeRemoval(before)
    // Copying with `...` would take several times as long. Consumers commit often.
    offsets.set(partition, {
      kind: 'offset',
      group,
      partition,
      offset: offset.offset,
      leaderEpoch,
      metadata,
      committedMs,
      snapshot,
    })
  }

  deleteOffsets(group: string, partitions: readonly PartitionName[] | undefined): void {
    const offsets = this.#offsets.get(group)
    if (offsets === undefined) return
    for (const partition of partitions ?? [...offsets.keys()]) {
      const before = offsets.get(partition)
      if (before === undefined) continue
      this.#beforeRemoval(before)
      offsets.delete(partition)
    }
    if (offsets.size === 0) this.#offsets.delete(group)
  }

  /**
   * Returns the partitions whose offset the group has not used for `unusedMs`. The time counts from the commit or from the last
   * change of the group, whichever is later, because a group with members does not commit while there is nothing to read.
   */
  unusedOffsets(group: string, clockMs: number, unusedMs: number): readonly PartitionName[] {
    const savedMs = this.#saved.get(group)?.savedMs ?? 0
    const partitions: PartitionName[] = []
    for (const { partition, committedMs } of this.offsetsOf(group))
      if (clockMs - Math.max(savedMs, committedMs) >= unusedMs) partitions.push(partition)
    return partitions
  }

  expire(group: string, clockMs: number, unusedMs: number): void {
    this.deleteOffsets(group, this.unusedOffsets(group, clockMs, unusedMs))
  }

  /** Deletes the committed offsets and the share group states of these partitions. */
  drop(partitions: ReadonlySet<PartitionName>): void {
    this.removeShares(partitions)
    for (const [group, offsets] of this.#offsets) {
      const isFewer = offsets.size < partitions.size
      const found = isFewer ? [...offsets.keys()].filter((name) => partitions.has(name)) : [...partitions]
      this.deleteOffsets(group, found)
    }
  }

  /** Returns the rows that it has removed. */
  removeShares(partitions: Iterable<PartitionName>): readonly ShareRow[] {
    const rows = [...partitions].flatMap((partition) => [...this.sharesIn(partition)])
    for (const row of rows) {
      this.#beforeRemoval(row)
      this.#shares.delete(row.partition)
    }
    return rows
  }

  /** How many share groups have begun in a partition. */
  shareCount(partition: PartitionName): number {
    return this.#shares.get(partition)?.size ?? 0
  }

  sharesIn(partition: PartitionName): Iterable<ShareRow> {
    return this.#shares.get(partition)?.values() ?? []
  }

  *shares(): Generator<ShareRow, void, void> {
    for (const shares of this.#shares.values()) yield* shares.values()
  }

  share(partition: PartitionName, group: string): ShareRow | undefined {
    return this.#shares.get(partition)?.get(group)
  }

  /** The saved state gets the version of `stamp`. Returns false if the command is refused. */
  saveShare(command: SaveShare, { version, snapshot }: { version: number; snapshot: number }): boolean {
    const { partition, group, state } = command
    const row = this.share(partition, group)
    if ((row?.version ?? 0) !== command.version) return false
    if (row !== undefined) this.#beforeRemoval(row)
    const shares = this.#shares.get(partition) ?? new Map<string, ShareRow>()
    if (state === undefined) shares.delete(group)
    else shares.set(group, { kind: 'share', partition, group, version, state, snapshot })
    if (shares.size === 0) this.#shares.delete(partition)
    else this.#shares.set(partition, shares)
    return true
  }

  save(group: string, state: Uint8Array | undefined, stamp: { savedMs: number; snapshot: number }): void {
    const before = this.#saved.get(group)
    if (before !== undefined) this.#beforeRemoval(before)
    if (state === undefined) this.#saved.delete(group)
    else this.#saved.set(group, { kind: 'group', group, state, ...stamp })
  }
}
