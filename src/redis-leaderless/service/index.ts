/**
 * redis-leaderless/service: wires the Redis server of a node to its local replica, anti-entropy, Paxos, routing and rebalancing.
 *
 * Files: `lazy-replica` (the start, and RPC handlers), `redis-data` (the chain of stores), and `write-fence` for a conversion to
 * the consistent mode.
 */
export { deferDrain, drain, LazyReplica, type ReplicaConfig } from './lazy-replica.ts'
export { openRedisData, type RedisCopies, type RedisData } from './redis-data.ts'
export { frozenReply } from './write-fence.ts'
