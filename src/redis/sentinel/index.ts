/**
 * sentinel: the cluster as clients of Redis Sentinel must see it. Pure.
 *
 * Raft elects the leader, so only Sentinel's discovery is needed. Every node forwards commands to the leader. A wrong master
 * therefore costs a client time, and never gives it a wrong result.
 *
 * Terms
 * - master: the node to which clients are sent. It is the leader of the consistent databases, or a substitute that forwards to
 *   it.
 *
 * Invariants
 * 1. Nodes that know the same facts name the same master.
 * 2. No other master is named during an election, so that clients connect anew only once.
 * 3. Each `+switch-master` begins with the address with which the previous one has ended.
 *
 * Files in reading order: `view`, `events`, `replies`. Sources: the replies of Redis 8.8, and the Sentinel code of ioredis,
 * node-redis and redis-py.
 */
export { eventsBetween } from './events.ts'
export { sentinelFields, sentinelReply } from './replies.ts'
export { type SentinelFacts, type SentinelView, viewOf } from './view.ts'
