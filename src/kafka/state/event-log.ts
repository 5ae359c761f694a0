import { assert, ByteWriter, crc32c, QuorateError } from '../../base/util/index.ts'
import {
  type BatchHeader,
  batchHeaderBytes,
  batchSize,
  errorCodes,
  readBatchHeader,
  stampBatch,
  writeMarker,
} from '../codec/index.ts'
import { refusalOf } from './batch-check.ts'
import { clusterVersionOf, commandVersion, decodeEventCommand } from './command-codec.ts'
import { ConsumerGroups } from './consumer-groups.ts'
import type {
  AbortedTransaction,
  Append,
  AppendResult,
  EventCommand,
  EventResult,
  FileChanges,
  GivenPartitions,
  Mark,
  PartitionName,
  PartitionProducer,
  PartitionState,
  PlacedShare,
  SavedShare,
  SplitCommand,
  StoredOffset,
  Trim,
  TrimResult,
} from './contract.ts'
import { CoordinatorState } from './coordinator-state.ts'
import { Deliveries, isNextDelivery } from './deliveries.ts'
import { PendingChanges } from './file-changes.ts'
import { advanceClock, ClockTasks } from './group-clock.ts'
import { Partition } from './partition.ts'
import { PartitionTransactions } from './partition-transactions.ts'
import { Producers, producersPerPartition } from './producers.ts'
import { RecentBatches, type RecentBatchesOptions } from './recent-batches.ts'
import { type DroppedRow, newHead, type Row, type SnapshotDecoder, SnapshotEncoder } from './snapshot.ts'
import { SnapshotRows } from './snapshot-rows.ts'
import { type AppliedSplit, Splits, takeRows } from './splits.ts'
import type { TransactionRow } from './transactions.ts'

export interface EventLogOptions extends RecentBatchesOptions {
  /** Called once for each applied entry that appended to partitions or gave them away, with their names. */
  appended(partitions: readonly PartitionName[]): void
}

/** A committed command with its place in the log. */
interface Entry {
  readonly index: number
  readonly term: number
  readonly timeMs: number
  readonly command: Uint8Array
}

/** Clients can send any 64-bit number as a timestamp. */
const timestampMax = Number.MAX_SAFE_INTEGER - 1
/** An append is on its way for seconds. This leaves time for a node that learns late that a topic was deleted. */
const droppedKeptMs = 24 * 60 * 60 * 1_000
/** Idle producers are removed from memory once in this time. */
const sweepMs = 60 * 60 * 1_000
const partitionsPerSweep = 1_000
/** The producers of a partition that never had any. */
const noProducers = new Producers()

/**
 * The state machine of a partition group. It has the members of `StateMachine` in `replication`, except that its batches are
 * changes of partition files.
 */
export class EventLog {
  readonly commandVersion: number = commandVersion
  readonly leaderTasks: ClockTasks = new ClockTasks(() => this.#commands)
  readonly #options: EventLogOptions
  /** Duplicates that were recognised since the start of this process. */
  duplicateBatches = 0
  #head = newHead()
  #partitions = new Map<PartitionName, Partition>()
  /** Partitions that were dropped during the last day, oldest first. They are not created again. */
  #dropped = new Map<PartitionName, DroppedRow>()
  #splits = new Splits()
  #groups: ConsumerGroups = this.#noGroups()
  #coordinator: CoordinatorState = this.#noCoordinator(this.#groups)
  readonly deliveries: Deliveries = new Deliveries()
  #recent: RecentBatches
  #changes = new PendingChanges(new Map())
  /** The changes that are under way make the files durable up to `index`. They contain the first `batches` recent batches. */
  #taken = { index: -1, batches: 0 }
  /** Number of snapshots that were opened. */
  #snapshots = 0
  /** The open snapshot. */
  #snapshot: SnapshotEncoder | undefined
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
    this.#recent = new RecentBatches(options)
  }

  clusterVersionFor(command: Uint8Array): number {
    return clusterVersionOf(command)
  }

  // ---- reads ----------------------------------------------------------------------------------------------

