import type { StoredTable } from '../program/index.ts'
import type { ProgramStatus } from '../worker/index.ts'

export interface WorkerOptions {
  /**
   * Where the worker keeps its copy of the state; the changelogs have all of it too. Workers can share a directory. With false,
   * the state is kept in memory. Default: `quorate.state`.
   */
  readonly stateDirectory?: string | false | undefined
  /**
   * The number of partitions of the internal topics, fixed at the first start. Up to this many workers can share a keyed
   * operator. Default: as many as the largest source has.
   */
  readonly partitions?: number | undefined
  /** The replication factor of the topics that the worker creates. Default: that of the cluster. */
  readonly replicas?: number | undefined
  /** The compression of all records that the worker writes. */
  readonly compression?: 'none' | 'gzip' | 'snappy' | 'lz4' | 'zstd' | undefined
  /**
   * The time between commits. Each stage delays a result by up to this time, and a longer one combines more records. Default:
   * 100.
   */
  readonly commitIntervalMs?: number | undefined
  /** After this time the others take the tasks of a dead or paused worker. At least 6,000. Default: 10,000. */
  readonly sessionMs?: number | undefined
  /** If a handler takes this long or commits fail for this long, the worker gives up its tasks for a while. Default: 60,000. */
  readonly handlerTimeoutMs?: number | undefined
}

export interface QueryOptions {
  /** How long the query waits for its row. Default: 7,000. */
  readonly timeoutMs?: number | undefined
  readonly signal?: AbortSignal | undefined
}

/** A running worker. It keeps the process alive until it ends. Closing its node or client stops it. */
export interface StreamWorker extends AsyncDisposable {
  /**
   * Resolves after `stop`. Rejects if the worker cannot go on, for example at a record that fails. Like any promise, it then ends
   * the process unless somebody handles it.
   */
  readonly done: Promise<void>
  /** Commits what is done, and hands the tasks to the other workers. It takes at most ten seconds. */
  stop(): Promise<void>
  /** The progress of all workers, as they have committed it. */
  status(): Promise<ProgramStatus>
  /**
   * Returns the committed row of a table, whichever worker has it, or undefined if there is none. Errors: `timeout` while its
   * task moves or is restored, `overloaded`, `stopped`, `cancelled`.
   */
  get<Value>(
    table: StoredTable<Value>,
    key: string | number | bigint,
    options?: QueryOptions,
  ): Promise<Value | undefined>
  get<Value = unknown>(
    table: string,
    key: string | number | bigint,
    options?: QueryOptions,
  ): Promise<Value | undefined>
}
