/**
 * job-bridge: turns the records of topics into jobs. The leader of group 0 does it for each queue that has a topic, and for the
 * topics in which an earlier release has kept a queue.
 *
 * Terms
 * - position: the offset up to which the records of a partition are copied. It is a row of the queue.
 * - page: the records that one entry of the log copies.
 *
 * Invariants
 * 1. A committed record is copied exactly once: the entry that adds its job also compares and moves the position. So two nodes
 *    that both believe to lead, and a proposal with an unknown outcome, do no harm.
 * 2. Only records before a committed position are deleted.
 * 3. A record that cannot be a job becomes a dead letter, so it neither blocks its partition nor vanishes.
 * 4. A queue follows one topic, by its id. A later topic of that name is left alone until somebody gives it to the queue.
 * 5. While no topic has the name of a queue's topic, the bridge has no timer and makes no call.
 *
 * Files in reading order: `contract`, `record-jobs` (the job of a record), `page-copier`, `partition-copier` with `attempts`,
 * `end-watch` (how the leader learns of new records), `job-bridge`. Format: docs/internals/formats/job-topics.md.
 */
export type { OldQueues, Pages, Source, Translation } from './contract.ts'
export { JobBridge } from './job-bridge.ts'
export { emptyCopy } from './page-copier.ts'
export {
  asDeadLetter,
  blankCopy,
  countOf,
  derivedId,
  headerOf,
  jobOfRecord,
  priorityNamed,
  sizeOfCopy,
  type WholeCopy,
} from './record-jobs.ts'
