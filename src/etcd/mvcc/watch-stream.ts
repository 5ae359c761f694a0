import { assert, QuorateError, RingQueue } from '../../base/util/index.ts'
import {
  replacedError,
  type WatchCreate,
  type WatchEvent,
  type WatchOutput,
  type WatchStream,
} from './contract.ts'
import { endOfSkip } from './skipped-revisions.ts'
import type { WatchHub } from './watch-hub.ts'
import {
  changesAt,
  eventOf,
  eventSize,
  isLongFor,
  isWatched,
  pastChanges,
  pastRowsPerSlice,
  revisionAfterLoss,
  type Watcher,
  type WatcherStream,
  wantsKind,
  watchedKeys,
} from './watcher.ts'

/** The reasons for refusing a watcher. They are etcd's texts, which clients compare. */
const refusals = {
  duplicate: 'mvcc: duplicate watch ID provided on the WatchStream',
  empty: 'mvcc: watcher range is empty',
  negative: 'etcdserver: mvcc: required revision has been compacted',
} as const

/**
 * All watchers of one client stream. The API pulls outputs in this order:
 * 1. responses to requests, so that `created` is the first output of a watcher;
 * 2. events, with watchers taking turns;
 * 3. progress, which is therefore never ahead of an event.
 */
export class ClientWatchStream implements WatchStream, WatcherStream {
  readonly #hub: WatchHub
  readonly #onReady: () => void
  readonly #watchers = new Map<number, Watcher>()
  readonly #responses: RingQueue<WatchOutput>
  #queue: RingQueue<Watcher>
  /** The unsent rest of a fragmented revision. It is sent before anything else. */
  #rest: { watcher: Watcher; events: readonly WatchEvent[] } | undefined
  /** The watcher that has sent fragments of a revision that it is still reading. Clients expect nothing else until the last. */
  #unfinished: Watcher | undefined
  readonly #progressDue: RingQueue<Watcher>
  #isProgressRequested = false
  /** The watcher that last held up a progress response. It is checked first, because the check repeats after each command. */
  #lagging: Watcher | undefined
  /** Number of rows that the current call of `next` has read from the store. */
  #pastRows = 0
  #nextId = 0
  /** True when `next` has returned undefined, and the API waits for `onReady`. */
  #isDrained = true
  #isClosed = false

  constructor(hub: WatchHub, onReady: () => void) {
    this.#hub = hub
    this.#onReady = onReady
    this.#responses = new RingQueue(2 * hub.limits.watchersPerStreamMax)
    this.#queue = new RingQueue(hub.limits.watchersPerStreamMax)
    this.#progressDue = new RingQueue(hub.limits.watchersPerStreamMax)
    hub.streams.add(this)
  }

  // ---- requests -------------------------------------------------------------------------------------------

