import { compareBytes, equalBytes, type RingQueue } from '../../base/util/index.ts'
import type { WatchCreate, WatchEvent } from './contract.ts'
import type { KeySpace } from './key-space.ts'
import {
  decodeRow,
  encodeKey,
  pairOfRecord,
  type Record,
  revisionKey,
  revisionOfKey,
  subOfKey,
} from './rows.ts'
import { endOfSkip } from './skipped-revisions.ts'
import { versionsFrom } from './versions.ts'
import type { WatchedKeys } from './watch-registry.ts'

/** A client stream, as the hub calls it. */
export interface WatcherStream {
  /** Queues a revision with changes for the watcher. */
  queueRevision(watcher: Watcher, revision: number): void
  /** Called when the background search has found a matching revision or reached the newest one. */
  searchEnded(watcher: Watcher, isAtEnd: boolean): void
  offerProgress(): void
  /** Queues progress for each watcher that asked for periodic progress, and has no events to send. */
  notifyCompaction(): void
  /** Makes all watchers continue from the store, because a snapshot or a skip of revisions follows `revision`. */
  fallBehind(revision: number): void
  /** Lets the watchers continue after `fallBehind`, once the new state is complete. */
  resume(): void
  callReady(): void
}

export interface Watcher {
  readonly stream: WatcherStream
  readonly id: number
  readonly watched: WatchedKeys
  readonly previous: boolean
  readonly noPut: boolean
  readonly noDelete: boolean
  readonly progressNotify: boolean
  readonly fragment: boolean
  /** First revision that the client asked for. 0 means the next one. */
  readonly startRevision: number
  /** True while it reads past revisions from the store. Then new changes are not queued for it. */
  isBehind: boolean
  /** When behind, the next revision to read. Otherwise the first revision that may be sent. */
  cursor: number
  /** When behind, the next change to read within that revision. */
  cursorSub: number
  /** When behind, the unsent events of the revision in which it has paused. Never empty. */
  held: WatchEvent[] | undefined
  /** When not behind, matching revisions that were not sent yet. Created when first needed. */
  pending: RingQueue<number> | undefined
  isRemoved: boolean
  /** True while it is in the stream's queue of watchers with output. */
  isQueued: boolean
  isProgressDue: boolean
  /** True when events were sent since the last periodic progress. */
  hasSentEvents: boolean
}

/** Normalizes the keys of a request. Returns undefined for an empty range. An empty key means the lowest key. */
export function watchedKeys(request: WatchCreate): WatchedKeys | undefined {
  const { rangeEnd } = request
  const key = request.key.length === 0 ? Uint8Array.of(0) : request.key
  if (rangeEnd.length === 0) return { kind: 'key', key }
  if (rangeEnd.length === 1 && rangeEnd[0] === 0) return { kind: 'range', first: key, end: undefined }
  if (compareBytes(key, rangeEnd) >= 0) return undefined
  return { kind: 'range', first: key, end: rangeEnd }
}

export function isWatched(watched: WatchedKeys, key: Uint8Array): boolean {
  if (watched.kind === 'key') return equalBytes(watched.key, key)
  if (compareBytes(key, watched.first) < 0) return false
  return watched.end === undefined || compareBytes(key, watched.end) < 0
}

export function wantsKind(watcher: Watcher, isPut: boolean): boolean {
  return isPut ? !watcher.noPut : !watcher.noDelete
}

/** Approximate size of an event on the wire and in memory. */
export function eventSize(event: WatchEvent): number {
  const { pair, previous } = event
  return pair.key.length + pair.value.length + (previous === undefined ? 0 : previous.value.length) + 64
}

// ---- past changes, from the store -------------------------------------------------------------------------

/** A past change. `record` is undefined when the change does not match the watcher. */
export interface PastChange {
  readonly revision: number
  readonly sub: number
  readonly record: Record | undefined
}

