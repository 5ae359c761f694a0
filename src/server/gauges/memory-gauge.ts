/**
 * Measures the memory of this process against a budget: the V8 heap and the buffers outside of it. The resident size would not
 * do, because it includes the pages of the store that the kernel caches and can drop.
 *
 * A measurement includes garbage. In a process of its own, the gauge tells V8 when to collect that: see `heap-growth` and
 * `left-buffers`. In another program it sets no flag, and garbage can last until the budget asks for a collection.
 *
 * The processes of a node share one budget, and each measures the sum. Fixed parts would refuse Redis writes while the part for
 * topics is unused.
 */
import { readFileSync } from 'node:fs'
import { getHeapSpaceStatistics, getHeapStatistics, type HeapSpaceInfo, setFlagsFromString } from 'node:v8'
import { measureMemory } from 'node:vm'
import { resourceLimits } from 'node:worker_threads'
import { beginDetaching, bytesLeftToCollector, postponeDetaching } from '../../base/util/index.ts'
import { type MemoryGauge, memoryLevels } from '../budget/index.ts'
import { type BunRuntime, createBunGauge } from './bun-gauge.ts'
import { bufferCountingOf, type HeapGrowth, type HeapSizes, heapGrowthOf } from './heap-growth.ts'
import { mappableHeapBytes, oldGenerationBytesMax } from './heap-limit.ts'
import { LeftBuffers, needsDetaching } from './left-buffers.ts'
import { machineMemoryBytes } from './memory-limit.ts'

/** The other processes of the node. */
interface SharedMemory {
  /** The number of processes, including this one. */
  readonly processCount: number
  /** The sum of the `processMemoryBytes` that the other processes have last reported. */
  otherBytes(): number
}

export interface GaugeOptions {
  /** Default: this process has the budget to itself. */
  readonly sharedMemory?: SharedMemory | undefined
  /** No other program runs in this process, so the gauge may set flags of V8. */
  readonly ownsProcess?: boolean | undefined
}

const alone: SharedMemory = { processCount: 1, otherBytes: () => 0 }
const mebibyte = 1024 * 1024
/** The rest of the old generation is lost to fragmentation. */
const usableHeapShare = 0.9
/** An eager collection finishes a running one in a single pause, which only a small heap can afford. */
const eagerHeapBytesMax = 256 * mebibyte
/** Node 26 allows 32 MiB. Larger semi-spaces cost memory, and make Redis commands no faster. */
const semiSpaceBytesMax = 16 * mebibyte
const usualSemiSpaceFactor = 2

/** What this process counts against the budget. */
export function processMemoryBytes(): number {
  return oldGenerationBytes() + getHeapStatistics().external_memory
}

export function createMemoryGauge(budgetBytes: number, options: GaugeOptions = {}): MemoryGauge {
  const { Bun: bun } = globalThis as { Bun?: BunRuntime }
  if (bun !== undefined) return createBunGauge(budgetBytes, bun)
  const { sharedMemory: shared = alone, ownsProcess = false } = options
  const nodeOptions = [process.env.NODE_OPTIONS, ...process.execArgv].join(' ')
  const limit = oldGenerationBytesMax({
    heapBytesMax: getHeapStatistics().heap_size_limit,
    options: nodeOptions,
    machineBytes: machineMemoryBytes(),
    workerOldMiBMax: resourceLimits.maxOldGenerationSizeMb,
  })
  const heapBytesMax = Math.floor(usableHeapShare * Math.min(limit, mappableHeapBytes(mappingCountMax())))
  const counting = bufferCountingOf(process.versions.v8)
  const usual: HeapGrowth = { percent: 0, countsBuffers: counting === 'always' }
  let growth = usual
  const setGrowth = (next: HeapGrowth): void => {
    if (next.percent !== growth.percent) setFlagsFromString(`--heap-growing-percent=${next.percent}`)
    if (next.countsBuffers !== growth.countsBuffers)
      setFlagsFromString(`--${next.countsBuffers ? '' : 'no-'}external-memory-accounted-in-global-limit`)
    growth = next
  }
  const limitsSemiSpaces = ownsProcess && !/max[-_]semi[-_]space[-_]size/.test(nodeOptions)
  let semiSpaceFactor = usualSemiSpaceFactor
  // V8 reads the limit of the semi-spaces only at its start, but their growth factor each time.
  const setSemiSpaceFactor = (factor: number): void => {
    if (factor !== semiSpaceFactor) setFlagsFromString(`--semi-space-growth-factor=${factor}`)
    semiSpaceFactor = factor
  }
  const collect = async (garbageBytes = 0): Promise<void> => {
    const execution = oldGenerationBytes() - garbageBytes <= eagerHeapBytesMax ? 'eager' : 'default'
    await withoutWarning(() => measureMemory({ execution }))
  }
  const leftBuffers = new LeftBuffers()
  const steer = (sizes: HeapSizes): void => {
    setGrowth(heapGrowthOf(sizes, counting))
    if (needsDetaching(sizes)) beginDetaching()
    if (leftBuffers.isCollectionDue(bytesLeftToCollector(), performance.now())) void collect()
  }
  if (ownsProcess && !needsDetaching({ heapBytes: 0, bufferBytes: 0, budgetBytes, heapBytesMax }))
    postponeDetaching()
  return {
    bytesMax: budgetBytes,
    heapBytesMax,
    measure() {
      const spaces = getHeapSpaceStatistics()
      if (limitsSemiSpaces) setSemiSpaceFactor(factorToFullSize(spaces))
      const heapBytes = oldGenerationBytes(spaces)
      const bufferBytes = getHeapStatistics().external_memory
      const ownBytes = heapBytes + bufferBytes
      const usedBytes = ownBytes + shared.otherBytes()
      // All processes can grow at once, so each gets its part of the room for garbage.
      const roomBytes = (memoryLevels.collected * budgetBytes - usedBytes) / shared.processCount
      const ownBudgetBytes = (ownBytes + roomBytes) / memoryLevels.collected
      const sizes = { heapBytes, bufferBytes, budgetBytes: ownBudgetBytes, heapBytesMax }
      if (ownsProcess) steer(sizes)
      const heapShare = heapBytes / heapBytesMax
      return { usedBytes, share: Math.max(usedBytes / budgetBytes, heapShare), heapShare }
    },
    collect,
    stop() {
      setGrowth(usual)
      setSemiSpaceFactor(usualSemiSpaceFactor)
      beginDetaching()
    },
  }
}

/** Returns how many memory mappings a process may have. Only Linux has such a limit. */
function mappingCountMax(): number {
  try {
    return Number(readFileSync('/proc/sys/vm/max_map_count', 'utf8')) || Number.POSITIVE_INFINITY
  } catch {
    return Number.POSITIVE_INFINITY
  }
}

/**
 * Returns the factor by which the semi-spaces reach their full size in one step. V8 shrinks them while the process is idle, and
 * grows them only as objects survive. Few objects of a read do, so doubling would leave reads slow for a long time.
 */
function factorToFullSize(spaces: readonly HeapSpaceInfo[]): number {
  return Math.max(1, Math.floor(semiSpaceBytesMax / Math.max(mebibyte, semiSpaceBytes(spaces))))
}

function semiSpaceBytes(spaces: readonly HeapSpaceInfo[]): number {
  const space = spaces.find(({ space_name }) => space_name === 'new_space')
  return space === undefined ? 0 : space.space_used_size + space.space_available_size
}

function oldGenerationBytes(spaces: readonly HeapSpaceInfo[] = getHeapSpaceStatistics()): number {
  let bytes = 0
  for (const space of spaces) {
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
