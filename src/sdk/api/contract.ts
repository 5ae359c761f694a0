/// <reference lib="esnext.disposable" preserve="true" />
import type { LeaseId } from '../../base/util/index.ts'
import type {
  CompareResult,
  CompareTarget,
  KeyValue,
  SortOrder,
  SortTarget,
  TransactionResult,
  WatchEvent,
} from '../../etcd/mvcc/index.ts'

/** A string stands for its UTF-8 bytes. */
export type Key = string | Uint8Array

/** The id of a lease, or the result of `holdLease`. */
export type LeaseReference = LeaseId | number | Lease

/** Options of every asynchronous call. */
export interface CallOptions {
  /** Ends the call with the error `cancelled`. A pending write may still happen. */
  readonly signal?: AbortSignal | undefined
  /** Milliseconds until the call times out. The error tells whether a write may have happened. Default: 7,000. */
  readonly timeoutMs?: number | undefined
}

/** Selects keys: only `key`, all keys with the prefix `key`, or the range from `key` up to but excluding `rangeEnd`. */
export interface KeyOptions {
  readonly prefix?: boolean | undefined
  readonly rangeEnd?: Key | undefined
}

export interface PutOptions extends CallOptions {
  /** The key is deleted when this lease expires or is revoked. */
  readonly lease?: LeaseReference | undefined
  /**
   * The key is deleted after this time, and up to a second or one percent later. It gets a lease that other such keys share.
   * A failover or restart does not prolong it, except in etcd.
   */
  readonly ttlSeconds?: number | undefined
  /** Keep the present lease of the key. */
  readonly ignoreLease?: boolean | undefined
  /** Also return the previous value. */
  readonly previous?: boolean | undefined
}

export interface ReadOptions extends CallOptions {
  /** Read the state as it was at this revision. */
  readonly revision?: number | undefined
  /** Read the local state, which may be out of date. Works without a connection to the cluster. */
  readonly serializable?: boolean | undefined
}

export interface ListOptions extends ReadOptions {
  /** List the range from `prefix` up to but excluding this key, instead of the keys with the prefix. */
  readonly rangeEnd?: Key | undefined
  /** Start after this key. To continue a list, use the last key of the previous page. */
  readonly after?: Key | undefined
  readonly limit?: number | undefined
  /** Omit the values. */
  readonly keysOnly?: boolean | undefined
  readonly sortOrder?: SortOrder | undefined
  /** Default: `key`. */
  readonly sortTarget?: SortTarget | undefined
}

/** An array of key-value pairs with three additional properties. */
export interface KeyValueList extends ReadonlyArray<KeyValue> {
  /** The revision of the state that was read. A watch from the next revision continues without a gap. */
  readonly revision: number
  /** The number of pairs without the limit. */
  readonly count: number
  /** Whether the limit omitted pairs. */
  readonly more: boolean
}

export interface DeleteOptions extends CallOptions, KeyOptions {
  /** Also return the deleted pairs. */
  readonly previous?: boolean | undefined
}

export interface WatchOptions extends KeyOptions {
  /** The first revision to watch. Default: only new changes. */
  readonly fromRevision?: number | undefined
  /** Also return the value before each change. */
  readonly previous?: boolean | undefined
  /** Ends the watch. */
  readonly signal?: AbortSignal | undefined
}

// ---- transactions ------------------------------------------------------------------------------------------------

/** A condition on a key. `result` defaults to `equal`. For a missing key, version and revisions are 0, and there is no value. */
export interface CompareInput extends KeyOptions {
  readonly key: Key
  readonly target: CompareTarget
  readonly result?: CompareResult | undefined
  /** Operand for the targets `version`, `create` and `mod`. Default: 0. */
  readonly number?: number | undefined
  /** Operand for the target `value`. */
  readonly value?: Key | undefined
  /** Operand for the target `lease`. Default: 0n, no lease. */
  readonly lease?: LeaseReference | undefined
}

export interface RangeInput extends KeyOptions {
  readonly kind: 'range'
  readonly key: Key
  readonly limit?: number | undefined
  readonly revision?: number | undefined
  readonly sortOrder?: SortOrder | undefined
  readonly sortTarget?: SortTarget | undefined
  readonly keysOnly?: boolean | undefined
  readonly countOnly?: boolean | undefined
  readonly modRevisionMin?: number | undefined
  readonly modRevisionMax?: number | undefined
  readonly createRevisionMin?: number | undefined
  readonly createRevisionMax?: number | undefined
}

export interface PutInput {
  readonly kind: 'put'
  readonly key: Key
  /** Required, except with `ignoreValue`, which keeps the present value. */
  readonly value?: Key | undefined
  readonly lease?: LeaseReference | undefined
  readonly previous?: boolean | undefined
  readonly ignoreValue?: boolean | undefined
  readonly ignoreLease?: boolean | undefined
}

