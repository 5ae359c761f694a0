import type { ReceivedRecord } from '../../kafka/client/index.ts'
import type { KafkaLink } from '../../sdk/topics/index.ts'
import type { Plan } from '../plan/index.ts'
import type { StateStores } from '../state/index.ts'

export const sessionMsDefault = 10_000

export interface WorkerSettings {
  readonly link: KafkaLink
  /** The plan. Its name is that of the consumer group, and the prefix of the transactional ids. */
  readonly plan: Plan
  /** The stores for the tasks. The worker closes them. */
  readonly stores: StateStores
  /** The input of a batch job. It is set only for a worker of such a job. */
  readonly bounds?: Bounds | undefined
  /** The partition count of new shuffle topics. Default: as many as the largest source has. */
  readonly partitions?: number | undefined
  /** The replication factor of the topics that the worker creates. Default: that of the cluster. */
  readonly replicas?: number | undefined
  /** The compression of all records that the worker writes. */
  readonly compression?: 'none' | 'gzip' | 'snappy' | 'lz4' | 'zstd' | undefined
  readonly commitIntervalMs?: number | undefined
  /** After this time, the others take the tasks of a silent worker, and its open transaction is aborted. */
  readonly sessionMs?: number | undefined
  /** A worker gives up its tasks if a handler takes this long, or its commits fail for this long. */
  readonly handlerTimeoutMs?: number | undefined
  /** Shuffle records stay for one or two of these intervals after they were processed. */
  readonly purgeIntervalMs?: number | undefined
  /** Tells of a problem that the worker tries to overcome. Default: that of the link. */
  readonly warn?: ((text: string) => void) | undefined
}

/** The input of a batch job. */
export interface Bounds {
  /** Returns the offsets to read in a partition of a source. `topic` is a result of `topicOf`. */
  rangeOf(topic: string, partition: number): { readonly start: number; readonly end: number }
  /** Whether a record of a source belongs to the input. */
  keeps(record: ReceivedRecord): boolean
  /** Returns the topic that the job really uses for a source or an output, which may be a staged one. */
  topicOf(name: string): string
}

/** What all workers of a program have committed. */
export interface ProgramStatus {
  /** The sum of the lags of all tasks. `lateRecords` and `deadLetters` are such sums too. */
  readonly lag: number
  readonly lateRecords: number
  readonly deadLetters: number
  /** The least watermark of the source partitions that have one. */
  readonly watermarkMs: number | undefined
  readonly tasks: readonly TaskStatus[]
}

export interface TaskStatus {
  readonly stage: string
  /** The input topic of the task. */
  readonly topic: string
  readonly partition: number
  /** The offset of the next record to process. */
  readonly offset: number
  /** The number of offsets from `offset` to the end of the input. Transactions take some for their markers. */
  readonly lag: number
  readonly watermarkMs: number | undefined
  readonly lateRecords: number
  readonly deadLetters: number
  /** True when the task has finished, which only tasks of batch jobs do. */
  readonly isFinished: boolean
  /** What this worker does with the task. Undefined if it does not have it. */
  readonly here: 'restoring' | 'running' | undefined
}
