import { eachInSteps, type Steps, StringMap, StringSet } from '../../base/util/index.ts'
import type { CrdtMap } from '../crdt/index.ts'

/** The keys that one client watches before a transaction. */
export interface Watch {
  add(key: string): void
  /** A key has changed or expired since it was added, or the watch has ended. */
  readonly isBroken: boolean
  /** Its approximate memory use. */
  readonly heldBytes: number
  end(): Steps<void>
}

interface Watcher {
  /** Any change moves it into the past. So only the expiry that a key had at WATCH matters. */
  brokenAtMs: number
}

/** The overhead of a watched key besides its name. */
const keyBytes = 400

/** The watchers of each key. */
export class Watches {
  readonly #data: CrdtMap
  readonly #byKey = new StringMap<Set<Watcher>>()

  constructor(data: CrdtMap) {
    this.#data = data
  }

  begin(nowMs: () => number): Watch {
    const watcher: Watcher = { brokenAtMs: Number.POSITIVE_INFINITY }
    const keys = new StringSet()
    const watch = {
      heldBytes: 0,
      get isBroken() {
        return watcher.brokenAtMs <= nowMs()
      },
      add: (key: string) => {
        if (keys.has(key)) return
        keys.add(key)
        watch.heldBytes += keyBytes + key.length
        const crdtKey = this.#data.key(key)
        if (crdtKey?.type !== undefined && crdtKey.expiresAt > nowMs())
          watcher.brokenAtMs = Math.min(watcher.brokenAtMs, crdtKey.expiresAt)
        this.#byKey.set(key, (this.#byKey.get(key) ?? new Set<Watcher>()).add(watcher))
      },
      end: () => {
        watcher.brokenAtMs = Number.NEGATIVE_INFINITY
        return eachInSteps(keys, (key) => {
          const watchers = this.#byKey.get(key)
          if (watchers?.delete(watcher) === true && watchers.size === 0) this.#byKey.delete(key)
        })
      },
    }
    return watch
  }

  /** Breaks the watches of a key that has changed. */
  touch(key: string): void {
    const watchers = this.#byKey.size === 0 ? undefined : this.#byKey.get(key)
    if (watchers === undefined) return
    for (const watcher of watchers) watcher.brokenAtMs = Number.NEGATIVE_INFINITY
    this.#byKey.delete(key)
  }
}
