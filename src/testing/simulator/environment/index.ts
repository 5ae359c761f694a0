/**
 * simulator/environment: the interfaces of `base/io` in memory and in virtual time. They fail like real ones, and a seed decides
 * how. This part knows nothing of Quorate, so the tests of all layers use it.
 *
 * Files in reading order: `scheduler`, `process`, `time`, `entropy`, `network` with `network-connection`, `disk` with
 * `disk-tree`, `disk-nodes`, `disk-file` and `sparse-bytes`. `machine` has one of each.
 */

export {
  createSimulatedDisk,
  type DiskCopy,
  type DiskFailure,
  type DiskFaults,
  type DiskLatency,
  type DiskOperation,
  diskOperations,
  durableOperations,
  growingOperations,
  type SimulatedDisk,
  type SimulatedDiskOptions,
  type StrayKind,
  solidStateLatency,
} from './disk.ts'
export type { Survival } from './disk-nodes.ts'
export { type MachineWorld, SimulatedMachine } from './machine.ts'
export { SimulatedNetwork } from './network.ts'
export type { NetworkFaults } from './network-connection.ts'
export { SimulatedProcess } from './process.ts'
export { type ClientTime, type ScheduledEvent, Scheduler } from './scheduler.ts'
export { createSimulatedTime, MachineClock } from './time.ts'
