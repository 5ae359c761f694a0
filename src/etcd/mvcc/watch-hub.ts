import { assert } from '../../base/util/index.ts'
import type { Compaction } from './compaction.ts'
import type { WatchEvent } from './contract.ts'
import type { Change, KeySpace } from './key-space.ts'
import { RevisionEvents } from './revision-events.ts'
import { rowModRevision, workOfBytes } from './rows.ts'
import { WatchRegistry } from './watch-registry.ts'
import {
  eventOf,
  eventSize,
  pastChanges,
  pastRowsPerSlice,
  revisionAfterLoss,
  type Watcher,
  type WatcherStream,
  wantsKind,
} from './watcher.ts'

export interface WatchLimits {
  /** Maximum size of the recent events in memory. Watchers that are further behind read from the store. */
  readonly tailBytesMax: number
  /** Maximum number of revisions queued for one watcher. After that it reads from the store. */
  readonly pendingRevisionsMax: number
  /** Maximum number of watchers of one stream. Its queued responses have twice this limit. */
  readonly watchersPerStreamMax: number
}

export const defaultWatchLimits: WatchLimits = {
  tailBytesMax: 16 * 1024 * 1024,
  pendingRevisionsMax: 1024,
  watchersPerStreamMax: 100_000,
}

/** How much of a change a group of watchers needs. Each level includes the ones before it. */
const needs = { nothing: 0, event: 1, previous: 2 } as const
const cachedGroupSizeMin = 8

interface OpenRevision {
  readonly events: WatchEvent[]
  readonly watchers: Set<Watcher>
  bytes: number
}

/**
 * The part that all watch streams share: the registry of watchers, recent events, and the streams to wake.
 *
 * An event exists once in memory. Each matching watcher only queues the revision number. A slow watcher finds the
 * events of its revisions in `#tail`. A slower one reads them from the store with its own cursor and queues nothing.
 */
