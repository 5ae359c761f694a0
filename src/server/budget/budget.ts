import type { Logger, NodeBudget, Shortage, Time, Timer, Writer } from '../../base/io/index.ts'
import type { NodeId } from '../../base/util/index.ts'
import type { GossipMember } from '../../cluster/liveness/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'
import {
  announcesNoSpaceForKeys,
  areKeysRefused,
  bufferBytesMax,
  type DiskSpace,
  decodeRefusals,
  deletionReserveBytes,
  diskLevels,
  diskReserveBytesMax,
  diskShortages,
  encodeRefusals,
  isMemoryExhausted,
  memoryLevels,
  memoryShortages,
  peerShortages,
  type Shortages,
  strictest,
  unconfirmedMemoryShortages,
} from './budget-rules.ts'
import type { DiskGauge } from './disk-gauge.ts'
import type { MemoryGauge, MemoryUse } from './memory-gauge.ts'
import { ShortNodes } from './short-nodes.ts'

export interface MeasuredBudgetOptions {
  readonly memory: MemoryGauge
  readonly disk: DiskGauge
  readonly time: Time
  readonly logger: Logger
}

/** The other members store what this one accepts. */
export interface BudgetCluster {
  readonly gossip: Pick<GossipMember, 'tell' | 'report'>
  readonly self: NodeId
  voters(): readonly NodeId[]
  /** Under placement: the groups that this member leads. Then their voters count, and not those of group 0. */
  ledGroups?(): readonly { readonly role: Writer; readonly voters: readonly NodeId[] }[] | undefined
  /** Returns the space of deleted data and of the log to the file system. */
  diskMeasured: QuorateNode<unknown>['diskMeasured']
  avoidAsLeaders: QuorateNode<unknown>['avoidAsLeaders']
  /** Says whether writes that add keys are refused. Undefined on a data member, which has no keys. */
  readonly refuseKeys?: ((isRefused: boolean) => void) | undefined
}

interface LivePeer {
  readonly id: NodeId
  /** What it has announced. */
  readonly refusals: string
}

export interface BudgetStatus {
  readonly memory: { readonly usedBytes: number; readonly bytesMax: number; readonly share: number }
  /** Undefined if the disk does not tell. */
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
/** A shortage at its level comes and goes with each write. The log takes it for over when it stays away this long. */
const calmMs = 10_000
/** The node hears of its disk at this interval, and when a shortage begins or ends. */
const reportMs = 2_000
const mebibyte = 1024 * 1024
const gossipKey = 'refuses'
const noShortages: Shortages = { redis: undefined, kafka: undefined }

/** The budget of a running node: it applies `budget-rules` to measurements, and to what the other members announce. */
export class MeasuredBudget implements NodeBudget {
  readonly memoryBytesMax: number
  readonly #options: MeasuredBudgetOptions
  #cluster: BudgetCluster | undefined
  #memory: MemoryUse = { usedBytes: 0, share: 0, heapShare: 0 }
  #memoryMs = Number.NEGATIVE_INFINITY
  #disk: DiskSpace | undefined
  #ofMemory = noShortages
  #ofDisk = noShortages
  #ofPeers = noShortages
  #shortages = noShortages
  #lacksSpaceForKeys = false
  #areKeysRefused = false
  readonly #shortNodes = new ShortNodes()
  #announced = ''
  /** When each shortage that the log has reported was last seen. */
  readonly #logged = new Map<string, number>()
  #nextCollectionMs = 0
  /** The use has been below the level of garbage collections since the last one began. */
  #hasHadRoom = false
  /** Until then, the running collection may show that the excess was garbage. */
  #doubtEndMs = 0
  #report = { atMs: Number.NEGATIVE_INFINITY, isShort: false }
  #timer: Timer | undefined
  #isStopped = false

  constructor(options: MeasuredBudgetOptions) {
    this.#options = options
    this.memoryBytesMax = options.memory.bytesMax
  }

  /** Resolves after the first measurement, so that no write is accepted without one. */
  async start(cluster: BudgetCluster): Promise<void> {
    this.#cluster = cluster
    await this.#check()
  }

  shortage(writer: Writer): Shortage | undefined {
    this.#measureMemory()
    return this.#shortages[writer]
  }

