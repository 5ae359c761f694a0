/**
 * gauges: measure the memory of the process and the space on its disk, for `budget`.
 *
 * Files in reading order: `memory-gauge` with `heap-limit`, `disk-gauge`.
 */
export { createDiskGauge } from './disk-gauge.ts'
export {
  createMemoryGauge,
  machineMemoryBytes,
  processMemoryBytes,
  type SharedMemory,
} from './memory-gauge.ts'
