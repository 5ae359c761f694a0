/** `Applier` applies committed entries, and `StoreFlusher` makes the result durable. */

import { type Maybe, type Share, schedulerOf, sleep, type Time } from '../../../base/io/index.ts'
import { assert, isQuorateError, isSteps, present, RingQueue, type Steps } from '../../../base/util/index.ts'
import { type Entry, type EntryId, entryKind, type RaftNode } from '../../raft/index.ts'
import {
  type FlushLimits,
  type GroupLimits,
  type Split,
  type StateBackend,
  type StateMachine,
  stoppedError,
} from '../contract/index.ts'
import type { GroupHost } from '../host/index.ts'
import type { AppliedMembers } from '../membership/index.ts'
import { decodeEnvelope, type Envelope, type Proposals } from './proposals.ts'
import { comparedEvery, type ReplicaComparison } from './replica-comparison.ts'
import type { StorageQueue } from './storage-queue.ts'

export interface ApplierOptions<Result> {
  readonly raft: Pick<RaftNode, 'applied' | 'appliedIndex' | 'durableIndex'>
  readonly time: Time
  readonly limits: Pick<GroupLimits, 'pendingOperationsMax' | 'pendingBytesMax'>
  readonly maybe?: Maybe | undefined
  readonly machine: Pick<
    StateMachine<Result>,
    'protocol' | 'appliedIndex' | 'pending' | 'apply' | 'applyInSteps' | 'applyNothing' | 'takeSplit'
  >
  readonly members: Pick<AppliedMembers, 'apply'>
  readonly proposals: Pick<Proposals<Result>, 'applied'>
  readonly storage: Pick<StorageQueue, 'hasInstall'>
  /** The last entry that the state contains at the start. */
  readonly appliedEnd: EntryId
  readonly host: Pick<GroupHost, 'appliedBytes' | 'pauses'>
  readonly comparison: Pick<ReplicaComparison, 'applied' | 'isDamaged'>
  /** The entry has split the group. */
  readonly split?: ((split: Split, entry: EntryId) => void) | undefined
}

/** A command that has begun and has steps left. */
interface Running<Result> {
  readonly envelope: Envelope
  readonly steps: Steps<Result>
  readonly sinceMs: number
}

/**
 * Applies committed entries to the state machine.
 *
 * 1. Entries are applied in order, each once, and only when they are durable on this node.
 * 2. The state machine and raft have the same applied index, unless a snapshot is about to replace the state.
 * 3. No entries are applied while the store is too far behind (`pendingOperationsMax`, `pendingBytesMax`).
 * 4. A long command, such as the delete of a large range, is paused at the end of a slice. It counts as applied after its last
 *    step.
 * 5. Nothing is applied to a damaged state. A command that finds the damage is abandoned.
 *
 * All methods run in the group's turn, except for `replaced`. An install of a snapshot calls it, while nothing is applied.
 */
export class Applier<Result> {
  readonly #options: ApplierOptions<Result>
  readonly #share: Share
  /**
   * The committed entries that wait to be applied. The queue needs no limit of its own: raft delivers at most two batches ahead.
   */
  readonly #committed = new RingQueue<Entry>(Number.MAX_SAFE_INTEGER)
  #appliedEnd: EntryId
  #appliedBytes = 0
  /** The paused command. Its entry is the first of `#committed`. */
  #running: Running<Result> | undefined
  #afterRunning: (() => void)[] = []

  constructor(options: ApplierOptions<Result>) {
    this.#options = options
    this.#share = schedulerOf(options.time)[options.machine.protocol ?? 'etcd']
    this.#appliedEnd = options.appliedEnd
  }

  /** The last applied entry. */
  get appliedEnd(): EntryId {
    return this.#appliedEnd
  }

  /** Size of the entries that were applied since the start. */
  get appliedBytes(): number {
    return this.#appliedBytes
  }

