import type { AbortedTransaction, Hold, PartitionName, Segment } from './contract.ts'
import type { PendingChanges } from './file-changes.ts'
import type { Partition } from './partition.ts'

export interface HoldRow extends Hold {
  readonly kind: 'hold'
  /** Group clock at which it expires. Infinite for a local hold. */
  readonly untilMs: number
  /** The start that each partition had before its first deletion under this hold. */
  readonly starts: Map<PartitionName, number>
  snapshot: number
}

/** The deleted segments and aborted transactions of a partition that holds keep. The live segments follow them without a gap. */
export interface HeldRow {
  readonly kind: 'held'
  readonly name: PartitionName
  readonly segments: Segment[]
  readonly aborted: AbortedTransaction[]
  snapshot: number
}

interface HeldRecords {
  /** All records and aborted transactions from here on are known. */
  readonly startOffset: number
  readonly segments: readonly Segment[]
  readonly aborted: readonly AbortedTransaction[]
}

/**
 * What a backup wants of its hold. `keep` and `advance` create a missing hold, `renew` does not. `advance` begins the next
 * increment.
 */
export interface HoldRequest {
  readonly id: string
  readonly step: 'keep' | 'renew' | 'advance'
  readonly topics: readonly string[]
}

/** A hold lasts this long after its last command. That is more than the largest step of the group clock. Part of the format. */
export const holdMs: number = 15 * 60 * 1_000
/** A group has at most this many holds, and ignores further ones. Part of the format. */
export const holdsMax = 32
/**
 * The most segments and aborted transactions that holds keep for one partition. Beyond it, all of them are dropped. Part of the
 * format.
 */
export const heldCountMax = 10_000
/** A hold that was placed or renewed within this time is not renewed again, which saves commands. */
const renewalMs = 60 * 1_000
const nothingHeld = { segments: [], aborted: [] } as const

/**
 * The holds of backups. While a hold lasts, the records that are deleted from its topics stay readable for backups, and
 * compaction stays behind it. Clients see neither. A dropped partition goes at once.
 *
 * A program that moves a record writes a copy and deletes the original. The copy can be too late for a backup, which therefore
 * needs the original.
 *
 * A _local_ hold exists on one replica only, for when no command can be committed. It changes no result, and no snapshot has it
 * or its records.
 */
export class Holds {
  readonly #holds = new Map<string, HoldRow>()
  readonly #held = new Map<PartitionName, HeldRow>()

  get all(): ReadonlyMap<string, HoldRow> {
    return this.#holds
  }

