import { type Logger, type Maybe, sleep, type Time } from '../../../base/io/index.ts'
import { assert, freeMemory, isQuorateError, QuorateError } from '../../../base/util/index.ts'
import type { RaftNode, RaftRestore, SnapshotMetadata } from '../../raft/index.ts'
import type { SnapshotFile, SnapshotStore, WriteAheadLog } from '../../wal/index.ts'
import {
  type GroupLimits,
  type SnapshotSource,
  type StateBackend,
  type StateMachine,
  stoppedError,
} from '../contract/index.ts'
import type { GroupHost } from '../host/index.ts'
import type { Applier, StateCondition, StorageQueue, StoreFlusher } from '../log/index.ts'
import type { AppliedMembers } from '../membership/index.ts'
import type { Seeding } from './seeding.ts'
import type { Seeds } from './seeds.ts'
import {
  hasShrunk,
  isOutdated,
  type KeptSnapshot,
  logBytesBetweenSnapshots,
  nextSnapshotBytes,
} from './snapshot-space.ts'

export interface SnapshotWriterOptions<Result> {
  readonly group: number
  readonly time: Time
  readonly logger: Logger
  readonly maybe?: Maybe | undefined
  readonly limits: GroupLimits
  readonly log: WriteAheadLog
  readonly snapshots: SnapshotStore
  readonly machine: StateMachine<Result>
  readonly restore: Pick<RaftRestore, 'base'>
  readonly raft: Pick<RaftNode, 'applyLag' | 'isSettledLeader' | 'lastIndex' | 'proposeNoop' | 'released'>
  readonly host: Pick<GroupHost, 'appliedBytes'> &
    Partial<Pick<GroupHost, 'disk' | 'shortenings' | 'snapshotCost'>>
  readonly backend?: Pick<StateBackend, 'sizeBytes'> | undefined
  readonly members: Pick<AppliedMembers, 'index' | 'configuration'>
  readonly applier: Pick<Applier<Result>, 'pausedCommand' | 'appliedEnd' | 'appliedBytes'>
  readonly flusher: Pick<StoreFlusher<Result>, 'durableIndex' | 'flush' | 'reach'>
  readonly storage: Pick<StorageQueue, 'awaits'>
  /** Set if the group has files outside its snapshots. */
  readonly files: object | undefined
  readonly condition: Pick<StateCondition, 'phase' | 'lossCount'>
  readonly seeds?: Pick<Seeds, 'isUnsaved'>
  readonly seeding?: Pick<Seeding, 'lastIndex' | 'writing'> | undefined
  /** Whether a peer that was sent a snapshot, or is being sent one, still needs the log from `index` on. */
  needsLog(index: number): boolean
  /** Whether all voters have the log up to `index`, so that only learners can need it. */
  isOnlyForLearners?(index: number): boolean
  /** Runs `action` in the next turn of the group. */
  event(action: () => void): void
  isStopped(): boolean
  failed(error: unknown): void
}

/** One snapshot may be damaged, so two are kept. While another is written, there are three. */
export const snapshotsKept = 2
const logPollMs = 5
const firstElectionMs = 200
/** The interval at which the state is measured. Asking a store for its size is too expensive for each turn. */
const measureMs = 1_000
/** A follower that needs an entry for its next snapshot waits this long for the leader to add one. */
const entryWaitMs = { ample: 10_000, short: 1_000 }
/**
 * The pause after a snapshot has filled the disk. Each such attempt takes the space that the log needs, so the next one waits for
 * a new measurement.
 */
const diskFullPauseMs = 5_000
/** The least cost of a snapshot, for its syncs, as a fraction of `snapshotLogBytesMin`. */
const syncsShare = 1 / 16
/** For a learner that is slow or has a full disk, at most this multiple of the usual log is kept. */
const learnerLogsMax = 8
/** A replica that has more committed entries than this to apply is catching up. */
const applyLagMax = 1_000
/**
 * A replica that is catching up postpones its snapshot until it has caught up, or its log has this multiple of the usual size. A
 * snapshot would slow it down and soon be outdated.
 */
const catchUpLogsMax = 4

