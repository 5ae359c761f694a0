/// <reference lib="esnext.disposable" preserve="true" />

import type { CallOptions, KeyTransaction } from '../api/index.ts'
import type { RecordOptions, Topic, TopicOptions } from '../topics/index.ts'

/** What is left of a value after JSON: a `Date` is a string, and methods are gone. */
export type AsJson<Value> = unknown extends Value
  ? Value
  : Value extends { toJSON(): infer Json }
    ? Json
    : Value extends (...parameters: never[]) => unknown
      ? undefined
      : Value extends object
        ? { [Field in keyof Value]: AsJson<Value[Field]> }
        : Value

export interface JobsOptions<Data> extends Pick<TopicOptions<Data>, 'format'> {
  /** Workers store what their handler returns, as JSON. The status of each job then stays for a day, also without an id. */
  readonly results?: boolean | undefined
}

/**
 * A queue of background jobs, which its first use creates. `Seen` is the data as a handler gets it.
 *
 * Delivery is at least once: after `add` has resolved, the job stays until a handler has finished it or it is a dead letter. It
 * can run again, also during another run, after a worker has died or lost contact. Only `inOrder` keeps jobs in order.
 */
export interface Jobs<Data, Result = unknown, Progress = unknown, Seen = AsJson<Data>> {
  readonly name: string
  /** After `create`, each record in this topic becomes a job. */
  readonly topic: string
  /** Creates `topic`, for producers that write to it. No other call needs it. */
  create(options?: CreateQueueOptions): Promise<void>
  /**
   * Resolves when the job is durable. After `timeout`, `outcome-unknown` and `cancelled`, it may have been added. With an `id`,
   * the call can then be repeated.
   */
  add(data: Data, options?: AddJobOptions): Promise<AddedJob>
  /** A mistake in one job adds none. After any other error, some may have been added. */
  addAll(jobs: readonly NewJob<Data>[], options?: Pick<CallOptions, 'signal'>): Promise<AddedJob[]>
  /** Undefined: no job has this id, or `keepMs` has passed since its end. */
  get(
    id: string,
    options?: Pick<CallOptions, 'signal'>,
  ): Promise<JobStatus<AsJson<Result>, AsJson<Progress>> | undefined>
  /** The job and its children do not start any more, and the signals of running ones abort. False: it is over or missing. */
  cancel(id: string, options?: Pick<CallOptions, 'signal'>): Promise<boolean>
  /** The job does not start before `delayMs` has passed. It never starts earlier than planned. False: no such job waits. */
  postpone(id: string, delayMs: number, options?: Pick<CallOptions, 'signal'>): Promise<boolean>
  /**
   * Gives a job the event that it awaits under this name, now or later. False: the job has one already, has stopped waiting for
   * it, or is finished or cancelled. Error `job-not-found`.
   */
  sendEvent(
    id: string,
    name: string,
    value?: unknown,
    options?: Pick<CallOptions, 'signal'>,
  ): Promise<boolean>
  /**
   * The status now and after changes, until the job is finished, cancelled or dead. A slow loop gets only the newest one. Error
   * `job-not-found`: it has no status, or no more.
   */
  watch(
    id: string,
    options?: Pick<CallOptions, 'signal'>,
  ): AsyncIterableIterator<JobStatus<AsJson<Result>, AsJson<Progress>>>
  /** Waits until the job has finished. Errors: `job-failed` if it is dead or cancelled, `job-not-found`, `timeout`. */
  result(id: string, options?: ResultOptions): Promise<AsJson<Result>>
  /** Creates or replaces a recurring job. Each occurrence adds one job, while the queue has a worker. */
  schedule(name: string, data: Data, options: ScheduleOptions): Promise<Schedule<Seen>>
  /** Jobs that the schedule has added stay. False: there was none. */
  unschedule(name: string, options?: Pick<CallOptions, 'signal'>): Promise<boolean>
  schedules(options?: Pick<CallOptions, 'signal'>): Promise<Schedule<Seen>[]>
  /** Workers get no more jobs, and schedules add none. Running ones go on. */
  pause(options?: Pick<CallOptions, 'signal'>): Promise<void>
  resume(options?: Pick<CallOptions, 'signal'>): Promise<void>
  /** Limits the starts of handlers in all workers together. Undefined removes the limit. */
  setRateLimit(limit: RateLimit | undefined, options?: Pick<CallOptions, 'signal'>): Promise<void>
  /** Limits the running jobs of all workers together. Undefined removes the limit. */
  setConcurrency(limit: number | undefined, options?: Pick<CallOptions, 'signal'>): Promise<void>
  /** Sets the limits that hold for each key on its own. Undefined removes them. */
  setKeyLimits(limits: KeyLimits | undefined, options?: Pick<CallOptions, 'signal'>): Promise<void>
  settings(options?: Pick<CallOptions, 'signal'>): Promise<QueueSettings>
  /**
   * Calls `handler` for jobs until the worker is stopped. A job is finished when the handler resolves, and fails when it throws.
   * Resolves when the cluster knows the worker, or the worker waits for an upgrade of the nodes. Error: `permission-denied`.
   */
  work(
    handler: (job: RunningJob<Seen, Result, Progress>) => Result | PromiseLike<Result>,
    options?: WorkOptions<Seen>,
  ): Promise<JobWorker>
  counts(options?: Pick<CallOptions, 'signal'>): Promise<JobCounts>
  stats(options?: Pick<CallOptions, 'signal'>): Promise<QueueStats>
  /**
   * A page of jobs: waiting ones by priority and arrival, delayed and sleeping ones by their time, finished ones by the end of
   * their `keepMs`, the latest first. A list is no snapshot: a job that moves meanwhile can be on two pages, or on none.
   */
  list(state: JobState, options?: ListJobsOptions): Promise<JobPage<Seen, AsJson<Progress>>>
  /** Removes the waiting jobs with their statuses, and resolves with their number. Running ones go on. */
  drain(options?: DrainOptions): Promise<number>
  /** Since when the oldest job that waits for a worker or runs is due, in milliseconds since 1970. Undefined: there is none. */
  oldestPendingMs(options?: Pick<CallOptions, 'signal'>): Promise<number | undefined>
  /** The dead letters at the time of the call. */
  deadLetters(options?: Pick<CallOptions, 'signal'>): AsyncIterableIterator<DeadLetter<Seen>>
  /** Adds dead letters to the queue again, with their ids, their steps and all attempts. Resolves with their number. */
  retryDeadLetters(options?: DeadLetterOptions<Seen>): Promise<number>
  /** Deletes dead letters, which frees their ids. Resolves with their number. */
  deleteDeadLetters(options?: DeadLetterOptions<Seen>): Promise<number>
}

