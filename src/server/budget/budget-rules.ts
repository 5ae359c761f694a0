/**
 * When a node is short of memory or disk space, and for whom. Each protocol meets the limit of the resource that it consumes
 * before the others do, so it fails for its own users: Redis data fills the memory, and topics fill the disk. The remainder
 * then belongs to etcd clients and heartbeats. The very last of the disk is for deletions and compactions, which never ask.
 */
import type { Protocol, Shortage } from '../../base/io/index.ts'

export type Shortages = Readonly<Record<Protocol, Shortage | undefined>>

export const noShortages: Shortages = { redis: undefined, kafka: undefined, etcd: undefined }

/** Shares of the memory budget. */
export const memoryLevels = {
  /** V8 collects garbage before this level, so that the next ones count live data. */
  collected: 0.7,
  /** A cache evicts down to this level when it has reached `redisRefused`. */
  evicted: 0.73,
  redisRefused: 0.75,
  producersThrottled: 0.85,
  producersRefused: 0.95,
} as const

/**
 * From this share of the heap on, V8 may abort: its pages of 256 KiB have room for only two strings of 100 kB. The budget itself
 * is no such hard limit, and may be used up.
 */
const exhaustedHeapShare = 0.8

/** Free disk space, as multiples of the reserve. */
export const diskLevels = { producersThrottled: 1.25, producersRefused: 1, redisRefused: 0.5 } as const

const mebibyte = 1024 * 1024
export const diskReserveBytesMax: number = 1024 * mebibyte
/** From this memory budget on, buffers have their usual limits. Together these are 2.25 GiB. */
const largeMemoryBytes = 3072 * mebibyte
const bufferBytesMin = 16 * mebibyte
/** Buffers shrink by this factor while memory is short. Then they fit beside the data. */
const bufferShrinkage = 5

const throttled = (resource: Shortage['resource']): Shortage => ({ resource, isRefused: false })
export const refused = (resource: Shortage['resource']): Shortage => ({ resource, isRefused: true })

/** `share` is the part of the memory budget that is in use. */
export function memoryShortages(share: number): Shortages {
  const slowed = share >= memoryLevels.producersThrottled ? throttled('memory') : undefined
  return {
    redis: share >= memoryLevels.redisRefused ? refused('memory') : undefined,
    kafka: share >= memoryLevels.producersRefused ? refused('memory') : slowed,
    etcd: undefined,
  }
}

/**
 * Like `memoryShortages`, while a running collection may still show the excess to be garbage. Redis writes then continue up to
 * `producersThrottled`, unless the V8 heap itself is at its level: it has no room for that.
 */
export function unconfirmedMemoryShortages(use: {
  readonly share: number
  readonly heapShare: number
}): Shortages {
  return memoryShortages(use.share < memoryLevels.producersThrottled ? use.heapShare : use.share)
}

/** The part of their data that caches should evict, if a collection leaves `share` of the budget in use. */
export function excessOf(share: number): number {
  return 1 - memoryLevels.evicted / share
}

export function isMemoryExhausted(use: { readonly share: number; readonly heapShare: number }): boolean {
  return use.share >= 1 || use.heapShare >= exhaustedHeapShare
}

/** Large work gives up at this share of the budget. With the default budget, that is nine tenths of the machine. */
const overdrawnShare = 1.2
/** Work that has taken less of the budget is not the cause of a shortage. */
const blamedShareMin = 0.1

/** Whether work that began at `shareBefore` should give up. Garbage alone cannot cause that, because V8 collects it earlier. */
export function isWorkTooLarge(
  use: { readonly share: number; readonly heapShare: number },
  shareBefore: number,
): boolean {
  if (use.share - shareBefore < blamedShareMin) return false
  return use.share >= overdrawnShare || use.heapShare >= exhaustedHeapShare
}

export interface DiskSpace {
  /** The space that the node may still write to. */
  readonly freeBytes: number
  /** The part of that which producers may not use. */
  readonly reserveBytes: number
  /** The free space of the file system. More than `freeBytes` if `--disk-budget` is the limit. */
  readonly volumeFreeBytes: number
}

export function diskShortages({ freeBytes, reserveBytes, volumeFreeBytes }: DiskSpace): Shortages {
  const share = freeBytes / reserveBytes
  const slowed = share < diskLevels.producersThrottled ? throttled('disk') : undefined
  return {
    redis: share < diskLevels.redisRefused ? refused('disk') : undefined,
    kafka: share < diskLevels.producersRefused ? refused('disk') : slowed,
    etcd: volumeFreeBytes < deletionReserveBytes(reserveBytes) ? refused('disk') : undefined,
  }
}

