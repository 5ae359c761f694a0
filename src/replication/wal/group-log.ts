import { assert, ByteReader, ByteWriter, present } from '../../base/util/index.ts'
import type { EntryId, HardState, LostEnd } from '../raft/index.ts'
import type { RecoveredGroup, Tombstone } from './log-contract.ts'

/** A new extent starts after this many bytes. So a read skips at most about 64 KiB to find its first entry. */
const extentBytesMax = 64 * 1024

/** Entries of one group from `firstIndex` on, within [start, end) of a segment. Records of other groups may lie between them. */
export interface Extent {
  readonly firstIndex: number
  readonly sequence: number
  readonly start: number
  end: number
  /** This extent continues the one before it: same segment, no truncation between. It exists only because that one was full. */
  readonly isContinued: boolean
}

export const logStart: EntryId = { index: 0, term: 0, chain: 0 }
const noHardState: HardState = { term: 0, vote: 0n, commit: 0 }

/** The durable log of one group: base, end, and a sparse index of the entries on disk. Recovery rebuilds it from the segments. */
export class GroupLog {
  readonly group: number
  hardState: HardState = noHardState
  /** See `RecoveredGroup.endBeforeCut`. */
  endBeforeCut: number | undefined
  tombstone: Tombstone | undefined
  lostEnd: LostEnd | undefined
  #base: EntryId = logStart
  #end: EntryId = logStart
  /** By ascending index. An extent holds the entries before the next extent's first index; truncated ones may still lie there. */
  #extents: Extent[] = []
  #isExtentOpen = false

  constructor(group: number) {
    this.group = group
  }

  get base(): EntryId {
    return this.#base
  }

  get end(): EntryId {
    return this.#end
  }

  /** Whether the group ever had an entry or a snapshot. */
  get hasLog(): boolean {
    return this.#end.index > 0
  }

  /** The state from which the group starts. */
  recovered(configurations: RecoveredGroup['configurations']): RecoveredGroup {
    const { group, hardState, base, end, endBeforeCut, tombstone, lostEnd } = this
    const rare = { ...(tombstone && { tombstone }), ...(lostEnd && { lostEnd }) }
    return { group, hardState, base, end, endBeforeCut, configurations, ...rare }
  }

  append(entry: EntryId, place: { sequence: number; start: number; size: number }): void {
    assert(entry.index === this.#end.index + 1, 'the entries of a group have no gap')
    this.#end = { index: entry.index, term: entry.term, chain: entry.chain }
    const { sequence, start, size } = place
    const last = this.#extents.at(-1)
    const isContinued = this.#isExtentOpen && last?.sequence === sequence
    if (isContinued && last !== undefined && start - last.start < extentBytesMax) {
      last.end = start + size
      return
    }
    this.#extents.push({ firstIndex: entry.index, sequence, start, end: start + size, isContinued })
    this.#isExtentOpen = true
  }

  truncate(after: EntryId): void {
    assert(
      this.#base.index <= after.index && after.index <= this.#end.index,
      'a cut lies between base and end',
    )
    this.#end = after
    while ((this.#extents.at(-1)?.firstIndex ?? 0) > after.index) this.#extents.pop()
    // The next entries reuse indexes that the last extent still contains, so they must start an extent of their own.
    this.#isExtentOpen = false
  }

  release(base: EntryId): void {
    assert(
      this.#base.index <= base.index && base.index <= this.#end.index,
      'a release lies between base and end',
    )
    this.#base = base
    if (base.index === this.#end.index) {
      this.#extents = []
      this.#isExtentOpen = false
      return
    }
    // During recovery the extents may start after the new base: a later release has already removed their segments.
    const first = this.#extentOf(base.index + 1)
    if (first > 0) this.#extents.splice(0, first)
  }

  reset(base: EntryId): void {
    this.#base = base
    this.#end = base
    this.#extents = []
    this.#isExtentOpen = false
  }

  /** Ends a drop, when the record that resets the log is durable. */
  dropped(): void {
    this.tombstone = {
      ...present(this.tombstone, 'only a drop resets a log to its start'),
      isDropping: false,
    }
    this.endBeforeCut = undefined
  }

  /** Sets base and end from the group table of the oldest segment. */
  restore(base: EntryId, end: EntryId): void {
    this.reset(base)
    this.#end = end
  }

  /** Whether every entry after the base lies in an extent. */
  get isComplete(): boolean {
    return this.#end.index === this.#base.index || this.#extentOf(this.#base.index + 1) !== -1
  }

  /** The oldest segment with an entry after the base; undefined if there is none. */
  get firstSequence(): number | undefined {
    return this.#extents[0]?.sequence
  }

  /** The last index in the segments up to `sequence`; 0 if the log begins after them. */
  endIn(sequence: number): number {
    if ((this.firstSequence ?? Number.POSITIVE_INFINITY) > sequence) return 0
    const next = this.#extents.find((extent) => extent.sequence > sequence)
    return next === undefined ? this.#end.index : next.firstIndex - 1
  }

  /** The extent with this entry, or with the nearest one. Undefined if the log is empty. */
  extentNear(index: number): Extent | undefined {
    return this.#extents[Math.max(0, this.#extentOf(Math.min(index, this.#end.index)))]
  }

  /** The extents that hold the entries [first, end). */
  extentsFor(first: number, end: number): readonly Extent[] {
    const start = this.#extentOf(first)
    assert(start !== -1, 'entries above the base are in some extent')
    let stop = start + 1
    while (stop < this.#extents.length && present(this.#extents[stop], 'in range').firstIndex < end) stop++
    return this.#extents.slice(start, stop)
  }

  /** Position in `#extents` of the extent with entry `index`; -1 if there is no such entry. */
  #extentOf(index: number): number {
    if (index > this.#end.index || index < (this.#extents[0]?.firstIndex ?? Number.POSITIVE_INFINITY))
      return -1
    let low = 0
    let high = this.#extents.length - 1
    while (low < high) {
      const middle = (low + high + 1) >> 1
      if (present(this.#extents[middle], 'in range').firstIndex <= index) low = middle
      else high = middle - 1
    }
    return low
  }
}

/**
 * Encodes base and end of all groups. The table stands at the start of each segment, so that older segments can be removed.
 * Shape: u32 count | count times (u32 group | base | end), by ascending group; base, end = u53 index | u53 term | u32 chain
 */
export function encodeGroupTable(groups: ReadonlyMap<number, GroupLog>): Uint8Array {
  const listed = [...groups.values()]
    .filter((group) => group.hasLog)
    .sort((left, right) => left.group - right.group)
  const writer = new ByteWriter(4 + 44 * listed.length)
  writer.u32(listed.length)
  for (const { group, base, end } of listed) {
    writer.u32(group)
    for (const { index, term, chain } of [base, end]) {
      writer.u53(index)
      writer.u53(term)
      writer.u32(chain)
    }
  }
  return writer.copy()
}

/** Decodes a group table. That of the first segment of a log has no bytes. Error `frame-malformed`. */
export function decodeGroupTable(bytes: Uint8Array): { group: number; base: EntryId; end: EntryId }[] {
  if (bytes.length === 0) return []
  const reader = new ByteReader(bytes)
  const count = reader.u32()
  const readEnd = (): EntryId => ({ index: reader.u53(), term: reader.u53(), chain: reader.u32() })
  const table: { group: number; base: EntryId; end: EntryId }[] = []
  for (let i = 0; i < count; i++) table.push({ group: reader.u32(), base: readEnd(), end: readEnd() })
  reader.finish('the group table')
  return table
}
