import type { KeyStore } from '../../sdk/api/index.ts'
import type { Plan } from '../plan/index.ts'
import type { StateStores } from '../state/index.ts'
import type { WorkerSettings } from '../worker/index.ts'

/** The offsets from `start` up to but excluding `end`. */
export interface OffsetRange {
  readonly topic: string
  readonly partition: number
  readonly start: number
  readonly end: number
}

/** The name and the input of a batch job. Without a range, the job reads all that its topics have at its first start. */
export interface BatchInput {
  /**
   * The name of the job. Workers with the same name share it, and its output is published once. With `until`, the default is the
   * time range.
   */
  readonly job?: string | undefined
  /**
   * The job reads only records with a timestamp from this time on, but tables from their start. A number is milliseconds since
   * 1970.
   */
  readonly from?: Date | number | undefined
  /**
   * The job reads only records with an earlier timestamp, except in tables with a `time` of their own. It must not be in the
   * future.
   */
  readonly until?: Date | number | undefined
  /** Asserts that all deleted records are older than `from`. Otherwise the job fails if it cannot prove that itself. */
  readonly deletedAreOlder?: boolean | undefined
  /** Of a topic that is named here, only these ranges are read. */
  readonly offsets?: readonly OffsetRange[] | undefined
  /** By source topic, a prefix of keys. The job reads these keys and their values instead of the topic. */
  readonly keys?: Readonly<Record<string, string>> | undefined
  /** The revision at which `keys` are read. Default: the current one at the first start. */
  readonly revision?: number | undefined
}

export interface BatchProgress {
  readonly job: string
  readonly phase: 'preparing' | 'running' | 'publishing'
  /** The offsets of the input that all workers have committed. Transaction markers and filtered records have offsets, too. */
  readonly offsetsRead: number
  readonly offsetCount: number
  readonly tasksFinished: number
  readonly taskCount: number
}

export interface BatchResult {
  readonly job: string
  /** The number of records that each output topic has got. */
  readonly outputs: Readonly<Record<string, number>>
  readonly publishedAtMs: number
  /** True if the job had been published before this call, which has added nothing. */
  readonly wasPublished: boolean
}

/** What the worker of a job needs. */
export interface JobSettings extends Omit<WorkerSettings, 'plan' | 'stores' | 'bounds'> {
  readonly job: string
  readonly deletedAreOlder?: boolean | undefined
  /** Compiles the program. `name` is the prefix of its internal topics. */
  planOf(name?: string): Plan
  /** The keys of the cluster. Undefined for a client that is connected only to Kafka brokers. */
  readonly keyStore: Pick<KeyStore, 'list'> | undefined
  openStores(name: string): Promise<StateStores>
  removeStores(name: string): Promise<void>
  readonly signal?: AbortSignal | undefined
  readonly onProgress?: ((progress: BatchProgress) => void) | undefined
}
