import { type KeySample, type Lfu, newKeyFrequency, raisedFrequency } from '../commands/index.ts'
import type { Entry, Value } from './key-index.ts'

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

  constructor(clock: { readonly nowMs: number }, random: () => number) {
    this.#clock = clock
    this.#random = random
  }

  /** Keys of `other` have come here, and keep their idle times. */
  continueFrom(other: Usage): void {
    this.#tickAtStart = other.#tick()
    this.#firstTick = other.#firstTick
  }

  newEntry(key: string, hash: number, value: Value): Entry {
    return {
      key,
      hash,
      next: undefined,
      value,
      expiry: undefined,
      sum: 0,
      bytes: 0,
      usedAt: this.#tick(),
      frequency: newKeyFrequency,
    }
  }

  /** Returns false if this use makes no difference: uses are not counted, and the last one was in the same tick. */
  use(entry: Entry): boolean {
    const before = entry.usedAt
    if (this.lfu !== undefined)
      entry.frequency = raisedFrequency(this.#frequencyOf(entry), this.lfu, this.#random())
    entry.usedAt = this.#tick()
    return this.lfu !== undefined || entry.usedAt !== before
  }

  set(entry: Entry, idleSeconds: number, frequency: number = entry.frequency): void {
    entry.usedAt = (this.#tick() - Math.min((idleSeconds * 1_000) / tickMs, 2 ** 30)) | 0
    entry.frequency = frequency
  }

  describe(key: string, entry: Entry): KeySample {
    return {
      key,
      idleMs: this.#idleMsOf(entry),
      frequency: this.#frequencyOf(entry),
      isCounted: this.lfu !== undefined,
      expiresAt: entry.expiry?.score ?? Number.POSITIVE_INFINITY,
      bytes: entry.bytes,
    }
  }

  /** It falls by one at the end of each period, also between accesses that are less than a period apart. */
  #frequencyOf(entry: Entry): number {
    const periodMs = (this.lfu?.decayMinutes ?? 0) * 60_000
    if (periodMs === 0) return entry.frequency
    const nowMs = Math.floor(this.#clock.nowMs / tickMs) * tickMs
    const periods = Math.floor(nowMs / periodMs) - Math.floor((nowMs - this.#idleMsOf(entry)) / periodMs)
    return Math.max(0, entry.frequency - periods)
  }

  #idleMsOf({ usedAt }: Entry): number {
    return Math.max(0, (this.#tick() - usedAt) | 0) * tickMs
  }

  #tick(): number {
    const tick = Math.floor(this.#clock.nowMs / tickMs)
    if (tick === 0) return this.#tickAtStart
    this.#firstTick ||= tick
    return (tick - this.#firstTick) | 0
  }
}
