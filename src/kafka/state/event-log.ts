import { assert, ByteWriter, crc32c, QuorateError } from '../../base/util/index.ts'
import { commandVersion, decodeEventCommand } from './command-codec.ts'
import { ConsumerGroups } from './consumer-groups.ts'
import type {
  AbortedTransaction,
  EventCommand,
  EventResult,
  FileChanges,
  GivenPartitions,
  Hold,
  PartitionName,
  PartitionProducer,
  PartitionState,
  PlacedShare,
  SavedShare,
  Segment,
  SplitCommand,
  StoredOffset,
  StoredSettings,
} from './contract.ts'
import { CoordinatorState } from './coordinator-state.ts'
import { Deliveries, isNextDelivery } from './deliveries.ts'
import { PendingChanges } from './file-changes.ts'
import { advanceClock, ClockTasks } from './group-clock.ts'
import { type HoldRequest, type Holds, holdMs } from './holds.ts'
import type { Partition } from './partition.ts'
import { type BatchTrace, producersPerPartition, type SequencedBatch } from './producers.ts'
import type { RecentBatchesOptions } from './recent-batches.ts'
import {
  appendBatch,
  appendMarker,
  dropPartitions,
  type Entry,
  emptyRecordState,
  type RecordState,
  restoreBatches,
  trimPartition,
} from './record-commands.ts'
import { type Row, type SnapshotDecoder, SnapshotEncoder } from './snapshot.ts'
import { SnapshotRows } from './snapshot-rows.ts'
import { type AppliedSplit, takeRows } from './splits.ts'
import type { TransactionRow } from './transactions.ts'

export interface EventLogOptions extends RecentBatchesOptions {
  /** Called once for each applied entry that appended to partitions or gave them away, with their names. */
  appended(partitions: readonly PartitionName[]): void
  /** Called with the names of settings that an entry or a snapshot may have changed. */
  configured?(names: Iterable<string>): void
}

/** Idle producers are removed from memory once in this time. */
const sweepMs = 60 * 60 * 1_000
const partitionsPerSweep = 1_000

/**
 * The state machine of a partition group. It has the members of `StateMachine` in `replication`, except that its batches are
 * changes of partition files.
 */
