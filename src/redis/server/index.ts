/**
 * redis/server: serves Redis clients, from the connection to the execution of a command.
 *
 * The path of a request: `ClientConnection` parses it into a `Request`. `Session` checks permissions, and queues it if a
 * transaction is open. In the end, `dispatch` runs it on the databases of an `Engine`. The way between depends on the `Mode` of
 * the database, which gives the session a `Route`.
 *
 * Always-writable: the route checks the memory and calls `Store.execute`. Each store forwards the batch or passes it on, and
 * the last one is the executor. The connection sends the reply when `Storage` reports it durable.
 *
 * Consistent: the session gathers requests into a `Pipeline`, which travels to the leader as a whole. There a `PipelineRun`
 * checks the memory and runs them. Generators and promises cost more than a GET or SET itself. So each layer returns plain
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
 * The parts, of which each imports only those before it: `requests/` (a request, and the store that runs it), `access/`,
 * `clients/` (their state, and what waits or is pushed), `handlers/` (the commands that are not in `redis/commands`).
 *
 * Files in reading order: `server`, `connection`, `session` with `client-pause` and `pipeline`, `dispatch`, `watched-keys`.
 * Consistent: `consistent-mode`, `pipeline-run`. Always-writable: `always-writable-mode`, `executor`, `always-writable-upkeep`.
 * The web console: `visit`. Sentinel: `sentinel-port`, `empty-backend`.
 */

export type { RedisAccess } from './access/index.ts'
export {
  abandoned,
  type Client,
  type ConsistentDatabases,
  type Engine,
  type Frozen,
  hasWrite,
  mayStartWrite,
  noticeKinds,
  type Presence,
  type SearchBackend,
  type Sentinel,
  type ServerState,
  type SharedChannels,
  type TargetRule,
  type Waiter,
} from './clients/index.ts'
export { emptyBackend } from './empty-backend.ts'
export { type DryRun, Executor, type StoreFactory } from './executor.ts'
export {
  deletesDocuments,
  inAttempts,
  replyBeforeTurn,
  runAgain,
  runsInAttempts,
  waitMsMax,
  withScriptSource,
} from './handlers/index.ts'
export { type PipelineCall, PipelineRun } from './pipeline-run.ts'
export {
  type Backend,
  type Batch,
  batchOf,
  Channels,
  type ConsistentStore,
  commonSlot,
  crossSlot,
  type Database,
  type Done,
  executeOn,
  holdsTooMuch,
  isError,
  isReady,
  KeyCount,
  lookUpCommand,
  type Message,
  ok,
  type Replies,
  type ReplyForm,
  Request,
  replyBytesMax,
  type Sharding,
  type Store,
  type SubscriptionKind,
  spansShards,
  subscriptionKinds,
  type Work,
  watchBroken,
  withTimeLeft,
} from './requests/index.ts'
export { accessAtSentinel } from './sentinel-port.ts'
export { type ForwardedRequests, RedisServer, type RedisServerOptions } from './server.ts'
export type { Visit } from './visit.ts'
export { WatchedKeys } from './watched-keys.ts'
