// The API of the state machine: operations, commands and results as plain data, and interfaces for reads and watches.

import { type ErrorCode, type LeaseId, QuorateError } from '../../base/util/index.ts'
import type { KeyInterval } from '../../cluster/auth/index.ts'
import type { CatalogAddition, CatalogChange, CatalogReads } from '../../cluster/catalog/index.ts'
import type { JobResult, JobsCommand } from '../codec/index.ts'
import type { JobEvents, JobReads } from '../jobs/index.ts'

/** One version of a key. Revisions and versions count from 1. Lease 0n means no lease. */
export interface KeyValue {
  readonly key: Uint8Array
  readonly value: Uint8Array
  readonly createRevision: number
  readonly modRevision: number
  readonly version: number
  readonly lease: LeaseId
}

/** A refused command. All replicas refuse it in the same way, and it changes nothing. */
export interface Refusal {
  readonly kind: 'refused'
  readonly code: ErrorCode
  /** Limits, revisions and ids for a human reader. */
  readonly detail: string
}

/**
 * Makes a refusal. The state stores the refusals of numbered requests, and the digest covers them. So never change a
 * `detail` text that `apply` can return: replicas of the two versions would get different digests.
 */
export function refuse(code: Refusal['code'], detail: string): Refusal {
  return { kind: 'refused', code, detail }
}

/** Error of reads while a snapshot replaces the state. */
export function replacedError(): QuorateError {
  return new QuorateError(
    'leader-changed',
    'a snapshot is replacing the state: nothing can be read until it is installed',
  )
}

// ---- operations -------------------------------------------------------------------------------------------

export type { KeyInterval }
export type SortOrder = 'none' | 'ascend' | 'descend'
export type SortTarget = 'key' | 'version' | 'create' | 'mod' | 'value'
/** Reads keys. In `limit`, `revision` and the four filters, 0 means "not set". */
export interface RangeOperation extends KeyInterval {
  readonly kind: 'range'
  readonly limit: number
  readonly revision: number
  readonly sortOrder: SortOrder
  readonly sortTarget: SortTarget
  readonly keysOnly: boolean
  readonly countOnly: boolean
  readonly modRevisionMin: number
  readonly modRevisionMax: number
  readonly createRevisionMin: number
  readonly createRevisionMax: number
}
export interface PutOperation {
  readonly kind: 'put'
  readonly key: Uint8Array
  readonly value: Uint8Array
  readonly lease: LeaseId
  readonly previous: boolean
  readonly ignoreValue: boolean
  readonly ignoreLease: boolean
}
export interface DeleteRangeOperation extends KeyInterval {
  readonly kind: 'deleteRange'
  readonly previous: boolean
}
export type CompareTarget = 'version' | 'create' | 'mod' | 'value' | 'lease'
export type CompareResult = 'equal' | 'greater' | 'less' | 'notEqual'
export interface Compare extends KeyInterval {
  readonly target: CompareTarget
  readonly result: CompareResult
  /** The operand when `target` is version, create or mod. */
  readonly number: number
  readonly value: Uint8Array
  readonly lease: LeaseId
}
export interface TransactionOperation {
  readonly kind: 'transaction'
  readonly compare: readonly Compare[]
  readonly success: readonly Operation[]
  readonly failure: readonly Operation[]
}
export type Operation = RangeOperation | PutOperation | DeleteRangeOperation | TransactionOperation

// ---- commands, which go through the log -------------------------------------------------------------------

