/**
 * kafka/jobs: what a job queue stores in its topics and keys, and how it is counted and repaired. Programs (`sdk/jobs`, which has
 * the workers and explains the design) and the web console share it. Each brings its own client, and its own access to keys.
 *
 * Invariants
 * 1. A job is durable in its next place before it leaves the last. A failure in between repeats it, and never loses it.
 * 2. Nothing here creates a topic or a group, so looking at a queue changes nothing.
 *
 * Files in reading order: `contract`, `rules` (headers, levels, back-off), `queue` (the topics), `keys`, `group-commit`,
 * `status-rules`, `statuses`, `plain-ids`, `stored-schedule`. The format is in docs/internals/formats/jobs.md.
 */
export type { JobCounts, JobStatus, QueueSettings, RateLimit } from './contract.ts'
export type { Transaction } from './group-commit.ts'
export { type Followed, type JobKeys, type KeyAccess, lacksKeys, parseValue, type QueueKeys } from './keys.ts'
export { isOccurrenceId, isPlainId, occurrenceId, plainId, topicIdIn } from './plain-ids.ts'
export { type DeadJob, type DeadRange, defaultSettings, Queue, queueNames, type Removal } from './queue.ts'
export {
  afterFailure,
  afterInterruption,
  type JobState,
  levelCount,
  type Move,
  moveOf,
  movesAlong,
  newState,
  type RetryPolicy,
  releaseMs,
  runsOnItsOwn,
  shortened,
  stackLengthMax,
  stateOf,
} from './rules.ts'
export { isOver, type Report, type StoredStatus, statusOf, type Verdict } from './status-rules.ts'
export type { OwnStatus, Statuses } from './statuses.ts'
export { dataOf, type StoredSchedule, type Timing, timingText } from './stored-schedule.ts'