  /** The next slice can apply something. */
  get hasWork(): boolean {
    return this.#committed.size > 0 && !this.#isHeld()
  }

  /** Undefined unless a command is paused. Resolves when it has ended or was abandoned. */
  pausedCommand(): Promise<void> | undefined {
    return this.#running && new Promise((resolve) => this.#afterRunning.push(resolve))
  }

  /** `entry` is committed and durable here. It follows the entry of the last call. */
  committed(entry: Entry): void {
    this.#committed.push(entry)
  }

  /** Applies committed entries while the share has time, and at least begins one. Returns true if it applied any. */
  applySlice(): boolean {
    if (this.#committed.size === 0) return false
    this.#checkIndexes()
    const { raft, time, maybe, machine, host } = this.#options
    const startMs = time.monotonicMs()
    const { sinceMs = startMs } = this.#running ?? {}
    const wasPaused = this.#running !== undefined
    const { applyLeftMs } = this.#share
    let endMs = startMs
    let done = 0
    for (let entry = this.#committed.peek(); entry !== undefined; entry = this.#committed.peek()) {
      if (this.#isHeld()) break
      if (done > 0 && (maybe?.('apply-slice-short') || endMs - startMs >= applyLeftMs)) break
      const isApplied = this.#applyUnlessDamaged(entry, endMs)
      endMs = time.monotonicMs()
      if (!isApplied) break
      this.#committed.shift()
      done++
      // End the slice after a paused command: the store and snapshots have been waiting for a moment between two commands.
      if (wasPaused) break
    }
    this.#share.spendOnApplying(endMs - startMs)
    host.pauses.applied(sinceMs, endMs)
    if (done > 0) raft.applied(machine.appliedIndex)
    return done > 0
  }

  /** A snapshot that ends at `end` has replaced the state. Waiting entries up to there are dropped. */
  replaced(end: EntryId): void {
    this.#dropUpTo(end.index)
    this.#appliedEnd = end
  }

  /**
   * Drops all waiting entries, because the state is lost. The snapshot that replaces it contains them, or raft returns them
   * again.
   */
  stateLost(): void {
    this.#dropUpTo(Number.POSITIVE_INFINITY)
  }

  /** The group has stopped. */
  stop(): void {
    this.#endRunning()
  }

  /**
   * Whether applying must wait, because the state is damaged or the store is too far behind. A paused command never waits for the
   * store, which cannot take its changes before it has ended.
   */
  #isHeld(): boolean {
    if (this.#options.comparison.isDamaged) return true
    if (this.#running !== undefined) return false
    const { machine, limits } = this.#options
    const { operations, bytes } = machine.pending
    return operations >= limits.pendingOperationsMax || bytes >= limits.pendingBytesMax
  }

  #checkIndexes(): void {
    const { raft, machine, storage } = this.#options
    const { appliedIndex } = machine
    assert(
      appliedIndex === this.#appliedEnd.index,
      'the state machine and the applier have the same applied index',
    )
    if (storage.hasInstall) return
    assert(appliedIndex === raft.appliedIndex, 'the state machine and raft have the same applied index')
    assert(appliedIndex <= raft.durableIndex, 'applied entries are durable on this node')
  }

  #applyUnlessDamaged(entry: Entry, nowMs: number): boolean {
    try {
      return this.#apply(entry, nowMs)
    } catch (error) {
      if (!this.#options.comparison.isDamaged) throw error
      return false
    }
  }

  /** Applies or continues one entry. Returns false if its command is paused. */
  #apply(entry: Entry, nowMs: number): boolean {
    const { machine, members, host, comparison } = this.#options
    assert(entry.index === machine.appliedIndex + 1, 'entries are applied in order, each once')
    if (entry.kind === entryKind.command) {
      if (!this.#applyCommand(entry, nowMs)) return false
    } else {
      machine.applyNothing(entry)
      if (entry.kind === entryKind.configuration) members.apply(entry)
    }
    this.#appliedEnd = { index: entry.index, term: entry.term, chain: entry.chain }
    const split = machine.takeSplit?.()
    if (split !== undefined) this.#options.split?.(split, this.#appliedEnd)
    this.#appliedBytes += entry.payload.length
    host.appliedBytes += entry.payload.length
    if (entry.index % comparedEvery === 0) comparison.applied(entry.index)
    return true
  }

  #applyCommand(entry: Entry, nowMs: number): boolean {
    const { machine, proposals, time, maybe } = this.#options
    if (this.#running === undefined) {
      const envelope = decodeEnvelope(entry.payload)
      const command = {
        index: entry.index,
        term: entry.term,
        timeMs: envelope.timeMs,
        command: envelope.command,
      }
      const work = machine.applyInSteps === undefined ? machine.apply(command) : machine.applyInSteps(command)
      if (!isSteps(work)) {
        proposals.applied(envelope, work, entry)
        return true
      }
      this.#running = { envelope, steps: work, sinceMs: nowMs }
    }
    const { envelope, steps } = this.#running
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done === true) {
        this.#endRunning()
        proposals.applied(envelope, step.value, entry)
        return true
      }
      if (time.monotonicMs() - nowMs > this.#share.sliceMs || maybe?.('apply-slice-short')) return false
    }
  }