/**
 * Writes a snapshot when the log has grown enough, and then releases the log before the oldest snapshot that is kept. The log on
 * disk begins after that _low-water mark_.
 *
 * A _cut_ is the state as of one index, read in chunks while further entries are applied.
 *
 * 1. One cut is open at a time.
 * 2. The low-water mark is never after the oldest snapshot that is kept, and never after the durable content of the store.
 * 3. If the state proves to be wrong while a snapshot is written, the snapshot is dropped.
 * 4. A snapshot that refers to files is saved when they have everything up to its index.
 * 5. A snapshot with changes after its index is saved when the log has them.
 * 6. A snapshot after a split entry is saved when the child has its own. One that was open at that entry is dropped, because it
 *    may lack the child's part. The next one follows at once: the files that earlier ones refer to have left the group.
 * 7. Snapshots follow the live data: when much of it was deleted, they are replaced, however little the log has grown.
 * 8. A snapshot that the disk has no room for is not begun, because it would take the space of the log. The older snapshot is
 *    deleted to make room.
 * 9. A deletion reaches a peer that is out of space only as a snapshot. So the leader then saves one.
 */
export class SnapshotWriter<Result> {
  /** End of the last snapshot. For a new child, the base of its log. */
  lastIndex: number
  /** The last attempt has failed, so the next one waits for a tick. */
  hasFailed = false
  readonly #options: SnapshotWriterOptions<Result>
  #isWriting = false
  /** Resolves when no snapshot is being written. */
  #writing: Promise<void> = Promise.resolve()
  /** Resolves when the last requested cut is closed. */
  #cut: Promise<void> = Promise.resolve()
  #lowWaterMark: number
  /** `applier.appliedBytes` when the last snapshot began. */
  #bytesAtLast = 0
  /** `host.appliedBytes` when the last snapshot began. */
  #bytesOfAllAtLast = 0
  /**
   * The bytes of log that followed the last snapshot at the start. Which groups wrote them is unknown, so they count both as this
   * group's and as those of others.
   */
  #inheritedBytes: number
  /** `host.shortenings` when a request was last accepted. */
  #shortenings = 0
  /** Snapshots that are still needed to release all of the log before the last request. */
  #snapshotsOwed = 0
  /** After a full disk, the owed snapshots wait until this time. */
  #owedFromMs = Number.NEGATIVE_INFINITY
  /**
   * The log bytes that were counted before snapshots that then failed. The next snapshot may still have to hold all their data.
   */
  #unsavedLogBytes = 0
  #firstPollMs: number | undefined
  /** The size of the state, measured within the last second. Undefined if the state machine does not report it. */
  #stateBytes: number | undefined
  #nextMeasureMs = Number.NEGATIVE_INFINITY
  /** The size of the state when each snapshot began. */
  readonly #stateBytesOf = new WeakMap<SnapshotFile, number>()
  /** The largest size of the state since it last shrank for a peer that is out of space. */
  #peakBytes = 0
  /** Since when a snapshot is wanted, but cannot be made, because no entry follows the last one. */
  #idleSinceMs: number | undefined
  /** `lastIndex` when the older snapshot was last given up. */
  #olderDroppedIndex: number | undefined

  constructor(options: SnapshotWriterOptions<Result>) {
    this.#options = options
    this.lastIndex = options.snapshots.list()[0]?.mark.end.index ?? options.restore.base.index
    this.#lowWaterMark = options.restore.base.index
    this.#inheritedBytes = options.log.bytesAfter(options.group, this.lastIndex)
  }

  /** The log on disk begins after this index. */
  get lowWaterMark(): number {
    return this.#lowWaterMark
  }

