/** The commands that change the records of partitions. `EventLog` applies them in the order of the log. */
import { crc32c } from '../../base/util/index.ts'
import {
  type BatchHeader,
  batchHeaderBytes,
  batchSize,
  errorCodes,
  readBatchHeader,
  splitBatches,
  stampBatch,
  writeMarker,
} from '../codec/index.ts'
import { refusalOf } from './batch-check.ts'
import type {
  Append,
  AppendResult,
  Mark,
  PartitionName,
  RestoreCommand,
  Trim,
  TrimResult,
} from './contract.ts'
import { PendingChanges } from './file-changes.ts'
import { Holds } from './holds.ts'
import { Partition } from './partition.ts'
import { PartitionTransactions } from './partition-transactions.ts'
import { Producers, producersPerPartition } from './producers.ts'
import { RecentBatches, type RecentBatchesOptions } from './recent-batches.ts'
import { SettingsRows } from './settings.ts'
import { type DroppedRow, newHead, type SnapshotEncoder } from './snapshot.ts'
import { Splits } from './splits.ts'

/** Timestamps are clamped to this, because clients can send any 64-bit number. */
const timestampMax = Number.MAX_SAFE_INTEGER - 1
/**
 * A dropped partition is remembered for this long. An append is in flight for seconds only, but a node may learn late that a
 * topic was deleted.
 */
const droppedKeptMs = 24 * 60 * 60 * 1_000
/** The producers of a partition that never had any. */
const noProducers = new Producers()

/** A committed command with its place in the log. */
export interface Entry {
  readonly index: number
  readonly term: number
  readonly timeMs: number
  readonly command: Uint8Array
}

/** The state of a partition group without its consumer groups and its coordinator. */
export interface RecordState {
  head: ReturnType<typeof newHead>
  partitions: Map<PartitionName, Partition>
  /** Partitions that were dropped during the last day, oldest first. They are not created again. */
  dropped: Map<PartitionName, DroppedRow>
  splits: Splits
  settings: SettingsRows
  holds: Holds
  readonly recent: RecentBatches
  changes: PendingChanges
  /** Number of snapshots that were opened. */
  snapshots: number
  /** The open snapshot. */
  snapshot: SnapshotEncoder | undefined
  /** Duplicates that were recognised since the start of this process. */
  duplicateBatches: number
}

export function emptyRecordState(options: RecentBatchesOptions): RecordState {
  return {
    head: newHead(),
    partitions: new Map(),
    dropped: new Map(),
    splits: new Splits(),
    settings: new SettingsRows(),
    holds: new Holds(),
    recent: new RecentBatches(options),
    changes: new PendingChanges(new Map()),
    snapshots: 0,
    snapshot: undefined,
    duplicateBatches: 0,
  }
}

export function appendBatch(
  state: RecordState,
  append: Append,
  entry: Entry,
  appended: Set<PartitionName>,
  producersMax: number | undefined,
): AppendResult {
  const partition = state.partitions.get(append.partition)
  const startOffset = partition?.startOffset ?? 0
  if (partition === undefined && state.splits.hasGivenAway(append.partition))
    return refused(errorCodes.notLeaderOrFollower, startOffset)
  if (
    (partition === undefined && state.dropped.has(append.partition)) ||
    state.settings.isDeleted(append.partition)
  )
    return refused(errorCodes.unknownTopicOrPartition, startOffset)
  if (append.batch.length < batchHeaderBytes || batchSize(append.batch) !== append.batch.length)
    return refused(errorCodes.corruptMessage, startOffset)
  const header = readBatchHeader(append.batch)
  const errorCode = refusalOf(header, append.transaction, partition?.transactions, state.partitions.size)
  if (errorCode !== errorCodes.none) return refused(errorCode, startOffset)
  const isSequenced = header.producerId !== -1
  const producers = partition?.producers ?? noProducers
  const check = isSequenced ? producers.check(header, state.head.clockMs) : undefined
  if (check?.kind === 'refused') {
    const isAccepted = append.anySequence === true && check.errorCode === errorCodes.unknownProducerId
    if (!isAccepted) return refused(check.errorCode, startOffset)
  }
  if (check?.kind === 'duplicate') {
    state.duplicateBatches++
    return { errorCode: errorCodes.none, baseOffset: check.baseOffset, startOffset }
  }
  if (isSequenced && producersMax !== undefined) {
    const activeMax = Math.max(producersMax, producersPerPartition(state.partitions.size))
    if (!producers.hasRoomFor(header.producerId, state.head.clockMs, activeMax))
      return refused(errorCodes.policyViolation, startOffset)
  }
  // All checks come before this line: a refused or duplicate batch must not even create its partition.
  const target = partition ?? createPartition(state, append.partition)
  const baseOffset = storeBatch(state, target, append, header, entry.term)
  if (isSequenced) {
    target.producers ??= new Producers()
    target.producers.accepted(header, baseOffset, {
      clockMs: state.head.clockMs,
      countMax: producersPerPartition(state.partitions.size),
      keepsActive: producersMax !== undefined,
    })
  }
  appended.add(append.partition)
  return { errorCode: errorCodes.none, baseOffset, startOffset }
}

