import {
  assert,
  copyBytes,
  finish,
  isQuorateError,
  isSteps,
  type LeaseId,
  QuorateError,
  type Steps,
} from '../../base/util/index.ts'
import type { CatalogEntry } from '../../cluster/catalog/index.ts'
import type { Batch, Store } from '../../replication/tables/index.ts'
import { type JobEvents, JobMachine, type JobReads } from '../jobs/index.ts'
import { Applier } from './applier.ts'
import { Catalog, readCatalog } from './catalog.ts'
import { clusterVersionMax, decodeCommand, versionOfCommand } from './command-codec.ts'
import { Compaction } from './compaction.ts'
import { ContentSum, hashOf } from './content.ts'
import {
  type Applied,
  type ConsistentCoreReads,
  type HistorySize,
  type LeaderTasks,
  type LeaseInfo,
  type Operation,
  type RangeOperation,
  type RangeResult,
  type RangeSink,
  type Refusal,
  replacedError,
  type TransactionOperation,
  type TransactionResult,
  type TransactionSink,
  type WatchStream,
} from './contract.ts'
import { HistoryMeter } from './history-meter.ts'
import { jobTableOf } from './job-table.ts'
import { JobTracker, type JobTrackers } from './job-tracker.ts'
import { KeySpace } from './key-space.ts'
import {
  createLeaderTasks,
  defaultCheckpointIntervalMs,
  LeaseDeadlines,
  revokesPerSecondMax,
} from './lease-deadlines.ts'
import { decodeLease, type LeaseRecord, LeaseTable, leaseRowsPrefix } from './lease-table.ts'
import { type AppliedPosition, decodeMeta, encodeMeta, metaKey } from './meta-row.ts'
import { checkOperation, choosePath, noOperationLimits, readBranch, validatePath } from './operations.ts'
import { checkRevision, rangeOf, readSingle } from './range.ts'
import { defaultRangeCacheLimits, RangeCache, type RangeCacheLimits } from './range-cache.ts'
import { freeLargeRows, restoredRows } from './restore.ts'
import { RevisionGaps } from './revision-gaps.ts'
import { StoreScrub } from './scrub.ts'
import { defaultSessionLimits, type SessionLimits, Sessions, sessionRowsPrefix } from './sessions.ts'
import { SnapshotDecoder, SnapshotEncoder, type SnapshotHead } from './snapshot.ts'
import {
  type BeforeWrite,
  chainCounter,
  chainDigest,
  prefixRange,
  stateTables,
  type Tables,
} from './tables.ts'
import type { View } from './view.ts'
import { defaultWatchLimits, WatchHub, type WatchLimits } from './watch-hub.ts'
import { ClientWatchStream } from './watch-stream.ts'

export interface ConsistentCoreOptions {
  readonly store: Store
  /** Minimum time to live. It affects the state, so it must be the same on all members. Default 2. */
  readonly leaseTtlSecondsMin?: number
  /** Must be the same on all members. */
  readonly sessionLimits?: SessionLimits
  /** May differ between members. */
  readonly watchLimits?: WatchLimits
  /** May differ between members. */
  readonly rangeCacheLimits?: RangeCacheLimits
  /** How often the leader writes the remaining time of a long lease to the log. Default: five minutes. */
  readonly leaseCheckpointMs?: number
  /** Number of deletions whose rows a command writes at once; it defers the others. At least 1. May differ between members. */
  readonly directDeletesMax?: number | undefined
  /** Seed of the hash table for job ids. Clients should not know it. May differ between members. */
  readonly hashSeed?: number
}

const defaultDirectDeletesMax = 8192
/** Number of operations that background work may add to each batch for the store, even if commands add none. */
const backgroundOperationsMin = 4096

interface CommandEntry {
  readonly index: number
  readonly term: number
  readonly timeMs: number
  readonly command: Uint8Array
}

/** The applied position and the digest, as readers see them. */
interface VisiblePosition {
  readonly index: number
  readonly term: number
  readonly digest: number
}

/** How many rows of the store were read so far. */
export interface LoadProgress {
  readonly read: number
  readonly all: number
}

/**
 * The state machine behind the etcd API. The node drives it through the log, the APIs read from it.
 * src/replication/groups/contract/state-machine.ts describes the methods that the node calls.
 */
