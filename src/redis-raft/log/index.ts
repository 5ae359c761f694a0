/**
 * log: the replicated log of the consistent Redis databases. Pure.
 *
 * The leader executes commands on its `Dataset` at once, and logs their effects afterwards. Followers only apply effects, so
 * scripts and expiry need not be deterministic.
 *
 * Terms
 * - commit unit: the effects, notices and call results that take effect together. A large one spans several log entries, its
 *   parts.
 * - speculation: the effects in the leader's dataset that are not committed yet.
 *
 * Invariants
 * 1. A part counts only if it is committed in the term in which it was computed, and follows its predecessor. So a retried or
 *    forwarded proposal does no harm.
 * 2. A commit unit is applied completely or not at all.
 * 3. A speculation is rolled back before any entry of a later term is applied.
 * 4. A snapshot is saved only if all effects that it may contain are committed.
 * 5. The digest covers the checksum of each replica's own data.
 * 6. For a speculation, the split of a shard is like a new term: no part that was computed before it counts after it.
 *
 * Files in reading order: `entry`, `machine`, `image`, `unit-reader`, `describe`, `leader-clock`.
 * Format: docs/internals/formats/redis-log.md.
 */
export { describePart } from './describe.ts'
export { type CallResult, encodeSplit, type LogRecord, type Notice, partsOf } from './entry.ts'
export { imageOf } from './image.ts'
export { LeaderClock, lagBehind } from './leader-clock.ts'
export { type LogListener, RedisMachine, restoredSnapshot, type Speculation } from './machine.ts'
export { type LogPosition, UnitReader } from './unit-reader.ts'
