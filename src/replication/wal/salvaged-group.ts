import { type Configuration, type EntryId, isAsComplete, type LostEnd } from '../raft/index.ts'
import { GroupLog, logStart } from './group-log.ts'
import type { SavedState } from './hard-state-file.ts'
import { isConsistent } from './log-recovery.ts'
import type { RecordHeader } from './record.ts'

/** The place of a record in the journal. */
export interface RecordPlace {
  readonly sequence: number
  readonly start: number
  readonly size: number
}

/**
 * Rebuilds the log of one group from a journal with damaged records and _gaps_: bytes that may have held records of any group.
 *
 * The chain checksum covers all earlier entries. So an entry after a gap that follows the last one before it proves that the gap
 * held nothing of this group. Any other entry starts a new _run_, whose earlier entries are missing. They no longer matter once
 * a release has passed them.
 *
 * A method returns false if its record contradicts the earlier ones although no gap lies between. Damage cannot explain that.
 */
export class SalvagedGroup {
  readonly saved: SavedState
  /** The last configuration that could be read from the group's entries. */
  configuration: Configuration | undefined
  /** The entries since the last missing one. Its end is the end of the log. */
  #run: GroupLog
  /** The log before its first missing entry. Undefined while none is missing. */
  #prefix: GroupLog | undefined
  /** Whether the end of the log is certain: no gap has followed the last record that showed it. */
  #isEndKnown = true

  constructor(saved: SavedState) {
    this.saved = saved
    this.#run = new GroupLog(saved.group)
  }

  /** The entries that can be read, from the base of the log on. */
  get kept(): GroupLog {
    return this.#prefix ?? this.#run
  }

  get end(): EntryId {
    return this.#run.end
  }

  /**
   * The last index that is missing, so that a snapshot there or later would replace all missing entries. Undefined if none is
   * known to be missing.
   */
  get lastMissingIndex(): number | undefined {
    return this.#prefix === undefined ? undefined : this.#run.base.index
  }

  /** An upper bound for the end of the log before the damage. Undefined if the log provably has all its entries. */
  get lostEnd(): LostEnd | undefined {
    const { hardState, lostEnd: before } = this.saved
    // No entry has a later term than the hard state.
    if (!this.#isEndKnown) return { term: hardState.term, index: Number.MAX_SAFE_INTEGER }
    if (this.#prefix === undefined) return before
    const { term, index } = this.end
    return before !== undefined && isAsComplete(before, this.end) ? before : { term, index }
  }

  /** Whether this damage has cost the group entries, or may have. */
  get isAffected(): boolean {
    return !this.#isEndKnown || this.#prefix !== undefined
  }

  gap(): void {
    // A group without a term can have lost nothing, because a term is saved before the first entry.
    this.#isEndKnown = this.saved.hardState.term === 0
    this.skip()
  }

  /** Ends the current extent, because a record of some group cannot be read, and no extent may span that. */
  skip(): void {
    this.#run.truncate(this.#run.end)
  }

  /** Applies an entry record. `place` is undefined if only the header of the entry is known. */
  entry(header: RecordHeader, place: RecordPlace | undefined): boolean {
    const follows = isConsistent(this.#run, header)
    if (!follows && this.#isEndKnown) return false
    const { index, term, chain } = header
    if (follows && place !== undefined) this.#run.append(header, place)
    else this.#startRun({ index, term, chain })
    this.#isEndKnown = true
    return true
  }

  truncate(after: EntryId): boolean {
    const { base, end } = this.#run
    if (this.#isEndKnown && after.index > end.index) return false
    // After a gap, only a truncation at the known end fits the run, because the gap may have replaced the entries before it.
    const isInRun = this.#isEndKnown ? after.index >= base.index : isSameEntry(after, end)
    if (isInRun) this.#run.truncate(after)
    else this.#startRun(after)
    this.#isEndKnown = true
    return true
  }

  release(base: EntryId): boolean {
    if (base.index > this.#run.end.index) {
      if (this.#isEndKnown) return false
      this.#startRun(base)
    }
    const prefix = this.#prefix
    if (base.index >= this.#run.base.index) {
      this.#run.release(base)
      this.#prefix = undefined
    } else if (prefix !== undefined && base.index > prefix.end.index) prefix.reset(base)
    else if (prefix !== undefined && base.index > prefix.base.index) prefix.release(base)
    return true
  }

  reset(base: EntryId): void {
    this.#run.reset(base)
    this.#prefix = undefined
    this.#isEndKnown = true
  }

  /** Applies the group's row in the table of a segment. Without a row, the log is empty. */
  table({ base, end }: { base: EntryId; end: EntryId } = { base: logStart, end: logStart }): boolean {
    if (!isSameEntry(end, this.#run.end)) {
      if (this.#isEndKnown) return false
      this.#startRun(end)
    }
    this.#isEndKnown = true
    return this.release(base)
  }

  #startRun(base: EntryId): void {
    this.#prefix ??= this.#run
    this.#run = new GroupLog(this.saved.group)
    this.#run.reset(base)
  }
}

function isSameEntry(left: EntryId, right: EntryId): boolean {
  return left.index === right.index && left.term === right.term && left.chain === right.chain
}