export interface ConsistentCore extends ConsistentCoreReads {
  readonly commandVersion: number
  clusterVersionFor(command: Uint8Array): number
  readonly leaderTasks: LeaderTasks
  readonly appliedIndex: number
  readonly appliedTerm: number
  readonly digest: number
  readonly pending: { operations: number; bytes: number }
  apply(entry: CommandEntry): Applied
  applyInSteps(entry: CommandEntry): Applied | Steps<Applied>
  applyNothing(entry: { index: number; term: number }): void
  takeBatch(): { batch: Batch; appliedIndex: number } | undefined
  flushed(): void
  /** Opens a snapshot of the applied state, or only of the changes after revision `after`. Compaction waits while it is open. */
  openSnapshot(after?: number): {
    readonly appliedIndex: number
    readonly appliedTerm: number
    next(): Uint8Array | undefined
    done(): void
  }
  beginRestore(): { write(chunk: Uint8Array): void; finish(): void }
  /** Returns a tracker that collects the changed rows of jobs for a continuous backup, because these rows have no history. */
  trackJobs(bytesMax: number): JobTracker
  /** Returns all leases. A record never changes, it is replaced. Error: `leader-changed` while a snapshot is being installed. */
  leaseRecords(): readonly LeaseRecord[]
  /** Makes the leases with a deadline follow a wall clock that a test has advanced. Otherwise a leader reads it only once. */
  followWallClock(nowMs: number, wallMs: number): void
  maintain(): boolean
  readonly history: HistorySize
  /** Adds a slice of the changes up to `revision` to `history`. Returns false when none is left. Errors: those of a read. */
  measureHistory(revision: number): boolean
  /** The newest compaction whose old rows this replica's store has removed completely. 0: never compacted. */
  readonly compactionFinishedRevision: number
  /**
   * Rebuilds in slices what is kept only in memory. Must run first when the store is not empty. Yields progress. Returns false
   * when the store lacks rows that were written to it. `isTrusted` skips that check.
   */
  load(isTrusted: boolean): Generator<LoadProgress, boolean, void>
  /** Rebuilds the index of the jobs in slices. That index is never saved, so this must run whenever the store is not empty. */
  loadIndexes(): Steps<void>
  /**
   * Verifies the store in slices while entries are applied, and yields the number of bytes of each slice. Returns false if the
   * rows differ from those that were written, and true if they match or a snapshot replaces them meanwhile. Only one scrub may
   * run at a time.
   */
  scrub(): Generator<number, boolean, void>
  /** Identifies the state in the store. Undefined while applied changes are not yet written there. */
  readonly storedState: Uint8Array | undefined
  /** The key index in chunks, as `load` builds it from the stored state. Nothing may be applied meanwhile. */
  saveKeys(): Iterable<Uint8Array>
  /** Loads the chunks of `saveKeys` instead of running `load`. If they are incomplete, the caller runs `load` after all. */
  beginLoadKeys(): { write(chunk: Uint8Array): void; finish(): void }
}

/**
 * Opens the state in `store`, which is empty or was written by an earlier process.
 * Errors: `format-unsupported`; `data-damaged` when that process ended while it installed a snapshot. The caller then
 * clears the backend.
 */
export function createConsistentCore(options: ConsistentCoreOptions): ConsistentCore {
  return new Core(options)
}

class Core implements ConsistentCore {
  readonly commandVersion = clusterVersionMax
  readonly catalog: Catalog
  readonly leaderTasks: LeaderTasks
  readonly history: HistoryMeter
  readonly #store: Store
  readonly #tables: Tables
  readonly #keys: KeySpace
  readonly #compaction: Compaction
  readonly #leases = new LeaseTable()
  readonly #deadlines: LeaseDeadlines
  readonly #sessions: Sessions
  readonly #jobs: JobMachine
  readonly #jobTrackers: JobTrackers = new Set()
  #onJobs: (events: JobEvents | undefined) => void = () => undefined
  readonly #applier: Applier
  readonly #hub: WatchHub
  readonly #applied: AppliedPosition = { index: 0, term: 0, isRestoring: false }
  /** Defined while a command is paused between two steps: the position before it. Reads see the revision before it, too. */
  #beforePaused: VisiblePosition | undefined
  /** True after an exception has left a change half done. Nothing is read or stored until a snapshot replaces the state. */
  #isTorn = false
  /** True when the next batch has something to write, if only the applied index. */
  #isDirty = false
  /** Number of operations in the batch that is being committed. */
  #flushingOperations = 0
  /** Number of operations that background work has added to the next batch. */
  #backgroundOperations = 0
  /** The batch that is being committed, if it comes from a snapshot. */
  #restoredBatch: Batch | undefined
  /** True when the store was empty, or `load` has rebuilt the state in memory. */
  #isLoaded = true
  readonly #snapshots = new Set<SnapshotEncoder>()
  /** Increases when a snapshot replaces the state, so that paused readers notice. */
  #generation = 0