  /**
   * Starts a snapshot if the log has grown enough since the last one. Called with each tick, and in each turn once there are
   * `snapshotCount` new entries.
   */
  poll(): void {
    if (this.#awaitsChild()) return
    if (!this.#isWriting && this.#repairs()) return
    const { limits, snapshots, raft } = this.#options
    // Prune here, because a quiet group may write no further snapshot, which would remove the old one.
    if (!this.#isWriting && snapshots.isPruneDue) this.#run(snapshots.pruneSpared())
    const entries = this.#options.applier.appliedEnd.index - this.lastIndex
    const isChosen = entries > 0 && this.#options.maybe?.('snapshot')
    this.#measure()
    const isPinning =
      !this.#isWriting && (this.#isPinning() || this.#owesSnapshot() || this.#keepsDeletedData())
    if (isPinning) this.#options.flusher.flush()
    // A snapshot needs one new entry. The leader adds an empty one, unless another entry is in flight.
    const isQuiet = raft.lastIndex === this.#options.applier.appliedEnd.index
    if (isPinning && entries === 0 && isQuiet && raft.isSettledLeader) raft.proposeNoop()
    if (isPinning && entries === 0) this.#awaitEntry()
    else this.#idleSinceMs = undefined
    if (this.#isWriting || entries === 0) return
    const splitIndex = this.#options.seeding?.lastIndex ?? 0
    if (this.lastIndex < splitIndex && splitIndex <= this.lastIndex + entries) {
      this.start()
      return
    }
    if (entries < limits.snapshotCount && !isChosen && !isPinning) return
    // A peer that receives a snapshot needs the log after it. Releasing that log now would make it need snapshot after snapshot.
    const newestIndex = snapshots.list()[0]?.mark.end.index ?? 0
    if (this.#options.needsLog(newestIndex) && !this.#givesUpLearners(newestIndex)) return
    const logsMax = raft.applyLag > applyLagMax ? catchUpLogsMax : 1
    if (!isChosen && !isPinning && this.#logBytesSinceLast() <= logsMax * this.#logBytesMax()) return
    const { freeBytes = Number.POSITIVE_INFINITY } = this.#options.host.disk?.measured ?? {}
    if (this.#nextBytes() <= freeBytes) this.start()
    else if (this.#giveUpOlder())
      this.#options.logger.log('warn', 'snapshot-postponed', {
        neededBytes: Math.round(this.#nextBytes()),
        freeBytes,
      })
  }

  /** For a replica that is out of space: whether a snapshot of the leader fits on the disk, and frees more than it takes. */
  hasRoomFor(sizeBytes: number): boolean {
    const { host, condition } = this.#options
    const fits = sizeBytes <= (host.disk?.measured?.freeBytes ?? 0)
    return fits && (condition.phase === 'lost' || hasShrunk(this.#nextBytes(), sizeBytes))
  }

  /**
   * Waits for the leader to add the entry that a snapshot needs. Its node may have no reason to, so after `entryWaitMs` this
   * replica frees space by giving up its older snapshot.
   */
  #awaitEntry(): void {
    const nowMs = this.#options.time.monotonicMs()
    this.#idleSinceMs ??= nowMs
    const isTight = this.#options.host.disk?.measured?.isTight === true
    if (nowMs - this.#idleSinceMs >= entryWaitMs[isTight ? 'short' : 'ample']) this.#giveUpOlder()
  }

  #measure(): void {
    const nowMs = this.#options.time.monotonicMs()
    if (nowMs < this.#nextMeasureMs) return
    this.#nextMeasureMs = nowMs + measureMs
    const bytes = this.#stateBytesNow()
    this.#stateBytes = bytes
    if (bytes === undefined) return
    this.#peakBytes = Math.max(this.#peakBytes, bytes)
    const { host, raft } = this.#options
    if ((host.disk?.measured?.peersWithoutRoom.length ?? 0) === 0 || !raft.isSettledLeader) return
    if (!hasShrunk(this.#peakBytes, bytes)) return
    this.#peakBytes = bytes
    this.#snapshotsOwed = Math.max(this.#snapshotsOwed, 1)
  }

  #stateBytesNow(): number | undefined {
    const { machine, backend } = this.#options
    const stored = backend?.sizeBytes?.()
    return stored === undefined ? machine.usedBytes : stored.used + machine.pending.bytes
  }

  #kept(file: SnapshotFile): KeptSnapshot {
    return { fileBytes: file.sizeBytes, stateBytes: this.#stateBytesOf.get(file) ?? file.sizeBytes }
  }

  #nextBytes(): number {
    const [newest] = this.#options.snapshots.list()
    if (this.#stateBytes === undefined) return newest?.sizeBytes ?? 0
    return nextSnapshotBytes(
      newest && this.#kept(newest),
      this.#stateBytes,
      this.#unsavedLogBytes + this.#logBytesSinceLast(),
    )
  }

  #keepsDeletedData(): boolean {
    const { snapshots, host, limits } = this.#options
    if (this.#stateBytes === undefined) return false
    const now = {
      stateBytes: this.#stateBytes,
      isDiskShort: host.disk?.measured?.isTight === true,
      gainBytesMin: limits.snapshotLogBytesMin,
    }
    return snapshots.list().some((file, slot) => slot < snapshotsKept && isOutdated(this.#kept(file), now))
  }

  /**
   * Gives up the older snapshot and the log before the newest one. Returns false if that was done already, or cannot begin yet.
   */
  #giveUpOlder(): boolean {
    const { snapshots, flusher } = this.#options
    if (this.#olderDroppedIndex === this.lastIndex) return false
    const [newest] = snapshots.list()
    if (newest !== undefined && flusher.durableIndex < newest.mark.end.index) {
      flusher.flush()
      return false
    }
    this.#olderDroppedIndex = this.lastIndex
    if (newest !== undefined) this.#run(this.#keepOnly(newest))
    return true
  }

  /** What a snapshot costs, in bytes written. */
  get cost(): number {
    const { limits, snapshots } = this.#options
    const bytes = Math.min(1, limits.snapshotLogShare) * (snapshots.list()[0]?.sizeBytes ?? 0)
    return Math.max(bytes, syncsShare * limits.snapshotLogBytesMin)
  }

  /**
   * Whether a snapshot must wait because of a split. Clients wait for the first election of a child, so the order is: that
   * election, the child's snapshot, the parent's snapshot.
   */
  #awaitsChild(): boolean {
    const { group, time, seeds, seeding } = this.#options
    if (seeds?.isUnsaved(group) !== true) return seeding?.writing !== undefined
    this.#firstPollMs ??= time.monotonicMs()
    return time.monotonicMs() - this.#firstPollMs < firstElectionMs
  }

  #givesUpLearners(index: number): boolean {
    const { host, isOnlyForLearners } = this.#options
    const keptBytesMax = learnerLogsMax * this.#pinnedBytesMax()
    return host.appliedBytes - this.#bytesOfAllAtLast > keptBytesMax && isOnlyForLearners?.(index) === true
  }

  /** Replaces a damaged snapshot, and the entries in a damaged log segment. Returns false if there is nothing to do now. */
  #repairs(): boolean {
    const { log, group, snapshots, applier, flusher } = this.#options
    const damagedEnd = log.damage.endOf(group)
    const newest = snapshots.list()[0]
    const needed = Math.max(damagedEnd, this.lastIndex, this.#lowWaterMark)
    if ((newest?.mark.end.index ?? 0) < needed) {
      if (applier.appliedEnd.index < needed) return false
      this.start()
    } else if (newest === undefined || damagedEnd === 0) return false
    else if (flusher.durableIndex < newest.mark.end.index) flusher.flush()
    else this.#run(this.#keepOnly(newest))
    return true
  }

  async #keepOnly(file: SnapshotFile): Promise<void> {
    const { snapshots, time, condition } = this.#options
    const { lossCount } = condition
    // The snapshot is verified first, because it is about to be the only copy on this node.
    if (!(await snapshots.verify(file, () => time.yieldBulkTurn()))) return
    if (condition.phase === 'serving' && condition.lossCount === lossCount) await this.#release(1)
  }

  #logBytesSinceLast(): number {
    return this.#inheritedBytes + this.#options.applier.appliedBytes - this.#bytesAtLast
  }

  /**
   * The size of the log at which a snapshot is due. It is based on the last snapshot and not on the current state, which may grow
   * as fast as the log, so that the log would never exceed it.
   */
  #logBytesMax(): number {
    const { limits, snapshots, host } = this.#options
    const { freeBytes = Number.POSITIVE_INFINITY } = host.disk?.measured ?? {}
    return logBytesBetweenSnapshots(limits, snapshots.list()[0]?.sizeBytes ?? 0, freeBytes)
  }

  /**
   * Whether this group keeps log files that other groups have filled since its last snapshot. All groups share the files, so one
   * old entry of a quiet group keeps all later files. A new snapshot releases them. If there is no entry since the last snapshot,
   * the leader first adds an empty one.
   */
  #isPinning(): boolean {
    const { host, applier } = this.#options
    const ofOthers = host.appliedBytes - this.#bytesOfAllAtLast - (applier.appliedBytes - this.#bytesAtLast)
    return this.#inheritedBytes + ofOthers > this.#pinnedBytesMax()
  }

  /**
   * How much log this group may pin before it writes a snapshot. All quiet groups pin the same files, and their snapshots
   * together must not cost more than the log that they release.
   */
  #pinnedBytesMax(): number {
    return Math.max(this.#logBytesMax(), this.#options.host.snapshotCost ?? 0)
  }

  /**
   * Whether a snapshot is due because the node has called `shortenLog`. That request waits until the snapshots take less space
   * than the log.
   */
  #owesSnapshot(): boolean {
    const { host, log } = this.#options
    const { shortenings = 0 } = host
    if (shortenings > this.#shortenings && snapshotsKept * this.#nextBytes() < log.gauges.bytes) {
      this.#shortenings = shortenings
      this.#snapshotsOwed = snapshotsKept
    }
    return this.#snapshotsOwed > 0 && this.#options.time.monotonicMs() >= this.#owedFromMs
  }

  /** Starts a snapshot of the current state, unless one is being written. */
  start(): void {
    if (this.#isWriting || this.#options.applier.appliedEnd.index === 0) return
    const owed = this.#snapshotsOwed
    this.#snapshotsOwed = Math.max(owed - 1, 0)
    const keepOwing = (error: unknown): never => {
      // The snapshot stays owed, because the node repeats its request only when the log grows, which a short disk prevents.
      if (isQuorateError(error, 'disk-full')) {
        this.#snapshotsOwed = Math.max(this.#snapshotsOwed, owed)
        this.#owedFromMs = this.#options.time.monotonicMs() + diskFullPauseMs
      }
      throw error
    }
    this.#run(this.#write().catch(keepOwing))
  }

  #run(work: Promise<void>): void {
    this.#isWriting = true
    this.hasFailed = false
    this.#writing = work.then(
      () => {
        this.#isWriting = false
      },
      (error: unknown) => {
        this.#isWriting = false
        this.hasFailed = true
        if (!isQuorateError(error, 'disk-full', 'no-leader', 'leader-changed', 'stopped'))
          this.#options.failed(error)
        else this.#options.logger.log('warn', 'snapshot-failed', { cause: error.message })
      },
    )
  }

  /** Returns a cut of the state and its metadata, as soon as no other cut is open. Errors: `no-leader`, `stopped`. */
  async openCut(): Promise<{ source: SnapshotSource; mark: SnapshotMetadata }> {
    const { machine, members, applier } = this.#options
    const before = this.#cut
    let release: () => void = () => undefined
    this.#cut = new Promise((resolve) => {
      release = resolve
    })
    await before
    for (let paused = applier.pausedCommand(); paused !== undefined; paused = applier.pausedCommand())
      await paused
    const isStopped = this.#options.isStopped()
    if (isStopped || this.#options.condition.phase !== 'serving') {
      release()
      throw isStopped ? stoppedError() : new QuorateError('no-leader', 'the state is being replaced')
    }
    // No `await` between source and mark, so that nothing is applied between them.
    const source = machine.openSnapshot()
    const { index: configurationIndex, configuration } = members
    const mark: SnapshotMetadata = {
      end: applier.appliedEnd,
      configuration,
      configurationIndex,
    }
    assert(source.appliedIndex === mark.end.index, 'a cut contains the state as of its mark')
    const cut: SnapshotSource = {
      appliedIndex: source.appliedIndex,
      appliedTerm: source.appliedTerm,
      next: () => {
        // After a stop, the store may be closed.
        if (this.#options.isStopped()) throw stoppedError()
        return source.next()
      },
      givesChunks: source.givesChunks,
      isReadable: source.isReadable,
      isLogged: source.isLogged,
      done: () => {
        source.done()
        release()
      },
    }
    return { source: cut, mark }
  }

  /** A received snapshot that ends at `index` has replaced the state, and the log unless `keepsLog`. */
  installed(index: number, keepsLog: boolean): void {
    this.lastIndex = index
    if (!keepsLog) this.#lowWaterMark = index
    this.#unsavedLogBytes = 0
    this.#startCounting()
  }

  #startCounting(): void {
    this.#inheritedBytes = 0
    this.#bytesAtLast = this.#options.applier.appliedBytes
    this.#bytesOfAllAtLast = this.#options.host.appliedBytes
  }

  /** Resolves when no snapshot is being written. */
  async settle(): Promise<void> {
    await this.#writing
  }

  async #write(): Promise<void> {
    const { snapshots, logger, time, files, flusher } = this.#options
    const { source, mark } = await this.openCut()
    const startMs = time.monotonicMs()
    const lossCount = this.#options.condition.lossCount
    this.#unsavedLogBytes += this.#logBytesSinceLast()
    this.#startCounting()
    const stateBytes = this.#stateBytesNow()
    this.#stateBytes = stateBytes
    try {
      if (files !== undefined) await flusher.reach(mark.end.index)
      const approve = (): Promise<void> => this.#approve(source)
      const read = freeingReader(source)
      const next = () => (source.isReadable?.() === false ? sleep(time, logPollMs) : read())
      const file = await snapshots.save(mark, next, approve)
      this.#unsavedLogBytes = 0
      if (stateBytes !== undefined) this.#stateBytesOf.set(file, stateBytes)
      this.lastIndex = Math.max(this.lastIndex, mark.end.index)
      if (lossCount !== this.#options.condition.lossCount) {
        snapshots.forget(file)
        return
      }
      const ms = Math.round(time.monotonicMs() - startMs)
      logger.log('info', 'snapshot-saved', { index: mark.end.index, bytes: file.sizeBytes, ms })
    } finally {
      source.done()
    }
    await this.#release()
  }

  /** Resolves when the written snapshot may be listed. */
  async #approve({ isLogged, appliedIndex }: SnapshotSource): Promise<void> {
    const { time, seeding, isStopped } = this.#options
    while (isLogged?.() === false) {
      if (isStopped()) throw stoppedError()
      await sleep(time, logPollMs)
    }
    if (seeding === undefined) return
    await seeding.writing
    if (isStopped() && seeding.lastIndex > 0) throw stoppedError()
    if (seeding.lastIndex > appliedIndex)
      throw new QuorateError('leader-changed', 'the group has split since the snapshot began')
  }

