import { firstWhere } from './folder.ts'

/**
 * Keys and values are Latin-1 strings: they sort like their bytes, and take far less memory than arrays. The value null is a
 * tombstone.
 */
export type Entry = readonly [key: string, value: string | null]

/** Some changes of a store. A newer layer hides the entries of older ones. */
export interface Layer {
  /** The number of entries. */
  readonly count: number
  /** Returns the key's value, null for a tombstone, or undefined if the layer has no entry for it. `hash` is `hashOf(key)`. */
  get(key: string, hash: number): string | null | undefined
  /** Iterates over the entries from the key `first` on, in the order of the keys. */
  from(first: string): Iterator<Entry, undefined>
}

/** The memory of an entry besides its bytes: two strings, and their places in a map and an array. */
const entryCostBytes = 96

/** The layer that takes changes. */
export class WriteBuffer implements Layer {
  bytes = 0
  readonly #values = new Map<string, string | null>()
  readonly #keys: string[] = []
  #isSorted = true

  get count(): number {
    return this.#keys.length
  }

  set(key: string, value: string | null): void {
    const old = this.#values.get(key)
    this.#values.set(key, value)
    this.bytes += (value?.length ?? 0) - (old?.length ?? 0)
    if (old !== undefined) return
    this.bytes += key.length + entryCostBytes
    this.#keys.push(key)
    this.#isSorted = false
  }

  get(key: string): string | null | undefined {
    return this.#values.get(key)
  }

  *from(first: string): Generator<Entry, undefined> {
    // Sorting again is cheap: V8 sorts only the new keys, and merges them with the others.
    const keys = this.#isSorted ? this.#keys : this.#keys.sort()
    this.#isSorted = true
    for (let i = firstWhere(keys.length, (at) => (keys[at] as string) >= first); i < keys.length; i++) {
      const key = keys[i] as string
      yield [key, this.#values.get(key) ?? null]
    }
  }
}

/** Yields the newest entry of each key from `first` on, in order. `layers` begin with the newest. */
export function* merged(layers: readonly Layer[], first: string): Generator<Entry, undefined> {
  const cursors = layers.map((layer) => layer.from(first)).map((rest) => ({ rest, entry: rest.next().value }))
  for (;;) {
    let least: Entry | undefined
    for (const { entry } of cursors)
      if (entry !== undefined && (least === undefined || entry[0] < least[0])) least = entry
    if (least === undefined) return undefined
    yield least
    for (const cursor of cursors) if (cursor.entry?.[0] === least[0]) cursor.entry = cursor.rest.next().value
  }
}

/**
 * Returns how many of the newest runs should be merged into one, given their sizes; 0 for none. A run is rewritten only when the
 * newer ones together have twice its size. So a byte is written about log3(size) times, and the files hold at most three times
 * the oldest run.
 */
export function countToMerge(sizes: readonly number[]): number {
  let [count, newerBytes] = [0, 0]
  for (const [i, size] of sizes.entries()) {
    if (i >= 3 && 2 * size <= newerBytes) count = i + 1
    newerBytes += size
  }
  // Without this limit, runs that get ever smaller would never be merged.
  return count === 0 && sizes.length >= 16 ? 4 : count
}
