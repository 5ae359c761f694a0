import type { ReceivedRecord } from '../../kafka/client/index.ts'
import type { KafkaLink } from '../../sdk/topics/index.ts'
import type { Plan } from '../plan/index.ts'
import type { StateStores } from '../state/index.ts'

export const sessionMsDefault = 10_000

export interface WorkerSettings {
  readonly link: KafkaLink
  /** Its name is that of the consumer group, and begins the transactional ids. */
  readonly plan: Plan
  /** The worker closes them. */
  readonly stores: StateStores
  /** Makes it a worker of a batch job. */
  readonly bounds?: Bounds | undefined
  /** Of new shuffle topics. Default: as many as the largest source has. */
  readonly partitions?: number | undefined
  /** Of the topics that the worker creates. Default: that of the cluster. */
  readonly replicas?: number | undefined
  /** For all records that the worker writes. */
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
  /** The offsets to read in a partition of a source, by its real name. */
  rangeOf(topic: string, partition: number): { readonly start: number; readonly end: number }
  /** Whether a record of a source belongs to the input. */
  keeps(record: ReceivedRecord): boolean
  /** The real name of a source or an output. */
  topicOf(name: string): string
}

/** What all workers of a program have committed. */
export interface ProgramStatus {
  /** The sums of all tasks. */
  readonly lag: number
  readonly lateRecords: number
  readonly deadLetters: number
  /** The least one of the source partitions that have one. */
  readonly watermarkMs: number | undefined
  readonly tasks: readonly TaskStatus[]
}

export interface TaskStatus {
  readonly stage: string
  /** Its input. */
  readonly topic: string
  readonly partition: number
  /** The next record to process. */
  readonly offset: number
  /** The offsets from there to the end of the input. Transactions take some for their markers. */
  readonly lag: number
  readonly watermarkMs: number | undefined
  readonly lateRecords: number
  readonly deadLetters: number
  /** Only tasks of batch jobs finish. */
  readonly isFinished: boolean
  /** What this worker does with it. Undefined: nothing. */
  readonly here: 'restoring' | 'running' | undefined
}