export interface CreateQueueOptions extends Pick<CallOptions, 'signal'> {
  /** Accepts a topic that has records already. They become jobs. */
  readonly adopt?: boolean | undefined
}

export interface AddJobOptions extends Pick<CallOptions, 'signal'> {
  /** While the queue has a job with this id that is not cancelled, no other is added. Up to 256 characters. */
  readonly id?: string | undefined
  /** Default: `normal`. */
  readonly priority?: JobPriority | undefined
  /** With `id`: takes the place of the job with this id. If that has begun, this one runs after it. */
  readonly replace?: boolean | undefined
  /** How long the status stays after the job has finished or was cancelled. Default: a day with `id` or `results`, else 0. */
  readonly keepMs?: number | undefined
  /** The job does not run before this time has passed, by the wall clock of the cluster's leader. */
  readonly delayMs?: number | undefined
  /** Such as a tenant or an order. Keys take turns, and `setKeyLimits` holds for each. Up to 256 characters. */
  readonly key?: string | undefined
  /** These three replace the worker's options of the same names for this job. */
  readonly attempts?: number | undefined
  readonly backoffMs?: number | undefined
  readonly backoffMsMax?: number | undefined
}

export interface NewJob<Data> extends Omit<AddJobOptions, 'signal'> {
  readonly data: Data
}

/** A child gets a random id. Its parent keeps its outcome, so its `keepMs` is 0 by default. */
export type ChildJob<Data> = Omit<NewJob<Data>, 'id' | 'replace'>

export type ChildOutcome<Result> = { readonly id: string } & (
  | { readonly state: 'finished'; readonly result: Result }
  | { readonly state: 'dead'; readonly error: string }
  | { readonly state: 'cancelled' }
)

export interface AddedJob {
  readonly id: string
  /** False: the queue already has a job with this id, which stays as it is. */
  readonly isNew: boolean
}

