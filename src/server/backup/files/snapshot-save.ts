import { createHash } from 'node:crypto'
import { type FileHandle, open, rename, rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import { Progress } from '../../../base/terminal/index.ts'
import { emptyBytes, QuorateError } from '../../../base/util/index.ts'
import type { ClusterSource } from './cluster-source.ts'

const checksumBytes = 32

/**
 * Saves the state of one member, as `etcdctl snapshot save` does. The file gets its name when it is complete and durable, and
 * `complete` has done the rest of the backup. Until then, an earlier backup stays as it is. Errors: `data-damaged`, and those of
 * the source and of `complete`.
 */
export async function saveSnapshot(
  source: Pick<ClusterSource, 'keys'>,
  file: string,
  complete: (partPath: string) => Promise<void>,
): Promise<void> {
  const partPath = `${file}.part`
  const part = await open(partPath, 'w', 0o600)
  try {
    await receive(source, part)
    await part.sync()
    await part.close()
    await complete(partPath)
    await rename(partPath, file)
    const directory = await open(dirname(file), 'r')
    await directory.sync().finally(() => directory.close())
  } catch (error) {
    await part.close().catch(() => undefined)
    await rm(partPath, { force: true })
    throw error
  }
}

/** Writes all parts of the snapshot to the file, and verifies the checksum, which is the last part. */
async function receive(source: Pick<ClusterSource, 'keys'>, file: FileHandle): Promise<void> {
  let received = 0
  const progress = new Progress(() => `${(received / 1e6).toFixed(0)} MB received`)
  const hash = createHash('sha256')
  let last: Uint8Array = emptyBytes
  try {
    for await (const blob of source.keys()) {
      hash.update(last)
      last = blob
      await file.write(blob)
      received += blob.length
    }
  } finally {
    progress.end()
  }
  if (last.length === checksumBytes && hash.digest().equals(last)) return
  throw new QuorateError('data-damaged', 'the snapshot that was received does not match its checksum')
}
