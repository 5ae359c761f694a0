/**
 * sdk/recipes: locks, elections, queues and other coordination primitives, built from the keys, leases and watches of any
 * `KeyStore`.
 *
 * Invariants:
 * 1. A program learns that it has lost something before the cluster gives it to another one, unless its clock drifts. The fencing
 * token covers that case, and a program that cannot stop in time.
 * 2. Everything that a program owns is attached to a lease of its own. So a call that fails, or a program that dies, leaves no
 *    key.
 * 3. A waiter watches one key, so a change wakes one program and no herd.
 * 4. Every wait has a deadline or ends with a signal. Idempotent calls are retried through elections.
 *
 * Files in reading order:
 * - `recipes`: the functions that programs use. `environment`: their dependencies, retries and waits.
 * - `kept-lease`: a lease with a deadline. `contender`: the line for a lock. `lock`: locks and elections.
 * - `semaphore`, `queue`: a line whose first one waits for something else. `barrier`, `once`.
 * - `values`: text and JSON. `ttl-leases`: keys with a TTL. `transaction`: functions that are retried after a conflict, in
 *   `retry-turns`.
 * - `live-map`: keys that follow every change. `settings` and `services` use it.
 *
 * Sources: etcd's package `concurrency` (the keys of locks and elections).
 */
export type { CoordinationEnvironment } from './environment.ts'
export type { LiveMap, LiveMapChange } from './live-map.ts'
export type { Leader, Leadership, Lock, LockOptions } from './lock.ts'
export type { OnceOptions } from './once.ts'
export type { WaitOptions } from './options.ts'
export type { Queue, QueueJob } from './queue.ts'
export { type Client, type Coordination, createCoordination } from './recipes.ts'
export type { RegisterOptions, Registration } from './services.ts'
export type { LiveSettings } from './settings.ts'
export { TtlLeases, ttlSecondsOf } from './ttl-leases.ts'
export type { JsonList } from './values.ts'