export class EventLog {
  readonly protocol = 'kafka'
  readonly commandVersion: number = commandVersion
  readonly leaderTasks: ClockTasks = new ClockTasks(() => this.#commands)
  readonly #options: EventLogOptions
  #state: RecordState
  #groups: ConsumerGroups = this.#noGroups()
  #coordinator: CoordinatorState = this.#noCoordinator(this.#groups)
  readonly deliveries: Deliveries = new Deliveries()
  /**
   * The last changes that `takeBatch` returned: they make the files durable up to the log index `index`, and contain the first
   * `batches` recent batches.
   */
  #taken = { index: -1, batches: 0 }
  #restore: SnapshotDecoder | undefined
  /** The partitions whose idle producers are still to be removed. */
  #sweep: Iterator<Partition, void> | undefined
  /** Group clock when the last sweep began. */
  #sweptMs = 0
  /** Number of commands that were applied since the start of this process. */
  #commands = 0
  readonly #place = new ByteWriter(16)

  constructor(options: EventLogOptions) {
    this.#options = options
    this.#state = emptyRecordState(options)
  }

  // ---- reads ----------------------------------------------------------------------------------------------

  /** Returns the state of a partition. Undefined if nothing was ever appended: it then starts and ends at 0. */
  partition(name: PartitionName): PartitionState | undefined {
    return this.#state.partitions.get(name)?.stateAt(this.#state.head.clockMs)
  }

  segmentCount(name: PartitionName): number {
    return this.#state.partitions.get(name)?.segments.length ?? 0
  }

  partitions(): Iterable<PartitionName> {
    return this.#state.partitions.keys()
  }

  /** Whether a split has given the partition to another group. All other reads treat it as empty. */
  hasGivenAway(name: PartitionName): boolean {
    return this.#state.splits.hasGivenAway(name)
  }

  get splits(): ReadonlyMap<number, GivenPartitions> {
    return this.#state.splits.rows
  }

  /** The settings of topics and share groups, by `Settings.name`. */
  get settings(): ReadonlyMap<string, StoredSettings> {
    return this.#state.settings.all
  }

  /** Returns the size of the partition's batches among the recent batches in memory. */
  recentBytes(name: PartitionName): number {
    return this.#state.partitions.get(name)?.tail.bytes ?? 0
  }

  /**
   * Returns whole batches from memory, beginning with the one that contains `offset`: the first one always, more while they have
   * at most `bytesMax` together. The list is empty at the end of the partition. Undefined: the batch is only in the files.
   */
  readRecent(name: PartitionName, offset: number, bytesMax: number): readonly Uint8Array[] | undefined {
    const partition = this.#state.partitions.get(name)
    if (partition === undefined || offset >= partition.endOffset) return []
    return partition.tail.read(offset, bytesMax)
  }

  /** The batch that contains `offset`, if it is in memory. It is valid until the next command is applied. */
  peekRecent(name: PartitionName, offset: number): Uint8Array | undefined {
    return this.#state.partitions.get(name)?.tail.peek(offset)
  }

  committedOffset(group: string, partition: PartitionName): StoredOffset | undefined {
    return this.#groups.offset(group, partition)
  }

  committedOffsets(group: string): Iterable<StoredOffset> {
    return this.#groups.offsetsOf(group)
  }

  get consumerGroups(): Pick<ConsumerGroups, 'offsetsIn' | 'unusedOffsets'> {
    return this.#groups
  }

  get coordinator(): Pick<CoordinatorState, 'slots' | 'hasGivenAway' | 'needsProducerIds'> {
    return this.#coordinator
  }

  /** Duplicates that were recognised since the start of this process. */
  get duplicateBatches(): number {
    return this.#state.duplicateBatches
  }

  get clockMs(): number {
    return this.#state.head.clockMs
  }

  /** The group clock after a command with this time. In a quiet group, `clockMs` is up to five minutes behind it. */
  clockAt(timeMs: number): number {
    return advanceClock(this.#state.head, timeMs).clockMs
  }

  /** Consumer groups with committed offsets. */
  groupsWithOffsets(): Iterable<string> {
    return this.#groups.names()
  }

  *savedGroups(): Iterable<[string, Uint8Array]> {
    for (const { group, state } of this.#groups.saved()) yield [group, state]
  }

  shareCount(partition: PartitionName): number {
    return this.#groups.shareCount(partition)
  }

  sharesIn(partition: PartitionName): Iterable<PlacedShare> {
    return this.#groups.sharesIn(partition)
  }

  shares(): Iterable<PlacedShare> {
    return this.#groups.shares()
  }

  /** How far a share group is in a partition. */
  share(partition: PartitionName, group: string): SavedShare | undefined {
    return this.#groups.share(partition, group)
  }

  /** The aborted transactions with batches from `offset` to `end`, in the order of their first offsets. */
  abortedTransactions(name: PartitionName, offset: number, end: number): readonly AbortedTransaction[] {
    return this.#state.partitions.get(name)?.transactions?.abortedWithin(offset, end) ?? []
  }

  /** Returns the number of producers, summed over all partitions. It visits every partition. */
  countProducers(): number {
    let total = 0
    for (const { producers } of this.#state.partitions.values()) total += producers?.size ?? 0
    return total
  }

  /** See `Producers.traceOf`. */
  traceOf(name: PartitionName, batch: SequencedBatch): BatchTrace | undefined {
    const { partitions, head } = this.#state
    return partitions
      .get(name)
      ?.producers?.traceOf(batch, head.clockMs, producersPerPartition(partitions.size))
  }

  /** The producers with numbered batches in a partition. */
  producers(name: PartitionName): readonly PartitionProducer[] {
    const partition = this.#state.partitions.get(name)
    return Array.from(partition?.producers?.entries() ?? [], ([id, { epoch, batches }]) => ({
      id,
      epoch,
      lastSequence: batches.at(-1)?.lastSequence ?? -1,
      transactionStart: partition?.transactions?.open.get(id)?.firstOffset,
    }))
  }

  /** Whether the partition can still get batches of this transaction. */
  acceptsTransaction(name: PartitionName, producerId: number, transaction: number): boolean {
    if (this.hasGivenAway(name)) return false
    return this.#state.partitions.get(name)?.transactions?.accepts(producerId, transaction) !== false
  }

  transaction(transactionalId: string): TransactionRow | undefined {
    return this.#coordinator.transactions.get(transactionalId)
  }

  /** All transactional producers. */
  transactions(): Iterable<TransactionRow> {
    return this.#coordinator.transactions.rows()
  }

  /** The producers whose transaction is open or ending. */
  unfinishedTransactions(): Iterable<TransactionRow> {
    return this.#coordinator.transactions.unfinished()
  }

  /** Partitions whose committed offset can still be changed by a transaction. */
  pendingOffsets(group: string): ReadonlySet<PartitionName> {
    return this.#coordinator.pendingOffsets(group)
  }

  /** Name of the last delivery that was appended. Empty: there was none. */
  get lastDelivery(): string {
    return this.#state.head.lastDelivery
  }

  // ---- commands -------------------------------------------------------------------------------------------

  get appliedIndex(): number {
    return this.#state.head.appliedIndex
  }

  get appliedTerm(): number {
    return this.#state.head.appliedTerm
  }

  /**
   * A running checksum over the index, the term and the command of all entries. Of a batch it covers only the header, after the
   * batch got its offset: the header contains the checksum of the records.
   */
  get digest(): number {
    return this.#state.head.digest
  }

  apply(entry: Entry): EventResult {
    const { head } = this.#state
    const { command, headBytes } = decodeEventCommand(entry.command)
    this.#commands++
    const { clockMs, lastTimeMs } = advanceClock(head, entry.timeMs)
    // All replicas do this with the same command, so they expire the same producers.
    if (Math.floor(clockMs / sweepMs) !== Math.floor(head.clockMs / sweepMs))
      this.#coordinator.expire(clockMs)
    this.#state.holds.expire(clockMs, this.#state.changes)
    head.clockMs = clockMs
    head.lastTimeMs = lastTimeMs
    head.digest = crc32c(entry.command, head.digest, 0, headBytes)
    const appended = new Set<PartitionName>()
    const result = this.#execute(command, entry, appended)
    this.#state.changes.command()
    this.applyNothing(entry)
    // Listeners come last, so that they see the state with the whole entry applied.
    if (command.kind === 'configure') this.#options.configured?.([command.name])
    if (appended.size > 0) this.#options.appended([...appended])
    return result
  }

  applyNothing({ index, term }: { index: number; term: number }): void {
    const { head } = this.#state
    assert(index === head.appliedIndex + 1, 'entries are applied in order, each one once')
    // A restore that is open at this point was abandoned: its snapshot was damaged, and the caller applies the whole log instead.
    this.#restore = undefined
    head.appliedIndex = index
    head.appliedTerm = term
    this.#place.reset()
    this.#place.u53(index)
    this.#place.u53(term)
    head.digest = crc32c(this.#place.view(), head.digest)
  }

  #execute(command: EventCommand, entry: Entry, appended: Set<PartitionName>): EventResult {
    if (this.#state.splits.refuses(command)) return { kind: 'moved' }
    switch (command.kind) {
      case 'append':
      case 'deliver': {
        if (command.kind === 'deliver' && !isNextDelivery(command, this.#state.head.lastDelivery))
          return { kind: 'appended', results: [] }
        const producersMax = command.kind === 'append' ? command.producersMax : undefined
        const results = command.appends.map((append) =>
          appendBatch(this.#state, append, entry, appended, producersMax),
        )
        if (command.kind === 'deliver') {
          this.#state.head.lastDelivery = command.name
          this.deliveries.add(command, results)
        }
        return { kind: 'appended', results }
      }
      case 'restore':
        return { kind: 'restored', endOffset: restoreBatches(this.#state, command, entry) }
      case 'trim':
        return { kind: 'trimmed', results: command.trims.map((trim) => trimPartition(this.#state, trim)) }
      case 'drop':
        dropPartitions(this.#state, command.partitions)
        this.#groups.drop(new Set(command.partitions))
        return { kind: 'done' }
      case 'configure': {
        const { settings, snapshot, snapshots } = this.#state
        settings.configure(command, { index: entry.index, snapshot: snapshots }, (row) =>
          snapshot?.include(row),
        )
        return { kind: 'done' }
      }
      case 'hold':
        this.#state.holds.place(command, this.clockMs + holdMs, this.#state.changes)
        return { kind: 'done' }
      case 'release':
        this.#state.holds.release(command.holds, this.#state.changes)
        return { kind: 'done' }
      case 'split':
        if (!this.#state.splits.rows.has(command.child)) this.#giveAway(command)
        for (const name of command.partitions) appended.add(name)
        return { kind: 'done' }
      case 'saveShare': {
        // The log index serves as the version, because no earlier state can have had it.
        const version = command.state === undefined ? 0 : entry.index
        const share = { ...command, state: command.state?.slice() }
        const isSaved =
          !this.#state.dropped.has(command.partition) &&
          this.#groups.saveShare(share, { version, snapshot: this.#state.snapshots })
        return { kind: 'shareSaved', version: isSaved ? version : undefined }
      }
      case 'mark':
        for (const mark of command.marks) appendMarker(this.#state, mark, entry, appended)
        return { kind: 'done' }
      default:
        return this.#coordinator.apply(command, {
          entry,
          head: this.#state.head,
          snapshot: this.#state.snapshots,
        })
    }
  }

  /**
   * Moves partitions and slots to the child of a split. An open snapshot is abandoned, because it would refer to files that
   * leave.
   */
  #giveAway({ child, partitions: names, slots }: SplitCommand): void {
    this.#state.snapshot = undefined
    const given = new Set(names.filter((name) => !this.hasGivenAway(name)))
    const holds = this.#state.holds.rows((name) => given.has(name))
    this.#state.holds.forget(given)
    const partitions = takeRows(this.#state.partitions, given)
    const coordinated = this.#coordinator.split(slots, {
      head: this.#state.head,
      snapshot: this.#state.snapshots,
    })
    const others = [
      ...takeRows(this.#state.dropped, given),
      ...this.#groups.removeShares(given),
      ...coordinated,
      ...holds,
      ...Array.from(this.#state.settings.all.values(), (row) => ({ ...row })),
    ]
    this.#state.splits.add({ kind: 'split', child, partitions: [...given], snapshot: 0 }, [
      ...partitions,
      ...others,
    ])
    this.#state.changes.give({ child, partitions: partitions.map(({ name }) => name) })
  }

  takeSplit(): AppliedSplit | undefined {
    return this.#state.splits.take(this.#state.head, this.#state.changes)
  }

  // ---- partition files ------------------------------------------------------------------------------------

  /** The work that is applied and not yet durable in the partition files. */
  get pending(): { operations: number; bytes: number } {
    return this.#state.changes.size
  }

  /** Returns the next changes of the partition files. Undefined while earlier ones are under way, or if nothing was applied. */
  takeBatch(): { batch: FileChanges; appliedIndex: number } | undefined {
    const { appliedIndex } = this.#state.head
    if (this.#restore !== undefined || this.#taken.index === appliedIndex) return undefined
    const batch = this.#state.changes.take()
    if (batch === undefined) return undefined
    this.#taken = { index: appliedIndex, batches: this.#state.recent.added }
    return { batch, appliedIndex }
  }

  /** The last taken changes are durable. */
  flushed(): void {
    this.#state.changes.flushed()
    // Only the batches that were taken may leave memory. Those applied since then are in no file yet.
    this.#state.recent.durable(this.#taken.batches)
  }

  /** Returns all segments that have a file: first the deleted ones that holds keep, then the partition's own. */
  storedSegments(name: PartitionName): readonly Segment[] {
    const own = this.partition(name)?.segments ?? []
    return this.#state.holds.recordsOf(name)?.segments.concat(own) ?? own
  }

  limitRecent(bytesMax: number): void {
    this.#state.recent.resize(bytesMax)
  }

  /** Frees the memory of idle producers, some partitions at a time. Returns true if the sweep has more to do. */
  maintain(): boolean {
    // The sweep waits for an open snapshot, which must contain the producers that were known when it was opened.
    if (this.#state.snapshot !== undefined) return false
    const { clockMs } = this.#state.head
    if (this.#sweep === undefined) {
      if (clockMs - this.#sweptMs < sweepMs) return false
      this.#sweep = this.#state.partitions.values()
      this.#sweptMs = clockMs
    }
    for (let count = 0; count < partitionsPerSweep; count++) {
      const { value: partition, done: isDone } = this.#sweep.next()
      if (isDone) {
        this.#sweep = undefined
        return false
      }
      partition.producers?.expire(clockMs)
    }
    return true
  }

  // ---- holds ----------------------------------------------------------------------------------------------

  get holds(): Pick<Holds, 'all' | 'compactableBeforeMs' | 'bytes' | 'recordsOf'> {
    return this.#state.holds
  }

  /** See `Holds.plan`. */
  planHold(request: HoldRequest): Hold | undefined {
    return this.#state.holds.plan(request, this.clockMs, this.#state.partitions.values())
  }

  /** Places a hold on this replica only, without a command. It lasts until `releaseLocally`, a restart or a received snapshot. */
  holdLocally(request: HoldRequest): void {
    const hold = this.planHold(request)
    if (hold !== undefined) this.#state.holds.place(hold, Number.POSITIVE_INFINITY, this.#state.changes)
  }

  /** Releases the local holds with these ids; replicated ones stay. Their files are removed after the next entry is applied. */
  releaseLocally(ids: readonly string[]): void {
    this.#state.holds.releaseLocal(ids, this.#state.changes)
  }

  // ---- snapshots ------------------------------------------------------------------------------------------

  /** Opens a snapshot of the present state. Only one may be open at a time. */
  openSnapshot(): {
    appliedIndex: number
    appliedTerm: number
    next(): Uint8Array | undefined
    done(): void
  } {
    assert(
      this.#state.snapshot === undefined && this.#restore === undefined,
      'one snapshot is open at a time',
    )
    const { appliedIndex, appliedTerm } = this.#state.head
    this.#state.snapshots++
    const rows = this.#rows(this.#state.holds.rows(() => true))
    const snapshot = new SnapshotEncoder(this.#state.snapshots, this.#state.head, rows)
    this.#state.snapshot = snapshot
    return {
      appliedIndex,
      appliedTerm,
      next: () => {
        if (this.#state.snapshot === snapshot) return snapshot.next()
        throw new QuorateError('leader-changed', 'another state has replaced the one of this snapshot')
      },
      done: () => {
        if (this.#state.snapshot === snapshot) this.#state.snapshot = undefined
      },
    }
  }

  /** Yields all rows of a snapshot. `holds` are copies, so a later change of a hold need not call `include`. */
  *#rows(holds: readonly Row[]): Generator<Row, void, void> {
    yield* holds
    yield* this.#state.partitions.values()
    yield* this.#state.dropped.values()
    yield* this.#state.splits.rows.values()
    yield* this.#state.settings.all.values()
    yield* this.#groups.rows()
    yield* this.#coordinator.rows()
  }

  /** Begins to replace the whole state by a snapshot. The state is empty until `finish`, and stays so if that is never called. */
  beginRestore(): { write(chunk: Uint8Array): void; finish(): void } {
    this.#clear()
    const rows = new SnapshotRows((row) => this.#state.snapshot?.include(row))
    const restore = rows.decoder
    this.#restore = restore
    return {
      write: (chunk) => restore.write(chunk),
      finish: () => {
        assert(this.#restore === restore, 'an abandoned restore is not finished')
        restore.finish()
        this.#restore = undefined
        this.#state.head = { ...rows.head }
        this.#state.partitions = rows.partitions
        this.#state.dropped = rows.dropped
        this.#state.splits = rows.splits
        this.#state.settings = rows.settings
        this.#state.holds = rows.holds
        this.#groups = rows.groups
        this.#coordinator = rows.coordinator
        const stored = Array.from(this.partitions(), (name) => [name, this.storedSegments(name)] as const)
        this.#state.changes = new PendingChanges(new Map(stored))
        this.#options.configured?.(rows.settings.all.keys())
      },
    }
  }

  #clear(): void {
    const { recent, snapshots, duplicateBatches } = this.#state
    this.#state = emptyRecordState({ ...this.#options, recentBytesMax: recent.bytesMax })
    // These count for the whole life of the process.
    this.#state.snapshots = snapshots
    this.#state.duplicateBatches = duplicateBatches
    this.#groups = this.#noGroups()
    this.#coordinator = this.#noCoordinator(this.#groups)
    this.#taken = { index: -1, batches: 0 }
    this.#sweep = undefined
    this.#sweptMs = 0
  }

  #noGroups(): ConsumerGroups {
    return new ConsumerGroups((row: Row) => this.#state.snapshot?.include(row))
  }

  #noCoordinator(groups: ConsumerGroups): CoordinatorState {
    return new CoordinatorState(groups, (row: Row) => this.#state.snapshot?.include(row))
  }
}
