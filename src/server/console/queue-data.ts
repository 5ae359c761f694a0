/** What the browser gets about job queues. */
import type {
  ChildReport,
  JobReport,
  ListedJobReport,
  QueueSummary,
  ScheduleReport,
  StateName,
} from '../job-reports/index.ts'

/** A part of a report, or why it is missing. Each part needs other permissions. */
export type Part<Value> = { readonly value: Value } | { readonly problem: string }

export type Removal = 'retry' | 'delete'

/** The quota that all queues share, and how much of it they use. */
export interface Quota {
  readonly usedBytes: number
  readonly quotaBytes: number
}

export interface ReportedQueue extends QueueSummary {
  /** How long the oldest job that waits or runs has been due, by the clock of the server. */
  readonly oldestSeconds: number | undefined
}

export interface QueuesReport extends Quota {
  readonly queues: readonly ReportedQueue[]
  /** The number of queues on all pages. */
  readonly total: number
}

export interface Page<Item> {
  readonly items: readonly Item[]
  /** The number of items before this page. */
  readonly position: number
  readonly total: number
  /** Where the next page begins. Undefined on the last one. */
  readonly next: string | undefined
}

/** What the visitor may change in a queue. */
export interface QueueRights {
  readonly mayPause: boolean
  /** Whether the visitor may retry and delete dead letters. */
  readonly mayRepair: boolean
}

export interface QueueDetails extends ReportedQueue, Quota, QueueRights {
  /** The time of the counts, by the clock of the server. */
  readonly readMs: number
  readonly settings: Part<{
    readonly limits: readonly (readonly [title: string, text: string])[]
    readonly schedules: Page<Omit<ScheduleReport, 'data'>>
  }>
  /** The keys with the most waiting jobs. */
  readonly keys: Part<readonly { readonly key: string; readonly waiting: number; readonly running: number }[]>
  readonly listedState: StateName
  /** The jobs in `listedState`, with only the beginnings of their data and results, and without stacks. */
  readonly jobs: Part<Page<ListedJobReport>>
}

export interface QueueReport {
  /** Absent: there is no such queue that the user may see. */
  readonly queue?: QueueDetails | undefined
}

export interface JobDetails extends JobReport, QueueRights {
  /** The children of the requested step, or else of the first step that has some, with the beginnings of their results. */
  readonly children: (Page<ChildReport> & { readonly step: string }) | undefined
}

export interface OneJobReport {
  /** Absent: the queue has no such job. */
  readonly job?: JobDetails | undefined
}

/** One step of retrying or deleting dead letters. */
export interface RemovalStep {
  readonly removedCount: number
  /** False: the same request may remove more. */
  readonly isDone: boolean
}
