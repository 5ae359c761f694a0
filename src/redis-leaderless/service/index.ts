/**
 * redis-member: what a member of a cluster needs to serve Redis clients: their connections, the data on its disk, and the
 * exchange and agreement with the other members. A server and the simulator start the same parts here.
 *
 * Files: `redis-member`, `redis-data`, and `local-client` for the program that runs the member.
 */
export type { LocalReply } from './local-client.ts'
export { openRedisData, type RedisCopies, type RedisData } from './redis-data.ts'
export { drain, type RedisEnvironment, redisBackup, serveRedis } from './redis-member.ts'