/** Appends the marker that ends a transaction in a partition, if it is not there yet. */
export function appendMarker(
  state: RecordState,
  mark: Mark,
  { term, timeMs }: Entry,
  appended: Set<PartitionName>,
): void {
  const { transaction, producer } = mark
  const known = state.partitions.get(mark.partition)
  if (known === undefined && state.dropped.has(mark.partition)) return
  if (known?.transactions?.accepts(producer.id, transaction) === false) return
  const partition = known ?? createPartition(state, mark.partition)
  const batch = writeMarker({ ...mark, producerId: producer.id, producerEpoch: producer.epoch }, timeMs)
  // A marker never begins a new segment: it belongs to the records before it.
  const append = { partition: mark.partition, batch, segmentBytesMax: Number.MAX_SAFE_INTEGER }
  const offset = storeBatch(state, partition, append, readBatchHeader(batch), term)
  partition.transactions ??= new PartitionTransactions()
  partition.transactions.end(mark, offset, producersPerPartition(state.partitions.size))
  appended.add(mark.partition)
}

/** Stores the batches of a backup if they continue the partition. Returns the end offset of the partition. */
export function restoreBatches(state: RecordState, command: RestoreCommand, { term }: Entry): number {
  const { partition: name, after, startOffset, segmentBytesMax } = command
  const known = state.partitions.get(name)
  const endOffset = known?.endOffset ?? 0
  if (endOffset !== after || state.dropped.has(name) || state.settings.isDeleted(name)) return endOffset
  const batches = splitBatches(command.batches).map((batch) => ({ batch, header: readBatchHeader(batch) }))
  const firstOffset = known?.endOffset ?? Math.min(batches[0]?.header.baseOffset ?? startOffset, startOffset)
  let nextOffset = firstOffset
  for (const { header } of batches) {
    if (header.baseOffset !== nextOffset || header.lastOffset < nextOffset) return endOffset
    nextOffset = header.lastOffset + 1
  }
  if (firstOffset < 0 || nextOffset < startOffset || !Number.isSafeInteger(nextOffset)) return endOffset
  const partition = known ?? createPartition(state, name)
  if (known === undefined) partition.begin(firstOffset)
  const aborted = new Map(command.aborted.map((each) => [each.lastOffset, each]))
  for (const { batch, header } of batches) {
    const { baseOffset, lastOffset, leaderEpoch } = header
    // The batch keeps its leader epoch, which a consumer of the deleted topic may know. But epochs must not fall, and those from
    // another group may be above this group's term.
    const epoch = Math.max(Math.min(leaderEpoch, term), partition.epochs.at(-1)?.epoch ?? 0)
    const counted = { ...header, recordCount: lastOffset - baseOffset + 1 }
    storeBatch(state, partition, { partition: name, batch, segmentBytesMax }, counted, epoch)
    const ended = aborted.get(baseOffset)
    if (ended === undefined) continue
    partition.transactions ??= new PartitionTransactions()
    partition.transactions.restoreAborted(ended)
  }
  trimPartition(state, { partition: name, startOffset })
  return partition.endOffset
}

export function trimPartition(state: RecordState, { partition: name, startOffset }: Trim): TrimResult {
  const partition = state.partitions.get(name)
  const endOffset = partition?.endOffset ?? 0
  const current = partition?.startOffset ?? 0
  if (startOffset > endOffset) return { errorCode: errorCodes.offsetOutOfRange, startOffset: current }
  if (partition === undefined || startOffset <= current)
    return { errorCode: errorCodes.none, startOffset: current }
  state.snapshot?.include(partition)
  state.holds.trim(partition, startOffset, state.changes)
  return { errorCode: errorCodes.none, startOffset }
}

export function dropPartitions(state: RecordState, names: readonly PartitionName[]): void {
  const { clockMs: droppedMs } = state.head
  for (const row of state.dropped.values()) {
    if (droppedMs - row.droppedMs < droppedKeptMs) break
    state.snapshot?.include(row)
    state.dropped.delete(row.name)
  }
  state.holds.forget(names)
  for (const name of names) {
    const partition = state.partitions.get(name)
    if (partition !== undefined) {
      state.snapshot?.include(partition)
      state.partitions.delete(name)
      state.changes.removePartition(name)
    }
    if (!state.dropped.has(name))
      state.dropped.set(name, { kind: 'dropped', name, droppedMs, snapshot: state.snapshots })
  }
}

function createPartition(state: RecordState, name: PartitionName): Partition {
  const partition = new Partition(name, state.snapshots)
  state.partitions.set(name, partition)
  return partition
}

/** Adds an accepted batch to the end of its partition. Returns its offset. */
function storeBatch(
  state: RecordState,
  partition: Partition,
  append: Append,
  header: BatchHeader,
  term: number,
): number {
  // An open snapshot must encode the partition before it changes.
  state.snapshot?.include(partition)
  const { segmentBytesMax, segmentMsMax } = append
  const baseOffset = partition.endOffset
  const bytes = stampBatch(append.batch, baseOffset, term, state.recent.take(append.batch.length))
  const segment = partition.append({
    bytes: bytes.length,
    recordCount: header.recordCount,
    maxTimestamp: Math.min(Math.max(header.maxTimestamp, -1), timestampMax),
    epoch: term,
    clockMs: state.head.clockMs,
    segmentBytesMax,
    segmentMsMax,
  })
  if (append.transaction !== undefined) {
    partition.transactions ??= new PartitionTransactions()
    partition.transactions.appended(header.producerId, append.transaction, baseOffset)
  }
  state.changes.append(partition.name, segment, bytes)
  state.recent.add({ tail: partition.tail, baseOffset, endOffset: partition.endOffset, bytes })
  state.head.digest = crc32c(bytes, state.head.digest, 0, batchHeaderBytes)
  return baseOffset
}

function refused(errorCode: number, startOffset: number): AppendResult {
  return { errorCode, baseOffset: -1, startOffset }
}
