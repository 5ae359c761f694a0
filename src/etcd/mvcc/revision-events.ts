import { compareBytes } from '../../base/util/index.ts'
import type { WatchEvent } from './contract.ts'
import type { WatchedKeys } from './watch-registry.ts'
import { eventsFor, isWatched, type Watcher } from './watcher.ts'

/** Up to this number of events, each watcher checks them all, without an index. */
const unindexedMax = 128

/** The events of one revision. When thousands of keys change and each has its watcher, a watcher looks only at its own. */
export class RevisionEvents {
  readonly #events: readonly WatchEvent[]
  /** The positions of the events, sorted by key. Made when first needed. */
  #byKey: readonly number[] | undefined

  constructor(events: readonly WatchEvent[]) {
    this.#events = events
  }

  for(watcher: Watcher): WatchEvent[] {
    const events = this.#events
    return eventsFor(watcher, events.length <= unindexedMax ? events : this.#within(watcher.watched))
  }

  #within(watched: WatchedKeys): WatchEvent[] {
    const events = this.#events
    const keyOf = (position: number | undefined): Uint8Array =>
      (events[position as number] as WatchEvent).pair.key
    // Large revisions are deletions, which are in key order already.
    this.#byKey ??= [...events.keys()].sort((left, right) => compareBytes(keyOf(left), keyOf(right)))
    const byKey = this.#byKey
    const lowest = watched.kind === 'key' ? watched.key : watched.first
    let first = 0
    for (let high = byKey.length; first < high;) {
      const middle = (first + high) >>> 1
      if (compareBytes(keyOf(byKey[middle]), lowest) < 0) first = middle + 1
      else high = middle
    }
    let end = first
    while (end < byKey.length && isWatched(watched, keyOf(byKey[end]))) end++
    const positions = byKey.slice(first, end).sort((left, right) => left - right)
    return positions.map((position) => events[position] as WatchEvent)
  }
}
