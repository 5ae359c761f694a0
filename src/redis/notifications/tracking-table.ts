import { StringMap, StringSet } from '../../base/util/index.ts'

/** A client that caches keys. */
export interface Reader {
  /** Null stands for all keys. */
  invalidate(keys: readonly string[] | null): void
}

/** The clients in broadcast mode that follow one prefix, each with the changed keys that it has not been told. */
type Followers = Map<number, StringSet>

/** The memory of a key besides its name, and of each of its readers. */
const [keyBytes, itemBytes] = [250, 20]
/** Each change is compared with all prefixes. */
const prefixCountMax = 1_024
/** With more changes between two broadcasts, all clients in broadcast mode are told to drop everything. */
const changedBytesMax = 4 * 1024 * 1024
const changedKeyBytes = 40

/** Remembers which client may have cached which key. As in Redis, the keys of all databases share one table. */
export class TrackingTable {
  /** The pairs of key and reader. */
  itemCount = 0
  readonly #readers = new Map<number, Reader>()
  /** Ids, so that a client that has gone needs no search: its id stays until the key changes. */
  #byKey = new StringMap<Set<number>>()
  #bytes = 0
  /** The next key to evict. A new iterator would pass all deleted entries again. */
  #oldest: Iterator<string, void> | undefined
  /** The readers in broadcast mode. They may have read keys before they changed to it. */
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

  /** `writer` is not told. It stays a reader, because it may cache what it has written. */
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

  /** Any key may have changed. */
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

  /** Returns whether `spared` was a reader of the key. */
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
