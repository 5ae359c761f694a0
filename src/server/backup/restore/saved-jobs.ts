/** Reads one job queue of a backup. */
import { createHash } from 'node:crypto'
import { QuorateError } from '../../../base/util/index.ts'
import { partPaths, withBackup } from '../files/index.ts'
import { replayedJobs, sortedJobRows } from '../increments/index.ts'
import { missingQueueText } from '../part-plans/index.ts'
import { type SavedQueue, savedQueueIn } from '../parts/index.ts'
import { foreignPartError } from './checked-backup.ts'
import { FileSpool } from './file-spool.ts'
import { fetchFile, replayPart, type SavedPart, type SavedState } from './saved-parts.ts'

interface SavedJobs extends SavedPart {
  readonly saved: SavedQueue
  digest(pieces: Iterable<Uint8Array>): string
}

/** The queue stays readable while `scratch` exists. Errors: `file-not-found`, which says what the backup has; `data-damaged`. */
export async function readSavedQueue(state: SavedState, name: string, scratch: string): Promise<SavedJobs> {
  const { manifest, directory, disk } = state
  const path = partPaths(directory, manifest.number).keys
  await fetchFile(state, path)
  const { replay, savedAt } = await replayPart(state, { kind: 'jobs' }, {})
  const spoolPath = `${scratch}/queue.${manifest.number}`
  await disk.makeDirectory(spoolPath)
  const spool = new FileSpool(spoolPath)
  const saved = await withBackup(path, 'required', (backup, file) => {
    if (file.sha256 !== manifest.parts.keys.sha256) throw foreignPartError(path)
    const rows = replay === undefined ? sortedJobRows(backup.jobRows(), spool) : replayedJobs(replay, backup)
    return savedQueueIn(rows, name, spool)
  })
  // It has just read everything.
  if ('row' in saved) return { savedAt, saved, digest, check: async () => undefined }
  throw new QuorateError('file-not-found', missingQueueText(name, { savedAt, names: saved }))
}

/** The row of the queue keeps it, so it is short. */
function digest(pieces: Iterable<Uint8Array>): string {
  const hash = createHash('sha256')
  for (const piece of pieces) hash.update(piece)
  return hash.digest('base64url').slice(0, 16)
}
