/**
 * redis-leaderless/service: wires the Redis server of a node to its local replica, anti-entropy, Paxos, routing and rebalancing.
 *
 * Files: `redis-member` (listeners and RPC handlers), `redis-data` (the chain of stores), and `local-client` for the program that
 * embeds the node.
 */
export type { LocalReply } from './local-client.ts'
export { openRedisData, type RedisCopies, type RedisData } from './redis-data.ts'
export { drain, type RedisEnvironment, redisBackup, serveRedis } from './redis-member.ts'
