import type { Logger, Time } from '../../base/io/index.ts'
import type { AccessControl } from '../../cluster/auth/index.ts'
import type { CatalogAddition } from '../../cluster/catalog/index.ts'
import type { Group, ProposeOptions } from '../../replication/groups/index.ts'
import type { Applied, ConsistentCoreReads, SessionStamp, TransactionOperation } from '../mvcc/index.ts'

/** The node that the service runs on. */
export interface JobNode {
  readonly group: Pick<
    Group<Applied>,
    'propose' | 'readBarrier' | 'waitApplied' | 'isSettledLeader' | 'isUpToDate'
  >
  readonly core: ConsistentCoreReads
  readonly time: Time
  readonly logger: Logger
  /** The users and their permissions. Without it, everybody may do everything. */
  readonly users?: AccessControl | undefined
  readonly quotaBytes: number
  /** Whether the node is so short of disk space or memory that it takes no more jobs. */
  isShort(): boolean
  /** Reserves space for the keys of a transaction. Error: `disk-full`. */
  reserve(keys: JobKeys): void
}

/** Who makes a call, and how long it may take. */
export interface JobCaller {
  /** Returns who the client is, while access control is on. Missing for the node itself, which needs no permission. */
  readonly identify?: (() => { readonly user: string | undefined; readonly host: string }) | undefined
  readonly timeoutMs: number
  readonly guard?: ProposeOptions['guard']
}

/** The part of a transaction that changes keys and the catalog. */
export interface JobKeys {
  readonly transaction: TransactionOperation
  readonly additions: readonly CatalogAddition[]
}

export interface JobWriteOptions {
  /** The keys that change together with the operations, all or nothing. It may only put and delete keys, and has no `failure`. */
  readonly transaction?: TransactionOperation | undefined
  /** The records that the transaction appends to their topics. */
  readonly records?: readonly JobRecord[] | undefined
  readonly session?: SessionStamp | undefined
}

export interface JobRecord {
  readonly topic: string
  readonly partition?: number | undefined
  readonly key?: Uint8Array | undefined
  readonly value?: Uint8Array | undefined
  readonly headers?: readonly { readonly key: string; readonly value: Uint8Array | undefined }[]
  readonly timestamp?: number
}

/** Part of the error for a queue that is being migrated. A worker that finds it there keeps waiting, without a time limit. */
export const notMigratedText = 'of an earlier release is not migrated yet'

/** What the service needs of the topics. */
export interface JobTopics {
  /**
   * Appends records through the outbox. `decide` gets them as additions to the catalog, and proposes the command that has them.
   * The `suffix` of its decision is undefined if that command has changed nothing.
   */
  transact<Decision extends { readonly revision: number; readonly suffix: string | undefined }>(
    records: readonly JobRecord[],
    timeoutMs: number,
    decide: (additions: readonly CatalogAddition[], timeoutMs: number) => Promise<Decision>,
  ): Promise<{ readonly decision: Decision }>
  /** Returns the id of a topic, or undefined if there is none. */
  idOf(topic: string): string | undefined
  /**
   * Resolves when the jobs that an earlier release has left in the topics of this queue are copied. Undefined: there are none.
   * Errors: `cluster-version-too-low` until all nodes are upgraded, and then `leader-wait-timeout` with `notMigratedText`.
   */
  migrated(queue: string, timeoutMs: number): Promise<void> | undefined
}

/** Takes the responses of a stream to its client. */
export interface Sink<Response> {
  /** Returns false if the client has to read first. The stream then waits for `Feed.resume`. */
  send(response: Response): boolean
  /** Ends the stream. After a retriable error, the client should open another. */
  fail(error: unknown): void
}

/** An open stream, as its transport controls it. */
export interface Feed {
  /** The client has read enough, so the stream may send again. */
  resume(): void
  /** The client has gone, or wants no more. */
  close(): void
}