export interface CompactCommand {
  readonly kind: 'compact'
  readonly revision: number
}
export interface LeaseGrantCommand {
  readonly kind: 'leaseGrant'
  /** Chosen by the client or the proposing node. Never 0n. */
  readonly id: LeaseId
  readonly ttlSeconds: number
  /** The lease ends `ttlSeconds` after the time of this command's entry, under any leader, unless it is renewed. */
  readonly hasDeadline?: true
}
export interface LeaseRevokeCommand {
  readonly kind: 'leaseRevoke'
  readonly id: LeaseId
  /** True when the leader found the lease expired. Such a revoke needs no permission, and the lease may be gone already. */
  readonly expired: boolean
}
export interface LeaseCheckpointCommand {
  readonly kind: 'leaseCheckpoint'
  readonly leases: readonly { id: LeaseId; remainingSeconds: number }[]
}
/** Changes entries of the catalog. Either all changes happen or none. Each entry may occur once. */
export interface CatalogCommand {
  readonly kind: 'catalog'
  readonly changes: readonly CatalogChange[]
}
/**
 * A transaction that also adds entries to the catalog if its compares hold, atomically. The entries tell another part of the
 * cluster what it has to do for the transaction afterwards, such as appending records to topics.
 */
export interface CatalogTransactionCommand {
  readonly kind: 'catalogTransaction'
  readonly transaction: TransactionOperation
  /** Each prefix may occur once. */
  readonly additions: readonly CatalogAddition[]
}
/** Changes job queues. With `keys`, it is a transaction: the jobs, the keys and the catalog change together or not at all. */
export interface JobsWriteCommand {
  readonly kind: 'jobs'
  readonly jobs: JobsCommand
  /** The changes of keys and catalog, if any. This transaction has no `failure` branch. */
  readonly keys: Omit<CatalogTransactionCommand, 'kind'> | undefined
}
export type WriteCommand =
  | PutOperation
  | DeleteRangeOperation
  | TransactionOperation
  | CompactCommand
  | LeaseGrantCommand
  | LeaseRevokeCommand
  | LeaseCheckpointCommand
  | CatalogCommand
  | CatalogTransactionCommand
  | JobsWriteCommand

/** Identifies a request, so that a retry is recognised. The state keeps responses until `answeredBelow` passes them. */
export interface SessionStamp {
  readonly session: LeaseId
  readonly request: number
  readonly answeredBelow: number
}
/** The content of a log entry for this state machine. docs/internals/formats/keys.md describes the bytes. */
export interface Command {
  readonly session: SessionStamp | undefined
  /**
   * The version that the catalog entry `access` must have when the command is applied; 0: the entry must not exist. So a write
   * whose permission was checked at that version has no effect after a change of permissions. Error: `access-changed`.
   *
   * Undefined: the proposing node saw no such entry. If the entry exists, a client's write without a version is refused.
   */
  readonly accessVersion?: number | undefined
  readonly write: WriteCommand
}

// ---- results ----------------------------------------------------------------------------------------------

export interface RangeResult {
  readonly kind: 'range'
  readonly pairs: readonly KeyValue[]
  readonly count: number
  readonly more: boolean
}
/**
 * Receives the pairs of a range in the order of the response and encodes them. All sinks must encode a pair in the same
 * way, because the range cache hands bytes from one sink to another.
 */
export interface RangeSink {
  /** Number of bytes encoded so far. */
  readonly size: number
  /** Encodes one pair. The memory of the pair is borrowed until this returns. */
  add(pair: KeyValue): void
  /** Returns a copy of the encoded bytes [start, end). Both are earlier values of `size`, so the copy has whole pairs. */
  copy(start: number, end: number): Uint8Array
  /** Appends bytes from an earlier `copy` instead of their pairs. These bytes never change afterwards. */
  addBytes(bytes: Uint8Array): void
}
/** Takes the pairs of all ranges of a transaction, one range after the other. */
export interface TransactionSink extends RangeSink {
  /** Called after the last pair of each range. An exception ends the transaction. */
  endRange(result: RangeResult): void
}
export interface PutResult {
  readonly kind: 'put'
  readonly previous: KeyValue | undefined
  /** Revision of the store after this operation, also in the middle of a transaction. */
  readonly revision: number
}
export interface DeleteRangeResult {
  readonly kind: 'deleteRange'
  readonly deleted: number
  readonly previous: readonly KeyValue[]
  readonly revision: number
}
export interface TransactionResult {
  readonly kind: 'transaction'
  readonly succeeded: boolean
  readonly results: readonly OperationResult[]
  readonly revision: number
}
export type OperationResult =
  (RangeResult & { readonly revision: number }) | PutResult | DeleteRangeResult | TransactionResult
