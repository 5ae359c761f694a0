/**
 * Measures the memory of this process against a budget: the V8 heap and the buffers outside of it. The resident size would not
 * do, because it includes the pages of the store that the kernel caches and can drop.
 *
 * A measurement includes garbage, and V8 lets the heap grow to four times the live data. A forced collection would stop the event
 * loop for seconds. So the gauge lowers V8's growth factor as the budget fills, and V8 collects concurrently, in time.
 *
 * New buffers count as growth too. With a small heap, V8 would mark all of it for every few megabytes that pass through, such as
 * the log entries of a follower. So a small heap with many buffers gets the highest factor that the budget allows.
 *
 * The processes of a node share one budget, and each measures the sum. Fixed parts would refuse Redis writes while the part for
 * topics is unused.
 */
import { totalmem } from 'node:os'
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8'
import { measureMemory } from 'node:vm'
import { resourceLimits } from 'node:worker_threads'
import { type MemoryGauge, memoryLevels } from '../budget/index.ts'
import { oldGenerationBytesMax } from './heap-limit.ts'

/** The other processes of the node. */
export interface SharedMemory {
  /** With this one. */
  readonly processCount: number
  /** What they have last reported of `processMemoryBytes`, in all. */
  otherBytes(): number
}

const alone: SharedMemory = { processCount: 1, otherBytes: () => 0 }
const mebibyte = 1024 * 1024
/** The rest of the old generation is lost to fragmentation. */
const usableHeapShare = 0.9
/** Below `min`, V8 would collect all the time. At `max`, its own choice is never higher. */
const growthPercent = { min: 10, max: 300, step: 10 }
const smallHeapBytesMax = 64 * mebibyte
/** An eager collection finishes a running one in a single pause, which only a small heap can afford. */
const eagerHeapBytesMax = 256 * mebibyte

/** The memory of the machine, or the limit of the container. */
export function machineMemoryBytes(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY)
}

interface HeapSizes {
  readonly heapBytes: number
  readonly bufferBytes: number
  readonly budgetBytes: number
  readonly heapBytesMax: number
}

/** How much the heap may grow before its next collection. Zero is V8's own choice. */
export function heapGrowthPercent({ heapBytes, bufferBytes, budgetBytes, heapBytesMax }: HeapSizes): number {
  const { collected } = memoryLevels
  const roomBytes = Math.min(collected * budgetBytes - bufferBytes, collected * heapBytesMax) - heapBytes
  const { min, max, step } = growthPercent
  const percent = Math.max(min, step * Math.floor((100 * roomBytes) / heapBytes / step))
  const isMostlyBuffers = heapBytes <= Math.min(bufferBytes, smallHeapBytesMax)
  return percent < max || isMostlyBuffers ? Math.min(percent, max) : 0
}

/** What this process counts against the budget. */
export function processMemoryBytes(): number {
  return oldGenerationBytes() + getHeapStatistics().external_memory
}

export function createMemoryGauge(budgetBytes: number, shared: SharedMemory = alone): MemoryGauge {
  const limit = oldGenerationBytesMax({
    heapBytesMax: getHeapStatistics().heap_size_limit,
    options: [process.env.NODE_OPTIONS, ...process.execArgv].join(' '),
    machineBytes: machineMemoryBytes(),
    workerOldMiBMax: resourceLimits.maxOldGenerationSizeMb,
  })
  const heapBytesMax = Math.floor(usableHeapShare * limit)
  let growth = 0
  const setGrowth = (percent: number): void => {
    if (percent !== growth) setFlagsFromString(`--heap-growing-percent=${percent}`)
    growth = percent
  }
  return {
    bytesMax: Math.min(budgetBytes, heapBytesMax),
    measure() {
      const heapBytes = oldGenerationBytes()
      const bufferBytes = getHeapStatistics().external_memory
      const ownBytes = heapBytes + bufferBytes
      const usedBytes = ownBytes + shared.otherBytes()
      // All processes can grow at once, so each gets its part of the room for garbage.
      const roomBytes = (memoryLevels.collected * budgetBytes - usedBytes) / shared.processCount
      const ownBudgetBytes = (ownBytes + roomBytes) / memoryLevels.collected
      setGrowth(heapGrowthPercent({ heapBytes, bufferBytes, budgetBytes: ownBudgetBytes, heapBytesMax }))
      const heapShare = heapBytes / heapBytesMax
      return { usedBytes, share: Math.max(usedBytes / budgetBytes, heapShare), heapShare }
    },
    async collect() {
      const execution = oldGenerationBytes() <= eagerHeapBytesMax ? 'eager' : 'default'
      await withoutWarning(() => measureMemory({ execution }))
    },
    stop: () => setGrowth(0),
  }
}

function oldGenerationBytes(): number {
  let bytes = 0
  for (const space of getHeapSpaceStatistics()) {
    if (!space.space_name.startsWith('new_')) bytes += space.space_used_size
  }
  return bytes
}

/** `measureMemory` is Node's only way to a concurrent collection. Its experimental warning would break the JSON log. */
function withoutWarning<Result>(call: () => Result): Result {
  const { emitWarning } = process
  process.emitWarning = () => undefined
  try {
    return call()
  } finally {
    process.emitWarning = emitWarning
  }
}
