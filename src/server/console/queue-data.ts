/** What the browser gets about job queues. */
import type {
  DeadRange,
  JobCounts,
  JobPriority,
  ListedState,
  QueueSettings,
  QueueStats,
} from '../../kafka/jobs/index.ts'

/** A part of a report, or why it is missing. Each part needs other nodes and other permissions. */
export type Part<Value> = { readonly value: Value } | { readonly problem: string }

export interface QueueSummary {
  readonly name: string
  readonly counts: Part<JobCounts>
  readonly stats: Part<QueueStats>
  /** Jobs are due, and no worker is there for them. */
  readonly isStalled: boolean
  /** How long the oldest pending job has been due, by the clock of the server. Null: there is none. */
  readonly oldestSeconds: Part<number | null>
  readonly settings: Part<QueueSettings>
}

export interface QueuesReport {
  readonly queues: readonly QueueSummary[]
  /** Of all pages. */
  readonly total: number
}

export interface ScheduleFacts {
  readonly timing: string
  readonly missed: string
  readonly lastMs: number | undefined
  readonly nextMs: number | undefined
}

export interface SchedulePage {
  readonly schedules: readonly { readonly name: string; readonly facts: Part<ScheduleFacts> }[]
  /** The first name of the next page. */
  readonly next: string | undefined
}

export interface LetterPlace {
  readonly partition: number
  readonly offset: number
}

export interface ReportedLetter extends LetterPlace {
  readonly id: string
  readonly timeMs: number
  readonly attempts: number
  readonly error: string
  readonly stack: string
  /** The beginning of the data, in Base64. */
  readonly value: string
  readonly valueBytes: number
}

export interface LetterPage {
  readonly topic: string
  /** Of all letters. */
  readonly ranges: readonly DeadRange[]
  readonly letters: readonly ReportedLetter[]
  readonly next: LetterPlace | undefined
}

export interface ReportedJob {
  readonly id: string
  readonly priority: JobPriority
  readonly dueMs: number
  readonly attempts: number
  /** The beginning of its JSON. */
  readonly progress: string | undefined
  /** The beginning of the data, in Base64. */
  readonly value: string
  readonly valueBytes: number
}

export interface JobListPage {
  readonly state: ListedState
  readonly jobs: readonly ReportedJob[]
  readonly next: string | undefined
}

/** The progress and the result are the beginnings of their JSON. */
export interface ReportedStatus {
  readonly state: string
  readonly timeMs: number
  readonly attempts: number
  readonly dueMs: number | undefined
  readonly priority: string
  readonly error: string | undefined
  readonly progress: string | undefined
  readonly result: string | undefined
}

export interface QueueDetails extends QueueSummary {
  readonly jobs: Part<JobListPage>
  /** Of the job that was asked for. Null: it has none. */
  readonly status?: Part<ReportedStatus | null> | undefined
  readonly schedules: Part<SchedulePage>
  readonly letters: Part<LetterPage>
}

export interface QueueReport {
  /** Absent: there is no such queue that the user may see. */
  readonly queue?: QueueDetails | undefined
}

/** One step of retrying or deleting dead letters. The same request does the next one. */
export interface RemovalStep {
  readonly removedCount: number
  readonly isDone: boolean
}