  create(request: WatchCreate): void {
    this.#assertOpen()
    // During a restore the newest revision is unknown. A watcher from a past revision could be taken for a future one
    // and miss events.
    if (this.#hub.isRestoring) throw replacedError()
    const { keys, limits } = this.#hub
    if (this.#watchers.size === limits.watchersPerStreamMax) {
      throw new QuorateError(
        'overloaded',
        `a stream can have at most ${limits.watchersPerStreamMax} watchers`,
      )
    }
    const watched = watchedKeys(request)
    const { startRevision } = request
    if (watched === undefined) {
      this.#refuse(refusals.empty)
      return
    }
    if (request.watchId !== 0 && this.#watchers.has(request.watchId)) {
      this.#refuse(refusals.duplicate)
      return
    }
    if (startRevision < 0) {
      this.#refuse(refusals.negative)
      return
    }
    const id = request.watchId === 0 ? this.#freeId() : request.watchId
    this.#response({ kind: 'created', watchId: id, revision: keys.revision })
    const isCompacted = startRevision > 0 && startRevision < keys.compactRevision
    const compactRevision = isCompacted ? keys.compactRevision : endOfSkip(keys, startRevision)
    if (compactRevision !== undefined) {
      this.#response({ kind: 'compacted', watchId: id, compactRevision })
      this.#hub.wake()
      return
    }
    const cursor = startRevision === 0 ? keys.revision + 1 : startRevision
    const watcher: Watcher = {
      stream: this,
      id,
      watched,
      previous: request.previous,
      noPut: request.noPut,
      noDelete: request.noDelete,
      progressNotify: request.progressNotify,
      fragment: request.fragment,
      startRevision,
      // A new watcher has missed the first changes of a paused command, so it reads that revision from the store.
      isBehind: cursor <= keys.newest,
      cursor,
      cursorSub: 0,
      held: undefined,
      pending: undefined,
      isRemoved: false,
      isQueued: false,
      isProgressDue: false,
      hasSentEvents: false,
    }
    this.#watchers.set(id, watcher)
    this.#hub.register(watcher)
    if (watcher.isBehind) this.#enqueue(watcher)
    this.#hub.wake()
  }

  cancel(watchId: number): void {
    this.#assertOpen()
    const watcher = this.#watchers.get(watchId)
    if (watcher === undefined) return
    this.#remove(watcher)
    this.#response({ kind: 'canceled', watchId, revision: this.#hub.keys.revision, reason: '' })
    this.#hub.wake()
  }

  requestProgress(): void {
    this.#assertOpen()
    this.#isProgressRequested = true
    this.#hub.awaitingProgress.add(this)
    this.offerProgress()
    this.#hub.wake()
  }

  notifyProgress(): void {
    this.#assertOpen()
    for (const watcher of this.#watchers.values()) {
      if (!watcher.progressNotify) continue
      if (!watcher.hasSentEvents) this.#queueProgress(watcher)
      watcher.hasSentEvents = false
    }
    this.#hub.wake()
  }

  /** Queues progress for a watcher that has caught up. Periodic progress is optional, so it is dropped if the queue is full. */
  #queueProgress(watcher: Watcher): void {
    if (watcher.isProgressDue || !this.#isCaughtUp(watcher)) return
    watcher.isProgressDue = this.#progressDue.push(watcher)
    this.#wakeLater()
  }

  close(): void {
    if (this.#isClosed) return
    for (const watcher of this.#watchers.values()) this.#remove(watcher)
    this.#isClosed = true
    this.#rest = undefined
    this.#hub.streams.delete(this)
    this.#hub.awaitingProgress.delete(this)
  }

  #freeId(): number {
    while (this.#watchers.has(this.#nextId)) this.#nextId++
    return this.#nextId++
  }

  #refuse(reason: string): void {
    this.#response({ kind: 'createRefused', watchId: -1, reason, revision: this.#hub.keys.revision })
    this.#hub.wake()
  }

  #response(output: WatchOutput): void {
    if (!this.#responses.push(output)) {
      throw new QuorateError('overloaded', 'a watch stream sends requests faster than it reads the answers')
    }
    this.#wakeLater()
  }

  #remove(watcher: Watcher): void {
    this.#watchers.delete(watcher.id)
    this.#hub.unregister(watcher)
    watcher.isRemoved = true
    if (this.#rest?.watcher === watcher) this.#rest = undefined
    if (this.#unfinished === watcher) this.#unfinished = undefined
  }

  #assertOpen(): void {
    assert(!this.#isClosed, 'a closed watch stream is not used')
  }

  // ---- calls of the hub, see WatcherStream ------------------------------------------------------------------

  queueRevision(watcher: Watcher, revision: number): void {
    const { pendingRevisionsMax } = this.#hub.limits
    watcher.pending ??= new RingQueue(pendingRevisionsMax)
    const { pending } = watcher
    if (!pending.push(revision)) this.#becomeBehind(watcher, pending.peek() ?? revision)
    assert(pending.size <= pendingRevisionsMax, 'the queue of a watcher is bounded')
    this.#enqueue(watcher)
  }

  searchEnded(watcher: Watcher, isAtEnd: boolean): void {
    if (isAtEnd) this.#becomeCurrent(watcher)
    else if (watcher === this.#unfinished) this.#wakeLater()
    else this.#enqueue(watcher)
  }

  offerProgress(): void {
    if (this.#watchers.size === 0) this.#dropProgress()
    else if (this.#areAllCaughtUp()) this.#wakeLater()
  }

  notifyCompaction(): void {
    for (const watcher of this.#watchers.values()) {
      if (!watcher.progressNotify) continue
      watcher.hasSentEvents = false
      this.#queueProgress(watcher)
    }
  }

  fallBehind(revision: number): void {
    for (const watcher of this.#watchers.values()) {
      if (watcher.isBehind) continue
      this.#becomeBehind(watcher, watcher.pending?.peek() ?? Math.max(watcher.cursor, revision + 1))
    }
  }

  resume(): void {
    for (const watcher of this.#watchers.values()) {
      if (watcher.cursor > this.#hub.keys.revision) watcher.isBehind = false
      else this.searchEnded(watcher, false)
    }
  }

  callReady(): void {
    if (!this.#isClosed) this.#onReady()
  }

  #becomeBehind(watcher: Watcher, cursor: number): void {
    watcher.isBehind = true
    watcher.cursor = cursor
    watcher.cursorSub = 0
    watcher.pending = undefined
  }

  #becomeCurrent(watcher: Watcher): void {
    watcher.isBehind = false
    watcher.cursor = this.#hub.keys.revision + 1
    watcher.cursorSub = 0
  }

  #enqueue(watcher: Watcher): void {
    if (watcher.isQueued) return
    if (this.#queue.isFull) this.#sweepQueue()
    watcher.isQueued = true
    const isNew = this.#queue.push(watcher)
    assert(isNew, 'each watcher is in the queue at most once')
    this.#wakeLater()
  }

  /** Removes cancelled watchers, which stay in the queue until then. */
  #sweepQueue(): void {
    const swept = new RingQueue<Watcher>(this.#queue.capacity)
    for (let watcher = this.#queue.shift(); watcher !== undefined; watcher = this.#queue.shift()) {
      if (!watcher.isRemoved) swept.push(watcher)
    }
    this.#queue = swept
  }

  #wakeLater(): void {
    if (!this.#isDrained) return
    this.#isDrained = false
    this.#hub.wakeLater(this)
  }

  // ---- outputs --------------------------------------------------------------------------------------------

  next(bytesMax: number): WatchOutput | undefined {
    this.#assertOpen()
    const output = this.#hub.isRestoring ? this.#responses.shift() : this.#nextOutput(bytesMax)
    if (output === undefined) this.#isDrained = true
    return output
  }

  #nextOutput(bytesMax: number): WatchOutput | undefined {
    if (this.#rest !== undefined) return this.#fragment(this.#rest.watcher, this.#rest.events, bytesMax)
    if (this.#unfinished !== undefined) return this.#continue(this.#unfinished, bytesMax)
    const response = this.#responses.shift()
    if (response !== undefined) return response
    this.#pastRows = 0
    for (let watcher = this.#queue.shift(); watcher !== undefined; watcher = this.#queue.shift()) {
      watcher.isQueued = false
      if (watcher.isRemoved || this.#hub.searching.has(watcher)) continue
      // Thousands of watchers can be behind without a single event. After one slice, the background search takes them.
      if (watcher.isBehind && (this.#pastRows >= pastRowsPerSlice || this.#hub.isCommandPaused)) {
        this.#hub.searching.add(watcher)
        continue
      }
      const output = watcher.isBehind ? this.#readPast(watcher, bytesMax) : this.#readTail(watcher, bytesMax)
      if (output !== undefined) return output
    }
    return this.#duePeriodicProgress() ?? this.#dueProgress()
  }

  #continue(watcher: Watcher, bytesMax: number): WatchOutput | undefined {
    const { searching, isCommandPaused } = this.#hub
    if (isCommandPaused) searching.add(watcher)
    return searching.has(watcher) ? undefined : this.#readPast(watcher, bytesMax)
  }

  /** Returns the queued revisions of a watcher that keeps up, always whole ones, up to about `bytesMax`. */
  #readTail(watcher: Watcher, bytesMax: number): WatchOutput | undefined {
    const { keys, compaction } = this.#hub
    const { pending } = watcher
    const events: WatchEvent[] = []
    let bytes = 0
    while (pending !== undefined && pending.size > 0 && bytes < bytesMax) {
      const revision = pending.peek() as number
      const tail = this.#hub.tailAt(revision)
      if (tail === undefined && revision < compaction.startedRevision) {
        if (events.length > 0) break
        return this.#compacted(watcher, keys.compactRevision)
      }
      if (tail === undefined && isLongFor(keys, watcher, revision)) {
        if (events.length > 0) break
        this.#becomeBehind(watcher, revision)
        this.#enqueue(watcher)
        return undefined
      }
      pending.shift()
      const found = tail === undefined ? this.#eventsAt(watcher, revision) : tail.for(watcher)
      for (const event of found) {
        events.push(event)
        bytes += eventSize(event)
      }
      watcher.cursor = revision + 1
    }
    if (pending !== undefined && pending.size > 0) this.#enqueue(watcher)
    assert(keys.revision >= watcher.cursor - 1, 'a watcher gets only applied revisions')
    return this.#eventsOutput(watcher, events, bytesMax)
  }

  #eventsAt(watcher: Watcher, revision: number): WatchEvent[] {
    const { keys } = this.#hub
    const events: WatchEvent[] = []
    for (const record of changesAt(keys, revision, watcher.watched)) {
      if (!wantsKind(watcher, record.isPut) || !isWatched(watcher.watched, record.key)) continue
      events.push(eventOf(keys, record, revision, watcher.previous))
    }
    return events
  }

  /**
   * Returns the next events of a watcher that is behind, after a bounded search in the store. If that ends within a revision,
   * the events wait for the rest of it, or go out as fragments.
   */
  #readPast(watcher: Watcher, bytesMax: number): WatchOutput | undefined {
    const { keys, limits } = this.#hub
    const firstLeft = revisionAfterLoss(keys, watcher)
    if (firstLeft !== undefined) return this.#compacted(watcher, firstLeft)
    const events = watcher.held ?? []
    let bytes = 0
    let rows = 0
    let isAtEnd = true
    let isWithin = false
    for (const { revision, sub, record } of pastChanges(keys, watcher)) {
      isWithin = revision === events.at(-1)?.pair.modRevision
      watcher.cursor = revision
      watcher.cursorSub = sub
      if (rows >= pastRowsPerSlice || bytes >= (isWithin ? limits.tailBytesMax : bytesMax)) {
        isAtEnd = false
        break
      }
      rows++
      if (record === undefined) continue
      const event = eventOf(keys, record, revision, watcher.previous)
      events.push(event)
      bytes += eventSize(event)
    }
    this.#pastRows += rows
    if (!isAtEnd && isWithin) return this.#pauseWithin(watcher, events, bytesMax)
    watcher.held = undefined
    this.#unfinished = undefined
    if (isAtEnd) this.#becomeCurrent(watcher)
    else if (events.length > 0) this.#enqueue(watcher)
    else this.#hub.searching.add(watcher)
    return this.#eventsOutput(watcher, events, bytesMax, isAtEnd ? keys.revision : undefined)
  }

  /**
   * Handles a read that stopped within a revision: holds back that revision's events, and returns the earlier ones. A watcher
   * that takes fragments holds back only the last event, because the final fragment must not be empty.
   */
  #pauseWithin(watcher: Watcher, events: WatchEvent[], bytesMax: number): WatchOutput | undefined {
    const first = watcher.fragment ? -1 : events.findIndex(({ pair }) => pair.modRevision === watcher.cursor)
    watcher.held = events.splice(first)
    if (events.length === 0) {
      this.#hub.searching.add(watcher)
      return undefined
    }
    const isSplit = events.at(-1)?.pair.modRevision === watcher.cursor
    this.#unfinished = isSplit ? watcher : undefined
    if (!isSplit) this.#enqueue(watcher)
    return this.#eventsOutput(watcher, events, bytesMax)
  }

  /**
   * Makes the output for some events. `revision` is the revision up to which the watcher has received everything, if
   * known. Otherwise the output names the revision of its last event.
   */
  #eventsOutput(
    watcher: Watcher,
    events: readonly WatchEvent[],
    bytesMax: number,
    revision?: number,
  ): WatchOutput | undefined {
    const last = events[events.length - 1]
    if (last === undefined) return undefined
    watcher.hasSentEvents = true
    if (watcher.fragment) return this.#fragment(watcher, events, bytesMax)
    const upTo = revision ?? last.pair.modRevision
    return { kind: 'events', watchId: watcher.id, revision: upTo, events, fragment: false }
  }

  /** Sends as many events as fit, at least one. */
  #fragment(watcher: Watcher, events: readonly WatchEvent[], bytesMax: number): WatchOutput {
    let count = 0
    for (let bytes = 0; count < events.length; count++) {
      bytes += eventSize(events[count] as WatchEvent)
      if (bytes > bytesMax && count > 0) break
    }
    const part = events.slice(0, count)
    const rest = events.slice(count)
    this.#rest = rest.length === 0 ? undefined : { watcher, events: rest }
    const revision = (part[part.length - 1] as WatchEvent).pair.modRevision
    return {
      kind: 'events',
      watchId: watcher.id,
      revision,
      events: part,
      fragment: rest.length > 0 || this.#unfinished === watcher,
    }
  }

  #compacted(watcher: Watcher, compactRevision: number): WatchOutput {
    this.#remove(watcher)
    return { kind: 'compacted', watchId: watcher.id, compactRevision }
  }

