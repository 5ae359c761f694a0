import type { Logger, Time } from '../../base/io/index.ts'
import type { CatalogReads } from '../../cluster/catalog/index.ts'
import type { CopiedJob } from '../../etcd/codec/index.ts'
import type { JobService } from '../../etcd/job-service/index.ts'
import type { TransactionOperation } from '../../etcd/mvcc/index.ts'
import type { CommittedPage, CommittedRecord, Topic, TopicBroker } from '../../kafka/broker/index.ts'

/** The voter that the bridge runs on. */
export interface BridgeNode {
  readonly time: Time
  readonly logger: Logger
  readonly catalog: Pick<CatalogReads, 'onChange'>
  readonly broker: Pick<TopicBroker, 'topics' | 'topic' | 'topicById' | 'committed'>
  readonly jobs: Pick<JobService, 'copy' | 'readLocally'>
  readonly quotaBytes: number
  /** Whether this node leads group 0, and the cluster version allows jobs. */
  isInCharge(): boolean
  /** Gets an error that is a bug. */
  failed(error: unknown): void
}

/** A partition whose records belong to a queue. */
export interface Source {
  readonly queue: string
  readonly topic: Topic
  readonly partition: number
}

/** The state of a partition after a page. */
export interface Progress {
  /** The records from `start` to `position` are copied, and can be deleted. Those up to `end` are left. */
  readonly start: number
  readonly position: number
  readonly end: number
}

export interface Pages {
  /**
   * Copies the records behind the position, or as many as the quota allows. Errors: `disk-full` if it allows none;
   * `topic-not-found` if the queue no longer has this topic; the reason of the signal; those of reads and proposals.
   */
  copy(source: Source, signal: AbortSignal, isOverQuota?: boolean): Promise<Progress>
}

/** Turns the records of one page into jobs, in their order. */
export interface Translation {
  /** Returns undefined for a record that no longer counts. */
  jobOf(record: CommittedRecord): CopiedJob | undefined
  /** Resolves with the keys that must change together with the jobs so far, if there are any. */
  transaction(): Promise<TransactionOperation | undefined>
}

/** The queues that an earlier release has kept in topics. */
export interface OldQueues {
  /** Returns the queue that a topic shows to be such a one. */
  queueOf(topic: Topic): string | undefined
  /** Returns no topics unless the queue is such a one. */
  topicsOf(queue: string): readonly Topic[]
  isMigrated(queue: string): boolean
  /** Copies all that the queue has now. It can be called again after any error. */
  migrate(queue: string, pages: Pages, signal: AbortSignal): Promise<void>
  /** Copies what programs of that release have changed since, apart from records. */
  follow(queue: string, signal: AbortSignal): Promise<void>
  /** Returns undefined unless the queue is such a one. */
  translationOf(source: Source, page: CommittedPage): Translation | undefined
}