export interface ListJobsOptions extends Pick<CallOptions, 'signal'> {
  /** Up to 1,000. Default: 100. */
  readonly limit?: number | undefined
  /** The `next` of the page before. */
  readonly after?: string | undefined
}

export interface JobPage<Data, Progress = unknown> {
  /** They can be fewer than the limit, although more follow. */
  readonly jobs: readonly ListedJob<Data, Progress>[]
  /** Undefined on the last page. */
  readonly next: string | undefined
}

export interface ListedJob<Data, Progress = unknown> {
  readonly id: string
  /** Undefined if `bytes` cannot be decoded. A job that is finished or cancelled keeps only data of up to 8 KiB. */
  readonly data: Data | undefined
  readonly bytes: Uint8Array
  readonly priority: JobPriority
  /** The number of runs that have thrown. */
  readonly attempts: number
  /** When it is due or has become so, in milliseconds since 1970. */
  readonly dueMs: number
  readonly status: JobStatus<unknown, Progress>
}

export interface DrainOptions extends Pick<CallOptions, 'signal'> {
  /** Also removes the delayed and the sleeping jobs, retries included. */
  readonly delayed?: boolean | undefined
  /** Removes the statuses of finished and cancelled jobs instead, which frees their ids and their share of the quota. */
  readonly finished?: boolean | undefined
}

export interface ResultOptions extends Pick<CallOptions, 'signal'> {
  /** Default: no limit. */
  readonly waitMs?: number | undefined
}

/**
 * What the function of `runTransaction` gets. Its keys, records and jobs commit together or not at all. Topics and queues must
 * be of the same node or client.
 */
export interface TransactionKeys extends KeyTransaction {
  /** The topic must exist. */
  publish<Value>(topic: Topic<Value>, value: NoInfer<Value>, options?: RecordOptions): void
  publishTombstone<Value>(
    topic: Topic<Value>,
    key: string | Uint8Array,
    options?: Omit<RecordOptions, 'key'>,
  ): void
  /** The commit waits for this call and the next two, awaited or not. */
  addJob<Data, Result, Progress, Seen>(
    queue: Jobs<Data, Result, Progress, Seen>,
    data: NoInfer<Data>,
    options?: Omit<AddJobOptions, 'signal'>,
  ): Promise<AddedJob>
  cancelJob<Data, Result, Progress, Seen>(
    queue: Jobs<Data, Result, Progress, Seen>,
    id: string,
  ): Promise<boolean>
  postponeJob<Data, Result, Progress, Seen>(
    queue: Jobs<Data, Result, Progress, Seen>,
    id: string,
    delayMs: number,
  ): Promise<boolean>
}

/** It needs either `cron` or `everyMs`. */
export interface ScheduleOptions extends Pick<CallOptions, 'signal'> {
  /** Five fields, six with seconds first, or a name such as `@daily`. */
  readonly cron?: string | undefined
  /** The time zone of `cron`, such as `Europe/Berlin`. Default: UTC. */
  readonly timeZone?: string | undefined
  /** The occurrences are the multiples of this time since 1970. At least 100. */
  readonly everyMs?: number | undefined
  /** Which of the occurrences that no worker was there for, or that a pause has held back, get a job. Default: `last`. */
  readonly missed?: 'last' | 'all' | undefined
  /** With `skip`, an occurrence gets no job while the one before waits or runs. Default: `allow`. */
  readonly overlap?: 'allow' | 'skip' | undefined
  readonly priority?: JobPriority | undefined
  /** How long the status of each job stays after its end. Default: a day in a queue with results, else 0. */
  readonly keepMs?: number | undefined
}

export interface Schedule<Data> extends Omit<ScheduleOptions, 'signal'> {
  readonly name: string
  /** Undefined if it cannot be decoded. */
  readonly data: Data | undefined
  /** The first occurrence without a job, and the last with one, in milliseconds since 1970. */
  readonly nextMs: number | undefined
  readonly lastMs: number | undefined
}