  /** Undefined: nothing was ever appended. The partition then starts and ends at 0. */
  partition(name: PartitionName): PartitionState | undefined {
    return this.#partitions.get(name)?.stateAt(this.#head.clockMs)
  }

  partitions(): Iterable<PartitionName> {
    return this.#partitions.keys()
  }

  /** Whether a split has given the partition to another group. All other reads treat it as empty. */
  hasGivenAway(name: PartitionName): boolean {
    return this.#splits.hasGivenAway(name)
  }

  get splits(): ReadonlyMap<number, GivenPartitions> {
    return this.#splits.rows
  }

  /** The partition's share of the last batches of the group. */
  recentBytes(name: PartitionName): number {
    return this.#partitions.get(name)?.tail.bytes ?? 0
  }

  /**
   * Whole batches from memory, beginning with the one that contains `offset`: the first one always, more while they have at most
   * `bytesMax` together. Empty at the end of the partition. Undefined: read the files.
   */
  readRecent(name: PartitionName, offset: number, bytesMax: number): readonly Uint8Array[] | undefined {
    const partition = this.#partitions.get(name)
    if (partition === undefined || offset >= partition.endOffset) return []
    return partition.tail.read(offset, bytesMax)
  }

  /** The batch that contains `offset`, if it is in memory. It is valid until the next command is applied. */
  peekRecent(name: PartitionName, offset: number): Uint8Array | undefined {
    return this.#partitions.get(name)?.tail.peek(offset)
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

  get clockMs(): number {
    return this.#head.clockMs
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
    return this.#partitions.get(name)?.transactions?.abortedWithin(offset, end) ?? []
  }

  /** The producers with numbered batches in a partition. */
  producers(name: PartitionName): readonly PartitionProducer[] {
    const partition = this.#partitions.get(name)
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
    return this.#partitions.get(name)?.transactions?.accepts(producerId, transaction) !== false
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
    return this.#head.lastDelivery
  }

  // ---- commands -------------------------------------------------------------------------------------------

  get appliedIndex(): number {
    return this.#head.appliedIndex
  }

  get appliedTerm(): number {
    return this.#head.appliedTerm
  }

  /**
   * Checksum over all entries: place and command of each, but of a batch only its header, after it got its offset. The header has
   * the checksum of the rest.
   */
  get digest(): number {
    return this.#head.digest
  }

  apply(entry: Entry): EventResult {
    const { command, headBytes } = decodeEventCommand(entry.command)
    this.#commands++
    const { clockMs, lastTimeMs } = advanceClock(this.#head, entry.timeMs)
    // All replicas do this with the same command, so they expire the same producers.
    if (Math.floor(clockMs / sweepMs) !== Math.floor(this.#head.clockMs / sweepMs))
      this.#coordinator.expire(clockMs)
    this.#head.clockMs = clockMs
    this.#head.lastTimeMs = lastTimeMs
    this.#head.digest = crc32c(entry.command, this.#head.digest, 0, headBytes)
    const appended = new Set<PartitionName>()
    const result = this.#execute(command, entry, appended)
    this.#changes.command()
    this.applyNothing(entry)
    if (appended.size > 0) this.#options.appended([...appended])
    return result
  }

  applyNothing({ index, term }: { index: number; term: number }): void {
    assert(index === this.#head.appliedIndex + 1, 'entries are applied in order, each one once')
    // The caller has abandoned a damaged snapshot, and applies the whole log instead.
    this.#restore = undefined
    this.#head.appliedIndex = index
    this.#head.appliedTerm = term
    this.#place.reset()
    this.#place.u53(index)
    this.#place.u53(term)
    this.#head.digest = crc32c(this.#place.view(), this.#head.digest)
  }

  #execute(command: EventCommand, entry: Entry, appended: Set<PartitionName>): EventResult {
    if (this.#splits.refuses(command)) return { kind: 'moved' }
    switch (command.kind) {
      case 'append':
      case 'deliver': {
        if (command.kind === 'deliver' && !isNextDelivery(command, this.#head.lastDelivery))
          return { kind: 'appended', results: [] }
        const results = command.appends.map((append) => this.#append(append, entry, appended))
        if (command.kind === 'deliver') {
          this.#head.lastDelivery = command.name
          this.deliveries.add(command, results)
        }
        return { kind: 'appended', results }
      }
      case 'trim':
        return { kind: 'trimmed', results: command.trims.map((trim) => this.#trim(trim)) }
      case 'drop':
        this.#drop(command.partitions)
        return { kind: 'done' }
      case 'split':
        if (!this.splits.has(command.child)) this.#giveAway(command)
        for (const name of command.partitions) appended.add(name)
        return { kind: 'done' }
      case 'saveShare': {
        // No other state has the index of this entry as its version.
        const version = command.state === undefined ? 0 : entry.index
        const share = { ...command, state: command.state?.slice() }
        const isSaved =
          !this.#dropped.has(command.partition) &&
          this.#groups.saveShare(share, { version, snapshot: this.#snapshots })
        return { kind: 'shareSaved', version: isSaved ? version : undefined }
      }
      case 'mark':
        for (const mark of command.marks) this.#mark(mark, entry, appended)
        return { kind: 'done' }
      default:
        return this.#coordinator.apply(command, { entry, head: this.#head, snapshot: this.#snapshots })
    }
  }

  /** Appends the marker that ends a transaction in a partition, if it is not there yet. */
  #mark(mark: Mark, { term, timeMs }: Entry, appended: Set<PartitionName>): void {
    const { transaction, producer } = mark
    const known = this.#partitions.get(mark.partition)
    if (known === undefined && this.#dropped.has(mark.partition)) return
    if (known?.transactions?.accepts(producer.id, transaction) === false) return
    const partition = known ?? this.#create(mark.partition)
    const batch = writeMarker({ ...mark, producerId: producer.id, producerEpoch: producer.epoch }, timeMs)
    // It belongs to the records before it, so it is in the same segment.
    const append = { partition: mark.partition, batch, segmentBytesMax: Number.MAX_SAFE_INTEGER }
    const offset = this.#store(partition, append, readBatchHeader(batch), term)
    partition.transactions ??= new PartitionTransactions()
    partition.transactions.end(mark, offset, producersPerPartition(this.#partitions.size))
    appended.add(mark.partition)
  }

  #append(append: Append, entry: Entry, appended: Set<PartitionName>): AppendResult {
    const partition = this.#partitions.get(append.partition)
    const startOffset = partition?.startOffset ?? 0
    if (partition === undefined && this.hasGivenAway(append.partition))
      return refused(errorCodes.notLeaderOrFollower, startOffset)
    if (partition === undefined && this.#dropped.has(append.partition))
      return refused(errorCodes.unknownTopicOrPartition, startOffset)
    if (append.batch.length < batchHeaderBytes || batchSize(append.batch) !== append.batch.length)
      return refused(errorCodes.corruptMessage, startOffset)
    const header = readBatchHeader(append.batch)
    const errorCode = refusalOf(header, append.transaction, partition?.transactions, this.#partitions.size)
    if (errorCode !== errorCodes.none) return refused(errorCode, startOffset)
    const isSequenced = header.producerId !== -1
    const producers = partition?.producers ?? noProducers
    const check = isSequenced ? producers.check(header, this.#head.clockMs) : undefined
    if (check?.kind === 'refused') {
      const isAccepted = append.anySequence === true && check.errorCode === errorCodes.unknownProducerId
      if (!isAccepted) return refused(check.errorCode, startOffset)
    }
    if (check?.kind === 'duplicate') {
      this.duplicateBatches++
      return { errorCode: errorCodes.none, baseOffset: check.baseOffset, startOffset }
    }
    const baseOffset = this.#store(partition ?? this.#create(append.partition), append, header, entry.term)
    appended.add(append.partition)
    return { errorCode: errorCodes.none, baseOffset, startOffset }
  }

  #create(name: PartitionName): Partition {
    const partition = new Partition(name, this.#snapshots)
    this.#partitions.set(name, partition)
    return partition
  }

  /** Adds an accepted batch to the end of its partition. Returns its offset. */
  #store(partition: Partition, append: Append, header: BatchHeader, term: number): number {
    this.#snapshot?.include(partition)
    const { segmentBytesMax, segmentMsMax } = append
    const baseOffset = partition.endOffset
    const bytes = stampBatch(append.batch, baseOffset, term, this.#recent.take(append.batch.length))
    const segment = partition.append({
      bytes: bytes.length,
      recordCount: header.recordCount,
      maxTimestamp: Math.min(Math.max(header.maxTimestamp, -1), timestampMax),
      epoch: term,
      clockMs: this.#head.clockMs,
      segmentBytesMax,
      segmentMsMax,
    })
    if (header.producerId !== -1 && !header.isControl) {
      partition.producers ??= new Producers()
      const countMax = producersPerPartition(this.#partitions.size)
      partition.producers.accepted(header, baseOffset, { clockMs: this.#head.clockMs, countMax })
    }
    if (append.transaction !== undefined) {
      partition.transactions ??= new PartitionTransactions()
      partition.transactions.appended(header.producerId, append.transaction, baseOffset)
    }
    this.#changes.append(partition.name, segment, bytes)
    this.#recent.add({ tail: partition.tail, baseOffset, endOffset: partition.endOffset, bytes })
    this.#head.digest = crc32c(bytes, this.#head.digest, 0, batchHeaderBytes)
    return baseOffset
  }

  #trim({ partition: name, startOffset }: Trim): TrimResult {
    const partition = this.#partitions.get(name)
    const endOffset = partition?.endOffset ?? 0
    const current = partition?.startOffset ?? 0
    if (startOffset > endOffset) return { errorCode: errorCodes.offsetOutOfRange, startOffset: current }
    if (partition === undefined || startOffset <= current)
      return { errorCode: errorCodes.none, startOffset: current }
    this.#snapshot?.include(partition)
    const removed = partition.trim(startOffset)
    if (removed.length > 0) this.#changes.removeSegments(name, removed)
    return { errorCode: errorCodes.none, startOffset }
  }

  #drop(names: readonly PartitionName[]): void {
    const { clockMs: droppedMs } = this.#head
    for (const row of this.#dropped.values()) {
      if (droppedMs - row.droppedMs < droppedKeptMs) break
      this.#snapshot?.include(row)
      this.#dropped.delete(row.name)
    }
    for (const name of names) {
      const partition = this.#partitions.get(name)
      if (partition !== undefined) {
        this.#snapshot?.include(partition)
        this.#partitions.delete(name)
        this.#changes.removePartition(name)
      }
      if (!this.#dropped.has(name))
        this.#dropped.set(name, { kind: 'dropped', name, droppedMs, snapshot: this.#snapshots })
    }
    this.#groups.drop(new Set(names))
  }

  /** An open snapshot ends, because it would refer to files that leave. */
  #giveAway({ child, partitions: names, slots }: SplitCommand): void {
    this.#snapshot = undefined
    const given = new Set(names.filter((name) => !this.hasGivenAway(name)))
    const partitions = takeRows(this.#partitions, given)
    const coordinated = this.#coordinator.split(slots, { head: this.#head, snapshot: this.#snapshots })
    const others = [...takeRows(this.#dropped, given), ...this.#groups.removeShares(given), ...coordinated]
    this.#splits.add({ kind: 'split', child, partitions: [...given], snapshot: 0 }, [
      ...partitions,
      ...others,
    ])
    this.#changes.give({ child, partitions: partitions.map(({ name }) => name) })
  }

  takeSplit(): AppliedSplit | undefined {
    return this.#splits.take(this.#head, this.#changes)
  }

  // ---- partition files ------------------------------------------------------------------------------------

  /** The work that is applied and not yet durable in the partition files. */
  get pending(): { operations: number; bytes: number } {
    return this.#changes.size
  }

  /** Returns the next changes of the partition files. Undefined while earlier ones are under way, or if nothing was applied. */
  takeBatch(): { batch: FileChanges; appliedIndex: number } | undefined {
    const { appliedIndex } = this.#head
    if (this.#restore !== undefined || this.#taken.index === appliedIndex) return undefined
    const batch = this.#changes.take()
    if (batch === undefined) return undefined
    this.#taken = { index: appliedIndex, batches: this.#recent.added }
    return { batch, appliedIndex }
  }

  /** The last taken changes are durable. */
  flushed(): void {
    this.#changes.flushed()
    this.#recent.durable(this.#taken.batches)
  }

  limitRecent(bytesMax: number): void {
    this.#recent.resize(bytesMax)
  }

  /** Frees the memory of idle producers, some partitions at a time. */
  maintain(): boolean {
    // A snapshot has the producers that were known when it was opened.
    if (this.#snapshot !== undefined) return false
    const { clockMs } = this.#head
    if (this.#sweep === undefined) {
      if (clockMs - this.#sweptMs < sweepMs) return false
      this.#sweep = this.#partitions.values()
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

  // ---- snapshots ------------------------------------------------------------------------------------------

  /** One snapshot is open at a time. */
  openSnapshot(): {
    appliedIndex: number
    appliedTerm: number
    next(): Uint8Array | undefined
    done(): void
  } {
    assert(this.#snapshot === undefined && this.#restore === undefined, 'one snapshot is open at a time')
    const { appliedIndex, appliedTerm } = this.#head
    this.#snapshots++
    const snapshot = new SnapshotEncoder(this.#snapshots, this.#head, this.#rows())
    this.#snapshot = snapshot
    return {
      appliedIndex,
      appliedTerm,
      next: () => {
        if (this.#snapshot === snapshot) return snapshot.next()
        throw new QuorateError('leader-changed', 'another state has replaced the one of this snapshot')
      },
      done: () => {
        if (this.#snapshot === snapshot) this.#snapshot = undefined
      },
    }
  }

  *#rows(): Generator<Row, void, void> {
    yield* this.#partitions.values()
    yield* this.#dropped.values()
    yield* this.#splits.rows.values()
    yield* this.#groups.rows()
    yield* this.#coordinator.rows()
  }

  /** Replaces the whole state. It is empty until `finish`, and stays so if that is not called. */
  beginRestore(): { write(chunk: Uint8Array): void; finish(): void } {
    this.#clear()
    const rows = new SnapshotRows((row) => this.#snapshot?.include(row))
    const restore = rows.decoder
    this.#restore = restore
    return {
      write: (chunk) => restore.write(chunk),
      finish: () => {
        assert(this.#restore === restore, 'an abandoned restore is not finished')
        restore.finish()
        this.#restore = undefined
        this.#head = { ...rows.head }
        this.#partitions = rows.partitions
        this.#dropped = rows.dropped
        this.#splits = rows.splits
        this.#groups = rows.groups
        this.#coordinator = rows.coordinator
        const segmentsOf = (partition: Partition) => [partition.name, partition.stateAt(0).segments] as const
        this.#changes = new PendingChanges(new Map(Array.from(rows.partitions.values(), segmentsOf)))
      },
    }
  }

  #clear(): void {
    this.#head = newHead()
    this.#partitions = new Map()
    this.#dropped = new Map()
    this.#splits = new Splits()
    this.#groups = this.#noGroups()
    this.#coordinator = this.#noCoordinator(this.#groups)
    this.#recent = new RecentBatches({ ...this.#options, recentBytesMax: this.#recent.bytesMax })
    this.#changes = new PendingChanges(new Map())
    this.#taken = { index: -1, batches: 0 }
    this.#snapshot = undefined
    this.#sweep = undefined
    this.#sweptMs = 0
  }

  #noGroups(): ConsumerGroups {
    return new ConsumerGroups((row: Row) => this.#snapshot?.include(row))
  }

  #noCoordinator(groups: ConsumerGroups): CoordinatorState {
    return new CoordinatorState(groups, (row: Row) => this.#snapshot?.include(row))
  }
}

function refused(errorCode: number, startOffset: number): AppendResult {
  return { errorCode, baseOffset: -1, startOffset }
}
