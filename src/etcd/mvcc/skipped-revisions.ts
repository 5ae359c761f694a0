/**
 * A cluster that is restored from a backup skips revisions, because the lost cluster may have given them to other changes.
 *
 * The restore only leaves an entry in the catalog. The first command then skips to a revision that is computed from the timestamp
 * of its log entry. So all members agree although they were restored one by one, and a later restore of any backup skips further.
 *
 * Two _marks_ in `revisions` enclose the skipped revisions: tombstones of the empty key, which no client can write or read. So
 * snapshots and backups carry them as they carry all records. The first mark has the first skipped revision, and the second one
 * has the revision at which the cluster goes on.
 */
import { decodeRow, type Record, revisionKey, revisionOfKey } from './rows.ts'
import type { Tables } from './tables.ts'

/** While the catalog has this entry, the next command skips. */
export const skipEntryName = 'skip-revisions'

/**
 * A skip reserves this many revisions for each millisecond since `clockStartMs`, a rate that no cluster sustains. Until 2056,
 * revisions have at most 14 digits, which Lua's `tostring` keeps exact.
 */
const revisionsPerMs = 100
/** The start of 2025. */
const clockStartMs = 1_735_689_600_000
const clockRevisionMax = 2 ** 52
/** Number of revisions to skip if the revision that the clock gives is not ahead of the backup. */
const fallbackRevisions = 1_000_000_000

/** Returns the revision at which a cluster continues that was restored at `revision` and has its first command at `timeMs`. */
export function revisionAfterSkip(revision: number, timeMs: number): number {
  const ofClock = Math.min((timeMs - clockStartMs) * revisionsPerMs, clockRevisionMax)
  return ofClock > Math.max(revision + 2, fallbackRevisions) ? ofClock : revision + fallbackRevisions
}

/** Size of a mark's record in bytes. No other record is this small. */
export const skipMarkSize = 1

export function isSkipMark({ key }: Pick<Record, 'key'>): boolean {
  return key.length === 0
}

/** The part of `KeySpace` that a lookup needs. */
interface MarkedKeys {
  readonly tables: Tables
  readonly revision: number
  readonly compactRevision: number
}

/** If `revision` was skipped and is not compacted yet, returns the revision at which the cluster continued. */
export function endOfSkip(keys: MarkedKeys, revision: number): number | undefined {
  if (keys.revision < fallbackRevisions) return undefined
  if (revision <= Math.max(keys.compactRevision, 1) || revision >= keys.revision) return undefined
  const [first, second] = keys.tables.range('revisions', { first: revisionKey(revision, 0), limit: 2 })
  if (first === undefined || !isSkipMark(decodeRow(first.value))) return undefined
  if (revisionOfKey(first.key) > revision) return revisionOfKey(first.key)
  const next = second === undefined ? revision : revisionOfKey(second.key)
  return next > revision + 1 ? next : undefined
}