  /** Only segments whose last batch came before this group clock may be compacted. */
  get compactableBeforeMs(): number {
    return Math.min(...Array.from(this.#holds.values(), (hold) => hold.compactableBeforeMs))
  }

  /** The size of the deleted segments that holds keep. */
  get bytes(): number {
    let bytes = 0
    for (const { segments } of this.#held.values()) for (const segment of segments) bytes += segment.bytes
    return bytes
  }

  /** Returns the deleted records of a partition that holds keep, or undefined if there are none. */
  recordsOf(name: PartitionName): HeldRecords | undefined {
    const startOffset = startOf(name, this.#holds.values())
    if (startOffset === Number.POSITIVE_INFINITY) return undefined
    const { segments, aborted } = this.#held.get(name) ?? nothingHeld
    return { startOffset, segments, aborted }
  }

  /** Returns the hold to place for `request`, or undefined if nothing needs to change. So an idle group gets no command. */
  plan(request: HoldRequest, clockMs: number, partitions: Iterable<Partition>): Hold | undefined {
    const { id, step, topics } = request
    const old = this.#holds.get(id)
    if (old === undefined)
      return step === 'renew' ? undefined : { id, topics, sinceMs: clockMs, compactableBeforeMs: 0 }
    const { sinceMs, compactableBeforeMs } = old
    // The last increment has only read what came before `sinceMs`.
    if (step === 'advance' && (old.starts.size > 0 || hasBatchSince(compactableBeforeMs, partitions)))
      return { id, topics, sinceMs: clockMs, compactableBeforeMs: sinceMs }
    const isFresh = old.untilMs - clockMs > holdMs - renewalMs
    return isFresh && topics.join() === old.topics.join()
      ? undefined
      : { id, topics, sinceMs, compactableBeforeMs }
  }

  /**
   * Places or replaces a hold. A later `sinceMs` than the present one releases the records that were deleted so far. An earlier
   * one belongs to a delayed command, which is ignored.
   */
  place({ id, topics, sinceMs, compactableBeforeMs }: Hold, untilMs: number, changes: PendingChanges): void {
    const old = this.#holds.get(id)
    const peers = [...this.#holds.values()].filter((hold) => isLocal(hold) === isLocal({ untilMs }))
    if (old === undefined ? peers.length >= holdsMax : sinceMs < old.sinceMs) return
    const kept = old?.sinceMs === sinceMs ? [...old.starts] : []
    const starts = new Map(kept.filter(([name]) => topics.includes(topicOf(name))))
    this.put({ kind: 'hold', id, topics, sinceMs, compactableBeforeMs, untilMs, starts, snapshot: 0 })
    this.#removeUnneeded(changes)
  }

  release(ids: Iterable<string>, changes: PendingChanges): void {
    for (const id of ids) this.#holds.delete(id)
    this.#removeUnneeded(changes)
  }

  releaseLocal(ids: readonly string[], changes: PendingChanges): void {
    const local = [...this.#holds.values()].filter((hold) => isLocal(hold) && ids.includes(hold.id))
    this.release(
      local.map(({ id }) => id),
      changes,
    )
  }

  expire(clockMs: number, changes: PendingChanges): void {
    if (this.#holds.size === 0) return
    for (const { id, untilMs } of this.#holds.values()) if (untilMs <= clockMs) this.release([id], changes)
  }

  /** Moves the start of a partition, and removes the files that no hold needs. */
  trim(partition: Partition, startOffset: number, changes: PendingChanges): void {
    const { name } = partition
    const holds = [...this.#holds.values()].filter(({ topics }) => topics.includes(topicOf(name)))
    if (holds.length === 0) {
      const removed = partition.trim(startOffset)
      if (removed.length > 0) changes.removeSegments(name, removed)
      return
    }
    for (const { starts } of holds) if (!starts.has(name)) starts.set(name, partition.startOffset)
    const held = this.#held.get(name) ?? { kind: 'held', name, segments: [], aborted: [], snapshot: 0 }
    this.put(held)
    for (const aborted of partition.transactions?.aborted() ?? []) {
      if (aborted.lastOffset >= startOffset) break
      held.aborted.push(aborted)
    }
    for (const segment of partition.trim(startOffset)) held.segments.push(segment)
    if (held.segments.length + held.aborted.length <= heldCountMax) return
    changes.removeSegments(name, held.segments)
    this.forget([name])
  }

  /** Forgets the kept records of partitions whose files are removed or leave the group. */
  forget(names: Iterable<PartitionName>): void {
    for (const name of names) {
      this.#held.delete(name)
      for (const { starts } of this.#holds.values()) starts.delete(name)
    }
  }

  /** Copies of the rows for a snapshot, with the records of the wanted partitions. */
  rows(isWanted: (name: PartitionName) => boolean): readonly (HoldRow | HeldRow)[] {
    const holds = [...this.#holds.values()]
      .filter((hold) => !isLocal(hold))
      .map((hold) => ({ ...hold, starts: new Map([...hold.starts].filter(([name]) => isWanted(name))) }))
    const held = Array.from(this.#held.values(), (row) => heldFrom(startOf(row.name, holds), row))
    return [...holds, ...held.filter((row) => !isEmpty(row))]
  }

  put(row: HoldRow | HeldRow): void {
    if (row.kind === 'hold') this.#holds.set(row.id, row)
    else this.#held.set(row.name, row)
  }

  #removeUnneeded(changes: PendingChanges): void {
    for (const row of this.#held.values()) {
      const needed = heldFrom(startOf(row.name, this.#holds.values()), row)
      const removed = row.segments.slice(0, row.segments.length - needed.segments.length)
      if (removed.length > 0) changes.removeSegments(row.name, removed)
      if (isEmpty(needed)) this.#held.delete(row.name)
      else this.put(needed)
    }
  }
}

function isLocal({ untilMs }: Pick<HoldRow, 'untilMs'>): boolean {
  return untilMs === Number.POSITIVE_INFINITY
}

function startOf(name: PartitionName, holds: Iterable<HoldRow>): number {
  let start = Number.POSITIVE_INFINITY
  for (const { starts } of holds) start = Math.min(start, starts.get(name) ?? start)
  return start
}

function heldFrom(startOffset: number, row: HeldRow): HeldRow {
  const segments = row.segments.filter(({ endOffset }) => endOffset > startOffset)
  return { ...row, segments, aborted: row.aborted.filter(({ lastOffset }) => lastOffset >= startOffset) }
}

function isEmpty({ segments, aborted }: HeldRow): boolean {
  return segments.length + aborted.length === 0
}

function hasBatchSince(clockMs: number, partitions: Iterable<Partition>): boolean {
  for (const { segments } of partitions) if ((segments.at(-1)?.appendedMs ?? -1) >= clockMs) return true
  return false
}

function topicOf(name: PartitionName): string {
  return name.slice(0, name.indexOf('-'))
}
