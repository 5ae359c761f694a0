/**
 * dataset: the store of the consistent databases, in memory, without timestamps or tombstones. Pure: the time is an input.
 *
 * The leader runs the commands of `redis/commands` on it. Each change records an effect, which followers apply, and its undo, for
 * a script that fails and for a leader that is deposed.
 *
 * Terms
 * - effect: a blind write of a whole value, an expiry, one item of a collection, or a range of a string. Only the rename of a
 *   large value is not blind: see `renames`.
 * - seal: takes the effects since the last seal, for one batch in the log.
 * - logical and physical database: clients name the first, effects the second. SWAPDB changes the mapping between them.
 *
 * Invariants
 * 1. Applying the sealed effects in their order gives the leader's data and checksum.
 * 2. So does applying them over a snapshot that was read while they happened (a fuzzy snapshot): the last write to each key or
 *    item wins, and one without a write has not changed.
 * 3. Only the leader decides that something has expired. `apply` does not depend on the time.
 * 4. Deleting or renaming a key, flushing a database, and their undo take constant time. So does the split of a shard.
 * 5. Each cell has one owner: a database, the undo of an effect, or the queue of what is freed in steps.
 *
 * Files in reading order: `effects`, `effect-decoder`, `state`, `change-log`, `packed-changes`, `sealed-effects`,
 * `dataset-keyspace`, `dataset`, `renames`, `frozen-dataset`, `prefix-listeners`, `followed-keys`.
 * Keys: `key-cell`, `database`, `key-index`, `key-table`, `key-hasher`, `expiry-heap`.
 * Values: `values`, `strings`, `siblings`, `small-collection`, and `collection` with `fields`, `scores`, `list`, `stream`.
 * Trims: `survivors`.
 * Snapshots: `snapshot`, `key-loader`. Bookkeeping: `sums`, `usage`. For shards: `slot-sizes`, `division`.
 */
export { Dataset } from './dataset.ts'
export type { DatasetOwner } from './dataset-keyspace.ts'
export { EffectDecoder, effectsInChunks } from './effect-decoder.ts'
export { type Effect, encodeEffects, joinChunks, sizeOfEffect } from './effects.ts'
export type { FollowedKeys, Pin } from './followed-keys.ts'
export type { FrozenDataset } from './frozen-dataset.ts'
export { idOf, type Moment, type Name, targetOf } from './renames.ts'
export type { Effects } from './sealed-effects.ts'
export { indexKeysOf, renameCountIn, systemDatabase } from './state.ts'
