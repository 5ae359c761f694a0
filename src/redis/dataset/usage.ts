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

/** Ticks wrap around at 32 bits, so they need no memory of their own. An idle time is right for six years. */
const tickMs = 100

/** Records when and how often this node has used each key. */
export class Usage {
  /** Undefined: accesses are not counted. */
  lfu: Lfu | undefined
  readonly #clock: { readonly nowMs: number }
  readonly #random: () => number
  /** The clock is at 0 while a node restores its data. Such keys count as used when it first shows a time. */
  #firstTick = 0
  #tickAtStart = 0
  /** The last time that was converted, and its tick. */
  #lastMs: number = Number.NaN
  #lastTick = 0

  constructor(clock: { readonly nowMs: number }, random: () => number) {
    this.#clock = clock
    this.#random = random
  }

  /** Keys of `other` have come here, and keep their idle times. */
  continueFrom(other: Usage): void {
    this.#tickAtStart = other.#tick()
    this.#firstTick = other.#firstTick
    this.#lastMs = Number.NaN
  }

  /** For a new key. */
  begin(key: KeyCell): void {
    key.setUse(this.#tick(), newKeyFrequency)
  }

  /** Returns false if this use makes no difference: uses are not counted, and the last one was in the same tick. */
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

  /** `number` is that of the logical database. A caller that knows the name of the key saves a copy. */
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

  /** It falls by one at the end of each period, also between accesses that are less than a period apart. */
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
