/**
 * dataset: the store of the consistent databases, in memory, without timestamps or tombstones. Pure: the time is an input.
 *
 * The leader runs the commands of `redis/commands` on it. Each change records an effect, which followers apply, and its undo, for
 * a script that fails and for a leader that is deposed.
 *
 * Terms
 * - effect: a blind write of a whole value, an expiry, one item of a collection, or a range of a string.
 * - seal: takes the effects since the last seal, for one batch in the log.
 * - logical and physical database: clients name the first, effects the second. SWAPDB changes the mapping between them.
 *
 * Invariants
 * 1. Applying the sealed effects in their order gives the leader's data and checksum.
 * 2. So does applying them over a snapshot that was read while they happened (a fuzzy snapshot): the last write to each place
 *    wins, and a place without a write has not changed.
 * 3. Only the leader decides that something has expired. `apply` does not depend on the time.
 * 4. Deleting a key, flushing a database, and their undo take constant time. So does the split of a shard.
 *
 * Files in reading order: `effects`, `state`, `change-log`, `dataset-keyspace`, `dataset`, `frozen-dataset`. The data:
 * `database`, `key-index`, `key-table`, `strings`, and `collection` with `fields`, `scores`, `list` and `stream`. Bookkeeping: `sums`, `usage`. For shards: `slot-sizes`,
 * `division`.
 */
export { Dataset, type Effects } from './dataset.ts'
export type { DatasetOwner } from './dataset-keyspace.ts'
export { type Effect, EffectDecoder, encodeEffects, joinChunks, sizeOfEffect } from './effects.ts'
export type { FrozenDataset } from './frozen-dataset.ts'
export { systemDatabase } from './state.ts'