export interface LeaseGrantResult {
  readonly kind: 'leaseGrant'
  readonly id: LeaseId
  readonly ttlSeconds: number
}
/** See `JobMachine.apply`. */
export interface JobsResult {
  readonly kind: 'jobs'
  readonly results: readonly JobResult[]
}
export interface DoneResult {
  readonly kind: 'done'
}
/** The response to a retry when the first response was too large to keep. The command was applied at that revision. */
export interface DoneBeforeResult {
  readonly kind: 'doneBefore'
}
/** Result of `apply`. `revision` is the revision of the store afterwards, as in the header of an etcd response. */
export interface Applied {
  readonly revision: number
  readonly result:
    | PutResult
    | DeleteRangeResult
    | TransactionResult
    | LeaseGrantResult
    | JobsResult
    | DoneResult
    | DoneBeforeResult
    | Refusal
}

// ---- watching ---------------------------------------------------------------------------------------------

export interface WatchEvent {
  readonly kind: 'put' | 'delete'
  /** For a delete, only `key` and `modRevision` are set. */
  readonly pair: KeyValue
  readonly previous: KeyValue | undefined
}
export interface WatchCreate extends KeyInterval {
  /** First revision to send. 0 means the next one. */
  readonly startRevision: number
  /** 0 lets the server choose an id. */
  readonly watchId: number
  readonly previous: boolean
  readonly noPut: boolean
  readonly noDelete: boolean
  readonly progressNotify: boolean
  readonly fragment: boolean
}
/** Messages of a stream to its client, in order. Only a progress response for all watchers has the `watchId` -1. */
export type WatchOutput =
  | { readonly kind: 'created'; readonly watchId: number; readonly revision: number }
  | {
      readonly kind: 'createRefused'
      readonly watchId: -1
      readonly reason: string
      readonly revision: number
    }
  | {
      readonly kind: 'events'
      readonly watchId: number
      readonly revision: number
      readonly events: readonly WatchEvent[]
      /** The next output continues the same revision. Only for watchers that asked for fragments. */
      readonly fragment: boolean
    }
  | { readonly kind: 'progress'; readonly watchId: number; readonly revision: number }
  | {
      readonly kind: 'canceled'
      readonly watchId: number
      readonly revision: number
      readonly reason: string
    }
  | { readonly kind: 'compacted'; readonly watchId: number; readonly compactRevision: number }

/** All watchers of one client stream. The API pulls outputs as fast as the client reads, so memory stays bounded. */
export interface WatchStream {
  create(request: WatchCreate): void
  cancel(watchId: number): void
  /** Requests a progress output with `watchId` -1. It is sent once all watchers of the stream have caught up. */
  requestProgress(): void
  /** Queues periodic progress for each watcher that asked for it and sent no event since the last call. */
  notifyProgress(): void
  /** Returns the next output, or undefined when none is waiting. `onReady` is then called when there is one. */
  next(bytesMax: number): WatchOutput | undefined
  close(): void
}

// ---- leases -----------------------------------------------------------------------------------------------

export interface LeaseInfo {
  readonly id: LeaseId
  readonly grantedSeconds: number
  /** Whole seconds left. Only the leader knows them; undefined on other members. */
  readonly remainingSeconds: number | undefined
  readonly keys: readonly Uint8Array[]
}

// ---- history ----------------------------------------------------------------------------------------------

/** The space that replaced and deleted versions take since the last compaction, as far as `measureHistory` has read them. */
export interface HistorySize {
  readonly bytes: number
  /** Returns the lowest revision at which a compaction leaves about `bytes` of history or less, at most the newest revision. */
  revisionKeeping(bytes: number): number
}

// ---- the core ---------------------------------------------------------------------------------------------

