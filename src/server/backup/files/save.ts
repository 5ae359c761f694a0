/** Saves everything into a directory or an object store. */
import { createReadStream } from 'node:fs'
import { rm } from 'node:fs/promises'
import type { Disk } from '../../../base/io/index.ts'
import { createNodeDisk, lockDirectory } from '../../../base/platform/index.ts'
import { QuorateError } from '../../../base/util/index.ts'
import {
  openTopicBackup,
  removeUnused,
  type TopicBackup,
  topicBackupStatus,
  unfinishedBatchesName,
  withOpenTopics,
} from '../../../kafka/backup/index.ts'
import type { BackupStore, SaveRequest } from '../store/index.ts'
import type { ClusterSource } from './cluster-source.ts'
import { withCut } from './cut.ts'
import { describeKeys, type KeysPart } from './keys-part.ts'
import {
  formatFor,
  hasManifest,
  type Manifest,
  partPaths,
  readManifest,
  removeOtherSaves,
  requireOwnDirectory,
  writeManifest,
} from './manifest.ts'
import { saveRedis } from './redis-part.ts'
import { withBackup } from './snapshot-file.ts'
import { saveSnapshot } from './snapshot-save.ts'
import { addTopicsPart, type TopicsPart } from './topics-part.ts'

export interface SavedCluster {
  readonly source: ClusterSource
  /** Its id in hex. */
  readonly cluster: string
  /** The source has all writes that were acknowledged by then. */
  readonly beganMs: number
}

interface Target {
  readonly disk: Disk
  readonly directory: string
  readonly number: number
  readonly before: Pick<TopicsPart, 'directories'> | undefined
  /** Where the key snapshot is written. It is always a local file, because its check needs random access. */
  readonly keysPath: string
}

/**
 * The previous backup stays intact until the new one is complete. Errors: `data-wrong-cluster`, `data-locked`, `flag-invalid`,
 * and those of the source and the disk.
 */
export async function saveInDirectory(saved: SavedCluster, directory: string): Promise<Manifest> {
  const disk = createNodeDisk()
  await disk.makeDirectory(directory)
  await requireOwnDirectory(disk, directory)
  const lock = await lockDirectory(directory)
  try {
    const before = hasManifest(directory) ? readManifest(directory) : undefined
    if (before !== undefined && before.cluster !== saved.cluster) {
      const text = `${directory} has a backup of the cluster ${before.cluster}, and this one is ${saved.cluster}`
      throw new QuorateError('data-wrong-cluster', `${text}: use a new directory`)
    }
    const number = (before?.number ?? 0) + 1
    const keysPath = partPaths(directory, number).keys
    return await replaceBackup(saved, { disk, directory, number, before: before?.parts.topics, keysPath })
  } finally {
    await lock.release()
  }
}

/**
 * Saves into an object store. Only the keys pass through the local directory `scratch`. Errors: those of `BackupStore.save`, the
 * source and the disk.
 */
export async function saveInStore(
  saved: SavedCluster & SaveRequest,
  store: BackupStore,
  scratch: string,
): Promise<Manifest> {
  // A base packs these small files together. Otherwise its requests to the store would grow with the partitions.
  const isPacked = (name: string): boolean => saved.link !== undefined && name === unfinishedBatchesName
  const { manifest } = await store.save({ ...saved, isPacked }, async (disk, number, before) => {
    const [keysPath, paths] = [partPaths(scratch, number).keys, partPaths(disk.path, number)]
    try {
      const written = await replaceBackup(saved, { disk, directory: disk.path, number, before, keysPath })
      await copyFile(keysPath, disk, paths.keys)
      const topics = await openTopicBackup(disk, paths.topics.directory, paths.topics.list)
      return {
        manifest: written,
        directories: written.parts.topics.directories,
        wholeBytes: wholeBytesOf(written, topics),
      }
    } finally {
      await rm(keysPath, { force: true })
    }
  })
  return manifest
}

/** The size of the parts that the next save cannot share. */
function wholeBytesOf({ parts: { keys, redis, consistent } }: Manifest, topics: TopicBackup): number {
  const rows = topics.rows.filter((row) => row.kind === 'partition' && row.isCompacted)
  return keys.bytes + redis.bytes + (consistent?.bytes ?? 0) + topicBackupStatus({ ...topics, rows }).bytes
}

async function replaceBackup(saved: SavedCluster, target: Target): Promise<Manifest> {
  const { disk, directory, number } = target
  const parts = await saveParts(saved, target).catch(async (error: unknown) => {
    await removeOtherSaves(disk, directory, number - 1)
    throw error
  })
  const savedAt = new Date(saved.beganMs).toISOString()
  const manifest: Manifest = { format: formatFor(parts.keys), number, cluster: saved.cluster, savedAt, parts }
  await disk.syncDirectory(directory)
  await writeManifest(disk, directory, manifest)
  await removeOtherSaves(disk, directory, number)
  const { topics } = partPaths(directory, number)
  await removeUnused(disk, await openTopicBackup(disk, topics.directory, topics.list))
  return manifest
}

/**
 * Saves keys, topics and Redis data, and the order matters. The keys have what share consumers wrote before their saved
 * acknowledgements, and the Redis data has what consumers wrote before the saved offsets. Without a cut, the topics are read
 * after the keys, and so have every record that a saved transaction of keys has produced.
 */
async function saveParts(
  { source }: SavedCluster,
  { disk, directory, number, before, keysPath }: Target,
): Promise<Manifest['parts']> {
  const paths = partPaths(directory, number)
  const checkKeys = (): Promise<KeysPart> => withBackup(keysPath, 'required', describeKeys)
  const keysAndTopics = await withOpenTopics(source, (beginning) =>
    withCut(source, async (cut, cutRevision) => {
      await saveSnapshot(cut, keysPath, () => Promise.resolve())
      const saveTopics = (revision: number): Promise<TopicsPart> =>
        addTopicsPart(cut, { disk, ...paths.topics }, { beginning, revision, before })
      if (cutRevision === undefined) {
        const keys = await checkKeys()
        return { keys, topics: await saveTopics(keys.revision) }
      }
      // The keys are checked last. That can take minutes, during which the connection of the cut would be idle.
      const topics = { ...(await saveTopics(cutRevision)), isCut: true } as const
      return { keys: await checkKeys(), topics }
    }),
  )
  const redis = await saveRedis(source.redis(), disk, paths)
  return { ...keysAndTopics, ...redis }
}

async function copyFile(localPath: string, disk: Disk, path: string): Promise<void> {
  const file = await disk.open(path, { create: true })
  try {
    let position = 0
    for await (const chunk of createReadStream(localPath)) {
      await file.write(position, [chunk])
      position += chunk.length
    }
    await file.sync()
  } finally {
    await file.close()
  }
}