export interface Job<Data> {
  /** The same in each run. Unless the caller has chosen it, no other job of any queue has it. Use it for idempotence. */
  readonly id: string
  readonly data: Data
  /** The key with which it was added. */
  readonly key?: string | undefined
  /** 1, plus the number of runs that have thrown. */
  readonly attempt: number
  /** Aborted when the handler should end: its lock was lost, its time is over, it was cancelled, or `stop` waits no longer. */
  readonly signal: AbortSignal
  /** The time of the occurrence that has added a recurring job, in milliseconds since 1970. */
  readonly scheduledMs?: number | undefined
}

/** A job in its handler. */
export interface RunningJob<Data, Result = unknown, Progress = unknown> extends Job<Data> {
  /** Stores a value of up to 4 KiB of JSON in the status, at most ten times a second. */
  progress(value: Progress): void
  /**
   * Runs `work` like `runTransaction`, and finishes the job in the same transaction, with the result of `work`. So its changes
   * happen exactly once, however often the handler runs. Errors: `cancelled` if the job is cancelled or finished, `job-lock-lost`
   * if this run is over. A `conflict` or a failure of the cluster uses up no attempt.
   */
  commit<Committed extends Result>(work: (keys: TransactionKeys) => Promise<Committed>): Promise<Committed>
  /** Returns an error to throw. The job then runs again after this time, and uses up no attempt. */
  retryAfter(delayMs: number): Error
  /**
   * Runs `work` and records its value as JSON. Later runs of the job get that value, and do not call `work`. Each step of a job
   * needs a name of its own. Errors: those of `work` and of `commit`, `invalid-argument`, `request-too-large`.
   */
  step<Value>(name: string, work: () => Value | PromiseLike<Value>): Promise<AsJson<Value>>
  /** A step whose function is a transaction. It is recorded in that transaction, so its changes happen exactly once. */
  commitStep<Value>(name: string, work: (keys: TransactionKeys) => Promise<Value>): Promise<AsJson<Value>>
  /**
   * Lets the job sleep without a slot. As with the next two calls, this run then ends without returning from it. The handler
   * later runs again from its start, and the call resolves at once.
   */
  sleep(name: string, delayMs: number): Promise<void>
  /** Resolves with the value that `sendEvent` has given, also earlier, or with undefined after `timeoutMs`. */
  waitForEvent<Value = unknown>(name: string): Promise<AsJson<Value>>
  waitForEvent<Value = unknown>(
    name: string,
    options: { readonly timeoutMs?: number | undefined },
  ): Promise<AsJson<Value> | undefined>
  /**
   * Adds jobs to a queue once, and resolves with their results when all are over. Error `job-failed`: one is dead or cancelled.
   * With `settled`, it resolves with the outcome of each instead.
   */
  children<Child, ChildResult, ChildProgress, Seen>(
    name: string,
    queue: Jobs<Child, ChildResult, ChildProgress, Seen>,
    jobs: readonly ChildJob<NoInfer<Child>>[],
    options?: { readonly settled?: false | undefined },
  ): Promise<AsJson<ChildResult>[]>
  children<Child, ChildResult, ChildProgress, Seen>(
    name: string,
    queue: Jobs<Child, ChildResult, ChildProgress, Seen>,
    jobs: readonly ChildJob<NoInfer<Child>>[],
    options: { readonly settled: true },
  ): Promise<ChildOutcome<AsJson<ChildResult>>[]>
}

export interface WorkOptions<Data> {
  /** Handlers that run at the same time, up to 10,000. Default: 1. */
  readonly concurrency?: number | undefined
  /** After this time a run counts as thrown, its signal is aborted, and its slot is free. Default: no limit. */
  readonly timeoutMs?: number | undefined
  /** A job that has thrown this often since its last step is a dead letter. Default: 5. */
  readonly attempts?: number | undefined
  /** The wait after the first failure. It doubles each time, and gets up to a quarter more at random. Default: 1,000. */
  readonly backoffMs?: number | undefined
  /** The longest such wait. Default: an hour, or `backoffMs` if that is longer. */
  readonly backoffMsMax?: number | undefined
  /** Returning false makes the job a dead letter at once. */
  readonly retryIf?: ((error: unknown, job: Job<Data>) => boolean) | undefined
  /**
   * A job whose worker died or lost the lock this often is a dead letter. In its last two runs, the worker does nothing else, so
   * a job that kills its worker takes no others with it. Default: 6.
   */
  readonly interruptions?: number | undefined
  /**
   * Gets what a handler has thrown, with its job. Without a job, it is a dead letter, a lost lock, or a lasting problem of the
   * worker, which keeps trying. Default: a warning for those without a job.
   */
  readonly onError?: ((error: unknown, job: Job<Data> | undefined) => void) | undefined
}

