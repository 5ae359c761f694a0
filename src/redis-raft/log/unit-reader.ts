import { joinChunks } from '../../redis/dataset/index.ts'
import type { LoggedEntry } from '../../replication/groups/index.ts'
import { effectsOf, headOf, isNextPart, splitIn } from './entry.ts'

/** Identifies a log entry that lies between two commit units. It is the same on all replicas. */
export interface LogPosition {
  readonly index: number
  readonly term: number
  /** The sequence of the last part of that term that has taken effect. */
  readonly sequence: number
}

/** Finds the effects that `RedisMachine` applies after a position, without a dataset. */
export class UnitReader {
  #term: number
  #sequence: number
  #parts: Uint8Array[] = []

  constructor({ term, sequence }: LogPosition) {
    this.#term = term
    this.#sequence = sequence
  }

  /**
   * Takes the next entries, and returns the effects of the commit units that end in them. Returns undefined at a split, which
   * removes keys without effects.
   */
  read(entries: readonly LoggedEntry[]): Iterable<Uint8Array> | undefined {
    const units: Uint8Array[][] = []
    for (const { term, content } of entries) {
      if (term !== this.#term) this.#sequence = 0
      this.#term = term
      if (content.kind !== 'command') continue
      if (splitIn(content.command) !== undefined) return undefined
      const head = headOf(content.command)
      if (!isNextPart(head, term, this.#sequence)) continue
      this.#sequence++
      if (head.isFirst) this.#parts = []
      this.#parts.push(content.command)
      if (head.isLast) units.push(this.#parts.splice(0))
    }
    return joinChunks(effectsOf(units))
  }
}
