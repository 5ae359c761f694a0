/** Reads the keys of a backup under one prefix. */
import { hash } from 'node:crypto'
import { QuorateError } from '../../../base/util/index.ts'
import type { StateItem } from '../../../etcd/mvcc/index.ts'
import { partPaths, withBackup } from '../files/index.ts'
import { replayedKeys, replayedRevision } from '../increments/index.ts'
import { missingKeysText, shownName } from '../part-plans/index.ts'
import { type SavedKeys, savedKeysIn } from '../parts/index.ts'
import { foreignPartError } from './checked-backup.ts'
import { timeText } from './restore-time.ts'
import { fetchFile, replayPart, type SavedPart, type SavedState } from './saved-parts.ts'

interface SavedPrefix extends SavedPart {
  readonly saved: SavedKeys
  readonly prefix: string
  digest(value: Uint8Array): string
  withItems<Result>(use: (items: Iterable<StateItem>) => Result | Promise<Result>): Promise<Result>
}

/** `prefix` has a character for each byte. Errors: `file-not-found`, which says what the backup has; `data-damaged`. */
export async function readSavedPrefix(
  state: SavedState,
  prefix: string,
  { mayBeEmpty = false }: { readonly mayBeEmpty?: boolean } = {},
): Promise<SavedPrefix> {
  const { manifest, directory } = state
  const path = partPaths(directory, manifest.number).keys
  await fetchFile(state, path)
  const increments: { readonly revision: number; readonly endedMs: number }[] = []
  const { replay, savedAt } = await replayPart(
    state,
    { kind: 'keys' },
    {
      reached: (reached, endedMs) => void increments.push({ revision: replayedRevision(reached), endedMs }),
    },
  )
  const withItems: SavedPrefix['withItems'] = (use) =>
    withBackup(path, 'required', (backup, file) => {
      if (file.sha256 !== manifest.parts.keys.sha256) throw foreignPartError(path)
      file.endProgress()
      return use(replay === undefined ? backup.items() : replayedKeys(replay, backup))
    })
  const digest = (value: Uint8Array): string => hash('sha256', value, 'base64')
  const saved = await withItems((items) => savedKeysIn(items, prefix, digest))
  // `check` has nothing to do, because everything was just read.
  if (saved.keys.size > 0 || mayBeEmpty)
    return { savedAt, saved, prefix, digest, withItems, check: async () => undefined }
  const before = increments.findLast(({ revision }) => revision < (saved.deletionRevision ?? 0))
  const { keys } = await withItems((items) => savedKeysIn(items, '', () => ''))
  const found = {
    savedAt,
    names: Array.from(keys.keys(), shownName),
    lastSeen: before && timeText(before.endedMs),
  }
  throw new QuorateError('file-not-found', missingKeysText(shownName(prefix), found))
}