/** It keeps the program alive until it is stopped. Closing its node or client stops it with a timeout of two seconds. */
export interface JobWorker extends AsyncDisposable {
  /**
   * Takes no more jobs, and waits for the running ones. After `timeoutMs` (default: 30,000) their signals are aborted. Their
   * handlers get two more seconds to clean up, and the jobs return to the queue without using up an attempt.
   */
  stop(options?: { readonly timeoutMs?: number | undefined }): Promise<void>
}

export interface DeadLetter<Data> {
  readonly id: string
  /** Undefined if `bytes` cannot be decoded. */
  readonly data: Data | undefined
  readonly bytes: Uint8Array
  /** The message of the last error, or another reason. */
  readonly error: string
  /** The stack of that error, followed by those of its causes. Empty if nothing was thrown. */
  readonly stack: string
  /** The number of runs that have thrown. */
  readonly attempts: number
  /** When it became a dead letter, in milliseconds since 1970. */
  readonly timeMs: number
}

export interface DeadLetterOptions<Data> extends Pick<CallOptions, 'signal'> {
  /** Selects the dead letters. Default: all. */
  readonly where?: ((letter: DeadLetter<Data>) => boolean) | undefined
}

/** A job is `delayed` until its time or its next attempt, and `sleeping` while it waits in a step. */
export type JobState = 'waiting' | 'delayed' | 'running' | 'sleeping' | 'finished' | 'cancelled' | 'dead'

export interface JobCounts {
  /** Waiting or running. */
  readonly pending: number
  /** Delayed or sleeping. */
  readonly delayed: number
  readonly dead: number
}

export interface QueueStats {
  readonly waiting: number
  readonly running: number
  readonly delayed: number
  /** The delayed jobs whose time has come. They become `waiting` within milliseconds, unless very many are due at once. */
  readonly overdue: number
  readonly sleeping: number
  readonly dead: number
  /** One that has died counts until its lease ends, after 30 seconds. */
  readonly workers: number
}

/** A worker gets a job only if none with a higher priority can start. */
export type JobPriority = 'high' | 'normal' | 'low'

/** Its `state` tells which other fields it has. The job of a worker that has died is `running` until its lock expires. */
export type JobStatus<Result = unknown, Progress = unknown> = JobStatusFields<Progress> &
  (
    | { readonly state: 'waiting' | 'running' | 'sleeping' | 'cancelled'; readonly result?: undefined }
    | { readonly state: 'delayed'; readonly dueMs: number; readonly result?: undefined }
    | { readonly state: 'dead'; readonly error: string; readonly result?: undefined }
    | {
        readonly state: 'finished'
        /** It is stored only if the worker has opened the queue with the option `results`. */
        readonly result: Result
      }
  )

/** What a status has in every state. */
export interface JobStatusFields<Progress> {
  readonly id: string
  /** The number of runs that have thrown. */
  readonly attempts: number
  /** The message of the last error. */
  readonly error?: string | undefined
  /** When a delayed or sleeping job goes on, in milliseconds since 1970. */
  readonly dueMs?: number | undefined
  /** When it got this state. */
  readonly timeMs: number
  /** Missing if it is normal. */
  readonly priority?: JobPriority
  readonly key?: string
  /** What a handler has reported last. */
  readonly progress?: Progress
}

/** At most `count` handlers start in any `perMs` milliseconds. */
export interface RateLimit {
  readonly count: number
  readonly perMs: number
}

/** They hold for each key on its own, and not for jobs without a key. */
export interface KeyLimits {
  /** One job of a key runs at a time, in the order in which they became due. It holds the others back until it is over. */
  readonly inOrder?: boolean | undefined
  readonly concurrency?: number | undefined
  readonly rateLimit?: RateLimit | undefined
}

export interface QueueSettings {
  readonly isPaused: boolean
  readonly rateLimit: RateLimit | undefined
  /** The most jobs that all workers together run at a time. Missing if there is no such limit. */
  readonly concurrency?: number | undefined
  readonly keyLimits?: KeyLimits | undefined
}
