/**
 * sdk/jobs: job queues on share groups. The queue NAME has three topics without retention: NAME.jobs, NAME.jobs.delayed and
 * NAME.jobs.dead. The suffix keeps workers, which delete what is done, away from the user's own topics.
 *
 * Invariants
 * 1. A job is durable in its next place before it leaves the last. A failure in between repeats it, and never loses it.
 * 2. A record runs at most once. A retry, or a delivery after a crash, writes a new record with the counts in its headers.
 *    So a job that waits holds no place in the share group, and uses none of its deliveries.
 * 3. A change of the leader interrupts no job. The groups delay a redelivery, and meanwhile the worker renews its locks.
 *    If it cannot, it aborts the signal of the job before that delay is over.
 * 4. A worker holds no more jobs than it has slots, and for each level one delayed record, or one page while it moves them.
 * 5. A plain job uses no key. One with the caller's id, or of a schedule, is added once: in a transaction with its key.
 *
 * Delays: a partition can be read only in order, so one topic for all delays would make a job wait behind a later one. Each
 * partition of NAME.jobs.delayed is therefore a level that keeps every record equally long, twice as long as the one below. A job
 * passes through one level for each bit of its delay. The first record of a level is also its lock, so no election is needed.
 * Rejected: keys sorted by time (a million jobs would burden the core), and holding all delayed records in the share group (the
 * limit of open records would stop the queue).
 *
 * Files in reading order: `contract` (the types that programs use); the module `kafka/jobs` (records, keys, dead letters);
 * `store` (creates the topics), `jobs` and `options` (the calls), `worker`, `runner`, `mover`, `member` (a share consumer that
 * never gives up), `errors`; `control` and `permits`; `schedules`, `occurrences` and `recurring`.
 *
 * Sources: KIP-932 (share groups), KIP-1191 (dead letters).
 */

export type { JobCounts, JobKeys, JobStatus, QueueSettings, RateLimit } from '../../kafka/jobs/index.ts'
export type {
  AddedJob,
  AddJobOptions,
  DeadLetter,
  DeadLetterOptions,
  Job,
  Jobs,
  JobsOptions,
  JobWorker,
  NewJob,
  ResultOptions,
  RunningJob,
  Schedule,
  ScheduleOptions,
  TransactionKeys,
  WorkOptions,
} from './contract.ts'
export { OpenJobs } from './jobs.ts'
