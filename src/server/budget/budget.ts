import type {
  EvictionRequest,
  Logger,
  NodeBudget,
  Protocol,
  Shortage,
  Time,
  Timer,
  WorkWatch,
  Writer,
} from '../../base/io/index.ts'
import type { NodeId } from '../../base/util/index.ts'
import type { GossipMember } from '../../cluster/liveness/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'
import {
  bufferBytesMax,
  type DiskSpace,
  diskLevels,
  diskReserveBytesMax,
  diskShortages,
  excessOf,
  isMemoryExhausted,
  isWorkTooLarge,
  keptBytes,
  keyBurstBytes,
  memoryLevels,
  memoryShortages,
  noShortages,
  type Shortages,
  strictest,
  unconfirmedMemoryShortages,
} from './budget-rules.ts'
import {
  clusterShortages,
  decodeRefusals,
  encodeRefusals,
  type LiveNodes,
  ownDiskShortages,
  type Quorum,
} from './cluster-rules.ts'
import type { DiskGauge, MemoryGauge, MemoryUse } from './gauge-contract.ts'

export interface MeasuredBudgetOptions {
  readonly memory: MemoryGauge
  readonly disk: DiskGauge
  /** How many files and connections the process may have open. Default: no limit. */
  readonly fileCountMax?: number
  readonly time: Time
  readonly logger: Logger
}

/** What the budget needs of the cluster. It matters because the other members store what this one accepts. */
export interface BudgetCluster {
  readonly gossip: Pick<GossipMember, 'tell' | 'heard'>
  readonly self: NodeId
  quorums(): readonly Quorum[]
  /** The members that may hold Redis data. */
  redisMembers(): readonly NodeId[]
  /** Tells the node of its disk space, so that it can return that of deleted data and of the log to the file system. */
  diskMeasured: QuorateNode<unknown>['diskMeasured']
  /** Reports the resources for whose lack this node refuses producers. Redis is left out: another leader would not help. */
  reportShort(resources: readonly Shortage['resource'][]): void
  /** Says whether writes that add keys are refused. Undefined on a data member, which has no keys. */
  readonly refuseKeys?: ((isRefused: boolean) => void) | undefined
  /** Reports after each measurement how much of this node's disk keys may take until the next one. */
  readonly limitKeys?: ((bytes: number) => void) | undefined
}

export interface BudgetStatus {
  readonly memory: { readonly usedBytes: number; readonly bytesMax: number; readonly share: number }
  /** Undefined if the disk reports no free space figure. */
  readonly disk: DiskSpace | undefined
  readonly shortages: Shortages
}

/** A memory measurement is reused for this long. */
const memoryReuseMs = 5
/** Nothing fills a disk faster than this, so the next check comes before the next level. */
const diskBytesPerMsMax = 2 * 1024 * 1024
const checkMs = { min: 25, max: 500 }
/** While memory is short, garbage is collected at this interval, or at a multiple of the time that it took. */
const collection = { pauseMsMin: 1_000, pauseFactor: 10, pauseMsMax: 20_000, doubtMsMax: 1_500 }
/** It is collected sooner when the use has risen by this share of the budget. */
const collectedRise = 0.1
/** V8 frees buffers in the background, for up to so long after a collection. */
const sweepMs = 200
/** Work counts as large from this duration and this share of the budget on. Less cannot distort what a collection measures. */
const largeWork = { msMin: 100, shareMin: 0.02 }
/** Eviction for another member's sake is slow: that member tells only that it is short, and may see freed memory much later. */
const evictionForPeers = { share: 0.01, pauseMs: 2_000 }
/** A shortage is logged as over when it has been absent this long. Near its level, it comes and goes with each write. */
const calmMs = 10_000
/** The node hears of its disk at this interval, and when a shortage begins or ends. */
const reportMs = 2_000
const mebibyte = 1024 * 1024
const gossipKey = 'refuses'

