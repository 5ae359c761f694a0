import { assert, type LeaseId, present, type Steps } from '../../base/util/index.ts'
import type { Store } from '../../replication/tables/index.ts'
import type { KeyValue } from './contract.ts'
import { DeferredDeletes, type DeletedRun, historyRowsOf } from './deferred-deletes.ts'
import { KeyIndex, visitEntries } from './key-index.ts'
import { KeyIndexBuilder } from './key-index-builder.ts'
import { KeyLayers, spanSize } from './key-layers.ts'
import { attachmentKey } from './lease-table.ts'
import type { RangeCache } from './range-cache.ts'
import {
  decodeKey,
  decodeRecord,
  decodeRow,
  encodeKey,
  encodeLiveRow,
  encodePut,
  encodeTombstone,
  historyPut,
  historyTombstone,
  isInHistory,
  type KeyBounds,
  type LiveRow,
  newHistoryKey,
  newRevisionKey,
  pairOfRecord,
  type Record,
  revisionKey,
  revisionKeySize,
  revisionOfKey,
  rowCreateRevision,
  rowLease,
  rowModRevision,
  rowOfRecord,
  rowSub,
  rowVersion,
  setRevisionKey,
  subOfKey,
} from './rows.ts'
import { isSkipMark } from './skipped-revisions.ts'
import { chainDigest, recordHash, Tables } from './tables.ts'
import { versionAt } from './versions.ts'

/** The number of keys within the bounds at a past revision. It never changes. */
export interface KnownCount extends KeyBounds {
  readonly revision: number
  readonly count: number
}

/** A change of one key, for watchers. */
export interface Change {
  readonly isPut: boolean
  readonly pair: KeyValue
  /** The live row before the change. */
  readonly oldRow: Uint8Array | undefined
}

/** Value of `compactRevision` before the first compaction. It is below 0 because a first compaction at 0 is valid. */
export const neverCompacted = -1

type ReadPair = (modRevision: number, sub: number) => KeyValue

/**
 * Records per slice while the index is rebuilt, which take a millisecond or two. Each `bytesPerRecord` bytes of a
 * record count as one more.
 */
const recordsPerSlice = 512
const bytesPerRecord = 2048
const noBytes = new Uint8Array(0)
const missingRecord = 'each stored version has a record'

/**
 * All versions of all keys since the last compaction. The first change of a command starts revision `revision + 1`, and
 * `commit` ends it. Reads of the newest state see each change at once.
 */
export class KeySpace {
  readonly tables: Tables
  readonly layers: KeyLayers
  /** The live keys. */
  readonly index: KeyIndex = new KeyIndex()
  readonly cache: RangeCache
  readonly deferred: DeferredDeletes = new DeferredDeletes()
  /** A command deletes this many keys one by one. It defers the rows of further ones. */
  readonly directDeletesMax: number
  /** Cache of the latest counts at past revisions, oldest first (key-counts.ts). */
  readonly knownCounts: KnownCount[] = []
  /** Revision of the last command that changed a key; 1 in an empty store. */
  revision = 1
  compactRevision: number = neverCompacted
  /** Digest of the applied state. Each change is chained into it here, everything else by the core and the applier. */
  digest = 0
  onChange: ((change: Change) => void) | undefined
  /** Number of changes in the current command. It is also the next sub-revision. */
  changes = 0
  readonly #peekedKey = new Uint8Array(revisionKeySize)

  constructor(store: Store, cache: RangeCache, directDeletesMax: number) {
    this.tables = new Tables(store, this.deferred)
    this.directDeletesMax = directDeletesMax
    this.cache = cache
    this.layers = new KeyLayers(this.tables, this.index)
  }

  /** Revision of the newest state, also in the middle of a command. */
  get newest(): number {
    return this.changes === 0 ? this.revision : this.revision + 1
  }

  /** Ends the command. It takes one revision if it changed a key. */
  commit(): void {
    if (this.changes === 0) return
    this.revision++
    this.changes = 0
    assert(Number.isSafeInteger(this.revision), 'revisions are below 2^53')
  }

  /** Resets everything after the tables were emptied. */
  clear(): void {
    this.revision = 1
    this.compactRevision = neverCompacted
    this.digest = 0
    this.changes = 0
    this.layers.nextLayer = 1
    this.index.clear()
    this.deferred.clear()
    this.cache.clear()
    this.knownCounts.length = 0
    this.tables.clear()
  }

  // ---- reading --------------------------------------------------------------------------------------------

  /** Copy of the live row, or undefined when the key does not exist. */
  liveRow(key: Uint8Array): Uint8Array | undefined {
    return this.index.get(encodeKey(key))
  }

  /** Whether a key that has a row for this lease is really attached to it. The row outlives a key whose deletion is deferred. */
  isAttached(key: Uint8Array, lease: LeaseId): boolean {
    if (this.deferred.count === 0) return true
    const row = this.liveRow(key)
    return row !== undefined && rowLease(row) === lease
  }

  /** Reads a key as of `revision`. */
  pairAt(key: Uint8Array, revision: number): KeyValue | undefined {
    return this.#at(key, revision, (modRevision, sub) => this.pair(modRevision, sub))
  }

