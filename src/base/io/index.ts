/**
 * base/io: interfaces for everything outside the process: disk, network, time, entropy, logging and budgets, with small helpers
 * written against them. `platform` implements them for production. The simulator implements them on a seeded random
 * generator, so it runs the same product code.
 */

export { advertisedAs, isLoopback } from './addresses.ts'
export { Backoff, type BackoffPolicy, backoffMs } from './backoff.ts'
export {
  type EvictionRequest,
  type NodeBudget,
  type Shortage,
  unlimitedBudget,
  type WorkWatch,
  type Writer,
} from './budget.ts'
export type { DatagramSocket, Datagrams } from './datagrams.ts'
export type { Disk, DiskFile, OpenOptions } from './disk.ts'
export { type Entropy, randomU32, randomU64, randomUnit } from './entropy.ts'
export { type LogFields, type Logger, type LogLevel, silentLogger, withoutRepeats } from './logger.ts'
export { type Maybe, type MaybePlace, maybePlaces } from './maybe.ts'
export type { Address, Connection, ConnectionHandlers, Listener, Network } from './network.ts'
export {
  type ByteRange,
  isStoreUrl,
  type ListedObject,
  type ObjectStore,
  type ObjectUpload,
  parseStoreUrl,
  removedKeysMax,
  type StoreLocation,
  type VersionedObject,
  wholeRange,
} from './object-store.ts'
export { type Protocol, schedulerOf } from './scheduler.ts'
export { type Share, type Task, wholeSliceMs } from './share.ts'
export { type ClockFollower, sleep, sleepUntil, type TestClock, type Time, type Timer } from './time.ts'
