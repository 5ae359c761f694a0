/**
 * service: serves the consistent Redis databases on one node, whether it leads their group, follows it, or has no replica.
 *
 * A _run_ is one process of a node, named by a random id. An _attempt_ is one try of a call. The path of a pipeline: the
 * `ClientStore` of its connection makes a _call_ of it. If this node leads, `Leadership` runs the call and `UnitWriter` logs the
 * effects. Otherwise the `Forwarder` sends it to the leader, where `ForwardedCalls` receives it.
 * A follower runs a call that only reads itself, in `LinearizableReads`.
 *
 * Invariants
 * 1. A reply leaves when all effects that it may show are committed. Without any, a quorum round confirms the leader.
 * 2. An attempt is sent once, and runs only in the term that it names.
 * 3. A call is retried only if its last attempt can have no effect. The log decides that: it names each forwarded call in the
 *    commit unit of its effects, with its replies.
 *    An attempt of a write begins only if the `WriteGuard` of its client allows it, or if `WriteTimes` shows that it can undo
 *    nothing.
 * 4. Blocked clients and watches live at the leader. The next leader gets the blocked calls again, with the rest of their
 *    timeouts, and aborts the transactions.
 * 5. A follower read shows a prefix of the committed log. Without READONLY, that has all that was committed before the read
 *    began, and the read meets nothing that may have expired.
 * 6. A node hears each result and notice of the log once and in order, with or without a replica, or is told of the gap.
 * 7. A blocked client of another node takes an element only if that node has vouched for it since the element's call arrived.
 *    A node that does not respond loses that turn for its clients, and delays the others once.
 * 8. A leader evicts by no settings older than those in the group's data.
 *
 * Files in reading order: `call`, `consistent-redis`, `redis-group`, `client-store`, `stream-ends`, `replica`, `leadership`,
 * `first-keys`, `write-times`, `unit-writer`, `forwarder`, `call-window`, `messages`, `forwarded-calls`, `proxy-clients`,
 * `blocked-call`, `roll-calls` with `waking`, `follower-reads`, `linearizable-reads`, `read-reports`, `logged-settings`,
 * `group-entry`, `read-image`, `read-changes`, `freeze`, `endpoints`. For nodes without a replica: `log-events`, `log-tail`,
 * `recent-events`, `image-transfer`. For search indexes: `index-work`, `index-backlogs`, `graph-files`.
 */
export { waitMsMax } from './call.ts'
export { ClientStore } from './client-store.ts'
export { ConsistentRedis, learnRedisSettings } from './consistent-redis.ts'
export { Endpoints } from './endpoints.ts'
export { encodeGroupEntry, groupEntryName, redisGroupNumber } from './group-entry.ts'
export { RedisGroup, type RedisGroupOptions, refusalOf } from './redis-group.ts'
export { withStreamEnds } from './stream-ends.ts'