export class WatchHub {
  readonly keys: KeySpace
  readonly compaction: Compaction
  readonly limits: WatchLimits
  readonly streams: Set<WatcherStream> = new Set()
  /** Watchers that search the past in the background. */
  readonly searching: Set<Watcher> = new Set()
  /** Streams with a progress request that must wait for its response. */
  readonly awaitingProgress: Set<WatcherStream> = new Set()
  isRestoring = false
  /** True while a paused command has stored a part of the next revision. No watcher reads the store or catches up meanwhile. */
  isCommandPaused = false
  readonly #registry: WatchRegistry<Watcher> = new WatchRegistry()
  /** Recent events by revision, oldest first. */
  readonly #tail = new Map<number, RevisionEvents>()
  readonly #tailBytes = new Map<number, number>()
  #tailSize = 0
  /** Changes of the current command that have watchers. */
  #open: OpenRevision | undefined
  /** Cache of what each large group of watchers needs of the puts and deletes of the current command. */
  readonly #groupNeeds = {
    put: new Map<ReadonlySet<Watcher>, number>(),
    delete: new Map<ReadonlySet<Watcher>, number>(),
  }
  /** Streams whose `onReady` must be called. */
  #woken: WatcherStream[] = []
  #announcedCompaction = 0

  constructor(keys: KeySpace, compaction: Compaction, limits: WatchLimits) {
    this.keys = keys
    this.compaction = compaction
    this.limits = limits
  }

  get watcherCount(): number {
    return this.#registry.size
  }

  get keyBytes(): number {
    return this.#registry.keyBytes
  }

  register(watcher: Watcher): void {
    if (this.#registry.size === 0) this.#announcedCompaction = this.keys.compactRevision
    this.#registry.add(watcher.watched, watcher)
    this.keys.onChange = this.#onChange
  }

  unregister(watcher: Watcher): void {
    this.#registry.remove(watcher.watched, watcher)
    this.searching.delete(watcher)
    if (this.#registry.size === 0) this.keys.onChange = undefined
  }

  // ---- changes --------------------------------------------------------------------------------------------

  /** Called for each change of the current command. */
  readonly #onChange = (change: Change): void => {
    const { isPut, pair, oldRow } = change
    const open = this.#open ?? { events: [], watchers: new Set(), bytes: 0 }
    let need: number = needs.nothing
    this.#registry.visit(pair.key, (group) => {
      need = Math.max(need, this.#needOf(group, change, open))
    })
    if (need === needs.nothing) return
    this.#open = open
    // This revision is too large for memory. Its watchers will read it from the store.
    if (open.bytes > this.limits.tailBytesMax) return
    const previous =
      need === needs.previous && oldRow !== undefined ? this.#previous(pair, oldRow) : undefined
    const event: WatchEvent = { kind: isPut ? 'put' : 'delete', pair, previous }
    open.events.push(event)
    open.bytes += eventSize(event)
  }

  /**
   * Adds the group's watchers that get the change to `open`, and returns the most that one of them needs. The result for a large
   * group is cached, because a command can change many keys.
   */
  #needOf(group: ReadonlySet<Watcher>, { isPut, pair }: Change, open: OpenRevision): number {
    const cached = group.size < cachedGroupSizeMin ? undefined : this.#groupNeeds[isPut ? 'put' : 'delete']
    let need = cached?.get(group)
    if (need !== undefined) return need
    need = needs.nothing
    for (const watcher of group) {
      if (watcher.isBehind || watcher.cursor > pair.modRevision || !wantsKind(watcher, isPut)) continue
      open.watchers.add(watcher)
      need = Math.max(need, watcher.previous ? needs.previous : needs.event)
    }
    cached?.set(group, need)
    return need
  }

  #previous(pair: { key: Uint8Array; modRevision: number }, oldRow: Uint8Array): WatchEvent['previous'] {
    // A key can change twice in one revision. Watchers get the value from before the revision.
    if (rowModRevision(oldRow) === pair.modRevision) return this.keys.pairAt(pair.key, pair.modRevision - 1)
    return this.keys.pairOfRow(oldRow)
  }

  /** Called after each command with the revision of the store. */
  commandApplied(revision: number): void {
    const open = this.#endCommand()
    if (open !== undefined) {
      if (open.bytes <= this.limits.tailBytesMax) this.#remember(revision, open)
      for (const watcher of open.watchers)
        if (!watcher.isRemoved) watcher.stream.queueRevision(watcher, revision)
    }
    this.#announceCompaction()
    this.offerProgress()
    this.wake()
  }

  /** Sends progress to idle watchers after a compaction, so that their clients do not resume at a compacted revision. */
  #announceCompaction(): void {
    if (this.#announcedCompaction === this.keys.compactRevision) return
    this.#announcedCompaction = this.keys.compactRevision
    for (const stream of this.streams) stream.notifyCompaction()
  }

  #endCommand(): OpenRevision | undefined {
    if (this.#groupNeeds.put.size > 0) this.#groupNeeds.put.clear()
    if (this.#groupNeeds.delete.size > 0) this.#groupNeeds.delete.clear()
    this.isCommandPaused = false
    const open = this.#open
    this.#open = undefined
    return open
  }

  #remember(revision: number, open: OpenRevision): void {
    this.#tail.set(revision, new RevisionEvents(open.events))
    this.#tailBytes.set(revision, open.bytes)
    this.#tailSize += open.bytes
    for (const [oldest, bytes] of this.#tailBytes) {
      if (this.#tailSize <= this.limits.tailBytesMax) break
      this.#tail.delete(oldest)
      this.#tailBytes.delete(oldest)
      this.#tailSize -= bytes
    }
    assert(this.#tailSize <= this.limits.tailBytesMax, 'the size of the events in memory is limited')
  }

  /** The events of a revision, or undefined when they have left memory. */
  tailAt(revision: number): RevisionEvents | undefined {
    return this.#tail.get(revision)
  }

  // ---- wake-ups -------------------------------------------------------------------------------------------

  /** Schedules the `onReady` call of a drained stream that has output again. */
  wakeLater(stream: WatcherStream): void {
    this.#woken.push(stream)
  }

  /** Calls `onReady` of the scheduled streams. Must come last, when the state is consistent again. */
  wake(): void {
    while (this.#woken.length > 0) {
      const woken = this.#woken
      this.#woken = []
      for (const stream of woken) stream.callReady()
    }
  }

  offerProgress(): void {
    for (const stream of this.awaitingProgress) stream.offerProgress()
  }

  // ---- background search ----------------------------------------------------------------------------------

  /**
   * Reads the next matching revision of one watcher, in a bounded step. Returns false when no watcher is searching.
   */
  search(): boolean {
    const [watcher] = this.searching
    if (watcher === undefined || this.isRestoring) return false
    this.searching.delete(watcher)
    const outcome = this.#searchStep(watcher)
    if (outcome === 'more') this.searching.add(watcher)
    else watcher.stream.searchEnded(watcher, outcome === 'end')
    this.offerProgress()
    this.wake()
    return this.searching.size > 0
  }

  #searchStep(watcher: Watcher): 'found' | 'end' | 'more' {
    // The stream will end this watcher with `compacted`.
    if (revisionAfterLoss(this.keys, watcher) !== undefined) return 'found'
    let rows = 0
    for (const { revision, sub, record } of pastChanges(this.keys, watcher)) {
      watcher.cursor = revision
      watcher.cursorSub = sub
      const last = watcher.held?.at(-1)
      // The stream has output once a revision is complete, or a fragment of it.
      if (
        last !== undefined &&
        (revision > last.pair.modRevision || (watcher.fragment && record !== undefined))
      )
        return 'found'
      if (record !== undefined) {
        const event = eventOf(this.keys, record, revision, watcher.previous)
        watcher.held ??= []
        watcher.held.push(event)
        rows += workOfBytes(eventSize(event))
      }
      watcher.cursorSub = sub + 1
      if (++rows >= pastRowsPerSlice) return 'more'
    }
    return watcher.held === undefined ? 'end' : 'found'
  }

  /**
   * Called when the revisions after `revision` were skipped. Watchers continue from the store, where those that wait for a
   * skipped revision end with `compacted`.
   */
  skippedAfter(revision: number): void {
    for (const stream of this.streams) {
      stream.fallBehind(revision)
      stream.resume()
    }
  }

  // ---- a snapshot replaces the state ----------------------------------------------------------------------

  beginRestore(): void {
    this.isRestoring = true
    this.#tail.clear()
    this.#tailBytes.clear()
    this.#tailSize = 0
    this.#endCommand()
    this.searching.clear()
    for (const stream of this.streams) stream.fallBehind(this.keys.revision)
  }

  finishRestore(): void {
    this.isRestoring = false
    for (const stream of this.streams) stream.resume()
    this.offerProgress()
    this.wake()
  }
}
