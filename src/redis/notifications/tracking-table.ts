import { StringMap, StringSet } from '../../base/util/index.ts'

/** A client that caches keys. */
export interface Reader {
  /** Tells the client to drop these keys from its cache. Null stands for all keys. */
  invalidate(keys: readonly string[] | null): void
}

/** The clients in broadcast mode that follow one prefix, each with the changed keys that it has not been told. */
type Followers = Map<number, StringSet>

/** The estimated memory of a key without its name, and of each reader of a key. */
const [keyBytes, itemBytes] = [250, 20]
/** The most prefixes of all clients together. The limit bounds the cost of a change, which is compared with each prefix. */
const prefixCountMax = 1_024
/** If the keys that changed between two broadcasts take more bytes, all clients in broadcast mode are told to drop everything. */
const changedBytesMax = 4 * 1024 * 1024
const changedKeyBytes = 40

/** Remembers which client may have cached which key. As in Redis, the keys of all databases share one table. */
export class TrackingTable {
  /** The number of pairs of a key and a reader. */
  itemCount = 0
  readonly #readers = new Map<number, Reader>()
  /** The ids of each key's readers. A client that has gone needs no search: its id simply stays until the key changes. */
  #byKey = new StringMap<Set<number>>()
  #bytes = 0
  /** Yields the next key to evict. The iterator is kept, because a new one would pass all deleted entries of the map again. */
  #oldest: Iterator<string, void> | undefined
  /** The readers in broadcast mode. `#byKey` may still list them for keys that they read before they switched to that mode. */
  readonly #followers = new Set<number>()
  readonly #byPrefix = new Map<string, Followers>()
  #changedBytes = 0

  get readerCount(): number {
    return this.#readers.size
  }

  get keyCount(): number {
    return this.#byKey.size
  }

  get prefixCount(): number {
    return this.#byPrefix.size
  }

  /** Whether `broadcast` has work. */
  get isDue(): boolean {
    return this.#changedBytes > 0
  }

  /** Adds a reader, or prefixes to it. Returns false and changes nothing if there would be too many prefixes. */
  add(id: number, reader: Reader, prefixes: readonly string[]): boolean {
    const fresh = prefixes.filter((prefix) => !this.#byPrefix.has(prefix))
    if (this.#byPrefix.size + fresh.length > prefixCountMax) return false
    this.#readers.set(id, reader)
    if (prefixes.length > 0) this.#followers.add(id)
    for (const prefix of prefixes) {
      const followers: Followers = this.#byPrefix.get(prefix) ?? new Map()
      if (!followers.has(id)) this.#byPrefix.set(prefix, followers.set(id, new StringSet()))
    }
    return true
  }

  remove(id: number): void {
    if (!this.#readers.delete(id)) return
    this.#followers.delete(id)
    for (const [prefix, followers] of this.#byPrefix)
      if (followers.delete(id) && followers.size === 0) this.#byPrefix.delete(prefix)
    if (this.#readers.size === 0) this.flush()
  }

  remember(id: number, key: string): void {
    let ids = this.#byKey.get(key)
    if (ids === undefined) {
      ids = new Set()
      this.#byKey.set(key, ids)
      this.#bytes += keyBytes + key.length
    }
    if (ids.has(id)) return
    ids.add(id)
    this.itemCount++
  }

  /** Invalidates a key for its readers, except `writer`. The writer stays a reader, because it may cache what it has written. */
  changed(key: string, writer?: number): void {
    if (this.#invalidate(key, writer) && writer !== undefined) this.remember(writer, key)
    for (const [prefix, followers] of this.#byPrefix) {
      if (this.#changedBytes > changedBytesMax) return
      if (!key.startsWith(prefix)) continue
      for (const [id, keys] of followers) {
        if (id === writer || keys.has(key)) continue
        keys.add(key)
        this.#changedBytes += changedKeyBytes + key.length
      }
    }
  }

  /** Tells the clients in broadcast mode of the changes since the last call, with one message for each prefix. */
  broadcast(): void {
    const isTooMuch = this.#changedBytes > changedBytesMax
    this.#changedBytes = 0
    for (const followers of this.#byPrefix.values()) {
      for (const [id, keys] of followers) {
        if (keys.size > 0) followers.set(id, new StringSet())
        if (isTooMuch || keys.size > 0) this.#readers.get(id)?.invalidate(isTooMuch ? null : [...keys])
      }
    }
  }

  /** Empties the table, and tells all readers to drop everything. */
  flush(): void {
    this.#byKey = new StringMap()
    this.#oldest = undefined
    this.#bytes = 0
    this.itemCount = 0
    for (const reader of this.#readers.values()) reader.invalidate(null)
  }

  /** Invalidates the oldest key if the table is over a limit. Returns whether it did. */
  evictOne(keyCountMax: number, bytesMax: number): boolean {
    if (this.#byKey.size <= keyCountMax && this.#bytes + itemBytes * this.itemCount <= bytesMax) return false
    this.#oldest ??= this.#byKey.keys()
    const next = this.#oldest.next()
    if (next.done === true) this.#oldest = undefined
    else this.#invalidate(next.value, undefined)
    return true
  }

  /** Removes a key from the table, and tells its readers except `spared`. Returns whether `spared` was one of them. */
  #invalidate(key: string, spared: number | undefined): boolean {
    const ids = this.#byKey.get(key)
    if (ids === undefined) return false
    this.#byKey.delete(key)
    this.#bytes -= keyBytes + key.length
    this.itemCount -= ids.size
    for (const id of ids)
      if (id !== spared && !this.#followers.has(id)) this.#readers.get(id)?.invalidate([key])
    return spared !== undefined && ids.has(spared)
  }
}
