import type { Maybe } from '../../base/io/index.ts'
import { assert, crc32c, isQuorateError, QuorateError } from '../../base/util/index.ts'
import { chainOf, type Entry, type EntryId, type HardState, isAsComplete } from '../raft/index.ts'
import { encodeGroupTable, GroupLog, logStart } from './group-log.ts'
import type { HardStateFile, SavedState } from './hard-state-file.ts'
import type { LogWrite, RecoveredGroup, WriteAheadLog, WriteAheadLogOptions } from './log-contract.ts'
import { OpenLogDamage } from './log-damage.ts'
import { Gauges } from './log-gauges.ts'
import type { Recovery } from './log-recovery.ts'
import { readEntries } from './read-entries.ts'
import { BatchEncoder, encodedBytes, type RecordKind, recordHeaderBytes, recordKind } from './record.ts'
import type { SegmentedLog } from './segmented-log.ts'

/** Queued operations are merged into one write of about this size. */
const batchBytesMax = 4 * 1024 * 1024

/** One call of `write`, `release` or `reset`, as it waits for its durable write. */
interface Operation {
  readonly group: QueuedGroup
  readonly hardState: HardState | undefined
  readonly truncateAfter: number | undefined
  readonly entries: readonly Entry[]
  /** Set by `release` and `reset`. `noteEnds` sets a truncation that removes nothing. */
  readonly baseChange: { readonly kind: RecordKind; readonly base: EntryId } | undefined
  /** Size of its records in the segment. */
  readonly bytes: number
  readonly resolve: () => void
  readonly reject: (error: Error) => void
}

const noChange = {
  hardState: undefined,
  truncateAfter: undefined,
  entries: [],
  baseChange: undefined,
  bytes: 0,
}

/** The durable log of a group, and the values that it will have when all queued operations are durable. */
interface QueuedGroup {
  readonly log: GroupLog
  queuedBase: number
  queuedEnd: number
  /** Checksum chain at `queuedEnd`. Undefined after a truncation: only the disk has it. */
  queuedChain: number | undefined
  queuedTerm: number
  /** A full disk rejected an operation of this group. Operations that build on it are rejected too. */
  isRejecting: boolean
  /** The commit index in memory is newer than the one on disk. */
  isCommitUnsaved: boolean
  /** The hard state is saved with the next operation. */
  isSaveDue: boolean
}

export interface JournalParts {
  readonly options: WriteAheadLogOptions
  readonly segmentedLog: SegmentedLog
  readonly hardStates: HardStateFile
  readonly recovery: Recovery
  readonly recovered: readonly RecoveredGroup[]
}

/** The open write-ahead log. One loop merges the queued operations into durable writes, one at a time. */
export class Journal implements WriteAheadLog {
  recovered: readonly RecoveredGroup[]
  readonly gauges: Gauges
  readonly damage: OpenLogDamage
  readonly #options: WriteAheadLogOptions
  readonly #maybe: Maybe | undefined
  readonly #segmentedLog: SegmentedLog
  readonly #hardStates: HardStateFile
  readonly #groups: Map<number, GroupLog>
  readonly #queuedGroups = new Map<number, QueuedGroup>()
  readonly #encoder = new BatchEncoder()
  /** The waiting operations, in the order of the calls. The callers bound the queue; `gauges.queuedBytes` shows its size. */
  #queue: Operation[] = []
  #running: Promise<void> | undefined
  #failure: Error | undefined
  #closing: Promise<void> | undefined

  constructor(parts: JournalParts) {
    this.recovered = parts.recovered
    this.#options = parts.options
    this.#maybe = parts.options.maybe
    this.#segmentedLog = parts.segmentedLog
    this.#hardStates = parts.hardStates
    this.#groups = parts.recovery.groups
    this.gauges = new Gauges(parts.segmentedLog, parts.hardStates)
    this.damage = new OpenLogDamage({
      ...parts,
      logger: parts.options.logger,
      groups: this.#groups,
      save: (groups) => this.#saveAgain(groups),
      // An error is ignored here, because the groups notice it with their own writes.
      wake: () => void this.noteEnds(() => true).catch(() => undefined),
    })
    this.#removeUnneeded()
  }