  /** As `pairAt`, but the bytes are borrowed until the next read. */
  peekPairAt(key: Uint8Array, revision: number): KeyValue | undefined {
    return this.#at(key, revision, (modRevision, sub) => this.peekPair(modRevision, sub))
  }

  #at(key: Uint8Array, revision: number, read: ReadPair): KeyValue | undefined {
    const version = versionAt(this, encodeKey(key), revision)
    return version === undefined ? undefined : read(version.revision, version.sub)
  }

  pairOfRow(row: Uint8Array): KeyValue {
    return this.pair(rowModRevision(row), rowSub(row))
  }

  pair(modRevision: number, sub: number): KeyValue {
    return pairOfRecord(this.record(modRevision, sub), modRevision)
  }

  /** As `pair`, but the bytes are borrowed until the next read. */
  peekPair(modRevision: number, sub: number): KeyValue {
    setRevisionKey(this.#peekedKey, modRevision, sub)
    const bytes = this.tables.peek('revisions', this.#peekedKey)
    return pairOfRecord(decodeRow(present(bytes, missingRecord)), modRevision)
  }

  record(modRevision: number, sub: number): Record {
    const bytes = this.tables.get('revisions', revisionKey(modRevision, sub))
    return decodeRow(present(bytes, missingRecord))
  }

  // ---- writing --------------------------------------------------------------------------------------------

  put(key: Uint8Array, value: Uint8Array, lease: LeaseId): void {
    const encodedKey = encodeKey(key)
    const old = this.index.get(encodedKey)
    const modRevision = this.revision + 1
    const sub = this.changes++
    const createRevision = old === undefined ? modRevision : rowCreateRevision(old)
    const version = old === undefined ? 1 : rowVersion(old) + 1
    this.#write(modRevision, sub, encodePut({ isPut: true, key, value, createRevision, version, lease }, old))
    this.#index(encodedKey, key, old, { modRevision, sub, createRevision, version, lease })
    if (this.onChange !== undefined) {
      const pair = { key, value, createRevision, modRevision, version, lease }
      this.onChange({ isPut: true, pair, oldRow: old })
    }
  }

  /** Deletes a live key. */
  delete(key: Uint8Array): void {
    const encodedKey = encodeKey(key)
    const old = present(this.index.get(encodedKey), 'a deleted key was live')
    const modRevision = this.revision + 1
    const sub = this.changes++
    this.#write(modRevision, sub, encodeTombstone(key, old))
    this.#unindex(encodedKey, old, modRevision, sub)
    this.#reportDeletion(key, old)
  }

  /**
   * Deletes the live keys within the bounds in their order, or only those of one lease, and defers their rows. Each step takes
   * a leaf of the index. `visit` gets the live row of each key.
   */
  *deleteMany(bounds: KeyBounds, lease: LeaseId | undefined, visit?: (old: Uint8Array) => void): Steps<void> {
    const revision = this.revision + 1
    const hasLease = lease === undefined ? undefined : (row: Uint8Array): boolean => rowLease(row) === lease
    const rowKey = new Uint8Array(revisionKeySize)
    let run: DeletedRun | undefined
    for (let first: Uint8Array | undefined = bounds.first; first !== undefined;) {
      yield
      const { packedLeaf, count, next } = this.index.takeFromLeaf({ first, end: bounds.end }, hasLease)
      first = next
      if (count === 0) continue
      run = this.deferred.add(run, revision, this.changes, packedLeaf)
      visitEntries(packedLeaf, (encodedKey, old) => {
        const key = decodeKey(encodedKey)
        const sub = this.changes++
        setRevisionKey(rowKey, revision, sub)
        this.digest = chainDigest(this.digest, recordHash(rowKey, encodeTombstone(key, old)))
        if (encodedKey.length > spanSize) this.#putHistory(encodedKey, old, revision, sub)
        if (this.cache.bytes > 0) this.cache.invalidate(encodedKey)
        visit?.(old)
        this.#reportDeletion(key, old)
      })
    }
  }

  /** Writes the rows of the oldest deferred deletions, those of one leaf. */
  writeDeferred(): void {
    const { revision, sub: firstSub, packedLeaf } = this.deferred.takeLeaf()
    let sub = firstSub
    visitEntries(packedLeaf, (encodedKey, old) => {
      this.tables.putRevision(newRevisionKey(revision, sub), encodeTombstone(decodeKey(encodedKey), old))
      if (encodedKey.length <= spanSize) this.#putHistory(encodedKey, old, revision, sub)
      this.#detachDeleted(encodedKey, rowLease(old))
      sub++
    })
  }

  #putHistory(encodedKey: Uint8Array, old: Uint8Array, revision: number, sub: number): void {
    for (const { key, value } of historyRowsOf(this.layers.findOrCreate(encodedKey), old, revision, sub))
      this.tables.put('history', key, value, undefined)
  }

  /**
   * Removes the row that attaches a deleted key to its lease. The key may have been put with the same lease since, so that the
   * row must stay, or also deleted again, so that the row is gone.
   */
  #detachDeleted(encodedKey: Uint8Array, lease: LeaseId): void {
    if (lease === 0n) return
    const live = this.index.get(encodedKey)
    if (live !== undefined && rowLease(live) === lease) return
    const key = attachmentKey(lease, this.layers.findOrCreate(encodedKey))
    const row = this.tables.get('leases', key)
    if (row !== undefined) this.tables.delete('leases', key, row)
  }

  #reportDeletion(key: Uint8Array, old: Uint8Array): void {
    if (this.onChange === undefined) return
    const pair = {
      key,
      value: noBytes,
      createRevision: 0,
      modRevision: this.revision + 1,
      version: 0,
      lease: 0n,
    }
    this.onChange({ isPut: false, pair, oldRow: old })
  }

  /** Skips to `revision` between two commands, and writes the two marks of skipped-revisions.ts. */
  skipTo(revision: number): void {
    for (const marked of [this.revision + 1, revision])
      this.#write(marked, 0, encodeTombstone(noBytes, undefined))
    this.revision = revision
  }

  /** Adds a record from another replica's snapshot. Records come in revision order. */
  restore(modRevision: number, sub: number, bytes: Uint8Array): void {
    const record = decodeRecord(bytes)
    const encodedKey = encodeKey(record.key)
    const old = this.index.get(encodedKey)
    this.tables.putRevision(newRevisionKey(modRevision, sub), rowOfRecord(bytes, old))
    if (record.isPut) {
      const { createRevision, version, lease } = record
      // A key with a lease is copied, because the store keeps it as the value of a row, and the caller reuses `bytes`.
      const key = lease === 0n ? record.key : record.key.slice()
      this.#index(encodedKey, key, old, { modRevision, sub, createRevision, version, lease })
    } else if (!isSkipMark(record)) {
      this.#unindex(encodedKey, old, modRevision, sub)
    }
  }

  /**
   * Rebuilds the key index from the records of an opened store, in slices and before anything else. Calls `visit` for
   * each row of `revisions`.
   * Errors: `data-damaged` or `frame-malformed` for a record that cannot be read.
   */
  *load(visit: (key: Uint8Array, row: Uint8Array) => void): Generator<void, void, void> {
    this.index.clear()
    const builder = new KeyIndexBuilder()
    let next: Uint8Array | undefined = revisionKey(0, 0)
    while (next !== undefined) {
      const first: Uint8Array = next
      let left = recordsPerSlice
      next = undefined
      this.tables.scan('revisions', { first }, (key, row) => {
        if (left <= 0) {
          next = key
          return false
        }
        left -= 1 + row.length / bytesPerRecord
        visit(key, row)
        addRecord(builder, key, decodeRow(row))
        return true
      })
      yield
      yield* builder.settle()
    }
    yield* builder.finish(this.index)
  }

  #write(modRevision: number, sub: number, row: Uint8Array): void {
    this.digest = chainDigest(this.digest, this.tables.putRevision(newRevisionKey(modRevision, sub), row))
  }

  #index(encodedKey: Uint8Array, key: Uint8Array, old: Uint8Array | undefined, row: LiveRow): void {
    if (this.cache.bytes > 0) this.cache.invalidate(encodedKey)
    if (old !== undefined) this.#supersede(encodedKey, old)
    this.index.set(encodedKey, encodeLiveRow(row))
    const oldLease = old === undefined ? 0n : rowLease(old)
    if (oldLease === row.lease) return
    const rowKey = this.layers.findOrCreate(encodedKey)
    if (oldLease !== 0n) this.tables.deletePresent('leases', attachmentKey(oldLease, rowKey))
    if (row.lease === 0n) return
    const attachment = attachmentKey(row.lease, rowKey)
    const leftOver = this.deferred.count === 0 ? undefined : this.tables.get('leases', attachment)
    this.tables.put('leases', attachment, key, leftOver)
  }

  #unindex(encodedKey: Uint8Array, old: Uint8Array | undefined, modRevision: number, sub: number): void {
    const rowKey = this.layers.findOrCreate(encodedKey)
    this.tables.put('history', newHistoryKey(rowKey, modRevision, sub), historyTombstone, undefined)
    if (old === undefined) return
    if (this.cache.bytes > 0) this.cache.invalidate(encodedKey)
    this.#supersede(encodedKey, old)
    this.index.delete(encodedKey)
    const oldLease = rowLease(old)
    if (oldLease !== 0n) this.tables.deletePresent('leases', attachmentKey(oldLease, rowKey))
  }

  #supersede(encodedKey: Uint8Array, old: Uint8Array): void {
    if (!isInHistory(rowVersion(old))) return
    const rowKey = this.layers.findOrCreate(encodedKey)
    this.tables.put('history', newHistoryKey(rowKey, rowModRevision(old), rowSub(old)), historyPut, undefined)
  }
}

function addRecord(
  builder: KeyIndexBuilder,
  key: Uint8Array,
  { key: clientKey, createRevision, version, lease }: Record,
): void {
  const modRevision = revisionOfKey(key)
  const row = encodeLiveRow({ modRevision, sub: subOfKey(key), createRevision, version, lease })
  builder.add(clientKey, row)
}
