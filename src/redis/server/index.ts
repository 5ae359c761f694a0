/**
 * redis/server: serves Redis clients, from the connection to the execution of a command.
 *
 * The path of a request: `ClientConnection` parses it into a `Request`. `Session` checks permissions, and queues it if a
 * transaction is open. In the end, `Executor` runs it on a `Database`. The way between depends on the replication mode.
 *
 * Always-writable: the session checks the memory and calls `Store.execute`. Each store forwards the batch or passes it on, and
 * the last one is the executor. The connection sends the reply when `Storage` reports it durable.
 *
 * Consistent: the session gathers requests into a `Pipeline`, which travels to the leader as a whole. There a `StandIn` checks
 * the memory and calls the executor. Generators and promises cost more than a GET or SET itself. So each layer returns plain
 * replies or calls back, and only work that must pause or wait makes steps or a promise.
 *
 * Invariants
 * 1. The requests of a connection run in order, and their replies leave in the same order.
 * 2. A reply leaves when all earlier changes are durable. While the disk stays full, it leaves if it shows none of them.
 * 3. A transaction is isolated. It does not run if a request is malformed or a watched key has changed.
 * 4. While a request or pipeline is pending, the connection runs no other, but reads on up to a limit. So it notices a
 *    disconnect, which `Client.gone` reports to the request.
 * 5. While access control is on, every read and write needs a permission. A command without a rule in `needs` needs root.
 * 6. Elements that a request adds to a list or sorted set go first to the blocked clients, in FIFO order.
 * 7. A client that does not read its replies gets backpressure. A subscriber that falls too far behind is closed.
 * 8. All work on the data and the channels runs in a task of `turns`. Long work pauses for the rest of the node, and never for
 *    other Redis clients.
 * 9. A permission is checked when data leaves or changes, also for a blocked client or a subscriber.
 * 10. A push never overtakes the reply to an earlier request, unless that is blocked.
 *
 * Files in reading order: `command-table`, `request`, `store`, `server`, `connection`, `client`, `session`, `executor`, `turns`.
 * Consistent databases: `pipeline`, `stand-in`. The sharded one: `sharding`, `cluster-command`. The web console: `visit`.
 * Sentinel: `sentinel-port`, `empty-backend`.
 * Permissions: `login`, `token-expiry`, `forbidden-listeners`, `needs`.
 * Commands: `session-commands`, `channel-commands` with
 * `channels`, `blocking-commands` with `blocking`, `waiting-clients`, `time-left` and `abandoned-writes`.
 * Scripts: `script-commands`, `script-cache-commands`, `function-commands`, `replicated-scripts`, `busy-script`.
 * MIGRATE: `migrate-request`, `migration`, `migrate-target`.
 * Pushes: `publisher`, `tracking` with `tracking-commands`.
 * Administration: `admin-commands`, `subcommands`, `everywhere`, `observation`, then `config-command`, `information`,
 * `diagnosis-commands`, `client-command` with `client-status` and `client-line`, `command-command`, `acl-command` with
 * `acl-changes`.
 */
export { abandoned, type GuardedClient, hasWrite, mayStartWrite } from './abandoned-writes.ts'
export { waitMsMax } from './blocking-commands.ts'

export { inAttempts, replyBeforeTurn, runsInAttempts } from './busy-script.ts'
export { Channels, type Message, type SubscriptionKind, subscriptionKinds } from './channels.ts'
export type { Client, ConsistentDatabases, Frozen, Sentinel, ServerState } from './client.ts'
export { KeyCount } from './counts.ts'
export { emptyBackend } from './empty-backend.ts'
export { holdsTooMuch } from './errors.ts'
export { type DryRun, Executor, type StoreFactory } from './executor.ts'
export type { RedisAccess } from './login.ts'
export type { TargetRule } from './migrate-target.ts'
export { Pipeline } from './pipeline.ts'
export { noticeKinds, type SharedChannels } from './publisher.ts'
export { commonSlot, Request } from './request.ts'
export { withScriptSource } from './script-commands.ts'
export { accessAtSentinel } from './sentinel-port.ts'
export { type ForwardedRequests, RedisServer, type RedisServerOptions } from './server.ts'
export { crossSlot, type Sharding, spansShards } from './sharding.ts'
export { type PipelineCall, StandIn } from './stand-in.ts'
export {
  alone,
  type Backend,
  type Batch,
  type ConsistentStore,
  type Database,
  type Done,
  executeOn,
  isError,
  isReady,
  ok,
  type Replies,
  replyBytesMax,
  type Store,
  type Work,
  watchBroken,
} from './store.ts'
export { withTimeLeft } from './time-left.ts'
export type { Visit } from './visit.ts'
export type { Presence } from './waiting-clients.ts'
