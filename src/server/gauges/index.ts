/**
 * gauges: measure the memory of the process and the space on its disk, for `budget`.
 *
 * Files in reading order: `memory-limit`, `memory-gauge` with `heap-limit`, `heap-growth` and `left-buffers`; `bun-gauge`,
 * `disk-gauge`.
 */
export { createDiskGauge } from './disk-gauge.ts'
export {
  createMemoryGauge,
  type GaugeOptions,
  processMemoryBytes,
} from './memory-gauge.ts'
export { machineMemoryBytes } from './memory-limit.ts'
