/**
 * backup/increments: what a continuous backup saves every few seconds, and its replay onto a base.
 *
 * Terms
 * - base: a whole backup.
 * - increment: the changes of the cluster since the last increment. It reads the parts in the order of a base, so a restore to
 *   its end has the guarantees of a base.
 * - series: data that only grows: the changes of keys and of jobs, the records of a partition, the effects of a Redis group,
 *   CRDT updates.
 * - row: a small piece of state that is replaced, such as a lease, a user or a committed offset.
 * - cursor: where each series ends. It names no replica, so any voter can continue from it.
 * - offline part: the data of an offline group. Increments leave it out, and keep its place in the cursor.
 *   The stored formats list these parts under the name `older`.
 *
 * Invariants
 * 1. The nodes keep little for the backup. A series that they can no longer continue is restarted with all its data.
 * 2. Increments may overlap their base: a replay may begin at any cursor from before the base began.
 * 3. A replay is exact from the first increment on that began after the end of the base, and has all rows.
 * 4. The base has the offline parts of that increment, as of the same time. A part that goes offline later is in the increment
 *    before its outage.
 *
 * Files in reading order: `frames`, `row-set`, `source`, `replay`. Then for each protocol, its `-changes` and its `-replay`.
 * `offline-watch` finds offline groups, and `offline-parts` has the rules for their data.
 * `effect-replay` joins Redis effects with their base. `part-replay` is for the restore of one part.
 * Reasons: docs/internals/design/backups.md. Format: docs/internals/formats/backups.md.
 */

export { replayedEffects } from './effect-replay.ts'
export { jobSeries } from './job-changes.ts'
export { replayedJobs, sortedJobRows } from './job-replay.ts'
export { cutWholeKeys, type WholeKeyCut } from './key-changes.ts'
export { replayedKeys } from './key-replay.ts'
export {
  groupsOf,
  hasData,
  isAmong,
  type OfflinePart,
  oldestMsOf,
  partitionGroupsIn,
} from './offline-parts.ts'
export { silentGroups } from './offline-watch.ts'
export { type ReplayedPart, replayedRevision, replayedTopicId, spoolFor } from './part-replay.ts'
export { effectSeries } from './redis-changes.ts'
export { addRedisBase, replayedRedis } from './redis-replay.ts'
export { offlineParts, pendingSeries, Replay, type Spool } from './replay.ts'
export {
  type Cursor,
  type IncrementEnd,
  type IncrementPart,
  type IncrementRequest,
  IncrementSource,
} from './source.ts'
export { factSeries, recordSeries } from './topic-changes.ts'
export { replayedTopics } from './topic-replay.ts'