/**
 * Returns the revision for a `compacted` response if the watcher cannot continue: it is behind a compaction, or it has seen a
 * revision that a restore has skipped. A watcher whose cursor is the first skipped revision continues, because it has seen only
 * revisions that the backup had.
 */
export function revisionAfterLoss(keys: KeySpace, { cursor }: Watcher): number | undefined {
  if (cursor < keys.compactRevision) return keys.compactRevision
  const end = endOfSkip(keys, cursor - 1)
  return end === cursor ? undefined : end
}

/** Number of rows that are read in one slice. */
export const pastRowsPerSlice = 512

/**
 * Yields changes from the watcher's cursor on, in order. For a single key it reads only the versions of that key,
 * otherwise all revisions.
 */
export function pastChanges(keys: KeySpace, watcher: Watcher): IterableIterator<PastChange> {
  const { watched } = watcher
  return watched.kind === 'key' ? changesOfKey(keys, watched.key, watcher) : changesOfRange(keys, watcher)
}

function* changesOfRange(keys: KeySpace, watcher: Watcher): IterableIterator<PastChange> {
  const first = revisionKey(watcher.cursor, watcher.cursorSub)
  for (const { key, value } of keys.tables.range('revisions', { first })) {
    const record = decodeRow(value)
    const isMatch = wantsKind(watcher, record.isPut) && isWatched(watcher.watched, record.key)
    yield { revision: revisionOfKey(key), sub: subOfKey(key), record: isMatch ? record : undefined }
  }
}

function* changesOfKey(keys: KeySpace, key: Uint8Array, watcher: Watcher): IterableIterator<PastChange> {
  const change = (revision: number, sub: number): PastChange => {
    const record = keys.record(revision, sub)
    return { revision, sub, record: wantsKind(watcher, record.isPut) ? record : undefined }
  }
  const from = { revision: watcher.cursor, sub: watcher.cursorSub }
  for (const { revision, sub } of versionsFrom(keys, encodeKey(key), from)) yield change(revision, sub)
}

/** Selects the events for a watcher, without previous values unless it wants them. */
export function eventsFor(watcher: Watcher, events: readonly WatchEvent[]): WatchEvent[] {
  const seen: WatchEvent[] = []
  for (const event of events) {
    if (!wantsKind(watcher, event.kind === 'put') || !isWatched(watcher.watched, event.pair.key)) continue
    const isAsWanted = watcher.previous || event.previous === undefined
    seen.push(isAsWanted ? event : { kind: event.kind, pair: event.pair, previous: undefined })
  }
  return seen
}

/** Whether `changesAt` would read more than a slice. */
export function isLongFor(keys: KeySpace, { watched }: Watcher, revision: number): boolean {
  return (
    watched.kind === 'range' &&
    keys.tables.peek('revisions', revisionKey(revision, pastRowsPerSlice)) !== undefined
  )
}

/** Yields the changes of one revision: for a single key only its own, otherwise all. */
export function* changesAt(keys: KeySpace, revision: number, watched: WatchedKeys): IterableIterator<Record> {
  if (watched.kind === 'key') {
    for (const version of versionsFrom(keys, encodeKey(watched.key), { revision, sub: 0 })) {
      if (version.revision > revision) return
      yield keys.record(version.revision, version.sub)
    }
    return
  }
  const range = { first: revisionKey(revision, 0), end: revisionKey(revision + 1, 0) }
  for (const { value } of keys.tables.range('revisions', range)) yield decodeRow(value)
}

/**
 * Makes the event of a past change. The previous value exists for every revision since the last compaction, because
 * compaction keeps what a change exactly at its revision replaced. A put that created its key has no previous value,
 * even if the same transaction deleted the key before.
 */
export function eventOf(keys: KeySpace, record: Record, revision: number, withPrevious: boolean): WatchEvent {
  const isCreated = record.isPut && record.createRevision === revision
  const previous = withPrevious && !isCreated ? keys.pairAt(record.key, revision - 1) : undefined
  return { kind: record.isPut ? 'put' : 'delete', pair: pairOfRecord(record, revision), previous }
}
