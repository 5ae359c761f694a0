/**
 * redis/server/clients: what the server keeps for a client between its requests, and what it pushes to it.
 *
 * Files in reading order:
 * - `client` with `client-status`, `client-line` and `token-expiry`. `call` is the context of its commands, and `observation`
 *   records them.
 * - Clients that wait: `blocking`, `waiting-clients`, `abandoned-writes`.
 * - Pushes: `publisher`, `tracking`. `forbidden-listeners` closes the clients that may no longer get them.
 * - `search-backend`: the search indexes, as commands use them.
 * - `migrate-target`: the connection that MIGRATE opens to another server.
 */
export { abandoned, hasWrite, mayStartWrite } from './abandoned-writes.ts'
export { Blocking, type Waiter, type Waits } from './blocking.ts'
export { Call } from './call.ts'
export {
  Client,
  type ConsistentDatabases,
  type EarlyReplier,
  type Engine,
  type Frozen,
  type Link,
  type Mode,
  modeAt,
  type Sentinel,
  type ServerState,
} from './client.ts'
export { describeClient } from './client-line.ts'
export type { LinkDescription } from './client-status.ts'
export { closeForbiddenListeners } from './forbidden-listeners.ts'
export { Target, type TargetRule } from './migrate-target.ts'
export {
  beginning,
  type Context,
  ended,
  observed,
  rejected,
  runOnData,
  showToMonitors,
} from './observation.ts'
export { noticeKinds, Publisher, type SharedChannels } from './publisher.ts'
export type { SearchBackend } from './search-backend.ts'
export { closeListenerAtExpiry } from './token-expiry.ts'
export { type Tracker, Tracking, type TrackingOptions } from './tracking.ts'
export type { Presence } from './waiting-clients.ts'
