import type { Cell } from '../cells/index.ts'
import { type KeySample, type Lfu, newKeyFrequency, raisedFrequency } from '../commands/index.ts'
import type { Database } from './database.ts'
import type { KeyCell } from './key-cell.ts'

/** A key with its logical database. */
export interface Description extends KeySample {
  readonly database: number
}

/** What the policies of eviction judge. */
export type Traits = Pick<KeySample, 'idleMs' | 'frequency' | 'expiresAt'>

/**
 * The unit of access times. Ticks wrap around at 32 bits, so that they fit into a key's cell.
 * An idle time is right for six years.
 */
const tickMs = 100

/** Records when and how often this node has used each key. */
export class Usage {
  /** The settings of LFU. If undefined, the frequency of accesses is not counted. */
  lfu: Lfu | undefined
  readonly #clock: { readonly nowMs: number }
  readonly #random: () => number
  /** Ticks count from the first real time. The clock is at 0 while a node restores its data, so those keys count as used then. */
  #firstTick = 0
  #tickAtStart = 0
  /** The last time that was converted, and its tick. */
  #lastMs: number = Number.NaN
  #lastTick = 0

  constructor(clock: { readonly nowMs: number }, random: () => number) {
    this.#clock = clock
    this.#random = random
  }

  /** Takes over the time base of `other`, so that keys that come from there keep their idle times. */
  continueFrom(other: Usage): void {
    this.#tickAtStart = other.#tick()
    this.#firstTick = other.#firstTick
    this.#lastMs = Number.NaN
  }

  /** Initializes the access data of a new key. */
  begin(key: KeyCell): void {
    key.setUse(this.#tick(), newKeyFrequency)
  }

  /**
   * Records an access.
   * Returns false if nothing has changed: frequencies are not counted, and the last access was in the same tick.
   */
  use(key: KeyCell): boolean {
    const { lfu } = this
    const tick = this.#tick()
    if (lfu === undefined && tick === key.usedAt()) return false
    key.setUse(
      tick,
      lfu === undefined ? key.frequency() : raisedFrequency(this.#frequencyOf(key), lfu, this.#random()),
    )
    return true
  }

  set(key: KeyCell, idleSeconds: number, frequency: number = key.frequency()): void {
    key.setUse((this.#tick() - Math.min((idleSeconds * 1_000) / tickMs, 2 ** 30)) | 0, frequency)
  }

  /** Describes a key. `number` is its logical database. A caller that knows the key's name passes it, which saves a copy. */
  describe(number: number, database: Database, cell: Cell, name?: string): Description {
    const key = database.values.key.open(cell)
    const bytes = database.bytesOf(key)
    const { idleMs, frequency, expiresAt } = this.traitsOf(key)
    const isCounted = this.lfu !== undefined
    return { database: number, key: name ?? key.key(), idleMs, frequency, isCounted, expiresAt, bytes }
  }

  traitsOf(key: KeyCell): Traits {
    const expiresAt = key.expiry() ?? Number.POSITIVE_INFINITY
    return { idleMs: this.#idleMsOf(key), frequency: this.#frequencyOf(key), expiresAt }
  }

  /**
   * Returns the frequency after decay.
   * It falls by one at the end of each period, even between accesses within less than a period.
   */
  #frequencyOf(key: KeyCell): number {
    const periodMs = (this.lfu?.decayMinutes ?? 0) * 60_000
    if (periodMs === 0) return key.frequency()
    const nowMs = Math.floor(this.#clock.nowMs / tickMs) * tickMs
    const periods = Math.floor(nowMs / periodMs) - Math.floor((nowMs - this.#idleMsOf(key)) / periodMs)
    return Math.max(0, key.frequency() - periods)
  }

  #idleMsOf(key: KeyCell): number {
    return Math.max(0, (this.#tick() - key.usedAt()) | 0) * tickMs
  }

  #tick(): number {
    const { nowMs } = this.#clock
    return nowMs === this.#lastMs ? this.#lastTick : this.#tickAt(nowMs)
  }

  #tickAt(nowMs: number): number {
    const tick = Math.floor(nowMs / tickMs)
    if (tick === 0) return this.#tickAtStart
    this.#firstTick ||= tick
    this.#lastMs = nowMs
    this.#lastTick = (tick - this.#firstTick) | 0
    return this.#lastTick
  }
}
