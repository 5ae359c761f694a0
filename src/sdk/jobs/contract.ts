/// <reference lib="esnext.disposable" preserve="true" />

import type { CallOptions } from '../api/index.ts'
import type { TopicOptions } from '../topics/index.ts'

export type JobsOptions<Data> = Pick<TopicOptions<Data>, 'format'>

/**
 * A queue of background jobs. Its first call creates its topics.
 *
 * Delivery is at least once: after `add` has resolved, the job stays until a handler has finished it or it is a dead letter. It
 * can run again, also during another run, after a worker has died or lost contact. Jobs can overtake each other.
 */
export interface Jobs<Data> {
  readonly name: string
  /** The topic of the jobs that are due. Any record in it is a job, so a transaction can add one. */
  readonly topic: string
  /** Creates the topics if they are missing. Only programs that write to `topic` themselves need it. */
  create(options?: Pick<CallOptions, 'signal'>): Promise<void>
  /** Resolves when the job is durable. After `timeout`, `outcome-unknown` and `cancelled`, it may have been added. */
  add(data: Data, options?: AddJobOptions): Promise<{ readonly id: string }>
  /**
   * Calls `handler` for jobs until the worker is stopped. A job is finished when the handler resolves, and fails when it throws.
   * Resolves when the worker has joined the others.
   */
  work(handler: (job: Job<Data>) => unknown, options?: WorkOptions<Data>): Promise<JobWorker>
  /** A job on its way from one state to another may count twice, but none is left out. */
  counts(options?: Pick<CallOptions, 'signal'>): Promise<JobCounts>
  /** The dead letters at the time of the call. Removing some meanwhile can end it with the error `offset-out-of-range`. */
  deadLetters(options?: Pick<CallOptions, 'signal'>): AsyncIterableIterator<DeadLetter<Data>>
  /** Adds dead letters to the queue again, with their ids and all attempts. Resolves with their number. */
  retryDeadLetters(options?: DeadLetterOptions<Data>): Promise<number>
  /** Resolves with their number. */
  deleteDeadLetters(options?: DeadLetterOptions<Data>): Promise<number>
}

export interface AddJobOptions extends Pick<CallOptions, 'signal'> {
  /** The job does not run before this time has passed, by the wall clocks of this program and the workers. */
  readonly delayMs?: number | undefined
}

export interface Job<Data> {
  /** The same in each run, and no other job of any queue has it. Use it to make the handler idempotent. */
  readonly id: string
  readonly data: Data
  /** 1, plus the number of runs that have thrown. */
  readonly attempt: number
  /** Aborted when another worker may get the job: its lock was lost, or `stop` waits no longer. */
  readonly signal: AbortSignal
}

export interface WorkOptions<Data> {
  /** Handlers that run at the same time, up to 10,000. Default: 1. */
  readonly concurrency?: number | undefined
  /** A job that has thrown this often is a dead letter. Default: 5. */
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
   * Gets what a handler has thrown, with its job. Without a job, it is a dead letter or a lasting problem of the worker, which
   * keeps trying. Default: a warning for those without a job.
   */
  readonly onError?: ((error: unknown, job: Job<Data> | undefined) => void) | undefined
}

/** It keeps the program alive until it is stopped. Closing its node or client stops it with a timeout of two seconds. */
export interface JobWorker extends AsyncDisposable {
  /**
   * Takes no more jobs, and waits for the running ones. After `timeoutMs` (default: 30,000) their signals are aborted, and they
   * return to the queue without using up an attempt.
   */
  stop(options?: { readonly timeoutMs?: number | undefined }): Promise<void>
}

export interface JobCounts {
  /** Waiting for a worker, or running. */
  readonly pending: number
  /** Waiting for their delay or their next attempt. They leave this state only while a worker runs. */
  readonly delayed: number
  readonly dead: number
}

export interface DeadLetter<Data> {
  readonly id: string
  /** Undefined if `bytes` cannot be decoded. */
  readonly data: Data | undefined
  readonly bytes: Uint8Array
  /** The message of the last error, or another reason. */
  readonly error: string
  /** The number of runs that have thrown. */
  readonly attempts: number
  /** When it became a dead letter, in milliseconds since 1970. */
  readonly timeMs: number
}

export interface DeadLetterOptions<Data> extends Pick<CallOptions, 'signal'> {
  /** Selects the dead letters. Default: all. */
  readonly where?: ((letter: DeadLetter<Data>) => boolean) | undefined
}
