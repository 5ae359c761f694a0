/**
 * redis-leaderless/routing: lets a client use any node, also when the data is sharded.
 *
 * A node runs a request itself if it serves the slot of its keys. Otherwise it forwards the request to a replica and relays the
 * reply. Requests about the whole keyspace or about subscribers go to all nodes.
 *
 * Invariants
 * 1. A write runs at most once. If its response is lost, the client gets `OUTCOMEUNKNOWN`.
 * 2. A request that is atomic in Redis is atomic here, or is refused with `CROSSSLOT`. Only `MGET`, `MSET`, `DEL`, `UNLINK`,
 *    `EXISTS` and `TOUCH` are split.
 * 3. Hinted handoff: while no replica responds, a node accepts the writes that do not depend on the current value, and hands them
 *    to the replicas later. It never reports a key as missing because it is no replica of it.
 * 4. Read-your-writes: before a slot's requests change their replica, the last one hands its writes to the next, if it responds.
 * 5. The requests of a client run in their order. Only consecutive requests with the same replica travel together.
 *
 * Files in reading order: `router`, `plan`, `forwarder`, `responder`, `forwarded-batch`, `forwarded-writes`, `key-waits`,
 * `all-keys`, `all-subscribers`.
 */
export { Forwarder, type ForwarderOptions } from './forwarder.ts'
export { Router } from './router.ts'
