import { assert, present } from '../../base/util/index.ts'
import type { KeyIndex } from './key-index.ts'
import { historyEnd, type KeyLayers } from './key-layers.ts'
import {
  historyKey,
  isHistoryPut,
  predecessorRevision,
  predecessorSub,
  revisionKey,
  revisionOfKey,
  rowModRevision,
  rowSub,
  subOfKey,
} from './rows.ts'
import type { Tables } from './tables.ts'

/**
 * Finds old versions of one key. The key index has its newest live version. Each version names its predecessor, back to
 * the one that created the key. `history` has every eighth version and each tombstone.
 *
 * A lookup starts at the next later version that `history` or the index has, and follows a few predecessors. It never
 * reaches compacted versions, because it stops at the version that is visible at the requested revision.
 */
export interface Version {
  readonly revision: number
  readonly sub: number
}

export function versionOfRow(row: Uint8Array): Version {
  return { revision: rowModRevision(row), sub: rowSub(row) }
}

export function versionOfHistory(historyRowKey: Uint8Array): Version {
  return { revision: revisionOfKey(historyRowKey), sub: subOfKey(historyRowKey) }
}

/** The part of `KeySpace` that a lookup needs. */
interface VersionedKeys {
  readonly tables: Tables
  readonly layers: KeyLayers
  readonly index: KeyIndex
  /** Revision of the newest state. */
  readonly newest: number
}

/** Returns the version of a key that is visible at `revision`. */
export function versionAt(
  keys: VersionedKeys,
  encodedKey: Uint8Array,
  revision: number,
): Version | undefined {
  const { tables } = keys
  const newest = newestOf(keys, encodedKey)
  if (revision >= keys.newest || (newest !== undefined && newest.revision <= revision)) return newest
  const rowKey = keys.layers.find(encodedKey)
  if (rowKey === undefined) return newest === undefined ? undefined : stepBack(tables, newest, revision)
  const range = { first: historyKey(rowKey, revision + 1, 0), end: historyEnd(rowKey), limit: 1 }
  for (const { key } of tables.range('history', range))
    return stepBack(tables, versionOfHistory(key), revision)
  return newest === undefined ? undefined : stepBack(tables, newest, revision)
}

/**
 * Follows predecessors from a later version or tombstone to the version that is visible at `revision`. Returns
 * undefined when the key did not exist then.
 */
export function stepBack(tables: Tables, later: Version, revision: number): Version | undefined {
  let version = predecessorOf(tables, later)
  while (version !== undefined && version.revision > revision) version = predecessorOf(tables, version)
  return version
}

/**
 * Returns the tombstone that hides a key at `revision`, if it is still stored. Only for a key without a visible version
 * at that revision.
 */
export function tombstoneAt(
  { tables, layers }: VersionedKeys,
  encodedKey: Uint8Array,
  revision: number,
): Version | undefined {
  const rowKey = layers.find(encodedKey)
  if (rowKey === undefined) return undefined
  const range = { first: historyKey(rowKey, 0, 0), end: historyKey(rowKey, revision + 1, 0) }
  for (const { key, value } of tables.range('history', { ...range, reverse: true, limit: 1 })) {
    assert(!isHistoryPut(value), 'a version is visible until a tombstone follows it')
    return versionOfHistory(key)
  }
  return undefined
}

/** Yields the versions and tombstones of a key in order, starting at `from`, which must not be compacted. */
export function* versionsFrom(
  keys: VersionedKeys,
  encodedKey: Uint8Array,
  from: Version,
): IterableIterator<Version> {
  const { tables } = keys
  const rowKey = keys.layers.find(encodedKey)
  let after: Version = { revision: 0, sub: 0 }
  if (rowKey !== undefined) {
    const range = { first: historyKey(rowKey, from.revision, from.sub), end: historyEnd(rowKey) }
    for (const { key } of tables.range('history', range)) {
      const last = versionOfHistory(key)
      yield* upTo(tables, last, after, from)
      after = last
    }
  }
  const newest = newestOf(keys, encodedKey)
  if (newest !== undefined && !isBefore(newest, from)) yield* upTo(tables, newest, after, from)
}

function newestOf({ index }: VersionedKeys, encodedKey: Uint8Array): Version | undefined {
  const row = index.get(encodedKey)
  return row === undefined ? undefined : versionOfRow(row)
}

/** Returns the versions after `after` up to and including `last`, but none before `from`. */
function upTo(tables: Tables, last: Version, after: Version, from: Version): Version[] {
  const found = [last]
  for (
    let version = predecessorOf(tables, last);
    version !== undefined && !isBefore(version, from) && isBefore(after, version);
    version = predecessorOf(tables, version)
  ) {
    found.push(version)
  }
  return found.reverse()
}

function isBefore(left: Version, right: Version): boolean {
  return left.revision < right.revision || (left.revision === right.revision && left.sub < right.sub)
}

function predecessorOf(tables: Tables, version: Version): Version | undefined {
  const row = tables.peek('revisions', revisionKey(version.revision, version.sub))
  const predecessor = predecessorIn(present(row, 'each stored version has a record'))
  // Without this check, a cycle in a damaged store would never end.
  assert(
    predecessor === undefined || isBefore(predecessor, version),
    'a version is later than its predecessor',
  )
  return predecessor
}

export function predecessorIn(row: Uint8Array): Version | undefined {
  const revision = predecessorRevision(row)
  return revision === 0 ? undefined : { revision, sub: predecessorSub(row) }
}
