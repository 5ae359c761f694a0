import { eachInSteps, type Steps, StringMap, StringSet, stringOf, type Text } from '../../base/util/index.ts'

/** The keys that one client watches before a transaction. */
export interface Watch {
  /** Adds a key to the watch. `database` is 0 by default. */
  add(key: string, database?: number): void
  /** Returns the watched keys of all databases. */
  keys(): readonly string[]
  /** Whether a key has changed or expired since it was added, or the watch has ended. */
  readonly isBroken: boolean
  /** Its approximate memory use. */
  readonly heldBytes: number
  end(): Steps<void>
}

/** The expiry of a key in Unix milliseconds, also one in the past. Undefined if the key has none or does not exist. */
type ExpiryOf = (key: string, database: number) => number | undefined

interface Watcher {
  /** When the watch breaks: the earliest expiry that its keys had at WATCH. Any change of a key moves this into the past. */
  brokenAtMs: number
}

/** The overhead of a watched key besides its name. */
const keyBytes = 400

/** The watchers of each key. */
export class Watches {
  readonly #expiryOf: ExpiryOf
  /** The watchers of each key, by `idOf` the key and its database. */
  readonly #byKey = new StringMap<Set<Watcher>>()

  constructor(expiryOf: ExpiryOf) {
    this.#expiryOf = expiryOf
  }

  get isEmpty(): boolean {
    return this.#byKey.size === 0
  }

  begin(nowMs: () => number): Watch {
    const watcher: Watcher = { brokenAtMs: Number.POSITIVE_INFINITY }
    const ids = new StringSet()
    const watch = {
      heldBytes: 0,
      get isBroken() {
        return watcher.brokenAtMs <= nowMs()
      },
      add: (key: string, database = 0) => {
        const id = idOf(key, database)
        if (ids.has(id)) return
        ids.add(id)
        watch.heldBytes += keyBytes + key.length
        const expiresAt = this.#expiryOf(key, database) ?? Number.POSITIVE_INFINITY
        if (expiresAt > nowMs()) watcher.brokenAtMs = Math.min(watcher.brokenAtMs, expiresAt)
        this.#byKey.set(id, (this.#byKey.get(id) ?? new Set<Watcher>()).add(watcher))
      },
      keys: () => Array.from(ids, (id) => id.slice(1)),
      end: () => {
        watcher.brokenAtMs = Number.NEGATIVE_INFINITY
        return eachInSteps(ids, (id) => {
          const watchers = this.#byKey.get(id)
          if (watchers?.delete(watcher) === true && watchers.size === 0) this.#byKey.delete(id)
        })
      },
    }
    return watch
  }

  /** Breaks the watches of a key that has changed. */
  touch(key: Text, database = 0): void {
    if (this.#byKey.size > 0) this.#break(idOf(stringOf(key), database))
  }

  /** Breaks the watches of `groupsWatchName`, after a change of a stream that is not about its entries. */
  touchGroups(key: Text, database = 0): void {
    if (this.#byKey.size > 0) this.touch(groupsWatchName(stringOf(key)), database)
  }

  touchWhere(database: number, hasChanged: (key: string) => boolean): void {
    for (const id of this.#byKey.keys())
      if (id.charCodeAt(0) === database && hasChanged(id.slice(1))) this.#break(id)
  }

  touchAll(): void {
    for (const id of this.#byKey.keys()) this.#break(id)
  }

  #break(id: string): void {
    for (const watcher of this.#byKey.get(id) ?? []) watcher.brokenAtMs = Number.NEGATIVE_INFINITY
    this.#byKey.delete(id)
  }
}

/**
 * Returns a name whose watch notices changes of a stream's groups and last id.
 * As in Redis, a watch of the key itself ignores them.
 */
export function groupsWatchName(key: string): string {
  return `\0groups\0${key}`
}

function idOf(key: string, database: number): string {
  return String.fromCharCode(database) + key
}