export interface DeleteInput extends KeyOptions {
  readonly kind: 'deleteRange'
  readonly key: Key
  readonly previous?: boolean | undefined
}

/** Runs `success` if all conditions in `compare` hold, else `failure`. The operations are atomic and share one revision. */
export interface TransactionInput {
  readonly compare?: readonly CompareInput[] | undefined
  readonly success?: readonly OperationInput[] | undefined
  readonly failure?: readonly OperationInput[] | undefined
}

export type OperationInput =
  RangeInput | PutInput | DeleteInput | (TransactionInput & { readonly kind: 'transaction' })

/** A transaction that also appends records to topics if all conditions hold. Either all of it happens or nothing. */
export interface RecordTransactionInput extends TransactionInput {
  readonly records: readonly RecordInput[]
}

export interface RecordInput {
  /** The topic must exist. */
  readonly topic: string
  /** Default: chosen by the key, as Kafka clients do. Without a key, each transaction takes the next partition. */
  readonly partition?: number | undefined
  readonly key?: Key | undefined
  /** Without a value, the record is a tombstone for its key. */
  readonly value?: Key | undefined
  readonly headers?: Readonly<Record<string, Key>> | undefined
  /** The timestamp, in milliseconds since 1970. Default: the time of the member. */
  readonly timeMs?: number | undefined
}

export interface RecordTransactionResult extends TransactionResult {
  /** The positions of the records, in the order of the input. Empty if a condition did not hold. */
  readonly records: readonly StoredRecord[]
}

/** The position of a transaction's record. */
export interface StoredRecord {
  readonly topic: string
  readonly partition: number
  /** Undefined if the member that was asked lacks the offset: the topic was deleted meanwhile, or the member was far behind. */
  readonly offset: number | undefined
}

// ---- leases ------------------------------------------------------------------------------------------------------

/** A lease that this program holds. It is renewed automatically until it is released or lost, or the node is closed. */
export interface Lease extends AsyncDisposable {
  readonly id: LeaseId
  readonly ttlSeconds: number
  /** Aborted when the lease is released or lost. The reason is a `QuorateError`. */
  readonly signal: AbortSignal
  /** Revokes the lease, which deletes its keys. Succeeds if the lease has already expired. */
  release(options?: CallOptions): Promise<void>
}

export interface LeaseStatus {
  readonly id: LeaseId
  readonly ttlSeconds: number
  readonly remainingSeconds: number
  /** The keys that are attached to the lease. */
  readonly keys: readonly Uint8Array[]
}

// ---- keys, leases and watches ------------------------------------------------------------------------------------

/**
 * The keys of a cluster, for a program that runs a member of it and for one that is a client. Errors are `QuorateError`s with a
 * code. The caller may change the bytes of its arguments as soon as a call has returned, and may change all results.
 */
export interface KeyStore extends AsyncDisposable {
  put(key: Key, value: Key, options?: PutOptions): Promise<{ revision: number; previous?: KeyValue }>
  get(key: Key, options?: ReadOptions): Promise<KeyValue | undefined>
  /** Returns the pairs whose keys have the prefix, ordered by key. */
  list(prefix: Key, options?: ListOptions): Promise<KeyValueList>
  /** Returns the number of keys with the prefix. */
  count(prefix: Key, options?: ReadOptions & { readonly rangeEnd?: Key | undefined }): Promise<number>
  delete(
    key: Key,
    options?: DeleteOptions,
  ): Promise<{ deleted: number; revision: number; previous?: readonly KeyValue[] }>
  transaction(transaction: TransactionInput, options?: CallOptions): Promise<TransactionResult>
  /** Removes values that were replaced or deleted before `revision`. They can no longer be read or watched. */
  compact(revision: number, options?: CallOptions): Promise<void>

  /** Creates a lease that expires after `ttlSeconds` unless `renewLease` is called in time. */
  grantLease(ttlSeconds: number, options?: CallOptions): Promise<LeaseId>
  /** Creates a lease that is renewed automatically. */
  holdLease(ttlSeconds: number, options?: CallOptions): Promise<Lease>
  /** Resets the remaining time of a lease to its full TTL. Error `lease-not-found`. */
  renewLease(lease: LeaseReference, options?: CallOptions): Promise<{ ttlSeconds: number }>
  revokeLease(lease: LeaseReference, options?: CallOptions): Promise<void>
  getLease(lease: LeaseReference, options?: CallOptions): Promise<LeaseStatus | undefined>

  /**
   * Returns all events from this call on, in order and without gaps. Leaving the loop, `signal` and `close` end the watch. Error
   * `revision-compacted`: the requested history is gone; start from a newer revision.
   */
  watch(key: Key, options?: WatchOptions): AsyncIterableIterator<WatchEvent>
  /** Ends watches and leases, and lets pending calls finish. Later calls fail with `stopped`. */
  close(): Promise<void>
}
