import type { KeyValue } from '../../etcd/mvcc/index.ts'
import type { Key, PutOptions, RecordInput, TransactionInput } from './contract.ts'

/** The keys as a transaction sees them: as they were at its first read, with its own changes. */
export interface KeyTransaction {
  /** Returns the pair of a key. If this transaction has put the key, its version and revisions are 0. */
  get(key: Key): Promise<KeyValue | undefined>
  getText(key: Key): Promise<string | undefined>
  getJson<T>(key: Key): Promise<T | undefined>
  /** Returns the pairs whose keys have the prefix, ordered by key. */
  list(prefix: Key): Promise<readonly KeyValue[]>
  put(key: Key, value: Key, options?: Pick<PutOptions, 'lease' | 'ttlSeconds'>): void
  putJson(key: Key, value: unknown, options?: Pick<PutOptions, 'lease' | 'ttlSeconds'>): void
  delete(key: Key): void
  /** Appends a record to a topic if the transaction commits, atomically with its keys. etcd lacks this call. */
  append(record: RecordInput): void
}

/** One run of the function of a transaction, as topics and job queues see it. */
export interface OpenTransaction extends KeyTransaction {
  /** Appends a record that is not ready yet, in the order of the calls. If the promise rejects, so does the transaction. */
  appendLater(record: Promise<RecordInput>): void
  /** Runs `work` after the earlier work for this key. The commit waits for it, and fails if it does. */
  defer<Result>(key: string, work: () => Promise<Result>): Promise<Result>
  /** Returns the committer of this run, which the first call creates. A run without a committer commits through the store. */
  committer<Own extends Committer>(create: () => Own): Own
  /** Whether a read or deferred work of this run has failed with this error. */
  hasFailedWith(error: unknown): boolean
  /** Calls `listener` when this run ends: with undefined if it has committed, and otherwise with the error. */
  onEnd(listener: (error: unknown) => void): void
}

/** Commits a transaction together with changes of its own. */
export interface Committer {
  /** Resolves with false if the compares, or its own conditions, do not hold. */
  commit(input: TransactionInput, signal: AbortSignal): Promise<boolean>
}

/** A topic or a job queue in a transaction. It supplies the calls for itself, because its code is loaded lazily. */
export interface Participant<Calls> {
  /** Returns the calls for this transaction, or undefined if the participant does not belong to `owner`, a node or client. */
  joinTransaction(transaction: OpenTransaction, owner: object): Partial<Calls> | undefined
}