  bufferBytesMax(usualBytes: number): number {
    this.#measureMemory()
    return bufferBytesMax(usualBytes, { bytesMax: this.memoryBytesMax, share: this.#memory.share })
  }

  spare(): { readonly diskBytes: number | undefined; readonly memoryBytes: number } {
    const { memory, disk } = this.status()
    // By the share, because `usedBytes` includes buffers, which do not count where the heap is the limit.
    const memoryBytes = (memoryLevels.redisRefused - memory.share) * memory.bytesMax
    return {
      diskBytes: disk && disk.freeBytes - diskLevels.producersRefused * disk.reserveBytes,
      memoryBytes,
    }
  }

  isMemoryExhausted(): boolean {
    this.#measureMemory()
    return isMemoryExhausted(this.#memory)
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
    if (measured.redis !== undefined && nowMs >= this.#nextCollectionMs) void this.#collect(nowMs)
    this.#ofMemory = nowMs < this.#doubtEndMs ? unconfirmedMemoryShortages(this.#memory) : measured
    this.#shortages = strictest(this.#ofMemory, this.#ofDisk, this.#ofPeers)
    if (this.#memory.share < memoryLevels.collected) this.#hasHadRoom = true
  }

  async #collect(startMs: number): Promise<void> {
    this.#nextCollectionMs = Number.POSITIVE_INFINITY
    // Only once after a time with room: data just below the level must not grow past it during each collection.
    if (this.#hasHadRoom) this.#doubtEndMs = startMs + collection.doubtMsMax
    this.#hasHadRoom = false
    await this.#options.memory.collect()
    this.#doubtEndMs = 0
    const endMs = this.#options.time.monotonicMs()
    const { pauseMsMin, pauseFactor, pauseMsMax } = collection
    this.#nextCollectionMs =
      endMs + Math.min(Math.max(pauseMsMin, pauseFactor * (endMs - startMs)), pauseMsMax)
  }

  async #check(): Promise<void> {
    const disk = await this.#options.disk()
    if (this.#isStopped) return
    this.#disk = disk
    this.#ofDisk = disk === undefined ? noShortages : diskShortages(disk)
    this.#reportDisk()
    const peers = this.#livePeers()
    this.#ofPeers = this.#shortagesOf(peers)
    this.#limitKeys(peers)
    this.#memoryMs = Number.NEGATIVE_INFINITY
    this.#measureMemory()
    const own = strictest(this.#ofMemory, this.#ofDisk)
    this.#announce(encodeRefusals(own, this.#lacksSpaceForKeys))
    this.#log(own)
    this.#steerLeaders(own, peers)
    this.#timer = this.#options.time.startTimer(delayMsFor(disk), () => void this.#check())
  }

  /** Only writes lead to snapshots, so without this the log alone could keep producers refused for ever. */
  #reportDisk(): void {
    const nowMs = this.#options.time.monotonicMs()
    const isShort = this.#ofDisk.kafka?.isRefused === true
    if (nowMs - this.#report.atMs < reportMs && isShort === this.#report.isShort) return
    this.#report = { atMs: nowMs, isShort }
    const freeBytes = this.#disk?.volumeFreeBytes ?? Number.POSITIVE_INFINITY
    this.#cluster?.diskMeasured({ isShort, freeBytes })
  }

  #livePeers(): LivePeer[] {
    if (this.#cluster === undefined) return []
    const { gossip, self } = this.#cluster
    return gossip
      .report()
      .members.filter(({ id, status }) => id !== self && (status === 'alive' || status === 'suspected'))
      .map(({ id, entries }) => ({ id, refusals: entries.get(gossipKey) ?? '' }))
  }

  #limitKeys(peers: readonly LivePeer[]): void {
    const [cluster, disk] = [this.#cluster, this.#disk]
    if (cluster?.refuseKeys === undefined) return
    this.#lacksSpaceForKeys =
      disk !== undefined && disk.volumeFreeBytes < deletionReserveBytes(disk.reserveBytes)
    const voters = cluster.voters()
    const live = [
      { id: cluster.self, lacksSpace: this.#lacksSpaceForKeys },
      ...peers.map(({ id, refusals }) => ({ id, lacksSpace: announcesNoSpaceForKeys(refusals) })),
    ].filter(({ id }) => voters.includes(id))
    this.#areKeysRefused = areKeysRefused(live, voters.length)
    cluster.refuseKeys(this.#areKeysRefused)
  }

  #shortagesOf(live: readonly LivePeer[]): Shortages {
    if (this.#cluster === undefined) return noShortages
    const peers = live.map(({ id, refusals }) => ({ id, shortages: decodeRefusals(refusals) }))
    const among = (voters: readonly NodeId[]): Shortages =>
      peerShortages(
        peers.map(({ id, shortages }) => ({ isVoter: voters.includes(id), shortages })),
        voters.length,
      )
    const led = this.#cluster.ledGroups?.()
    if (led === undefined) return among(this.#cluster.voters())
    return strictest(
      among([]),
      ...led.map(({ role, voters }) => ({ ...noShortages, [role]: among(voters)[role] })),
    )
  }

  #steerLeaders(own: Shortages, peers: readonly LivePeer[]): void {
    if (this.#cluster === undefined) return
    const nodes = [
      { id: this.#cluster.self, shortages: own },
      ...peers.map(({ id, refusals }) => ({ id, shortages: decodeRefusals(refusals) })),
    ]
    this.#cluster.avoidAsLeaders(this.#shortNodes.update(nodes, this.#options.time.monotonicMs()))
  }

  #announce(refusals: string): void {
    if (refusals !== this.#announced) this.#cluster?.gossip.tell(gossipKey, refusals)
    this.#announced = refusals
  }

  #log(ofWriters: Shortages): void {
    const { logger, time } = this.#options
    const nowMs = time.monotonicMs()
    const ofKeys = (isRefused: boolean): Shortage | undefined =>
      isRefused ? { resource: 'disk', isRefused } : undefined
    const shortages = { ...this.#shortages, etcd: ofKeys(this.#areKeysRefused) }
    const own = { ...ofWriters, etcd: ofKeys(this.#lacksSpaceForKeys) }
    for (const writer of ['redis', 'kafka', 'etcd'] as const) {
      const shortage = shortages[writer]
      if (shortage === undefined) continue
      const effect = `${writer} writes are ${shortage.isRefused ? 'refused' : 'throttled'}`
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
 * The size of log segments on this disk. The log always has up to two, and on a very small disk they alone would leave less than
 * the reserve. Four of each log fit into the reserve of any other disk.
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

function delayMsFor(disk: DiskSpace | undefined): number {
  if (disk === undefined) return checkMs.max
  const { freeBytes, reserveBytes } = disk
  // Once producers are refused, only the slower writers are left.
  if (freeBytes < diskLevels.producersRefused * reserveBytes) return 4 * checkMs.min
  return Math.min(Math.max((freeBytes - reserveBytes) / diskBytesPerMsMax, checkMs.min), checkMs.max)
}