/** The budget of a running node: it applies `budget-rules` to measurements, and to what the other members announce. */
export class MeasuredBudget implements NodeBudget {
  readonly memoryBytesMax: number
  readonly connectionCountMax: number
  readonly #options: MeasuredBudgetOptions
  /** The smaller of the budget and the heap limit. */
  readonly #heapBytesMax: number
  #memory: MemoryUse = { usedBytes: 0, share: 0, heapShare: 0 }
  #memoryMs = Number.NEGATIVE_INFINITY
  #disk: DiskSpace | undefined
  #ofMemory = noShortages
  /** The shortages that the last `#check` has found: of this node's disk, and of the other nodes. */
  #ofCheck = noShortages
  #shortages = noShortages
  #announced = ''
  /** When each shortage that the log has reported was last seen. */
  readonly #logged = new Map<string, number>()
  /** During a shortage, the next collection begins at this time or at this use. */
  #nextCollection = { atMs: 0, share: 0 }
  /** The lowest use since the last collection, until that has freed all it will. */
  #sweep: { share: number; readonly endMs: number } | undefined
  #evictionRequest: EvictionRequest | undefined
  #nextPeerEvictionMs = 0
  /** Counts the ends of large work. A garbage collection that overlaps one has counted its memory as live. */
  #largeWorkCount = 0
  /** Whether the use has been below `memoryLevels.collected` since the last collection began. */
  #hasHadRoom = false
  /** Until then, the running collection may show that the excess was garbage. */
  #doubtEndMs = 0
  #report = { atMs: Number.NEGATIVE_INFINITY, facts: '' }
  #timer: Timer | undefined
  #isStopped = false

  constructor(options: MeasuredBudgetOptions) {
    this.#options = options
    this.memoryBytesMax = options.memory.bytesMax
    this.connectionCountMax = Math.floor(0.75 * (options.fileCountMax ?? Number.POSITIVE_INFINITY))
    this.#heapBytesMax = Math.min(this.memoryBytesMax, options.memory.heapBytesMax ?? this.memoryBytesMax)
  }

  /** Resolves after the first measurement, so that no write is accepted without one. */
  async start(cluster: BudgetCluster): Promise<void> {
    await this.#check(cluster)
  }

  shortage(writer: Writer): Shortage | undefined {
    this.#measureMemory()
    return this.#shortages[writer]
  }

