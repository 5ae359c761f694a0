/**
 * server/redis: the Redis service of a node. It joins the Redis server, the always-writable database 0 (`redis-leaderless`) and
 * the consistent databases (`redis-raft`), and converts database 0 by the rules of `redis-mode`. The sharded database has a
 * second server, and Sentinel a third.
 *
 * Invariants
 * 1. A request for the always-writable database passes a `FencedStore`, and runs in exactly one of the modes.
 * 2. The old data is dropped only after the flip is committed.
 * 3. A backup has database 0 in the mode that its record names.
 *
 * Files in reading order: `redis-member`, `listeners`, `databases`, `mode-keeper`, `mode-survey`, `fenced-store`, `converter`,
 * `mode-calls`, `flush-all`, `settings-changes`, `shard-status`, `backup`, and `local-client` with `program-requests`
 * for the program that embeds the node. Sentinel: `sentinel`, `master-watch`.
 */
export { type Reply as RedisReply, ReplyReader } from '../../redis/codec/index.ts'
export { describePart } from '../../redis-raft/log/index.ts'
export { redisGroupNumber } from '../../redis-raft/service/index.ts'
export {
  type BackupMessage,
  type BackupSummary,
  type ImageSummary,
  imageSummaryOf,
  imagesIn,
  restoredImages,
  restoredRedisCatalog,
  savedMode,
  savedRedisCatalog,
} from './backup.ts'
export type { Databases, DatabasesStatus } from './databases.ts'
export type { AdvertisedPort } from './listeners.ts'
export { checkRedisMode, hasOldLog } from './mode-keeper.ts'
export { RequestLimit, requestText } from './program-requests.ts'
export {
  type RedisEnvironment,
  type ServedRedis,
  serveRedis,
} from './redis-member.ts'
export type { SentinelConfig } from './sentinel.ts'
