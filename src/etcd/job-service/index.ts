/**
 * job-service: the job queues of one voter, for its clients. It checks a request, proposes it to the state machine of `etcd/jobs`
 * or reads that, and tells workers and waiters what the log has decided. It holds no rule about jobs, and no state that a client
 * could not get again from another node.
 *
 * Invariants
 * 1. A request that is invalid in every state never changes one, and neither does one without a permission.
 * 2. Reads are linearizable, and show no half of a command.
 * 3. A slow client blocks only its own stream, and what waits for it is bounded.
 * 4. Only the leader proposes work that is due. A stale proposal changes nothing.
 *
 * Files in reading order: `contract`, `service` with `service-parts`, `writes`, `permissions`, `job-log`; `streams` with
 * `work-feed` and `status-feed`; `job-clock` with `occurrences` and `local-clock` (times and schedules).
 */
export { type Feed, type JobCaller, notMigratedText, type Sink } from './contract.ts'
export { nodeItself, orThrow } from './job-log.ts'
export { calendarOf } from './occurrences.ts'
export { JobPermissions, mayUse, topicOfQueue, workerKeysOf } from './permissions.ts'
export { JobService } from './service.ts'
