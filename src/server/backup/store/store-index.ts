import { type JsonShape, QuorateError, utf8Decode } from '../../../base/util/index.ts'
import { decodeChecked } from './checked-json.ts'

/** A save keeps the fields that it does not know. */
export interface StoreIndex {
  readonly format: typeof indexFormat
  /** Id of the cluster in hex. */
  readonly cluster: string
  /** The ids of its data directories, by member. They tell it from a later cluster with the same flags. */
  readonly directories: Readonly<Record<string, string>>
  /** Identifies the encryption key. Undefined: the objects are not encrypted. */
  readonly keyId?: string | undefined
  /** The oldest first. */
  readonly backups: readonly StoredBackup[]
}

export interface StoredBackup {
  readonly number: number
  /** Has the objects that its save has written. */
  readonly folder: string
  /** It has the writes that were acknowledged before `beganMs`, and none that was sent after `endedMs`. */
  readonly beganMs: number
  readonly endedMs: number
  /** Of all its files, the shared ones too. */
  readonly bytes: number
  /** Absent in a backup that was saved by hand. */
  readonly timeline?: TimelineLink
}

/** The place of a base in the timeline. */
export interface TimelineLink {
  /** A replay begins with this piece, and must reach the piece `exact`. */
  readonly first: number
  readonly exact: number
  /** Of all increments before `first`. */
  readonly priorBytes: number
  /** Of the parts that each base uploads anew. */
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

/** The backups that `backupAt` needs for all times from `sinceMs` on. The newest one is always among them. */
export function retained(backups: readonly StoredBackup[], sinceMs: number): readonly StoredBackup[] {
  const firstLater = backups.findIndex(({ endedMs }) => endedMs > sinceMs)
  return backups.slice(firstLater === -1 ? -1 : Math.max(firstLater - 1, 0))
}

/** The newest backup without any write from after `atMs`. */
export function backupAt(backups: readonly StoredBackup[], atMs: number): StoredBackup | undefined {
  return backups.findLast(({ endedMs }) => endedMs <= atMs)
}
