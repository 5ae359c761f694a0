import type { Disk, Logger, Maybe, Time } from '../../base/io/index.ts'
import type { ClusterId, NodeId } from '../../base/util/index.ts'
import type { Configuration, Entry, EntryId, HardState, LostEnd } from '../raft/index.ts'

export interface WriteAheadLogOptions {
  readonly disk: Disk
  readonly time: Time
  readonly logger: Logger
  /** Fault injection for tests. Default: never. */
  readonly maybe?: Maybe | undefined
  readonly directory: string
  readonly clusterId: ClusterId
  readonly nodeId: NodeId
  /** Segments are preallocated, and grow up to this size. The next batch that does not fit starts a new segment. */
  readonly segmentBytesMax: number
  /** The number of the first segment of a new log. Default: 1. */
  readonly firstSequence?: number
  /** Largest payload of one entry. */
  readonly entryBytesMax: number
}

/** What remains of a dropped replica beside its term and vote. It stays when the group returns to this node. */
export interface Tombstone {
  /** The end of the most complete log that this node has dropped. It may have acknowledged every entry up to there. */
  readonly end: EntryId
  /** The drop is not finished: the log, the snapshots and the files of the group are remains that must not be used. */
  readonly isDropping: boolean
}

/** The state of a group when the log was opened, or when the group was last dropped. All of it is durable. */
export interface RecoveredGroup {
  readonly group: number
  readonly hardState: HardState
  /** The entry before the first one in the log. */
  readonly base: EntryId
  readonly end: EntryId
  /** The highest index that a torn tail may have held. Set if such a tail was cut: its entries may have been acknowledged. */
  readonly endBeforeCut: number | undefined
  readonly tombstone?: Tombstone
  /** Set if damage has cost the log entries, or may have. They may have been acknowledged. */
  readonly lostEnd?: LostEnd
  /** Configuration entries above the base, oldest first. */
  readonly configurations: readonly { index: number; configuration: Configuration }[]
}

/**
 * One write of a group. The log applies the hard state first, then the truncation, then the entries.
 * The entries follow the last one written, no term exceeds the term of the hard state, and nothing up to the base is truncated.
 * A new term or vote is durable when the write resolves. A new commit index may be saved later, and only as far as the entries
 * are durable.
 */
export interface LogWrite {
  readonly group: number
  readonly hardState: HardState | undefined
  readonly truncateAfter: number | undefined
  readonly entries: readonly Entry[]
}

/**
 * The write-ahead log of a node: the records of all its groups in one journal. Calls that arrive during a durable write are
 * merged into the next one (group commit).
 * A failed write is final: every later call rejects with `disk-failed`. The exception is a full disk, see `write`.
 */
export interface WriteAheadLog {
  readonly recovered: readonly RecoveredGroup[]
  /**
   * Resolves when the write is durable, in the order of the calls.
   * Error `disk-full`: this write and all queued behind it had no effect. Later writes of the group fail in the same way until
   * the rejected entries are written again.
   */
  write(write: LogWrite): Promise<void>
  /**
   * Returns durable entries of [first, end): at least one, then as many as fit into `bytesMax`. Errors: `log-released` if
   * first <= base, `log-index-out-of-range` if `first` is above the last durable entry, `data-damaged`.
   */
  read(
    group: number,
    first: number,
    end: number,
    bytesMax: number,
  ): Promise<{ previous: EntryId; entries: Entry[] }>
  /**
   * Returns about how many bytes all groups have written since the entry at `index`. If that entry is released, it counts from
   * the group's first entry.
   */
  bytesAfter(group: number, index: number): number
  /** Releases the entries up to `base`. A snapshot at `base` must be durable. Segments are removed in the background. */
  release(group: number, base: EntryId): Promise<void>
  /** Replaces the log by an installed snapshot: it is empty, and the next entry follows `base`. Resolves when durable. */
  reset(group: number, base: EntryId, hardState: HardState | undefined): Promise<void>
  /**
   * Gives up the log of a group that has stopped. When this resolves, its tombstone is durable, and the caller may delete what
   * belongs to the log. It needs no space if the group has a hard state. Error `disk-full`: call it again.
   */
  beginDrop(group: number): Promise<void>
  /** Empties the log after `beginDrop`, so that it keeps no segment. The next entry has index 1. Error `disk-full`. */
  finishDrop(group: number): Promise<void>
  /**
   * Records that a tail which was cut had been durable: saves `endBeforeCut` of the group as its `lostEnd`, also in `recovered`.
   */
  beginLoss(group: number): Promise<void>
  /** The log of the group has its lost entries again. Resolves when `lostEnd` is cleared on disk. */
  endLoss(group: number): Promise<void>
  /**
   * Appends a record with the end of each chosen log. It proves that damage before it has cost that group no later entry. Error
   * `disk-full`.
   */
  noteEnds(isChosen: (group: number) => boolean): Promise<void>
  readonly damage: LogDamage
  /** For status and metrics. */
  readonly gauges: LogGauges
  close(): Promise<void>
}

/** Damage that is found while the log is open. A damaged segment is removed when all groups have released their entries in it. */
export interface LogDamage {
  /** The damaged segments that still exist. */
  readonly paths: readonly string[]
  /** The index up to which the group must release its log; 0 if it need not. */
  endOf(group: number): number
  /** Returns the segments and the hard-state file as parts for the scrub. */
  parts(): readonly StoredPart[]
}

/** Called after `bytes` were read. Resolves when the next read may start, or rejects to end the check. */
export type Pace = (bytes: number) => Promise<void>

/** A file that a scrub can check. */
export interface StoredPart {
  /** The name of the part, which stays the same across a restart. */
  readonly name: string
  /**
   * Verifies all checksums, and starts a repair if one is wrong. `damaged`: the repair has not ended. A removed file is intact.
   */
  check(pace: Pace): Promise<'intact' | 'repaired' | 'damaged'>
}

export interface LogGauges {
  /** The end of the journal, as segment number << 32 | byte position. Only a cut tail lowers it. */
  readonly position: bigint
  readonly segments: number
  readonly bytes: number
  readonly durableWrites: number
  /** Rises with each sync that a write has waited for. A write that begins a segment or changes a vote needs several. */
  readonly syncCount: number
  readonly recordsWritten: number
  readonly bytesWritten: number
  readonly queuedBytes: number
  /** Duration of the last durable write in milliseconds. */
  readonly lastWriteMs: number
  /**
   * All durable writes by duration. `counts[n]` of them took up to 2^n ms, and more than the writes in the count before. The last
   * count has no such limit.
   */
  readonly writeTimes: { readonly counts: readonly number[]; readonly sumMs: number }
}
