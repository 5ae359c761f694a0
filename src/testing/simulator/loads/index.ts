/**
 * simulator/loads: what clients and operators do in a run. Each load records a history for its checker.
 *
 * Files in reading order:
 * - Keys: `client` with `request-drawer` and `lease-user`, `watcher`, `watch-browser`, `lock-load`.
 * - Jobs: `job-load`.
 * - Topics: `topic-load` with `linked-writer` (keys and records in one transaction).
 * - Changes under load: `change-operators` with `operator-calls` runs `topic-operator` with `changed-topic-client`,
 *   `group-operator`, `database-operator` and `user-operator`.
 * - Redis: `redis-load`, `consistent-load`. Some runs add an `extra-load`: `blocked-workers`, `cache-user` (eviction),
 *   `function-user`.
 * - The bounds of leases and TTLs: `expiry-load`. Clients that give up while nodes hang: `impatient-load` with
 *   `impatient-writers`. Clients that write and close: `closing-load` with `closing-writers`.
 * - Access control: `administrator` with `access-changes`, `guest-clients` (logins in all three protocols), `dismissals`
 *   (permissions that are taken away).
 * - Nodes: `operator` (members), `data-members` (data nodes that join and leave), `placement-operator` (moves, drains, and kills
 *   during them).
 */
export { Administrator } from './administrator.ts'
export { ChangeOperators } from './change-operators.ts'
export { SimulatedClient } from './client.ts'
export { ClosingLoad } from './closing-load.ts'
export { ConsistentLoad } from './consistent-load.ts'
export { DataMemberOperator } from './data-members.ts'
export { DegradedLoad } from './degraded-load.ts'
export { ExpiryLoad } from './expiry-load.ts'
export { ImpatientLoad } from './impatient-load.ts'
export { JobLoad } from './job-load.ts'
export { LockLoad } from './lock-load.ts'
export { Operator } from './operator.ts'
export { PlacementOperator } from './placement-operator.ts'
export { RedisLoad } from './redis-load.ts'
export { RequestDrawer } from './request-drawer.ts'
export { TopicLoad } from './topic-load.ts'
export { WatchBrowser } from './watch-browser.ts'
export { LogCollector, SimulatedWatcher, wholeSpan } from './watcher.ts'