  // ---- progress -------------------------------------------------------------------------------------------

  /**
   * True when the watcher has received everything up to the revision of the store, and its start revision is reached.
   */
  #isCaughtUp(watcher: Watcher): boolean {
    if (watcher.isBehind || watcher.isQueued || (watcher.pending?.size ?? 0) > 0) return false
    return this.#rest?.watcher !== watcher && watcher.startRevision <= this.#hub.keys.revision
  }

  #areAllCaughtUp(): boolean {
    if (this.#lagging?.isRemoved === false && !this.#isCaughtUp(this.#lagging)) return false
    for (const watcher of this.#watchers.values()) {
      if (this.#isCaughtUp(watcher)) continue
      this.#lagging = watcher
      return false
    }
    return this.#watchers.size > 0
  }

  #duePeriodicProgress(): WatchOutput | undefined {
    for (
      let watcher = this.#progressDue.shift();
      watcher !== undefined;
      watcher = this.#progressDue.shift()
    ) {
      watcher.isProgressDue = false
      if (watcher.isRemoved || watcher.hasSentEvents || !this.#isCaughtUp(watcher)) continue
      return { kind: 'progress', watchId: watcher.id, revision: this.#hub.keys.revision }
    }
    return undefined
  }

  #dueProgress(): WatchOutput | undefined {
    if (!this.#isProgressRequested || !this.#areAllCaughtUp()) return undefined
    this.#dropProgress()
    return { kind: 'progress', watchId: -1, revision: this.#hub.keys.revision }
  }

  #dropProgress(): void {
    this.#isProgressRequested = false
    this.#hub.awaitingProgress.delete(this)
  }
}
