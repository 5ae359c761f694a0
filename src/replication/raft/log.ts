/** The entries of the log: how they are created and chained, which are in memory, and which are on their way to the disk. */
import { assert, crc32c, type NodeId, present } from '../../base/util/index.ts'
import type {
  Entry,
  EntryId,
  EntryKind,
  HardState,
  InstallOperation,
  Message,
  SnapshotMetadata,
  StorageOperation,
} from './contract.ts'

export const logStart: EntryId = { index: 0, term: 0, chain: 0 }

/** Memory for an entry besides its payload. */
const entryOverheadBytes = 96

/** The fields of an entry that its chain checksum covers. */
export interface ChainedFields {
  readonly group: number
  readonly index: number
  readonly term: number
  readonly kind: EntryKind
  readonly payloadChecksum: number
}

const chainedBytes: Uint8Array = new Uint8Array(29)
const chainedView: DataView = new DataView(chainedBytes.buffer)

/**
 * The chain checksum of an entry. It is equal on two replicas only if all entries up to this one are equal.
 * Shape:  crc32c of u32 previous chain | u32 group | u53 index | u53 term | u8 kind | u32 payload checksum, little-endian
 */
export function chainOf(previousChain: number, fields: ChainedFields): number {
  chainedView.setUint32(0, previousChain, true)
  chainedView.setUint32(4, fields.group, true)
  setU53(8, fields.index)
  setU53(16, fields.term)
  chainedView.setUint8(24, fields.kind)
  chainedView.setUint32(25, fields.payloadChecksum, true)
  return crc32c(chainedBytes)
}

/** Creates an entry on the leader, with both checksums. */
export function createEntry(input: {
  readonly group: number
  readonly index: number
  readonly term: number
  readonly kind: EntryKind
  readonly payload: Uint8Array
  readonly previousChain: number
}): Entry {
  assert(input.index > 0, 'the first entry has index 1')
  assert(input.term > 0, 'the first term is 1')
  const { group, index, term, kind, payload } = input
  const payloadChecksum = crc32c(payload)
  const chain = chainOf(input.previousChain, { group, index, term, kind, payloadChecksum })
  return { index, term, kind, payload, payloadChecksum, chain }
}

export function idOf({ index, term, chain }: Entry): EntryId {
  return { index, term, chain }
}

function setU53(position: number, value: number): void {
  chainedView.setUint32(position, value >>> 0, true)
  chainedView.setUint32(position + 4, Math.floor(value / 0x1_0000_0000), true)
}

/**
 * The part of the log that is in memory: a window of the newest entries.
 *
 *     base ...on disk only... before | first ...window... last
 *
 * `base` is the entry before the first one on disk. `before` is the entry before the window. The window is a ring of
 * slots: removing entries at either end costs only what is removed, and entries are never moved.
 */
export class RaftLog {
  #base: EntryId
  #before: EntryId
  #lastIndex: number
  #bytes = 0
  #slots: (Entry | undefined)[] = new Array(64)

  constructor(base: EntryId, before: EntryId) {
    assert(before.index >= base.index, 'the window lies within the log')
    this.#base = base
    this.#before = before
    this.#lastIndex = before.index
  }

  get base(): EntryId {
    return this.#base
  }

  /** First index of the window, or lastIndex + 1 when it is empty. */
  get firstIndex(): number {
    return this.#before.index + 1
  }

  get lastIndex(): number {
    return this.#lastIndex
  }

