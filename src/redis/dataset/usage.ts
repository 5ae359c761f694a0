import type { KeySample } from '../commands/index.ts'
import type { Entry, Value } from './database.ts'

/** Redis's `lfu-log-factor` and `lfu-decay-time`. */
export interface LfuOptions {
  readonly logFactor: number
  /** 0: never. */
  readonly decayMinutes: number
}

/** Ticks wrap around at 32 bits, so they need no memory of their own. An idle time is right for six years. */
const tickMs = 100
/** As in Redis, a new key does not begin at 0, or it would be the first to be evicted. */
const [newFrequency, frequencyMax] = [5, 255]

/** Records when and how often this node has used each key. */
export class Usage {
  /** Undefined: accesses are not counted. */
  lfu: LfuOptions | undefined
  readonly #clock: { readonly nowMs: number }
  readonly #random: () => number

  constructor(clock: { readonly nowMs: number }, random: () => number) {
    this.#clock = clock
    this.#random = random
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
      frequency: newFrequency,
    }
  }

  /** The counter is logarithmic: the higher it is, the less likely an access raises it. */
  use(entry: Entry): void {
    if (this.lfu !== undefined) {
      const frequency = this.#frequencyOf(entry)
      const odds = Math.max(0, frequency - newFrequency) * this.lfu.logFactor + 1
      entry.frequency = frequency < frequencyMax && this.#random() * odds < 1 ? frequency + 1 : frequency
    }
    entry.usedAt = this.#tick()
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
    return (this.#clock.nowMs / tickMs) | 0
  }
}
