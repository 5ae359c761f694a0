/**
 * sharded: the database that is sharded by slot, as in Redis Cluster. Each shard is a `RedisGroup`, placed by the planner.
 *
 * A node answers MOVED when it admits a request, and only if it knows a live leader with an address. A request that is admitted
 * runs wherever its shard is by then, and is forwarded and retried like one of the unsharded databases. So an election or a split
 * delays a client, and does not send it in circles.
 *
 * Invariants
 * 1. A call names the end of its shard's slots. The leader runs it only if it has them all, and otherwise the caller learns the
 *    split and routes it again. No reply can ask for that, so no script can cause a retry.
 * 2. Keys of one command, transaction or script, and the watches before a transaction, share a slot.
 * 3. The requests of a connection run in order within each slot. Those of a pipeline may overlap across shards.
 * 4. Routing, elections and the first steps of a child need no core.
 * 5. While the leaders stay, the commands without keys cover each shard at exactly one node.
 *
 * Files in reading order: `sharded-redis`, `slots-entry`, `first-shards`, `shard-map`, `sharded-store`, `own-slots`,
 * `measured-shards`, `shard-channels` with `relay`, `shard-images`.
 */
export type { SavedShard } from './shard-images.ts'
export { ShardedRedis } from './sharded-redis.ts'
export { encodeShards, slotsEntryName, storedShards } from './slots-entry.ts'