/**
 * The free space of the file system below which keys may not grow. It holds a segment of the log, and what the store needs to
 * commit deletions. `--disk-budget` does not count here, because locks and leases are worth more than a budget.
 */
function deletionReserveBytes(reserveBytes: number): number {
  return Math.floor(Math.min(0.375 * reserveBytes, 192 * mebibyte))
}

/**
 * The free space below which a replica stores no more entries, while the other voters have room. Topics stop first: they are what
 * usually fills a disk, and the keys and Redis data of the node then go on.
 */
export function keptBytes(reserveBytes: number): Readonly<Record<Protocol, number>> {
  const kafka = deletionReserveBytes(reserveBytes)
  const others = Math.floor((2 / 3) * kafka)
  return { kafka, redis: others, etcd: others }
}

/** Keys may always take this much between two measurements, so that small writes are refused only by the levels. */
const keyBurstBytesMin = 8 * mebibyte

/** The disk space that writes of keys may take before a measurement sees them. More would leave none for their deletion. */
export function keyBurstBytes({ volumeFreeBytes, reserveBytes }: DiskSpace): number {
  return Math.max(volumeFreeBytes - keptBytes(reserveBytes).etcd, keyBurstBytesMin)
}

/** The ballast is a file that reserves disk space, and shrinks when the disk is full. This much is enough for a start. */
const ballastBytesMin = 64 * 1024
/** Enough to write the changes that wait in memory, and then a deletion. */
const ballastBytesMax = 32 * mebibyte
/** With ample space, the ballast is written only after this time, so that a short-lived node, as in a test, never writes it. */
const ballastDelayMs = 60_000

/** The size that the ballast should have, if it has `bytes` now. It grows only while producers would still be accepted. */
export function ballastBytes(
  bytes: number,
  { volumeFreeBytes, reserveBytes }: DiskSpace,
  node: { readonly isDiskFull: boolean; readonly uptimeMs: number },
): number {
  const wholeBytes = Math.min(Math.floor(reserveBytes / 8), ballastBytesMax)
  if (node.isDiskFull && volumeFreeBytes < wholeBytes) return ballastBytesMin
  const hasRoom =
    !node.isDiskFull && volumeFreeBytes - wholeBytes >= diskLevels.producersThrottled * reserveBytes
  const isDue = node.uptimeMs >= ballastDelayMs || volumeFreeBytes < 2 * diskReserveBytesMax
  return Math.max(bytes, ballastBytesMin, hasRoom && isDue ? wholeBytes : 0)
}

/**
 * Returns the disk space that producers may not use. The log grows by whole segments, and only a new snapshot lets it shrink, so
 * the reserve has room for both. It is at most half of the capacity, which is what the node has plus what it may still write.
 */
export function diskReserveBytes(sizes: {
  readonly capacityBytes: number
  readonly segmentBytes: number
  readonly snapshotBytes: number
}): number {
  const { capacityBytes, segmentBytes, snapshotBytes } = sizes
  const forLog = Math.min(Math.max(capacityBytes / 8, 4 * segmentBytes), diskReserveBytesMax)
  return Math.max(1, Math.floor(Math.min(forLog + snapshotBytes, capacityBytes / 2)))
}

/** Returns the strictest shortage of each protocol. A refusal goes before throttling, and among equals the first counts. */
export function strictest(...all: readonly Shortages[]): Shortages {
  const of = (protocol: Protocol): Shortage | undefined => {
    const found = all.map((shortages) => shortages[protocol])
    return found.find((shortage) => shortage?.isRefused) ?? found.find((shortage) => shortage !== undefined)
  }
  return { redis: of('redis'), kafka: of('kafka'), etcd: of('etcd') }
}

export function bufferBytesMax(
  usualBytes: number,
  memory: { readonly bytesMax: number; readonly share: number },
): number {
  const scaled = usualBytes * Math.min(1, memory.bytesMax / largeMemoryBytes)
  const bytes = memory.share >= memoryLevels.redisRefused ? scaled / bufferShrinkage : scaled
  return Math.floor(Math.max(bytes, Math.min(usualBytes, bufferBytesMin)))
}