/**
 * Reads of this replica's applied state. For a linearizable read, the caller passes a read barrier first. While a
 * snapshot replaces the state, reads and new watchers fail with `leader-changed`.
 */
export interface ConsistentCoreReads {
  /** True while a long command is paused. Reads of keys see the revision before it; a lease's keys may show a part of it. */
  readonly isApplying: boolean
  /** Revision of the store. It starts at 1 and grows by one with each command that changes a key. */
  readonly revision: number
  readonly compactRevision: number
  readonly catalog: CatalogReads
  /** The job queues. They may show a part of a command while `isApplying`. */
  readonly jobs: JobReads
  /** Calls `listener` after each command that has changed jobs, and with undefined after a snapshot has replaced them. */
  followJobs(listener: (events: JobEvents | undefined) => void): void
  /**
   * Reads a range at the newest or an older revision. Yields between slices so that the caller can do other work. With
   * a `sink`, the pairs go there in order, one by one or as encoded chunks, and the result has none.
   */
  range(operation: RangeOperation, sink?: RangeSink): Generator<void, RangeResult | Refusal, void>
  /** Runs a transaction that holds only ranges. It needs no log entry. `sink`: as for `range`. */
  readTransaction(
    operation: TransactionOperation,
    sink?: TransactionSink,
  ): Generator<void, TransactionResult | Refusal, void>
  /**
   * Hashes keys and versions up to `revision` (0: the newest). The hash does not depend on how much of a compaction
   * each replica has done.
   */
  hash(
    revision: number,
  ): Generator<void, { hash: number; hashRevision: number; compactRevision: number } | Refusal, void>
  /** `onReady` is called, synchronously, when a drained stream has output again. */
  openWatchStream(onReady: () => void): WatchStream
  lease(id: LeaseId, nowMs: number): LeaseInfo | undefined
  /** As `lease`, but without the attached keys, of which there can be very many. */
  leaseTimes(id: LeaseId, nowMs: number): Omit<LeaseInfo, 'keys'> | undefined
  /**
   * Yields the keys that are attached to a lease. After each key, it may skip ahead to `skipTo(key)`, or stop if that is
   * undefined.
   */
  leaseKeys(id: LeaseId, skipTo: (key: Uint8Array) => Uint8Array | undefined): Iterable<Uint8Array>
  leaseIds(): readonly LeaseId[]
  /**
   * Gives a lease its full time from `nowMs` on and returns its seconds, or 0 for an unknown lease. Only for the leader, after a
   * quorum round that began after the request. Retryable errors: `not-leader` while no deadlines run, `leader-changed` while a
   * revoke of the lease is in the log.
   */
  renewLease(id: LeaseId, nowMs: number): number
  /**
   * Tells whether the log has a checkpoint or a deadline of this lease. A renewal is then acknowledged only after a checkpoint
   * of 0 has removed them.
   */
  isCheckpointed(id: LeaseId): boolean
  /** Numbers for metrics. `rangeCacheBytes` is the memory of the range cache. */
  readonly counts: {
    leases: number
    sessions: number
    watchers: number
    /** Size of the keys and range ends of all watchers. */
    watchedKeyBytes: number
    watchStreams: number
    rangeCacheBytes: number
  }
}

/**
 * Expires leases on the leader. The results are commands to propose. The running time of a lease exists only here, on the
 * monotonic clock, and never in the state.
 */
export interface LeaderTasks {
  /** Starts the lease clocks on a new leader. Each lease gets its full time, or what its last checkpoint or deadline leaves. */
  start(nowMs: number, wallMs?: number): void
  stop(): void
  /** Adds the length of a stall of this process to each lease without a deadline, up to its full time. */
  postpone(nowMs: number, stalledMs: number): void
  /** Returns the commands to propose now: checkpoints, and a bounded number of revokes. Each is at least `graceMs` overdue. */
  tick(nowMs: number, graceMs?: number): readonly Uint8Array[]
  /** Takes back a command of `tick` that was not proposed. A later `tick` returns it again. */
  refused(command: Uint8Array): void
}
