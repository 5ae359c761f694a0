import { type JsonShape, QuorateError, utf8Decode } from '../../../base/util/index.ts'
import { decodeChecked } from './checked-json.ts'

/** The list of the backups in a store. A save keeps the fields that it does not know. */
export interface StoreIndex {
  readonly format: typeof indexFormat
  /** Id of the cluster in hex. */
  readonly cluster: string
  /** The ids of the cluster's data directories, by member. They tell it from a later cluster with the same flags. */
  readonly directories: Readonly<Record<string, string>>
  /** Identifies the encryption key. Undefined: the objects are not encrypted. */
  readonly keyId?: string | undefined
  /** The oldest first. */
  readonly backups: readonly StoredBackup[]
}

export interface StoredBackup {
  readonly number: number
  /** The folder with the objects that this backup's save has written. */
  readonly folder: string
  /** The backup has the writes that were acknowledged before `beganMs`, and none that was sent after `endedMs`. */
  readonly beganMs: number
  readonly endedMs: number
  /** The size of all files, including inherited ones. */
  readonly bytes: number
  /** Absent in a backup that was saved by hand. */
  readonly timeline?: TimelineLink
  /** The groups that were offline, as `OfflinePart` has them. The index is not encrypted, so it does not name their data. */
  readonly older?: readonly { readonly group: number; readonly savedMs?: number | undefined }[]
}

/** A whole backup that belongs to a continuous backup, and onto which increments are replayed. */
export type Base = StoredBackup & { readonly timeline: TimelineLink }

/** The place of a base in the timeline. */
export interface TimelineLink {
  /** A replay begins with the piece `first`, and gives a consistent state from the piece `exact` on. */
  readonly first: number
  readonly exact: number
  /** The size of all increments before `first`. */
  readonly priorBytes: number
  /** The size of the parts that each base uploads anew. */
  readonly wholeBytes: number
}

export const indexFormat = 1
const linkShape: JsonShape = { first: 'number', exact: 'number', priorBytes: 'number', wholeBytes: 'number' }
const indexShape: JsonShape = {
  cluster: 'string',
  directories: {},
  'keyId?': 'string',
  backups: [
    {
      number: 'number',
      folder: 'string',
      beganMs: 'number',
      endedMs: 'number',
      bytes: 'number',
      'timeline?': linkShape,
      'older?': [{ group: 'number', 'savedMs?': 'number' }],
    },
  ],
}

/** Errors: `data-damaged`, `format-unsupported`. */
export function decodeIndex(bytes: Uint8Array, path: string): StoreIndex {
  const text = utf8Decode(bytes) ?? ''
  if (decodeChecked<{ format: number }>(text, { format: 'number' }, path).format !== indexFormat)
    throw new QuorateError('format-unsupported', `${path} was saved by a later version of Quorate`)
  return decodeChecked(text, indexShape, path)
}

export function isBase(backup: StoredBackup): backup is Base {
  return backup.timeline !== undefined
}

/**
 * The backups that a restore needs to go back by `retentionMs` from the newest, which is always among them.
 *
 * A clock that is ahead must not let them expire. So a backup's age is the sum of the later pauses, without the longest.
 * Saves by hand can be rarer than their retention. For them, the longest pause counts like the shortest.
 */
export function retained<Backup extends Pick<StoredBackup, 'endedMs'>>(
  backups: readonly Backup[],
  retentionMs: number,
  isContinuous: boolean,
): readonly Backup[] {
  const pausesMs = pausesOf(backups)
  const allowedMs = isContinuous || pausesMs.length < 2 ? 0 : Math.min(...pausesMs)
  let [first, ageMs, longestMs] = [pausesMs.length, 0, 0]
  while (first > 0 && ageMs < retentionMs) {
    const pauseMs = pausesMs[--first] ?? 0
    ageMs += Math.min(pauseMs, Math.max(longestMs, allowedMs))
    longestMs = Math.max(longestMs, pauseMs)
  }
  return backups.slice(first)
}

/** The time from each backup to the next. None has ended after a later one, whatever its clock said. */
function pausesOf(backups: readonly Pick<StoredBackup, 'endedMs'>[]): readonly number[] {
  const pausesMs: number[] = []
  let nextMs = backups.at(-1)?.endedMs ?? 0
  for (const { endedMs } of backups.slice(0, -1).reverse()) {
    pausesMs.push(Math.max(0, nextMs - endedMs))
    nextMs = Math.min(nextMs, endedMs)
  }
  return pausesMs.reverse()
}

/** The newest backup without any write from after `atMs`. */
export function backupAt(backups: readonly StoredBackup[], atMs: number): StoredBackup | undefined {
  return backups.findLast(({ endedMs }) => endedMs <= atMs)
}
