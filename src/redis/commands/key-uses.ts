import type { CrdtMap } from '../crdt/index.ts'
import { decayedFrequency, type Lfu, newKeyFrequency, raisedFrequency } from './frequency.ts'

/**
 * When and how often this node has used the keys of an always-writable database. Each key has 32 bits for it: the second of its
 * last use or, under an LFU policy, `~(minute << 8 | counter)`, which is negative.
 */
export class KeyUses {
  /** The settings of LFU. If undefined, the frequency of uses is not counted. */
  lfu: Lfu | undefined
  readonly #data: CrdtMap
  readonly #owner: { readonly nowMs: number; random(): number }
  #firstMs: number | undefined

  constructor(data: CrdtMap, owner: { readonly nowMs: number; random(): number }) {
    this.#data = data
    this.#owner = owner
  }

  /** Records a use of a key. `isCounted` is false for the further uses by one command, which do not raise the frequency. */
  touch(key: string, isCounted: boolean): void {
    const { lfu } = this
    if (lfu === undefined) {
      this.#data.use(key, this.#second())
      return
    }
    const before = this.frequency(key)
    const counter = isCounted ? raisedFrequency(before, lfu, this.#owner.random()) : before
    this.#data.use(key, ~(((this.#second() / 60) << 8) | counter))
  }

  /** Sets the idle time and frequency of a key. The idle time cannot reach back before the node's first request. */
  set(key: string, idleSeconds: number, frequency: number = this.frequency(key)): void {
    const second = this.#second()
    this.#data.use(
      key,
      this.lfu === undefined ? Math.max(0, second - idleSeconds) : ~(((second / 60) << 8) | frequency),
    )
  }

  describe(key: string): {
    readonly idleMs: number
    readonly frequency: number
    readonly isCounted: boolean
  } {
    return {
      idleMs: this.idleSeconds(key) * 1_000,
      frequency: this.frequency(key),
      isCounted: this.lfu !== undefined,
    }
  }

  idleSeconds(key: string): number {
    const use = this.#data.lastUse(key)
    return Math.max(0, this.#second() - (use < 0 ? (~use >> 8) * 60 : use))
  }

  frequency(key: string): number {
    const use = this.#data.lastUse(key)
    if (use >= 0 || this.lfu === undefined) return newKeyFrequency
    return decayedFrequency(~use & 0xff, this.lfu, Math.floor(this.idleSeconds(key) / 60))
  }

  /** Returns the seconds since the node's first request, and never less than 0, even if the clock was set back. */
  #second(): number {
    this.#firstMs ??= this.#owner.nowMs
    return Math.max(0, ((this.#owner.nowMs - this.#firstMs) / 1_000) | 0)
  }
}