  bufferBytesMax(usualBytes: number): number {
    this.#measureMemory()
    return bufferBytesMax(usualBytes, { bytesMax: this.#heapBytesMax, share: this.#memory.share })
  }

  spare(): { readonly diskBytes: number | undefined; readonly memoryBytes: number } {
    const { memory, disk } = this.status()
    // The spare memory is computed from the share, because the heap can be fuller than the budget.
    const memoryBytes = (memoryLevels.redisRefused - memory.share) * memory.bytesMax
    return {
      diskBytes: disk && disk.freeBytes - diskLevels.producersRefused * disk.reserveBytes,
      memoryBytes,
    }
  }

  freeDiskBytes(): number | undefined {
    return this.#disk?.freeBytes
  }

  spareHeapBytes(): number {
    const { memoryBytes } = this.spare()
    const { heapBytesMax = this.memoryBytesMax } = this.#options.memory
    return Math.min(memoryBytes, (memoryLevels.redisRefused - this.#memory.heapShare) * heapBytesMax)
  }

  evictionRequest(): EvictionRequest | undefined {
    return this.#evictionRequest
  }

  isMemoryExhausted(): boolean {
    this.#measureMemory()
    return isMemoryExhausted(this.#memory)
  }

  watchWork(): WorkWatch {
    const { time } = this.#options
    const [before, beganMs] = [this.#memory.share, time.monotonicMs()]
    return {
      isTooLarge: () => {
        this.#measureMemory()
        return isWorkTooLarge(this.#memory, before)
      },
      end: () => {
        if (time.monotonicMs() - beganMs < largeWork.msMin) return
        this.#measureMemory()
        if (this.#memory.share - before >= largeWork.shareMin) this.#forgetCollection()
      },
    }
  }

  collectGarbage(bytes: number): void {
    this.#forgetCollection()
    void this.#collect(this.#options.time.monotonicMs(), bytes)
  }

  status(): BudgetStatus {
    this.#measureMemory()
    const memory = { ...this.#memory, bytesMax: this.memoryBytesMax }
    return { memory, disk: this.#disk, shortages: this.#shortages }
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
    this.#options.memory.stop()
  }

  #measureMemory(): void {
    const nowMs = this.#options.time.monotonicMs()
    if (nowMs - this.#memoryMs < memoryReuseMs || this.#isStopped) return
    this.#memoryMs = nowMs
    this.#memory = this.#options.memory.measure()
    const measured = memoryShortages(this.#memory.share)
    const isDue = nowMs >= this.#nextCollection.atMs || this.#memory.share >= this.#nextCollection.share
    if (measured.redis !== undefined && isDue) void this.#collect(nowMs)
    this.#ofMemory = nowMs < this.#doubtEndMs ? unconfirmedMemoryShortages(this.#memory) : measured
    this.#shortages = strictest(this.#ofMemory, this.#ofCheck)
    this.#requestEviction(nowMs)
    if (this.#memory.share < memoryLevels.collected) this.#hasHadRoom = true
  }

  #forgetCollection(): void {
    this.#largeWorkCount++
    this.#sweep = undefined
    this.#evictionRequest = undefined
    if (Number.isFinite(this.#nextCollection.atMs)) this.#nextCollection.atMs = 0
  }

  async #collect(startMs: number, garbageBytes = 0): Promise<void> {
    this.#nextCollection = { atMs: Number.POSITIVE_INFINITY, share: Number.POSITIVE_INFINITY }
    // Writes get the benefit of the doubt only once after a time with room, or data would grow during each collection.
    if (this.#hasHadRoom) this.#doubtEndMs = startMs + collection.doubtMsMax
    this.#hasHadRoom = false
    const largeWorkCount = this.#largeWorkCount
    await this.#options.memory.collect(garbageBytes)
    this.#doubtEndMs = 0
    const endMs = this.#options.time.monotonicMs()
    const { pauseMsMin, pauseFactor, pauseMsMax } = collection
    const pauseMs = Math.min(Math.max(pauseMsMin, pauseFactor * (endMs - startMs)), pauseMsMax)
    this.#memoryMs = Number.NEGATIVE_INFINITY
    this.#measureMemory()
    const { share } = this.#memory
    this.#nextCollection = { atMs: endMs + pauseMs, share: share + collectedRise }
    this.#sweep = { share, endMs: endMs + sweepMs }
    if (largeWorkCount !== this.#largeWorkCount) this.#forgetCollection()
  }

  /** Requests an eviction at most once for each collection: only that shows what the last eviction has freed. */
  #requestEviction(nowMs: number): void {
    const sweep = this.#sweep
    if (sweep !== undefined) sweep.share = Math.min(sweep.share, this.#memory.share)
    if (sweep !== undefined && nowMs >= sweep.endMs) {
      this.#sweep = undefined
      if (sweep.share > memoryLevels.evicted) this.#evictionRequest = { share: excessOf(sweep.share) }
    }
    if (this.#shortages.redis?.resource !== 'memory') this.#evictionRequest = undefined
  }

  async #check(cluster: BudgetCluster): Promise<void> {
    const disk = await this.#options.disk()
    if (this.#isStopped) return
    const { self, gossip, refuseKeys } = cluster
    this.#disk = disk
    const measured = disk === undefined ? noShortages : diskShortages(disk)
    const ofDisk = refuseKeys === undefined ? { ...measured, etcd: undefined } : measured
    const live = new Map([...gossip.heard(gossipKey)].map(([id, text]) => [id, decodeRefusals(text)]))
    this.#reportDisk(cluster, ofDisk, live)
    // Only the disk of this node counts here. Its memory is measured more often, in `#ofMemory`.
    live.set(self, ofDisk)
    this.#ofCheck = strictest(
      ownDiskShortages(ofDisk, live, cluster.redisMembers()),
      clusterShortages(live, cluster.quorums()),
    )
    refuseKeys?.(this.#ofCheck.etcd !== undefined)
    cluster.limitKeys?.(disk === undefined ? Number.POSITIVE_INFINITY : keyBurstBytes(disk))
    this.#memoryMs = Number.NEGATIVE_INFINITY
    this.#measureMemory()
    if (this.#ofCheck.redis?.resource === 'memory') this.#evictForPeers()
    const own = strictest(this.#ofMemory, ofDisk)
    this.#announce(cluster, encodeRefusals({ ...own, etcd: measured.etcd }))
    this.#log(own)
    cluster.reportShort(
      [this.#ofMemory, ofDisk].flatMap(({ kafka }) => (kafka?.isRefused ? kafka.resource : [])),
    )
    this.#timer = this.#options.time.startTimer(delayMsFor(disk), () => void this.#check(cluster))
  }

  #evictForPeers(): void {
    const nowMs = this.#options.time.monotonicMs()
    if (nowMs < this.#nextPeerEvictionMs) return
    this.#nextPeerEvictionMs = nowMs + evictionForPeers.pauseMs
    this.#evictionRequest = { share: evictionForPeers.share }
  }

  /**
   * Tells the node of its disk space. Otherwise the log could keep producers refused for ever, as only writes cause snapshots.
   */
  #reportDisk(cluster: BudgetCluster, ofDisk: Shortages, peers: LiveNodes): void {
    const nowMs = this.#options.time.monotonicMs()
    const isShort = ofDisk.kafka?.isRefused === true
    const isTight = ofDisk.kafka !== undefined
    const freeBytes = this.#disk?.volumeFreeBytes ?? Number.POSITIVE_INFINITY
    const kept = keptBytes(this.#disk?.reserveBytes ?? 0)
    // Keys are refused last, so that refusal means a full disk. Nodes without keys announce it too.
    const hasRoom = (id: NodeId): boolean => peers.get(id)?.etcd === undefined
    const peersWithRoom = [...peers.keys()].filter(hasRoom)
    const facts = [
      isShort,
      isTight,
      ...Object.values(kept).map((bytes) => freeBytes < bytes),
      ...peersWithRoom,
    ].join()
    if (nowMs - this.#report.atMs < reportMs && facts === this.#report.facts) return
    this.#report = { atMs: nowMs, facts }
    const peersWithoutRoom = [...peers.keys()].filter((id) => !hasRoom(id))
    cluster.diskMeasured({ isShort, isTight, freeBytes, keptBytes: kept, peersWithRoom, peersWithoutRoom })
  }

  #announce({ gossip }: BudgetCluster, refusals: string): void {
    if (refusals !== this.#announced) gossip.tell(gossipKey, refusals)
    this.#announced = refusals
  }

  #log(own: Shortages): void {
    const { logger, time } = this.#options
    const nowMs = time.monotonicMs()
    for (const writer of ['redis', 'kafka', 'etcd'] as const) {
      const shortage = this.#shortages[writer]
      if (shortage === undefined) continue
      const effect = effectOf(writer, shortage)
      if (!this.#logged.has(effect)) {
        const member = own[writer]?.isRefused === shortage.isRefused ? 'this' : 'another'
        const sizes =
          shortage.resource === 'disk' ? this.#disk : { ...this.#memory, bytesMax: this.memoryBytesMax }
        logger.log('warn', `${shortage.resource}-short`, { effect, member, ...(member === 'this' && sizes) })
      }
      this.#logged.set(effect, nowMs)
    }
    for (const [effect, seenMs] of this.#logged) {
      if (nowMs - seenMs < calmMs) continue
      this.#logged.delete(effect)
      logger.log('info', 'shortage-over', { effect })
    }
  }
}

/**
 * Returns the size of log segments for this disk. A log always has up to two, which on a very small disk would leave less than
 * the reserve. So they shrink until four of each log fit into the reserve.
 */
export function fittingSegmentBytes(
  wantedBytes: number,
  disk: Pick<DiskSpace, 'reserveBytes'> | undefined,
  logCount = 1,
): number {
  const reserveBytes = (disk?.reserveBytes ?? Number.POSITIVE_INFINITY) / logCount
  if (reserveBytes >= diskReserveBytesMax) return wantedBytes
  return Math.min(wantedBytes, Math.max(Math.floor(reserveBytes / 4 / mebibyte), 1) * mebibyte)
}

function effectOf(writer: Protocol, { resource, isRefused }: Shortage): string {
  const effect = `${writer} writes are ${isRefused ? 'refused' : 'throttled'}`
  return writer === 'redis' && resource === 'memory' ? `${effect}, unless keys are evicted` : effect
}

function delayMsFor(disk: DiskSpace | undefined): number {
  if (disk === undefined) return checkMs.max
  const { freeBytes, reserveBytes } = disk
  // Once producers are refused, only the slower writers are left.
  if (freeBytes < diskLevels.producersRefused * reserveBytes) return 4 * checkMs.min
  return Math.min(Math.max((freeBytes - reserveBytes) / diskBytesPerMsMax, checkMs.min), checkMs.max)
}