  #endRunning(): void {
    this.#running = undefined
    if (this.#afterRunning.length > 0) for (const resolve of this.#afterRunning.splice(0)) resolve()
  }

  #dropUpTo(index: number): void {
    this.#endRunning()
    for (let entry = this.#committed.peek(); entry !== undefined; entry = this.#committed.peek()) {
      if (entry.index > index) return
      this.#committed.shift()
    }
  }
}

// ---- durable state --------------------------------------------------------------------------------------------

export interface StoreFlusherOptions<Result> {
  readonly machine: StateMachine<Result>
  /** Undefined if the state has no store. Then only its snapshots are durable. */
  readonly backend: StateBackend | undefined
  /** Set if the group has files outside its snapshots. */
  readonly files?: object | undefined
  readonly time: Time
  readonly limits: FlushLimits & Pick<GroupLimits, 'flushIntervalMs'>
  readonly maybe?: Maybe | undefined
  /** A commit is durable. */
  flushed(): void
  /** `isDiskFull` has changed. */
  diskFull(): void
  failed(error: unknown): void
}

/** Pause between attempts to commit to a full disk. */
const diskFullRetryMs = 1_000

/**
 * Writes applied changes to the store, in few large commits. It knows the durable applied index, which the last successful commit
 * contains. The log is kept from there on, so a crash loses nothing.
 */
export class StoreFlusher<Result> {
  readonly #options: StoreFlusherOptions<Result>
  #underWay: Promise<void> | undefined
  #lastFlushMs: number
  #durableIndex: number
  #isDiskFull = false
  /** True from `settle` until `replaced`. Meanwhile the install of a snapshot makes its own commits. */
  #isDiscarded = false
  #isStopped = false
  /** Callers of `reach`. */
  #waiting: { readonly index: number; resolve(): void; reject(error: unknown): void }[] = []

  constructor(options: StoreFlusherOptions<Result>) {
    this.#options = options
    this.#lastFlushMs = options.time.monotonicMs()
    this.#durableIndex = options.machine.appliedIndex
  }

  /** The log up to here is not needed to restore the store. */
  get durableIndex(): number {
    const { backend, machine } = this.#options
    return backend === undefined ? machine.appliedIndex : this.#durableIndex
  }

  get isDiskFull(): boolean {
    return this.#isDiskFull
  }