  get lastTerm(): number {
    return present(this.termAt(this.#lastIndex), 'the end of the log is known')
  }

  get bytes(): number {
    return this.#bytes
  }

  end(): EntryId {
    return present(this.endAt(this.#lastIndex), 'the end of the log is known')
  }

  /** The entry, or undefined when it is outside the window. */
  entryAt(index: number): Entry | undefined {
    if (index <= this.#before.index || index > this.#lastIndex) return undefined
    return this.#slots[index & (this.#slots.length - 1)]
  }

  termAt(index: number): number | undefined {
    if (index === this.#before.index) return this.#before.term
    if (index === this.#base.index) return this.#base.term
    return this.entryAt(index)?.term
  }

  chainAt(index: number): number | undefined {
    if (index === this.#before.index) return this.#before.chain
    if (index === this.#base.index) return this.#base.chain
    return this.entryAt(index)?.chain
  }

  /** Index, term and chain of the entry at `index`, or undefined when they are not in memory. */
  endAt(index: number): EntryId | undefined {
    if (index === this.#before.index) return this.#before
    if (index === this.#base.index) return this.#base
    const entry = this.entryAt(index)
    return entry === undefined ? undefined : { index, term: entry.term, chain: entry.chain }
  }

  append(entry: Entry): void {
    assert(entry.index === this.#lastIndex + 1, 'entries are appended without a gap')
    assert(entry.term >= this.lastTerm, 'terms never decrease along the log')
    if (this.#lastIndex - this.#before.index === this.#slots.length) this.#grow()
    this.#slots[entry.index & (this.#slots.length - 1)] = entry
    this.#lastIndex = entry.index
    this.#bytes += entryBytes(entry)
  }

  /** Removes all entries after `index`. */
  truncateAfter(index: number): void {
    assert(index >= this.#before.index, 'truncated entries are in the window')
    assert(index <= this.#lastIndex, 'a truncation lies within the log')
    for (let i = this.#lastIndex; i > index; i--) this.#clear(i)
    this.#lastIndex = index
  }

  /** Entries [first, end) of the window, up to `bytesMax` but at least one. */
  slice(first: number, end: number, bytesMax: number): Entry[] {
    assert(first > this.#before.index && first < end, 'a slice is in the window and not empty')
    assert(end <= this.#lastIndex + 1, 'a slice ends within the log')
    const entries: Entry[] = []
    let bytes = 0
    for (let index = first; index < end; index++) {
      const entry = present(this.entryAt(index), 'the window has no gap')
      bytes += entryBytes(entry)
      if (bytes > bytesMax && entries.length > 0) break
      entries.push(entry)
    }
    return entries
  }

  /** Drops the oldest entries, but none after `limit`, until the rest fits into `bytesMax`. */
  shrink(limit: number, bytesMax: number): void {
    assert(limit <= this.#lastIndex, 'only entries of the log are dropped')
    while (this.#bytes > bytesMax && this.#before.index < limit) {
      const index = this.#before.index + 1
      this.#before = present(this.endAt(index), 'the window has no gap')
      this.#clear(index)
    }
  }

  /** The disk released all entries up to `base`. Entries in memory stay valid. */
  release(base: EntryId): void {
    assert(base.index >= this.#base.index, 'the base of the log never decreases')
    assert(base.index <= this.#lastIndex, 'the base of the log lies within it')
    this.#base = base
  }

  /** A snapshot replaced the log. The log is empty and continues after `base`. */
  reset(base: EntryId): void {
    assert(base.index > this.#base.index, 'a snapshot is newer than the base of the log')
    this.#slots = new Array(64)
    this.#bytes = 0
    this.#base = base
    this.#before = base
    this.#lastIndex = base.index
  }

  /**
   * The highest index up to `index` whose term is at most `term`, or undefined when it is before the part in memory.
   * Terms never decrease along the log, so a binary search finds it.
   */
  lastIndexWithin(term: number, index: number): number | undefined {
    let low = this.#before.index
    let high = Math.min(index, this.#lastIndex)
    if (high < low || this.#before.term > term) return undefined
    while (low < high) {
      const middle = Math.ceil((low + high) / 2)
      if (present(this.termAt(middle), 'the window has no gap') <= term) low = middle
      else high = middle - 1
    }
    return low
  }

  #clear(index: number): void {
    const slot = index & (this.#slots.length - 1)
    this.#bytes -= entryBytes(present(this.#slots[slot], 'the window has no gap'))
    this.#slots[slot] = undefined
  }

  #grow(): void {
    const larger = new Array<Entry | undefined>(this.#slots.length * 2)
    for (let index = this.firstIndex; index <= this.#lastIndex; index++) {
      larger[index & (larger.length - 1)] = this.entryAt(index)
    }
    this.#slots = larger
  }
}

function entryBytes(entry: Entry): number {
  return entry.payload.length + entryOverheadBytes
}

// ---- on the way to the disk -------------------------------------------------------------------------------

/** The commit index is saved again after this many entries, even when term and vote are unchanged. */
const commitLagMax = 1024

const noMessages: readonly Message[] = []

/** An operation in progress. */
interface InFlight {
  readonly sequence: number
  readonly hardState: HardState | undefined
  /** Completion makes the current log durable up to here. */
  durableIndex: number
  /** Messages that may leave once the operation is durable. */
  messages: readonly Message[]
}

/**
 * The storage operations of a group: which ones are in progress, and what is durable.
 *
 * Each operation in progress stores the index up to which its completion makes the log durable. A truncation lowers
 * this index. Comparing the operation's end with the log at completion is not enough: an entry may be truncated and
 * then appended again while the truncation is still in progress. The old completion would count the new entry, although
 * the disk is about to remove it.
 */
export class PendingStorage {
  #sequence = 0
  #inFlight: InFlight[] = []
  #issuedHardState: HardState
  #durableHardState: HardState
  #writtenIndex: number
  #durableIndex: number
  #truncateAfter: number | undefined
  #install: SnapshotMetadata | undefined
  /** This snapshot will replace only the state, not the log. */
  #stateSnapshot: SnapshotMetadata | undefined
  /** Sequence of the last operation that replaces only the state; 0 once it is complete. */
  #restoreSequence = 0

  constructor(hardState: HardState, durableIndex: number) {
    this.#issuedHardState = hardState
    this.#durableHardState = hardState
    this.#writtenIndex = durableIndex
    this.#durableIndex = durableIndex
  }

  /** Highest index of the current log that is known to be durable on this node. */
  get durableIndex(): number {
    return this.#durableIndex
  }

  get durableState(): HardState {
    return this.#durableHardState
  }

  isDurable(term: number, vote: NodeId): boolean {
    return this.#durableHardState.term === term && this.#durableHardState.vote === vote
  }

  /**
   * The log was truncated after `index`. The disk has to follow, and operations in progress no longer count beyond
   * `index`.
   */
  truncated(index: number): void {
    if (index < this.#writtenIndex) {
      this.#truncateAfter = Math.min(index, this.#truncateAfter ?? index)
      this.#writtenIndex = index
    }
    this.#limitDurable(index)
  }

  /**
   * A snapshot replaced the log. The old log agrees with it only up to `commitIndex`, so durable entries beyond that no
   * longer count. Responses that acknowledge them are dropped: the response to the snapshot acknowledges more.
   */
  installed(snapshot: SnapshotMetadata, commitIndex: number): void {
    assert(snapshot.end.index > commitIndex, 'a snapshot replaces an older state')
    this.#install = snapshot
    this.#stateSnapshot = undefined
    this.#truncateAfter = undefined
    this.#writtenIndex = snapshot.end.index
    this.#limitDurable(commitIndex)
    for (const operation of this.#inFlight) {
      operation.messages = operation.messages.filter((message) => !acknowledges(message, commitIndex))
    }
  }

  /** A committed snapshot replaces the state. The log stays as it is. */
  restored(snapshot: SnapshotMetadata): void {
    this.#stateSnapshot = snapshot
  }

  /** Whether a snapshot is replacing the state, or is about to. */
  get isRestoring(): boolean {
    return this.#stateSnapshot !== undefined || this.#restoreSequence > 0
  }

  isDue(log: RaftLog, term: number, vote: NodeId): boolean {
    return this.#stateSnapshot !== undefined || this.#isWriteDue(log, term, vote)
  }

  #isWriteDue(log: RaftLog, term: number, vote: NodeId): boolean {
    if (this.#install !== undefined || this.#truncateAfter !== undefined) return true
    return (
      log.lastIndex > this.#writtenIndex ||
      this.#issuedHardState.term !== term ||
      this.#issuedHardState.vote !== vote
    )
  }

  /** The next operations for the disk. `messages` wait for the last operation that they depend on. */
  takeOperations(log: RaftLog, state: HardState, messages: readonly Message[]): StorageOperation[] {
    const snapshot = this.#stateSnapshot
    if (snapshot === undefined) return this.#takeWrites(log, state, messages)
    // The install of the state comes last, because no vote and no acknowledgement depends on it.
    const isWriteDue = messages.length > 0 || this.#isWriteDue(log, state.term, state.vote)
    const writes = isWriteDue ? this.#takeWrites(log, state, messages) : []
    this.#stateSnapshot = undefined
    this.#restoreSequence = this.#begin({ hardState: undefined, durableIndex: 0, messages: noMessages })
    const install: InstallOperation = {
      kind: 'install',
      sequence: this.#restoreSequence,
      keepsLog: true,
      hardState: undefined,
      snapshot,
      end: snapshot.end,
    }
    return [...writes, install]
  }

  #takeWrites(log: RaftLog, state: HardState, messages: readonly Message[]): StorageOperation[] {
    const hasEntries = log.lastIndex > this.#writtenIndex
    const install = this.#takeInstall(state, hasEntries ? noMessages : messages)
    if (install !== undefined && !hasEntries) return [install]
    const hardState = install === undefined ? this.#hardStateDue(state, hasEntries) : undefined
    const end = log.end()
    const write: StorageOperation = {
      kind: 'write',
      sequence: this.#begin({ hardState, durableIndex: end.index, messages }),
      hardState,
      truncateAfter: this.#truncateAfter,
      entries: hasEntries
        ? log.slice(this.#writtenIndex + 1, log.lastIndex + 1, Number.POSITIVE_INFINITY)
        : [],
      end,
    }
    this.#truncateAfter = undefined
    this.#writtenIndex = log.lastIndex
    return install === undefined ? [write] : [install, write]
  }

  /**
   * Operations complete in order, so one completion covers all earlier operations. Returns the messages that may leave
   * now.
   */
  completed(sequence: number): readonly Message[] {
    const first = this.#inFlight[0]
    assert(first !== undefined && sequence >= first.sequence, 'a completed operation was in progress')
    assert(sequence <= this.#sequence, 'a completed operation was issued')
    let released = noMessages
    while (this.#inFlight[0] !== undefined && this.#inFlight[0].sequence <= sequence) {
      const { hardState, durableIndex, messages } = this.#inFlight.shift() as InFlight
      if (hardState !== undefined) this.#durableHardState = hardState
      this.#durableIndex = Math.max(this.#durableIndex, durableIndex)
      released = released.length === 0 ? messages : [...released, ...messages]
    }
    if (sequence >= this.#restoreSequence) this.#restoreSequence = 0
    assert(this.#durableIndex <= this.#writtenIndex, 'only written entries are durable')
    return released
  }

  #takeInstall(state: HardState, messages: readonly Message[]): InstallOperation | undefined {
    const snapshot = this.#install
    if (snapshot === undefined) return undefined
    assert(this.#truncateAfter === undefined, 'a replaced log is not truncated')
    this.#install = undefined
    const hardState = this.#hardStateDue(state, false)
    const { end } = snapshot
    const sequence = this.#begin({ hardState, durableIndex: end.index, messages })
    return { kind: 'install', sequence, keepsLog: false, hardState, snapshot, end }
  }

  #begin(operation: Omit<InFlight, 'sequence'>): number {
    this.#sequence++
    if (operation.hardState !== undefined) this.#issuedHardState = operation.hardState
    this.#inFlight.push({ sequence: this.#sequence, ...operation })
    return this.#sequence
  }

  #hardStateDue(state: HardState, hasEntries: boolean): HardState | undefined {
    if (state.term !== this.#issuedHardState.term || state.vote !== this.#issuedHardState.vote) return state
    return hasEntries && state.commit - this.#issuedHardState.commit >= commitLagMax ? state : undefined
  }

  #limitDurable(index: number): void {
    for (const operation of this.#inFlight) operation.durableIndex = Math.min(operation.durableIndex, index)
    this.#durableIndex = Math.min(this.#durableIndex, index)
  }
}

/** Whether the message acknowledges entries beyond `index` as durable. */
function acknowledges(message: Message, index: number): boolean {
  return message.kind === 'appendResponse' && message.accepted && message.index > index
}
