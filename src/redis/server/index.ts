/**
 * redis-server: serves clients of Redis over connections.
 *
 * Terms
 * - session: what a connection remembers: the version of the protocol, its name, an open transaction, subscriptions.
 * - channel: a name to which clients publish messages. Whoever has subscribed at that moment gets them.
 *
 * Invariants
 * 1. Requests of a connection are run in their order, and their answers leave in the same order.
 * 2. An answer leaves when all earlier changes are durable. While the disk stays full, it leaves if it shows none of them.
 * 3. The commands of a transaction run without others between them, and not at all if one is malformed or a watched key has
 *    changed.
 * 4. While a request needs time, the connection runs no further one and reads on only up to a limit. So it notices that the
 *    client has gone, and `Session.gone` tells the request.
 * 5. While access control is on, nobody reads or writes without permission. A command without a rule in `needs` is refused.
 * 6. What a request adds to a list or sorted set belongs first to those who wait for it, in the order of their waiting.
 * 7. The requests of a client that does not read its answers wait, and one that gets more messages than it reads is closed.
 * 8. All work on the data and the channels runs in a task of `turns`. Long work pauses for the rest of the node, and never for
 *    other Redis clients.
 * 9. A permission is checked when data leaves or changes, also for a client that has waited or subscribed.
 *
 * Files in reading order: `contract`, `server`, `turns`, `connection`, `counts`, `session`, `transaction`, `login`, `needs`
 * (permissions), `command`, `connection-commands`, `client-command`, `information`, `channels`, `channel-commands`,
 * `script-commands`, `blocking-commands`, `stream-waits`, `blocking` with its rules in `waiting-clients`. `routing` is for keys
 * that other members keep.
 */
export { requestsOfWish } from './blocking-commands.ts'
export type { Replies, ServedStore } from './contract.ts'
export type { RedisCounts } from './counts.ts'
export type { RedisAccess } from './login.ts'
export { type ForwardedRequests, type RoutedClient, type Routing, waitMsOf } from './routing.ts'
export { isAllowedInScripts } from './script-commands.ts'
export { RedisServer, type RedisServerOptions } from './server.ts'
