/**
 * admin-state: the state behind the administrative commands of `redis/server`, and its exchange with the other nodes.
 *
 * Invariants
 * 1. A change of the settings is in the catalog before any node uses it. One that decides about data is in the log of
 *    every Redis group before it is acknowledged.
 * 2. A node that is down or slow delays a command by a second at most. Its clients and records are then left out.
 *
 * Files in reading order: `administration`, `admin-cluster`, `memory-limit`, `activity`, `pause`, `monitors`.
 */
export type { Activity, NewDenial } from './activity.ts'
export { CatalogCluster, type Strings, settingsName, unfinishedSettingsName } from './admin-cluster.ts'
export { Administration, type AdministrationOptions, type ModeName, makerOf } from './administration.ts'
export {
  type DatabaseSize,
  emptyDataBytes,
  type MeasuredData,
  type MemoryLimit,
  type Removal,
  type RemovedFields,
} from './memory-limit.ts'
export type { Monitor } from './monitors.ts'