  constructor(options: ConsistentCoreOptions) {
    this.#store = options.store
    this.#deadlines = new LeaseDeadlines({
      table: this.#leases,
      revokesPerSecondMax,
      checkpointIntervalMs: options.leaseCheckpointMs ?? defaultCheckpointIntervalMs,
    })
    this.#keys = new KeySpace(
      options.store,
      new RangeCache(options.rangeCacheLimits ?? defaultRangeCacheLimits),
      options.directDeletesMax ?? defaultDirectDeletesMax,
    )
    this.#tables = this.#keys.tables
    this.#compaction = new Compaction(this.#keys)
    this.history = new HistoryMeter(this.#keys)
    this.#sessions = new Sessions(this.#tables, options.sessionLimits ?? defaultSessionLimits)
    this.catalog = new Catalog(this.#tables)
    this.#jobs = new JobMachine({
      table: jobTableOf(this.#keys, this.#jobTrackers),
      hashSeed: options.hashSeed ?? 0,
      hasLease: (id) => this.#leases.has(BigInt.asUintN(64, id)),
    })
    this.#applier = new Applier({
      applied: this.#applied,
      keys: this.#keys,
      leases: this.#leases,
      deadlines: this.#deadlines,
      sessions: this.#sessions,
      catalog: this.catalog,
      jobs: this.#jobs,
      leaseTtlSecondsMin: options.leaseTtlSecondsMin ?? 2,
    })
    this.#hub = new WatchHub(this.#keys, this.#compaction, options.watchLimits ?? defaultWatchLimits)
    this.leaderTasks = createLeaderTasks(this.#deadlines)
    try {
      this.#open()
    } catch (error) {
      throw asDamage(error)
    }
  }

  #open(): void {
    const meta = this.#store.get('meta', metaKey)
    if (meta === undefined) return
    this.#isLoaded = false
    decodeMeta(meta, this.#applied, this.#keys, this.#tables, this.#compaction)
    for (const { key, value } of this.#tables.range('leases', prefixRange(Uint8Array.of(leaseRowsPrefix)))) {
      this.#leases.add(decodeLease(key, value))
    }
    const sessions = prefixRange(Uint8Array.of(sessionRowsPrefix))
    for (const { key, value } of this.#tables.range('sessions', sessions)) this.#sessions.load(key, value)
    this.catalog.replace(readCatalog(this.#tables))
    // This only resets `changed`, as there is no listener yet. Otherwise the first command would seem to change every entry.
    this.catalog.notify()
  }

  // ---- log ------------------------------------------------------------------------------------------------

  get appliedIndex(): number {
    return this.#beforePaused?.index ?? this.#applied.index
  }

  get appliedTerm(): number {
    return this.#beforePaused?.term ?? this.#applied.term
  }

  get digest(): number {
    return this.#beforePaused?.digest ?? this.#keys.digest
  }

  get isApplying(): boolean {
    return this.#beforePaused !== undefined
  }

  apply(entry: CommandEntry): Applied {
    return finish(this.applyInSteps(entry))
  }

  applyInSteps(entry: CommandEntry): Applied | Steps<Applied> {
    const { appliedIndex: index, appliedTerm: term, digest, revision } = this
    this.#advance(entry)
    let work: Applied | Steps<Applied>
    try {
      if (this.#applier.skipRevisions(entry.timeMs)) this.#hub.skippedAfter(revision)
      work = this.#applier.apply(decodeCommand(entry.command), entry.timeMs)
    } catch (error) {
      this.#pause({ index, term, digest })
      this.#tear(revision)
      throw error
    }
    if (!isSteps(work)) return this.#publish(work)
    this.#pause({ index, term, digest })
    return this.#resume(work, revision)
  }

  #pause(before: VisiblePosition): void {
    this.#beforePaused = before
    this.#hub.isCommandPaused = true
  }

  *#resume(work: Steps<Applied>, revisionBefore: number): Steps<Applied> {
    let applied: Applied
    try {
      applied = yield* work
    } catch (error) {
      this.#tear(revisionBefore)
      throw error
    }
    this.#beforePaused = undefined
    return this.#publish(applied)
  }

  /**
   * Marks the state as torn. The revision goes back to `revision`, so that watchers continue there once a snapshot has replaced
   * the state: they have not got the events of the failed command.
   */
  #tear(revision: number): void {
    this.#isTorn = true
    this.#keys.revision = revision
  }

  #publish(applied: Applied): Applied {
    if (this.#hub.streams.size > 0 || this.#hub.isCommandPaused) this.#hub.commandApplied(this.#keys.revision)
    // `changed` is undefined if all entries may have changed.
    if (this.catalog.changed?.size !== 0) this.catalog.notify()
    if (this.#jobs.hasEvents) this.#onJobs(this.#jobs.takeEvents())
    return applied
  }

  clusterVersionFor(command: Uint8Array): number {
    return versionOfCommand(command)
  }

  applyNothing(entry: { index: number; term: number }): void {
    this.#advance(entry)
  }

  #advance(entry: { index: number; term: number }): void {
    assert(!this.#applied.isRestoring, 'nothing is applied during a restore')
    assert(this.#isLoaded, 'the state is loaded before anything is applied to it')
    assert(!this.isApplying, 'a command ends before the next entry is applied')
    assert(entry.index === this.#applied.index + 1, 'entries are applied in order, each one once')
    this.#applied.index = entry.index
    this.#applied.term = entry.term
    this.#keys.digest = chainDigest(chainCounter(this.#keys.digest, entry.index), entry.term)
    this.#isDirty = true
  }

  // ---- store ----------------------------------------------------------------------------------------------

  get pending(): { operations: number; bytes: number } {
    return this.#store.pending
  }

  takeBatch(): { batch: Batch; appliedIndex: number } | undefined {
    if (!this.#isDirty || this.isApplying || this.#isTorn) return undefined
    this.#store.put('meta', metaKey, encodeMeta(this.#applied, this.#keys, this.#tables, this.#compaction))
    const batch = this.#store.takeBatch()
    if (batch === undefined) return undefined
    this.#isDirty = false
    this.#flushingOperations = this.#store.pending.operations
    this.#backgroundOperations = 0
    this.#restoredBatch = this.#applied.isRestoring ? batch : undefined
    return { batch, appliedIndex: this.#applied.index }
  }

  flushed(): void {
    this.#store.flushed()
    this.#flushingOperations = 0
    // Reads are refused during a restore, so nothing else refers to its rows.
    if (this.#applied.isRestoring && this.#restoredBatch !== undefined) freeLargeRows(this.#restoredBatch)
    this.#restoredBatch = undefined
  }

  maintain(): boolean {
    if (this.#applied.isRestoring || this.isApplying || this.#isTorn) return false
    const isSearching = this.#hub.searching.size > 0 && this.#hub.search()
    if (!this.#hasBackgroundWork) return isSearching
    const before = this.#store.pending.operations
    try {
      if (this.#keys.deferred.count > 0) this.#keys.writeDeferred()
      else this.#compaction.step()
    } catch (error) {
      this.#tear(this.#keys.revision)
      throw error
    }
    this.#backgroundOperations += this.#store.pending.operations - before
    this.#isDirty = true
    return isSearching || this.#hasBackgroundWork
  }

  /**
   * Whether deferred deletions or a compaction have work that fits into the next batch. Their share of a batch is limited, so
   * that batches stay small, and grows with the operations of commands, so that they keep up with them.
   */
  get #hasBackgroundWork(): boolean {
    if (this.#keys.deferred.count === 0) {
      const isCompacted = this.#compaction.finishedRevision === this.#keys.compactRevision
      // A snapshot must not contain a version of a key without the tombstone that ended it.
      if (isCompacted || this.#snapshots.size > 0 || !this.#compaction.hasWork) return false
    }
    const ofCommands = this.#store.pending.operations - this.#flushingOperations - this.#backgroundOperations
    return this.#backgroundOperations < backgroundOperationsMin + 3 * Math.max(ofCommands, 0)
  }

  measureHistory(revision: number): boolean {
    this.#assertWhole()
    return this.history.measure(Math.min(revision, this.#keys.revision))
  }

  get compactionFinishedRevision(): number {
    return Math.max(0, this.#compaction.finishedRevision)
  }

  *loadIndexes(): Steps<void> {
    try {
      yield* this.#jobs.load()
    } catch (error) {
      throw asDamage(error)
    }
  }

  *load(isTrusted: boolean): Generator<LoadProgress, boolean, void> {
    const sum = new ContentSum(this.#tables)
    const progress = (): LoadProgress => ({ read: sum.rows, all: this.#tables.rowCount })
    try {
      const visit = isTrusted
        ? () => void sum.rows++
        : (key: Uint8Array, row: Uint8Array) => sum.add('revisions', key, row)
      for (const _ of this.#keys.load(visit)) yield progress()
      this.#isLoaded = true
      if (isTrusted) return true
      for (const table of stateTables) {
        if (table !== 'revisions') for (const _ of sum.addTable(table)) yield progress()
      }
      return sum.isWhole
    } catch (error) {
      throw asDamage(error)
    }
  }

  *scrub(): Generator<number, boolean, void> {
    if (this.#applied.isRestoring) return true
    assert(this.#tables.scrub === undefined, 'one scrub at a time')
    const generation = this.#generation
    const scrub = new StoreScrub(this.#tables)
    this.#tables.scrub = scrub
    try {
      for (const slices = scrub.run(); generation === this.#generation;) {
        const slice = slices.next()
        if (slice.done === true) return slice.value
        yield slice.value
      }
      return true
    } finally {
      this.#tables.scrub = undefined
    }
  }

  get storedState(): Uint8Array | undefined {
    const isWhole = !this.#applied.isRestoring && !this.#isTorn && this.#keys.deferred.count === 0
    return isWhole && this.#store.pending.operations === 0 ? this.#store.get('meta', metaKey) : undefined
  }

  saveKeys(): Iterable<Uint8Array> {
    return this.#keys.index.packedLeaves()
  }

  beginLoadKeys(): { write(chunk: Uint8Array): void; finish(): void } {
    const { index } = this.#keys
    index.clear()
    return {
      write: (chunk) => index.append(copyBytes(chunk)),
      finish: () => {
        this.#isLoaded = true
      },
    }
  }

  // ---- snapshots ------------------------------------------------------------------------------------------

  openSnapshot(after?: number): ReturnType<ConsistentCore['openSnapshot']> {
    if (this.#isTorn) throw replacedError()
    assert(!this.#applied.isRestoring, 'no snapshot is taken during a restore')
    assert(!this.isApplying, 'no snapshot begins within a command')
    const { index: appliedIndex, term: appliedTerm } = this.#applied
    const { digest, revision, compactRevision } = this.#keys
    const head = { appliedIndex, appliedTerm, digest, revision, compactRevision }
    const encoder = new SnapshotEncoder(this.#tables, head, after)
    const generation = this.#generation
    this.#snapshots.add(encoder)
    this.#tables.beforeWrite = this.#beforeWrite
    return {
      appliedIndex,
      appliedTerm,
      next: () => {
        this.#assertGeneration(generation)
        assert(this.#snapshots.has(encoder), 'an abandoned snapshot is not read')
        return encoder.next()
      },
      done: () => {
        this.#snapshots.delete(encoder)
        if (this.#snapshots.size === 0) this.#tables.beforeWrite = undefined
      },
    }
  }

  readonly #beforeWrite: BeforeWrite = (table, key, old, isDeletion) => {
    for (const encoder of this.#snapshots) encoder.beforeWrite(table, key, old, isDeletion)
  }

  beginRestore(): { write(chunk: Uint8Array): void; finish(): void } {
    this.#generation++
    this.#beforePaused = undefined
    this.#isTorn = false
    this.#snapshots.clear()
    this.#tables.beforeWrite = undefined
    if (!this.#applied.isRestoring) this.#hub.beginRestore()
    this.#store.discard()
    this.#flushingOperations = 0
    this.#applied.isRestoring = true
    this.#applied.index = 0
    this.#applied.term = 0
    this.#leases.clear()
    this.#sessions.clear()
    this.#jobs.clear()
    for (const tracker of this.#jobTrackers) tracker.lose()
    this.#compaction.clear()
    this.history.restart(0)
    this.#deadlines.stop()
    this.#keys.clear()
    this.#isLoaded = true
    this.#isDirty = true
    let installed: SnapshotHead | undefined
    const catalog: CatalogEntry[] = []
    const gaps = new RevisionGaps()
    const decoder = new SnapshotDecoder({
      head: (head) => {
        installed = head
      },
      ...restoredRows({
        keys: this.#keys,
        leases: this.#leases,
        sessions: this.#sessions,
        jobs: this.#jobs,
        catalog,
        gaps,
      }),
    })
    const generation = this.#generation
    return {
      write: (chunk) => {
        this.#assertGeneration(generation)
        this.#isDirty = true
        decoder.write(chunk)
      },
      finish: () => {
        this.#assertGeneration(generation)
        decoder.finish()
        assert(installed !== undefined, 'a snapshot begins with its head')
        gaps.check(installed)
        this.#applied.index = installed.appliedIndex
        this.#applied.term = installed.appliedTerm
        this.#applied.isRestoring = false
        this.#keys.digest = installed.digest
        this.#keys.revision = installed.revision
        this.#keys.compactRevision = installed.compactRevision
        this.#isDirty = true
        this.catalog.replace(catalog)
        this.#hub.finishRestore()
        this.catalog.notify()
        this.#onJobs(undefined)
      },
    }
  }

  // ---- reads ----------------------------------------------------------------------------------------------

  get revision(): number {
    return this.#keys.revision
  }

  get compactRevision(): number {
    return Math.max(0, this.#keys.compactRevision)
  }

  *range(operation: RangeOperation, sink?: RangeSink): Generator<void, RangeResult | Refusal, void> {
    this.#assertWhole()
    const refusal =
      checkOperation(operation, noOperationLimits) ?? checkRevision(this.#keys, operation.revision)
    if (refusal !== undefined) return refusal
    const revision = operation.revision > 0 ? operation.revision : this.#keys.revision
    // One key is read in one step, so no compaction can come between.
    if (operation.rangeEnd.length === 0) return readSingle({ keys: this.#keys, revision }, operation, sink)
    return yield* this.#pinned(revision, revision, (view) => rangeOf(view, operation, sink))
  }

  *readTransaction(
    transaction: TransactionOperation,
    sink?: TransactionSink,
  ): Generator<void, TransactionResult | Refusal, void> {
    this.#assertWhole()
    const refusal = checkOperation(transaction, noOperationLimits)
    if (refusal !== undefined) return refusal
    const { revision } = this.#keys
    const oldest = Math.min(
      revision,
      ...[...transaction.success, ...transaction.failure].map(requestedRevision),
    )
    // A compacted revision is refused later and needs no pin.
    const pinned = Math.max(oldest, this.#keys.compactRevision)
    return yield* this.#pinned(pinned, revision, (view) => this.#read(view, transaction, sink))
  }

  *#read(
    view: View,
    transaction: TransactionOperation,
    sink: TransactionSink | undefined,
  ): Generator<void, TransactionResult | Refusal, void> {
    const path = yield* choosePath(view, transaction)
    return (
      validatePath(this.#keys, undefined, transaction, path) ??
      (yield* readBranch(view, transaction, path, sink))
    )
  }

  *hash(
    revision: number,
  ): Generator<void, { hash: number; hashRevision: number; compactRevision: number } | Refusal, void> {
    this.#assertWhole()
    const refusal = checkRevision(this.#keys, revision)
    if (refusal !== undefined) return refusal
    const hashRevision = revision > 0 ? revision : this.#keys.revision
    const { compactRevision } = this.#keys
    const hash = yield* this.#pinned(compactRevision, hashRevision, (view) => hashOf(view, compactRevision))
    return { hash, hashRevision, compactRevision }
  }

  /**
   * Runs a read on the state as of `revision`. Compaction keeps what is visible from `pinned` on until the read ends.
   */
  *#pinned<T>(
    pinned: number,
    revision: number,
    read: (view: View) => Generator<void, T, void>,
  ): Generator<void, T, void> {
    const generation = this.#generation
    const view: View = { keys: this.#keys, revision, resumed: () => this.#assertGeneration(generation) }
    this.#compaction.pin(pinned)
    try {
      return yield* read(view)
    } finally {
      this.#compaction.unpin(pinned)
    }
  }

  /** Throws while the state is incomplete, because a missing row would then look like a key or lease that does not exist. */
  #assertWhole(): void {
    assert(this.#isLoaded, 'the state is loaded before it is read')
    if (this.#applied.isRestoring || this.#isTorn) throw replacedError()
  }

  #assertGeneration(generation: number): void {
    if (generation !== this.#generation || this.#isTorn) throw replacedError()
  }

  openWatchStream(onReady: () => void): WatchStream {
    return new ClientWatchStream(this.#hub, onReady)
  }

  get jobs(): JobReads {
    this.#assertWhole()
    return this.#jobs.reads
  }

  trackJobs(bytesMax: number): JobTracker {
    const state = {
      trackers: this.#jobTrackers,
      tables: this.#tables,
      assertWhole: () => this.#assertWhole(),
    }
    return new JobTracker(state, bytesMax)
  }

  followJobs(listener: (events: JobEvents | undefined) => void): void {
    this.#onJobs = listener
  }

  // ---- leases ---------------------------------------------------------------------------------------------

  lease(id: LeaseId, nowMs: number): LeaseInfo | undefined {
    const times = this.leaseTimes(id, nowMs)
    return times && { ...times, keys: this.#applier.attachedKeys(times.id) }
  }

  leaseTimes(id: LeaseId, nowMs: number): Omit<LeaseInfo, 'keys'> | undefined {
    this.#assertWhole()
    const lease = this.#leases.get(BigInt.asUintN(64, id))
    if (lease === undefined) return undefined
    return {
      id: lease.id,
      grantedSeconds: lease.ttlSeconds,
      remainingSeconds: this.#deadlines.remainingSeconds(lease.id, nowMs),
    }
  }

  leaseKeys(id: LeaseId, skipTo: (key: Uint8Array) => Uint8Array | undefined): Iterable<Uint8Array> {
    this.#assertWhole()
    return this.#applier.someAttachedKeys(BigInt.asUintN(64, id), skipTo)
  }

  leaseIds(): readonly LeaseId[] {
    return this.leaseRecords().map((lease) => lease.id)
  }

  leaseRecords(): readonly LeaseRecord[] {
    this.#assertWhole()
    return [...this.#leases.values()]
  }

  renewLease(id: LeaseId, nowMs: number): number {
    if (!this.#deadlines.isRunning) {
      throw new QuorateError('not-leader', 'only an established leader renews leases')
    }
    const seconds = this.#deadlines.renew(BigInt.asUintN(64, id), nowMs)
    if (seconds !== undefined) return seconds
    throw new QuorateError('leader-changed', 'the lease has expired and its revoke is in progress')
  }

  followWallClock(nowMs: number, wallMs: number): void {
    this.#deadlines.followWallClock(nowMs, wallMs)
  }

  isCheckpointed(id: LeaseId): boolean {
    return this.#deadlines.isCheckpointed(BigInt.asUintN(64, id))
  }

  get counts(): ConsistentCoreReads['counts'] {
    return {
      leases: this.#leases.size,
      sessions: this.#sessions.size,
      watchers: this.#hub.watcherCount,
      watchedKeyBytes: this.#hub.keyBytes,
      watchStreams: this.#hub.streams.size,
      rangeCacheBytes: this.#keys.cache.bytes,
    }
  }
}

/** Turns a decoding error into `data-damaged`: the rows of the store are not verified yet. */
function asDamage(error: unknown): unknown {
  if (!isQuorateError(error, 'frame-malformed')) return error
  return new QuorateError('data-damaged', `the state cannot be read: ${error.message}`, { cause: error })
}

function requestedRevision(operation: Operation): number {
  return operation.kind === 'range' && operation.revision > 0 ? operation.revision : Infinity
}
