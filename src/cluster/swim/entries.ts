import type { Entry, MemberState } from './contract.ts'

/** Different keys that a member may use in one generation. */
export const entriesMax = 16

/**
 * The entries of one member in one generation. They arrive one by one as piggybacked updates, in any order, or as the whole
 * difference between two versions. Everything up to `version` is known here; beyond it there may be gaps.
 */
export class EntryTable {
  readonly #entries = new Map<string, Entry>()
  #version = 0

  get version(): number {
    return this.#version
  }

  get(key: string): Entry | undefined {
    return this.#entries.get(key)
  }

  /** Returns whether the entry was new. */
  take(entry: Entry): boolean {
    const known = this.#entries.get(entry.key)
    if (known === undefined ? this.#entries.size >= entriesMax : known.version >= entry.version) return false
    this.#entries.set(entry.key, entry)
    if (entry.version === this.#version + 1) this.#version = entry.version
    return true
  }

  /** Returns whether any entry was new. */
  takeAll(state: Pick<MemberState, 'since' | 'version' | 'entries'>): boolean {
    let isNew = false
    for (const entry of state.entries) if (this.take(entry)) isNew = true
    if (state.since <= this.#version) this.#version = Math.max(this.#version, state.version)
    return isNew
  }

  /** Entries after `version`, in the order of their versions. */
  after(version: number): Entry[] {
    return [...this.#entries.values()]
      .filter((entry) => entry.version > version)
      .sort((left, right) => left.version - right.version)
  }

  /** The values by key, in the order of the keys. */
  values(): ReadonlyMap<string, Uint8Array> {
    const sorted = [...this.#entries.values()].sort((left, right) => (left.key < right.key ? -1 : 1))
    return new Map(sorted.map((entry) => [entry.key, entry.value]))
  }
}