  /** Starts a commit if enough changes are waiting or enough time has passed. */
  poll(): void {
    if (this.#underWay !== undefined || this.#isStopped) return
    const { machine, time, limits, maybe } = this.#options
    const { operations, bytes } = machine.pending
    // Callers of `reach` may be waiting for a commit that could not start, because a command was paused.
    if (this.#waiting.length > 0) this.flush()
    if (operations === 0 || this.#underWay !== undefined) return
    const sinceMs = time.monotonicMs() - this.#lastFlushMs
    const { flushOperations, flushBytes, flushIntervalMs } = limits
    const isDue = operations >= flushOperations || bytes >= flushBytes || sinceMs >= flushIntervalMs
    if (isDue ? !maybe?.('store-flush-late') : maybe?.('store-flush')) this.#start()
  }

  /** Starts a commit if anything was applied since the last one, even if no row has changed. */
  flush(): void {
    if (this.#underWay !== undefined || this.#isStopped) return
    if (this.#options.machine.appliedIndex > this.#durableIndex) this.#start()
  }

  /** Resolves when everything up to `index` is durable in the store or the files. Error: `stopped`. */
  async reach(index: number): Promise<void> {
    if (this.durableIndex >= index) return
    const reached = new Promise<void>((resolve, reject) => this.#waiting.push({ index, resolve, reject }))
    this.flush()
    await reached
  }

  /** The group has stopped. */
  rejectWaiting(): void {
    for (const { reject } of this.#waiting.splice(0)) reject(stoppedError())
  }

  /** Commits everything that is applied by now. Stops early if the disk is full, because the log has the rest. */
  async drain(): Promise<void> {
    this.#isStopped = true
    for (;;) {
      await this.#underWay
      if (this.#options.machine.pending.operations === 0 || !this.#start()) return
    }
  }

  /**
   * Resolves when no commit is running, and starts none until `replaced`. The caller must then discard the state. A batch for
   * which the store has no room is given up, because only the next state may make that room. A batch for files is completed,
   * because files outlive the state.
   */
  async settle(): Promise<void> {
    this.#isDiscarded = true
    await this.#underWay
  }

  /** A snapshot that ends at `index` has replaced the state in the store. */
  replaced(index: number): void {
    this.#isDiscarded = false
    this.#durableIndex = index
    this.#resolveWaiting()
  }

  /** Starts a commit. Returns false if there is nothing to commit, or if the last batch has failed. */
  #start(): boolean {
    const taken = this.#isDiscarded ? undefined : this.#options.machine.takeBatch()
    if (taken === undefined) return false
    this.#lastFlushMs = this.#options.time.monotonicMs()
    this.#underWay = this.#commit(taken).finally(() => {
      this.#underWay = undefined
      // The remaining callers of `reach` wait for entries that were applied after this batch was taken.
      if (this.#waiting.length > 0) this.flush()
    })
    return true
  }

  async #commit(taken: NonNullable<ReturnType<StateMachine<Result>['takeBatch']>>): Promise<void> {
    for (;;) {
      try {
        await present(this.#options.backend, 'a state with a batch has a store').commit(taken.batch)
        break
      } catch (error) {
        if (!isQuorateError(error, 'disk-full')) {
          this.#options.failed(error)
          return
        }
        if (this.#isDiscarded && this.#options.files === undefined) {
          this.#setDiskFull(false)
          return
        }
        // The batch stays in memory and is retried. The applier limits that memory.
        this.#setDiskFull(true)
        if (this.#isStopped) return
        await sleep(this.#options.time, diskFullRetryMs)
      }
    }
    this.#setDiskFull(false)
    this.#options.machine.flushed()
    this.#durableIndex = taken.appliedIndex
    this.#resolveWaiting()
    this.#options.flushed()
  }

  #resolveWaiting(): void {
    const waiting = this.#waiting
    this.#waiting = waiting.filter(({ index }) => index > this.#durableIndex)
    for (const { index, resolve } of waiting) if (index <= this.#durableIndex) resolve()
  }

  #setDiskFull(isFull: boolean): void {
    if (this.#isDiskFull === isFull) return
    this.#isDiskFull = isFull
    this.#options.diskFull()
  }
}
