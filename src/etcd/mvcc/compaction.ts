import { assert, copyBytes, present } from '../../base/util/index.ts'
import { type KeySpace, neverCompacted } from './key-space.ts'
import {
  decodeRow,
  encodeKey,
  historyKey,
  historyPut,
  historyTombstone,
  isInHistory,
  revisionKey,
  revisionOfKey,
  subOfKey,
} from './rows.ts'
import { isSkipMark } from './skipped-revisions.ts'
import { predecessorIn, type Version } from './versions.ts'

/** Number of rows of `revisions` that one slice reads. */
const sliceRows = 256

/** A version or tombstone older than the target revision. */
interface OldVersion {
  readonly version: Version
  readonly key: Uint8Array
  readonly isPut: boolean
  readonly predecessor: Version | undefined
}

/**
 * Removes compacted versions from this replica's store, in slices.
 *
 * Readers see a compaction as soon as its command is applied. The removal happens later, when each replica has time. It
 * walks through `revisions` in order, from the end of the last walk up to a target revision. After a restart the walk
 * starts again and skips what is already removed.
 *
 * A version is removed when its successor is older than the target, and a tombstone when it is older itself. So these
 * rows remain: the newest version at or before the target, a tombstone exactly at the target, and the version that a
 * change exactly at the target replaced. A watcher that starts there still gets the previous value.
 *
 * A reader pins the oldest revision that it reads, and no walk goes beyond it.
 */
export class Compaction {
  /** Target of the last finished walk. Everything that a compaction at this revision allows to remove is gone. */
  finishedRevision: number = neverCompacted
  /** The current walk, if any: its target revision and the next row. */
  #walk: { target: number; next: Uint8Array } | undefined
  /** The pinned revisions, with the number of readers of each. */
  readonly #pins = new Map<number, number>()
  readonly #keys: KeySpace

  constructor(keys: KeySpace) {
    this.#keys = keys
  }

  /** Target of the current or the last walk. Versions older than this may be missing. */
  get startedRevision(): number {
    return this.#walk?.target ?? this.finishedRevision
  }

  pin(revision: number): void {
    this.#pins.set(revision, (this.#pins.get(revision) ?? 0) + 1)
  }

  unpin(revision: number): void {
    const count = this.#pins.get(revision) ?? 0
    assert(count > 0, 'a released revision was pinned')
    if (count === 1) this.#pins.delete(revision)
    else this.#pins.set(revision, count - 1)
  }

  get hasWork(): boolean {
    return this.#walk !== undefined || this.#allowedRevision > this.finishedRevision
  }

  /** Does one slice of the current walk, or starts a new one. */
  step(): void {
    this.#walk ??= {
      target: this.#allowedRevision,
      next: revisionKey(Math.max(0, this.finishedRevision), 0),
    }
    this.#slice(this.#walk)
  }

  /** The last compacted revision, or the oldest pinned one if it is lower. */
  get #allowedRevision(): number {
    let allowed = this.#keys.compactRevision
    for (const revision of this.#pins.keys()) allowed = Math.min(allowed, revision)
    return allowed
  }

  #slice(walk: { target: number; next: Uint8Array }): void {
    const { tables } = this.#keys
    const oldVersions: OldVersion[] = []
    const range = { first: walk.next, end: revisionKey(walk.target, 0) }
    const isLast = tables.scan('revisions', range, (key, row) => {
      if (oldVersions.length === sliceRows) {
        walk.next = key
        return false
      }
      const version = { revision: revisionOfKey(key), sub: subOfKey(key) }
      const { key: clientKey, isPut } = decodeRow(row)
      oldVersions.push({ version, key: copyBytes(clientKey), isPut, predecessor: predecessorIn(row) })
      return true
    })
    for (const one of oldVersions) this.#compactVersion(one)
    if (!isLast) return
    this.finishedRevision = walk.target
    this.#walk = undefined
  }

  #compactVersion({ version, key, isPut, predecessor }: OldVersion): void {
    if (predecessor !== undefined) this.#remove(key, predecessor)
    if (!isPut) this.#remove(key, version)
    if (predecessor !== undefined || !isPut) this.#keys.layers.prune(key)
  }

  #remove(key: Uint8Array, { revision, sub }: Version): void {
    const { tables, layers } = this.#keys
    const row = tables.get('revisions', revisionKey(revision, sub))
    // An earlier walk, which a restart interrupted, already removed it.
    if (row === undefined) return
    const { isPut, version } = decodeRow(row)
    if (isPut ? isInHistory(version) : !isSkipMark({ key })) {
      const rowKey = present(layers.find(encodeKey(key)), 'a key with a row in history has its layers')
      tables.delete('history', historyKey(rowKey, revision, sub), isPut ? historyPut : historyTombstone)
    }
    tables.delete('revisions', revisionKey(revision, sub), row)
  }

  clear(): void {
    this.finishedRevision = neverCompacted
    this.#walk = undefined
  }
}
