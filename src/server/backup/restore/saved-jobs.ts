/** Reads one job queue of a backup. */
import { createHash } from 'node:crypto'
import { QuorateError } from '../../../base/util/index.ts'
import { oldQueueNamedBy, oldTopicsOf } from '../../migrations/index.ts'
import { partPaths, withBackup } from '../files/index.ts'
import { replayedJobs, sortedJobRows } from '../increments/index.ts'
import { missingQueueText } from '../part-plans/index.ts'
import { type SavedQueue, savedQueueIn } from '../parts/index.ts'
import { foreignPartError } from './checked-backup.ts'
import { FileSpool } from './file-spool.ts'
import { oldQueuesIn, readSavedOldQueue, type SavedOldQueue } from './saved-old-queue.ts'
import { fetchFile, replayPart, type SavedPart, type SavedState } from './saved-parts.ts'
import { readTopicTable } from './saved-topic.ts'

interface SavedJobs extends SavedPart {
  readonly saved: SavedQueue
  digest(pieces: Iterable<Uint8Array>): string
}

/** The queue stays readable while `scratch` exists. Errors: `file-not-found`, which says what the backup has; `data-damaged`. */
export async function readSavedQueue(
  state: SavedState,
  name: string,
  scratch: string,
): Promise<SavedJobs | SavedOldQueue> {
  const { savedAt, saved } = await readJobs(state, name, scratch)
  // `check` has nothing to do, because everything was just read.
  if ('row' in saved) return { savedAt, saved, digest, check: async () => undefined }
  const table = await readTopicTable(state)
  const old = await readSavedOldQueue(state, table, name)
  if (old !== undefined) return old
  const names = [...new Set([...saved, ...oldQueuesIn(table)])]
  throw new QuorateError('file-not-found', missingQueueText(name, { savedAt, names }))
}

/**
 * Refuses to restore one topic of a queue that is not migrated, if the target has the name of a queue's topic. The cluster would
 * migrate it without the rest, and lose jobs. Errors: `conflict`, `data-damaged`.
 */
export async function requireOwnTopic(
  state: SavedState,
  { name, target }: { readonly name: string; readonly target: string },
  scratch: string,
): Promise<void> {
  const queue = oldQueueNamedBy(name)
  if (queue === undefined || oldQueueNamedBy(target) === undefined) return
  if (!oldTopicsOf(await readTopicTable(state), queue).some((topic) => topic.name === name)) return
  if ('row' in (await readJobs(state, queue, scratch)).saved) return
  throw new QuorateError(
    'conflict',
    `the topic ${name} is a part of the queue ${queue}, and would lose jobs without its keys and its other topics. ` +
      `Give --queue ${queue} to restore them all, or --as with a name that is not of a queue to read its records`,
  )
}

/** `saved` has the names of all queues if none has this one. */
async function readJobs(state: SavedState, name: string, scratch: string) {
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
  return { savedAt, saved }
}

/** Returns a hash that is short, because the row of the queue stores it. */
function digest(pieces: Iterable<Uint8Array>): string {
  const hash = createHash('sha256')
  for (const piece of pieces) hash.update(piece)
  return hash.digest('base64url').slice(0, 16)
}
