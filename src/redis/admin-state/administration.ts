import { type Entropy, type NodeBudget, type Time, unlimitedBudget } from '../../base/io/index.ts'
import { hexFromBytes, type NodeId } from '../../base/util/index.ts'
import { Settings, type SettingTexts } from '../admin-rules/index.ts'
import { Activity } from './activity.ts'
import { type AdminCluster, noCluster, nodeNumbers, type Responder } from './admin-cluster.ts'
import {
  emptyDataBytes,
  type MeasuredData,
  MemoryLimit,
  type Removal,
  type RemovedFields,
} from './memory-limit.ts'
import { Monitors } from './monitors.ts'
import { Pause } from './pause.ts'

export type ModeName = 'consistent' | 'alwaysWritable'

export interface AdministrationOptions {
  readonly time: Time
  /** The node's memory budget. Without one, the data has no limit but `maxmemory`. */
  readonly budget?: NodeBudget
  /** The source of randomness for ACL GENPASS and `runId`. */
  readonly entropy?: Entropy
  /** The settings that were given as flags. */
  readonly settings?: SettingTexts
  /** The way to the other nodes. Without it, there is no other node, and settings are not stored. */
  readonly adminCluster?: AdminCluster
  /** For INFO: this node's replica of the consistent databases, and its process. */
  readonly groupStatus?: () =>
    | { readonly role: string; readonly term: number; readonly appliedIndex: number }
    | undefined
  readonly process?: () => ProcessFacts
}

interface ProcessFacts {
  readonly id: number
  /** CPU times. */
  readonly userMs: number
  readonly systemMs: number
  /** The operating system with its release and architecture, as `uname -srm` prints them. */
  readonly system: string
  readonly machineBytes: number
}

/** Counters of the connections that only grow. */
export interface Traffic {
  readonly connectionsAccepted: number
  readonly connectionsRefused: number
  readonly connectionsOverfull: number
  readonly commands: number
  readonly errors: number
  readonly bytesReceived: number
  readonly bytesSent: number
}

type Totals = Record<keyof Traffic | 'hits' | 'misses' | 'expired' | 'evicted', number>

interface TrafficSample extends Traffic {
  readonly atMs: number
}

/** Rates are averages over at least this time. */
const sampleMs = 1_000
/** How many unique ids one node has. Together with the 20 bits of the node's number, an id is a safe integer. */
const idCount = 2 ** 33

/** Returns the node whose `Administration.uniqueId` has made this id, if it is among `nodes`. */
export function makerOf(uniqueId: number, nodes: readonly NodeId[]): NodeId | undefined {
  return [...nodeNumbers(nodes)].find(([, number]) => number === Math.floor(uniqueId / idCount))?.[0]
}

/** The state of one node that administrative commands read and change. */
export class Administration {
  readonly options: AdministrationOptions
  readonly cluster: AdminCluster
  readonly settings: Settings
  /** Called for each key that expiry or eviction has changed on this node. */
  removed: (mode: ModeName, database: number, key: string, why: Removal, fields?: RemovedFields) => void =
    () => undefined
  readonly activity: Activity
  readonly pause: Pause
  readonly monitors: Monitors
  /** The memory limit of each replication mode. Undefined while this node has no data of that mode. */
  readonly limits: Record<ModeName, MemoryLimit | undefined> = {
    consistent: undefined,
    alwaysWritable: undefined,
  }
  readonly #traffic: Traffic
  /** The totals at the last CONFIG RESETSTAT. The counters themselves go on, because metrics show them. */
  #base: Partial<Totals> = {}
  #samples: readonly [earlier: TrafficSample, latest: TrafficSample]
  #peakBytes = 0
  #peakMs = 0
  #runId: string | undefined

  /** `respond` handles the requests of other nodes. */
  constructor(options: AdministrationOptions, traffic: Traffic, respond: Responder) {
    const { time, adminCluster = noCluster() } = options
    const first = { ...traffic, atMs: time.monotonicMs() }
    this.options = options
    this.cluster = adminCluster
    this.settings = new Settings(options.settings)
    this.activity = new Activity(time, this.settings)
    this.pause = new Pause(time)
    this.monitors = new Monitors(time, adminCluster)
    this.#traffic = traffic
    this.#samples = [first, first]
    adminCluster.join(this.settings, respond)
  }

  /** Limits and measures the data of a replication mode from now on. */
  measure(mode: ModeName, data: MeasuredData): void {
    const { budget = unlimitedBudget, time } = this.options
    data.removed = (database, key, why, fields) => this.removed(mode, database, key, why, fields)
    this.limits[mode] = new MemoryLimit(data, this.settings, budget, time)
  }

  /** The `run_id` of INFO: a random id that differs after each start. */
  get runId(): string | undefined {
    this.#runId ??= this.randomHex(20)
    return this.#runId
  }

  /** Returns random bytes in hex, or undefined if the options have no `entropy`. */
  randomHex(byteCount: number): string | undefined {
    const bytes = new Uint8Array(byteCount)
    this.options.entropy?.fill(bytes)
    return this.options.entropy && hexFromBytes(bytes)
  }

  get allLimits(): readonly MemoryLimit[] {
    return Object.values(this.limits).filter((limit) => limit !== undefined)
  }

  /** Turns a number that counts up on this node into one that no other node has. */
  uniqueId(count: number): number {
    return this.cluster.nodeNumber() * idCount + (count % idCount)
  }

  /** Returns an estimate of the memory of all databases, and the highest estimate so far with its time. */
  memory(): { readonly usedBytes: number; readonly peakBytes: number; readonly peakMs: number } {
    const usedBytes = this.allLimits.reduce((sum, { data }) => sum + data.usedBytes(), emptyDataBytes)
    if (usedBytes > this.#peakBytes) {
      this.#peakBytes = usedBytes
      this.#peakMs = this.options.time.wallMs()
    }
    return { usedBytes, peakBytes: this.#peakBytes, peakMs: this.#peakMs }
  }

  /**
   * Samples the counters and the memory, at most once in `sampleMs`. Commands call it with a time that they have read anyway, so
   * an idle node needs no timer.
   */
  sample(nowMs: number): void {
    const [, latest] = this.#samples
    if (nowMs - latest.atMs < sampleMs) return
    this.#samples = [latest, { ...this.#traffic, atMs: nowMs }]
    this.memory()
  }

  perSecond(counter: keyof Traffic): number {
    const nowMs = this.options.time.monotonicMs()
    this.sample(nowMs)
    const [earlier] = this.#samples
    return (1_000 * (this.#traffic[counter] - earlier[counter])) / Math.max(sampleMs, nowMs - earlier.atMs)
  }

  /** Returns a counter's growth since the start, or since the last `resetStatistics`. */
  total(counter: keyof Totals): number {
    return this.totals()[counter] - (this.#base[counter] ?? 0)
  }

  resetStatistics(): void {
    this.#base = this.totals()
    this.#peakBytes = 0
    this.activity.reset()
  }

  stop(): void {
    this.pause.end()
    this.monitors.stop()
  }

  /** Returns all counters since the start, regardless of `resetStatistics`. */
  totals(): Totals {
    const sum = (count: (limit: MemoryLimit) => number): number =>
      this.allLimits.reduce((total, limit) => total + count(limit), 0)
    return {
      ...this.#traffic,
      hits: sum(({ data }) => data.counts.hits),
      misses: sum(({ data }) => data.counts.misses),
      expired: sum(({ data }) => data.counts.expired),
      evicted: sum(({ evictedCount }) => evictedCount),
    }
  }
}
