/**
 * jobs: the state machine of job queues. It lives in the log of the keys, so a job, its steps and the keys that it commits change
 * in one entry. It alone decides who runs what: workers only ask for jobs and report outcomes. Pure: the time comes with each
 * entry.
 *
 * Terms
 * - worker: a lease that has slots in a queue. Its lease ends it, so a lock needs no renewal in the log.
 * - run: one delivery of a job to a worker. Its *lock* is a number that no other run has, and fences all that the run reports.
 * - line: the jobs of one key that wait or run. Lines take *turns*.
 * - step: something that a job has done or waits for, under a name: a value, a sleep, an event, or children.
 * - suspect: a job that has been interrupted so often that it runs alone.
 * - chore: work on the children of a job, which later commands do in parts.
 *
 * Invariants
 * 1. The state is the rows of one table, without history. The index in memory is a function of each row alone.
 * 2. A job has at most one run, and only that run changes it. A run occupies its slot, its key and the queue's limit until it
 *    ends.
 * 3. After each command, no job waits that could start, unless the queue is due at once.
 * 4. An operation is checked before its first write, so a refused one changes nothing.
 * 5. The work of a command is limited by its own size. Whatever grows with a queue or a flow is spread over later commands.
 * 6. The quota refuses only what adds jobs. Runs can always end, and jobs can always be removed.
 *
 * Files in reading order: `limits`, `random-ids`; `rows`, `tuple-set`, `places`, `entities` and `state` (storage and index);
 * `lines` with `rates`, `life` with `notes`, `runs`, `steps`, `schedules`, `copies`, `restores` (the rules); `validation`,
 * `operations`, `background`, `machine` (a command); `reads`.
 * Reasons: docs/internals/design/jobs.md. Format: docs/internals/formats/jobs.md.
 */
export { chores } from './life.ts'
export { jobLimits } from './limits.ts'
export { JobMachine } from './machine.ts'
export { shortened } from './notes.ts'
export { growthOf, growthOfJob, queueOf, runOf } from './operations.ts'
export { isRandomId, randomIdDigits, randomIdOf } from './random-ids.ts'
export type { JobReads } from './reads.ts'
export { validateRestore } from './restore-validation.ts'
export { encodeRestoredEntry, growthOfEntry } from './restores.ts'
export { type JobTable, parts as rowParts, rowKinds } from './rows.ts'
export { blankJob } from './schedules.ts'
export { isOver, type JobEvents } from './state.ts'
export {
  validateOperation,
  validateQueueName,
  validateTransaction,
  validateWork,
  within,
} from './validation.ts'
