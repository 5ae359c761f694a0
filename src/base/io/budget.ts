/**
 * A protocol that asks the budget before it adds data. etcd does not ask: the budget reserves room for it, and sets its quota.
 */
export type Writer = 'redis' | 'kafka'

/** Why a write must wait or fail. */
export interface Shortage {
  readonly resource: 'memory' | 'disk'
  /** False: the write is accepted, and its client should slow down. Redis writes are never throttled. */
  readonly isRefused: boolean
}

/** Asks the caches of a node to evict a part of their data. */
export interface EvictionRequest {
  /** The fraction of its data that each cache should evict, from 0 to 1. */
  readonly share: number
}

/**
 * The memory and the disk space of a node, shared by all protocols. Both are measured, so callers need not report allocations.
 * Every method is cheap enough for each request.
 */
export interface NodeBudget {
  /**
   * Returns what is short, or undefined if there is room. Call it before a write that can add data, but not before reads, deletes
   * and heartbeats.
   */
  shortage(writer: Writer): Shortage | undefined
  /**
   * Returns the limit for one kind of buffer that clients can grow, such as the unread replies of all Redis clients. It is
   * `usualBytes` on a large node, and less on a small one or while memory is short. Ask at each check: the result changes.
   */
  bufferBytesMax(usualBytes: number): number
  /** The memory limit of the whole node. */
  readonly memoryBytesMax: number
  /** The most connections that one protocol may have, because the log needs file descriptors too. Default: no limit. */
  readonly connectionCountMax?: number
  /** Returns the bytes that may still be used before Kafka or Redis writes are refused. `diskBytes` is undefined if unknown. */
  spare?(): { readonly diskBytes: number | undefined; readonly memoryBytes: number }
  /**
   * Returns the bytes that the node may still write to its disk, including the reserve. Undefined if the free space is unknown.
   */
  freeDiskBytes?(): number | undefined
  /** Like `spare().memoryBytes`, for data that may become objects on the V8 heap. */
  spareHeapBytes?(): number
  /** Returns the latest eviction request while memory is short. Each request is a new object, and a cache obeys it once. */
  evictionRequest?(): EvictionRequest | undefined
  /**
   * Whether more data could end the process. The node then also refuses data that other nodes have accepted, if it can fetch that
   * data later.
   */
  isMemoryExhausted?(): boolean
  /** Starts to watch the memory of one piece of work. Call it before work in steps that may take much memory for a while. */
  watchWork?(): WorkWatch
  /** Reports that `bytes` of memory have just become garbage. They are collected soon, so that no write is refused for them. */
  collectGarbage?(bytes: number): void
}

export interface WorkWatch {
  /** Whether the work has taken so much memory that more could end the process. */
  isTooLarge(): boolean
  /** Ends the watch. The memory that the work has held counts as garbage from here on, so it causes no eviction. */
  end(): void
}

export const unlimitedBudget: NodeBudget = {
  shortage: () => undefined,
  bufferBytesMax: (usualBytes) => usualBytes,
  memoryBytesMax: Number.POSITIVE_INFINITY,
}
