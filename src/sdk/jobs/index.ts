/**
 * sdk/jobs: job queues for Node programs. The server decides who runs what (`etcd/jobs`). This module checks arguments, sends
 * operations, runs handlers, and reports how they have ended.
 *
 * Invariants
 * 1. The operations of a program happen in the order of its calls, and each at most once. Only what its workers report about
 *    their runs can overtake the others.
 * 2. No more handlers run than a worker's concurrency, also after it has lost its locks. One past its timeout does not count.
 * 3. A worker aborts the signal of a run before the server can give the job to another.
 * 4. A program has one stream for all statuses that it awaits, and one for each worker.
 *
 * Files in reading order: `contract` (the types that programs use), `port` (the server), `jobs` with `options`, `new-jobs` and
 * `shown` (the calls); `client`, `writer` and `failures` (sending); `statuses` and `watch` (waiting); `transaction`; `worker`,
 * `run` and `errors`; `steps`, `step-order` and `step-promise`; `takeover` (the topic for producers); `clock-follower` (for the
 * clock of a test cluster).
 */
export { JobClient } from './client.ts'
export type {
  AddedJob,
  AddJobOptions,
  AsJson,
  ChildJob,
  ChildOutcome,
  CreateQueueOptions,
  DeadLetter,
  DeadLetterOptions,
  DrainOptions,
  Job,
  JobCounts,
  JobPage,
  JobPriority,
  JobState,
  JobStatus,
  JobStatusFields,
  Jobs,
  JobsOptions,
  JobWorker,
  KeyLimits,
  ListedJob,
  ListJobsOptions,
  NewJob,
  QueueSettings,
  QueueStats,
  RateLimit,
  ResultOptions,
  RunningJob,
  Schedule,
  ScheduleOptions,
  TransactionKeys,
  WorkOptions,
} from './contract.ts'
export { OpenJobs } from './jobs.ts'
export type { JobKeys, JobPort, JobReadCalls, StreamHandlers } from './port.ts'