  async write(write: LogWrite): Promise<void> {
    this.#checkUsable()
    const group = this.#queuedGroup(write.group)
    const { hardState, entries } = write
    const after = write.truncateAfter
    const truncateAfter = after !== undefined && after < group.queuedEnd ? after : undefined
    const end = truncateAfter ?? group.queuedEnd
    const first = entries[0]?.index ?? end + 1
    if (group.isRejecting && first !== end + 1) {
      throw new QuorateError(
        'disk-full',
        `entry ${first} follows entries that were rejected because the disk is full`,
      )
    }
    this.#queueHardState(group, hardState)
    if (truncateAfter !== undefined) this.#queueTruncation(group, truncateAfter)
    for (const entry of entries) this.#queueEntry(group, entry)
    const truncationBytes = truncateAfter === undefined ? 0 : recordHeaderBytes
    const bytes = truncationBytes + encodedBytes(entries)
    const isIdle = this.#queue.length === 0 && this.#running === undefined
    // There is nothing to write, and nothing before it to wait for.
    if (bytes === 0 && hardState === undefined && isIdle) return
    await this.#enqueue({ group, hardState, truncateAfter, entries, baseChange: undefined, bytes })
  }

  async read(
    group: number,
    first: number,
    end: number,
    bytesMax: number,
  ): Promise<{ previous: EntryId; entries: Entry[] }> {
    this.#checkUsable()
    const log = this.#groups.get(group) ?? new GroupLog(group)
    const bytes = this.#maybe?.('log-read-short') ? 0 : bytesMax
    try {
      return await readEntries(this.#segmentedLog, log, { first, end, bytesMax: bytes })
    } catch (error) {
      if (isQuorateError(error, 'data-damaged')) this.damage.readFailed(error)
      throw error
    }
  }

  bytesAfter(group: number, index: number): number {
    const extent = this.#groups.get(group)?.extentNear(index)
    if (extent === undefined) return 0
    let bytes = 0
    for (const { sequence, start, end } of this.#segmentedLog.segments)
      if (sequence >= extent.sequence) bytes += end - (sequence === extent.sequence ? extent.start : start)
    return bytes
  }

  async release(groupId: number, base: EntryId): Promise<void> {
    this.#checkUsable()
    const group = this.#queuedGroup(groupId)
    if (base.index <= group.queuedBase) return
    assert(base.index <= group.queuedEnd, 'a release lies within the log')
    group.queuedBase = base.index
    await this.#enqueue({
      group,
      hardState: undefined,
      truncateAfter: undefined,
      entries: [],
      baseChange: { kind: recordKind.release, base },
      bytes: recordHeaderBytes,
    })
  }