  /**
   * Releases the log up to the second newest snapshot, or up to an older one if the store has not reached that index yet. Older
   * snapshots are deleted only afterwards, because the snapshot at the start of the log contains the configuration for it.
   */
  async #release(count = snapshotsKept): Promise<void> {
    const { snapshots, log, logger, group } = this.#options
    const durableIndex = this.#options.flusher.durableIndex
    const kept = snapshots
      .list()
      .findIndex(({ mark: { end } }, slot) => slot + 1 >= count && end.index <= durableIndex)
    const oldest = snapshots.list()[kept]
    if (oldest === undefined || this.#options.isStopped()) return
    if (this.#options.seeding?.writing !== undefined) return
    const { end } = oldest.mark
    assert(end.index <= durableIndex, 'the log keeps every entry that the durable store lacks')
    await log.release(group, end)
    this.#lowWaterMark = Math.max(this.#lowWaterMark, end.index)
    logger.log('info', 'log-released', { index: end.index })
    this.#options.event(() => this.#options.raft.released(end))
    await snapshots.prune(kept + 1, (mark) => this.#options.storage.awaits(mark.end.index))
  }
}

/**
 * Returns a `next` that frees the previous chunk, if the source allows it. The chunks of a large state would otherwise cause one
 * full garbage collection after the other.
 */
function freeingReader(source: SnapshotSource): SnapshotSource['next'] {
  let chunk: Uint8Array | undefined
  return () => {
    if (chunk !== undefined && source.givesChunks === true) freeMemory(chunk)
    chunk = source.next()
    return chunk
  }
}
