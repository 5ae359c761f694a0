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
  /** Stops the node, because this error is a bug. */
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
   * Copies a page of the records from the position on, or as many as the quota allows. Errors: `disk-full` if it allows none;
   * `topic-not-found` if the queue no longer has this topic; the reason of the signal; those of reads and proposals.
   */
  copy(source: Source, signal: AbortSignal, isOverQuota?: boolean): Promise<Progress>
}

/** Turns the records of one page into jobs, in their order. */
export interface Translation {
  /** Returns the job of a record, or undefined if an earlier release has finished, replaced or removed it. */
  jobOf(record: CommittedRecord): CopiedJob | undefined
  /** Resolves with the keys that must change together with the jobs so far, if there are any. */
  transaction(): Promise<TransactionOperation | undefined>
}

/** The queues that an earlier release has kept in topics. */
export interface OldQueues {
  /** Returns the name of the old queue that a topic may belong to, judging by the topic's name. */
  queueOf(topic: Topic): string | undefined
  /** Returns the topics of an old queue, and none for any other queue. */
  topicsOf(queue: string): readonly Topic[]
  isMigrated(queue: string): boolean
  /** Copies all that the queue has now. It can be called again after any error. */
  migrate(queue: string, pages: Pages, signal: AbortSignal): Promise<void>
  /** Copies what programs of that release have changed since, apart from records. */
  follow(queue: string, signal: AbortSignal): Promise<void>
  /** Returns the translation for a page of an old queue, and undefined for any other queue. */
  translationOf(source: Source, page: CommittedPage): Translation | undefined
}