  async reset(groupId: number, base: EntryId, hardState: HardState | undefined): Promise<void> {
    this.#checkUsable()
    const group = this.#queuedGroup(groupId)
    this.#queueHardState(group, hardState)
    assert(base.term <= group.queuedTerm, 'the term of a snapshot is not above the term of the hard state')
    group.queuedBase = base.index
    group.queuedEnd = base.index
    group.queuedChain = base.chain
    await this.#enqueue({
      group,
      hardState,
      truncateAfter: undefined,
      entries: [],
      baseChange: { kind: recordKind.reset, base },
      bytes: recordHeaderBytes,
    })
  }

  async beginDrop(groupId: number): Promise<void> {
    const nothing = { group: groupId, hardState: undefined, truncateAfter: undefined, entries: [] }
    // The last writes of the group may still be queued.
    await this.write(nothing)
    const { log } = this.#queuedGroup(groupId)
    const before = log.tombstone?.end ?? logStart
    log.tombstone = { end: isAsComplete(log.end, before) ? log.end : before, isDropping: true }
    this.#noteDrop(log)
    await this.write({ ...nothing, hardState: log.hardState })
  }

  async finishDrop(groupId: number): Promise<void> {
    const { log } = this.#queuedGroup(groupId)
    assert(log.tombstone?.isDropping === true, 'a drop is finished after it has begun')
    await this.reset(groupId, logStart, { ...log.hardState, commit: 0 })
    this.#noteDrop(log)
  }

  async beginLoss(groupId: number): Promise<void> {
    const { log } = this.#queuedGroup(groupId)
    const cutEnd = { term: log.hardState.term, index: log.endBeforeCut ?? 0 }
    const lostEnd = log.lostEnd !== undefined && isAsComplete(log.lostEnd, cutEnd) ? log.lostEnd : cutEnd
    log.lostEnd = lostEnd
    this.recovered = this.recovered.map((each) => (each.group === groupId ? { ...each, lostEnd } : each))
    await this.#saveAgain([groupId])
  }

  async endLoss(groupId: number): Promise<void> {
    this.#queuedGroup(groupId).log.lostEnd = undefined
    await this.#saveAgain([groupId])
  }

  async noteEnds(isChosen: (group: number) => boolean): Promise<void> {
    this.#checkUsable()
    const notes: Promise<void>[] = []
    for (const { group: id, end, hardState } of this.#groups.values()) {
      if (hardState.term === 0 || !isChosen(id)) continue
      const group = this.#queuedGroup(id)
      // A group with a queued change needs no note, because that record shows its end too.
      if (group.queuedEnd !== end.index || group.queuedChain !== end.chain) continue
      const baseChange = { kind: recordKind.truncate, base: end }
      notes.push(this.#enqueue({ ...noChange, group, baseChange, bytes: recordHeaderBytes }))
    }
    await Promise.all(notes)
  }

  async #saveAgain(ids: readonly number[]): Promise<void> {
    this.#checkUsable()
    const groups = ids.map((id) => this.#queuedGroup(id))
    for (const group of groups) group.isSaveDue = true
    await Promise.all(groups.map((group) => this.#enqueue({ ...noChange, group })))
  }

  #noteDrop(log: GroupLog): void {
    this.recovered = [...this.recovered.filter(({ group }) => group !== log.group), log.recovered([])]
  }

  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  // ---- the queue ----

  #checkUsable(): void {
    if (this.#failure !== undefined) {
      throw new QuorateError('disk-failed', `the log stopped: ${this.#failure.message}`, {
        cause: this.#failure,
      })
    }
    if (this.#closing !== undefined) throw new QuorateError('stopped', 'the log is closed')
  }

  #queuedGroup(id: number): QueuedGroup {
    const found = this.#queuedGroups.get(id)
    if (found !== undefined) return found
    const log = this.#groups.get(id) ?? new GroupLog(id)
    this.#groups.set(id, log)
    const state = {
      log,
      queuedBase: log.base.index,
      queuedEnd: log.end.index,
      queuedChain: log.end.chain,
      queuedTerm: log.hardState.term,
      isRejecting: false,
      isCommitUnsaved: false,
      isSaveDue: false,
    }
    this.#queuedGroups.set(id, state)
    return state
  }

  #queueHardState(group: QueuedGroup, hardState: HardState | undefined): void {
    if (hardState === undefined) return
    assert(hardState.term >= group.queuedTerm, 'a term never decreases')
    group.queuedTerm = hardState.term
  }

  #queueTruncation(group: QueuedGroup, after: number): void {
    assert(after >= group.queuedBase, 'a released entry is never truncated')
    group.queuedEnd = after
    group.queuedChain = undefined
  }

  /** Queues an entry. It asserts what recovery would check, so that a bug fails here, where its cause is still known. */
  #queueEntry(group: QueuedGroup, entry: Entry): void {
    assert(entry.index === group.queuedEnd + 1, 'the entries of a group have no gap')
    assert(entry.term <= group.queuedTerm, 'the term of an entry is not above the term of the hard state')
    assert(entry.payload.length <= this.#options.entryBytesMax, 'the payload of an entry is within its limit')
    assert(crc32c(entry.payload) === entry.payloadChecksum, 'a payload matches its checksum')
    const { index, term, kind, payloadChecksum, chain } = entry
    if (group.queuedChain !== undefined) {
      const fields = { group: group.log.group, index, term, kind, payloadChecksum }
      assert(
        chainOf(group.queuedChain, fields) === chain,
        'the chain of an entry follows from the entry before',
      )
    }
    group.queuedEnd = index
    group.queuedChain = chain
  }

  #enqueue(operation: Omit<Operation, 'resolve' | 'reject'>): Promise<void> {
    return new Promise((resolve, reject) => {
      const { group, hardState, truncateAfter, entries, baseChange, bytes } = operation
      this.#queue.push({ group, hardState, truncateAfter, entries, baseChange, bytes, resolve, reject })
      this.gauges.queuedBytes += operation.bytes
      this.#running ??= this.#run()
    })
  }

  // ---- the loop ----

  async #run(): Promise<void> {
    // Merge the calls of the current turn into the first write.
    await undefined
    while (this.#queue.length > 0) {
      if (this.#maybe?.('log-yield')) await this.#options.time.yieldTurn()
      const batch: Operation[] = []
      try {
        await this.#writeBatch(batch)
      } catch (error) {
        if (isQuorateError(error, 'disk-full')) this.#reject(batch, error)
        else this.#fail(batch, error instanceof Error ? error : new Error(String(error)))
        continue
      }
      for (const operation of batch) {
        this.gauges.queuedBytes -= operation.bytes
        operation.resolve()
      }
    }
    this.#running = undefined
  }

  /** Moves operations from the queue into `batch` and makes them durable. */
  async #writeBatch(batch: Operation[]): Promise<void> {
    const first = this.#queue[0] as Operation
    const { newest, freeBytes } = this.#segmentedLog
    const isRolled = newest.end > newest.start && this.#maybe?.('log-roll')
    const isDamaged = newest.sequence === this.damage.lastSequence
    if (first.bytes > freeBytes || isRolled || isDamaged) await this.#roll(first.bytes)
    const count = this.#countForBatch()
    for (const operation of this.#queue.splice(0, count)) batch.push(operation)
    if (batch.some(mayChangeTermOrVote)) await this.#saveTermsAndVotes(batch)
    // A truncation is always the first operation of its batch. So the last entry that it keeps is durable and can be read.
    const kept =
      first.truncateAfter === undefined
        ? undefined
        : await this.#readEntryId(first.group.log, first.truncateAfter)
    const start = this.#segmentedLog.newest.end
    await this.#append(batch, kept)
    this.#apply(batch, kept, start)
    const unsaved = this.#dueAfterAppend(batch)
    if (unsaved.length > 0) await this.#saveAfterAppend(unsaved)
    if (batch.some(({ baseChange }) => baseChange !== undefined)) this.#removeUnneeded()
  }

  /** The number of operations in the next write: as many as fit into the segment, up to a truncation or through a reset. */
  #countForBatch(): number {
    const limit = Math.min(batchBytesMax, this.#segmentedLog.freeBytes)
    if (this.#maybe?.('log-batch-cut')) return 1
    let bytes = 0
    let count = 0
    for (const operation of this.#queue) {
      bytes += operation.bytes
      if (count > 0 && (bytes > limit || operation.truncateAfter !== undefined)) break
      count++
      if (operation.baseChange?.kind === recordKind.reset) break
    }
    return count
  }

  async #roll(contentBytesMin: number): Promise<void> {
    const unsaved = [...this.#queuedGroups.values()].filter(({ isCommitUnsaved }) => isCommitUnsaved)
    await this.#save(unsaved)
    await this.#segmentedLog.roll(encodeGroupTable(this.#groups), contentBytesMin)
  }

  /** Saves new terms and votes before the entries that came with them. A new commit index can wait. */
  async #saveTermsAndVotes(batch: readonly Operation[]): Promise<void> {
    const latest = new Map<QueuedGroup, SavedState>()
    for (const { group, hardState, baseChange } of batch) {
      const isReset = baseChange?.kind === recordKind.reset
      if (hardState === undefined && !isReset) continue
      const { log } = group
      const { term, vote } = hardState ?? latest.get(group)?.hardState ?? log.hardState
      const isDue = isReset || log.tombstone?.isDropping === true
      if (!isDue && term === log.hardState.term && vote === log.hardState.vote) continue
      // Keep the old commit index: entries up to the new one may not be durable yet.
      latest.set(group, this.#savedState(log, { term, vote, commit: log.hardState.commit }))
    }
    if (latest.size === 0) return
    await this.#hardStates.save([...latest.values()])
    for (const [{ log }, { hardState }] of latest) log.hardState = hardState
  }

  async #append(batch: readonly Operation[], kept: EntryId | undefined): Promise<void> {
    let bytes = 0
    for (const operation of batch) bytes += operation.bytes
    if (bytes === 0) return
    const { newest } = this.#segmentedLog
    const place = { syncedThrough: newest.end, batchEnd: newest.end + bytes }
    const encoder = this.#encoder
    encoder.begin(newest.checksum, place)
    for (const { group, truncateAfter, baseChange, entries } of batch) {
      const id = group.log.group
      if (truncateAfter !== undefined && kept !== undefined) {
        encoder.control({ ...kept, kind: recordKind.truncate, group: id })
      }
      if (baseChange !== undefined) encoder.control({ ...baseChange.base, kind: baseChange.kind, group: id })
      for (const entry of entries) encoder.entry(id, entry)
    }
    assert(encoder.position === place.batchEnd, 'a batch has the size that was calculated')
    const startedMs = this.#options.time.monotonicMs()
    await this.#segmentedLog.append(encoder.finish(), bytes)
    this.gauges.written(this.#options.time.monotonicMs() - startedMs)
  }

  /** Updates the state of the groups after the batch has become durable. */
  #apply(batch: readonly Operation[], kept: EntryId | undefined, batchStart: number): void {
    const { sequence } = this.#segmentedLog.newest
    let start = batchStart
    for (const { group, hardState, truncateAfter, baseChange, entries, bytes } of batch) {
      const { log } = group
      if (hardState !== undefined) {
        log.hardState = hardState
        group.isCommitUnsaved = true
      }
      if (bytes === 0) continue
      if (baseChange?.kind !== recordKind.truncate) group.isRejecting = false
      if (truncateAfter !== undefined && kept !== undefined) log.truncate(kept)
      if (baseChange?.kind === recordKind.release) log.release(baseChange.base)
      if (baseChange?.kind === recordKind.reset) log.reset(baseChange.base)
      if (baseChange?.kind === recordKind.reset && baseChange.base.index === 0) log.dropped()
      if (truncateAfter !== undefined || baseChange !== undefined) {
        start += recordHeaderBytes
        this.gauges.recordsWritten++
      }
      for (const entry of entries) {
        const size = recordHeaderBytes + entry.payload.length
        log.append(entry, { sequence, start, size })
        start += size
      }
      this.gauges.recordsWritten += entries.length
      this.gauges.bytesWritten += bytes
    }
  }

  /**
   * Returns the groups whose hard state must be saved again: on request, and in two cases:
   * - after a reset. It can move the end of the log by any distance, so recovery could not estimate `endBeforeCut` if the
   *   record of the reset were lost. With the new synced-through position recovery reports such a loss as corruption.
   * - when the commit index has reached `endBeforeCut`, which is then no longer needed.
   */
  #dueAfterAppend(batch: readonly Operation[]): readonly QueuedGroup[] {
    const groups: QueuedGroup[] = []
    for (const { group, baseChange } of batch) {
      const { log } = group
      const reached = Math.min(log.end.index, Math.max(log.hardState.commit, log.base.index))
      if (log.endBeforeCut !== undefined && reached >= log.endBeforeCut) {
        log.endBeforeCut = undefined
        groups.push(group)
      }
      if (baseChange?.kind === recordKind.reset || this.#maybe?.('log-mark')) groups.push(group)
      if (group.isSaveDue) groups.push(group)
      group.isSaveDue = false
    }
    return groups
  }

  async #saveAfterAppend(groups: readonly QueuedGroup[]): Promise<void> {
    try {
      await this.#save([...new Set(groups)])
    } catch (error) {
      // The records are durable, so the operations cannot be rejected any more.
      throw new QuorateError('disk-failed', 'a hard state could not be saved after its records', {
        cause: error,
      })
    }
  }

  async #save(groups: readonly QueuedGroup[]): Promise<void> {
    if (groups.length === 0) return
    await this.#hardStates.save(groups.map(({ log }) => this.#savedState(log, log.hardState)))
    for (const group of groups) group.isCommitUnsaved = false
  }

  #savedState(log: GroupLog, hardState: HardState): SavedState {
    const { sequence, end } = this.#segmentedLog.newest
    const { tombstone } = log
    // A saved commit index never exceeds the durable entries. A drop is about to remove them all.
    const commit = tombstone?.isDropping === true ? 0 : Math.min(hardState.commit, log.end.index)
    return {
      group: log.group,
      hardState: { ...hardState, commit },
      tombstone,
      lostEnd: log.lostEnd,
      syncedThrough: { sequence, position: end },
      endBeforeCut: log.endBeforeCut,
    }
  }

  async #readEntryId(log: GroupLog, index: number): Promise<EntryId> {
    if (index === log.base.index) return log.base
    const { entries } = await readEntries(this.#segmentedLog, log, {
      first: index,
      end: index + 1,
      bytesMax: 0,
    })
    const entry = entries[0] as Entry
    return { index, term: entry.term, chain: entry.chain }
  }

  /** Removes the segments in which no group needs an entry. */
  #removeUnneeded(): void {
    let needed = this.#segmentedLog.newest.sequence
    for (const { firstSequence } of this.#groups.values()) {
      if (firstSequence !== undefined && firstSequence < needed) needed = firstSequence
    }
    this.#segmentedLog.removeBefore(needed)
    this.damage.segmentsRemoved()
  }

  // ---- failure and end ----

  /**
   * The disk is full. Nothing of the batch was appended, and the operations behind it may build on it, so all are rejected. Each
   * group continues from its durable state.
   */
  #reject(batch: readonly Operation[], error: QuorateError): void {
    const rejected = [...batch, ...this.#queue]
    this.#queue = []
    this.gauges.queuedBytes = 0
    for (const { group } of rejected) {
      group.queuedBase = group.log.base.index
      group.queuedEnd = group.log.end.index
      group.queuedChain = group.log.end.chain
      group.queuedTerm = group.log.hardState.term
      group.isRejecting = true
    }
    for (const { reject } of rejected) reject(error)
  }

  /** Ends the log after any other error: only the next open can find out what the disk holds. */
  #fail(batch: readonly Operation[], error: Error): void {
    this.#failure = error
    const failed = [...batch, ...this.#queue]
    this.#queue = []
    this.gauges.queuedBytes = 0
    this.#options.logger.log('error', 'log-failed', { error: error.message })
    for (const { reject } of failed) reject(error)
  }

  async #close(): Promise<void> {
    await this.#running
    try {
      // With the final synced-through position, the next open treats everything it cannot read as corruption.
      if (this.#failure === undefined) await this.#save([...this.#queuedGroups.values()])
    } catch (error) {
      if (!isQuorateError(error, 'disk-full', 'data-locked')) throw error
      this.#options.logger.log('warn', 'log-close-incomplete', { error: error.message })
    } finally {
      await this.#segmentedLog.close()
      await this.#hardStates.close()
    }
  }
}

/** False for the usual write, which has at most a new commit index. */
function mayChangeTermOrVote({ group: { log }, hardState, baseChange }: Operation): boolean {
  if (baseChange?.kind === recordKind.reset) return true
  if (hardState === undefined) return false
  return (
    log.tombstone?.isDropping === true ||
    hardState.term !== log.hardState.term ||
    hardState.vote !== log.hardState.vote
  )
}
