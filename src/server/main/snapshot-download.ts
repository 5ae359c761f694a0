import { randomBytes } from 'node:crypto'
import { type Disk, schedulerOf, type Time } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import { type ClusterFacts, EtcdWriter, storageVersion } from '../../etcd/backup/index.ts'
import type { SnapshotDownload } from '../../etcd/server/index.ts'
import type { SnapshotSource } from '../../replication/groups/index.ts'
import type { WiredNode } from '../wiring/index.ts'

const namePrefix = 'download-'
/** Bytes in one write to the file. */
const partBytes = 1024 * 1024

/**
 * Prepares a snapshot for a client (`etcdctl snapshot save`), as a database that etcd's tools restore. It is written to a
 * temporary file first, because the start of a database depends on its end, and so that a slow client keeps only a file open and
 * not a view of the state. Closing the download removes the file.
 *
 * Error `cancelled`: `isWanted` has become false.
 */
export async function openDownload(options: {
  disk: Disk
  time: Time
  directory: string
  cluster: ClusterFacts
  openSnapshot(): Promise<SnapshotSource>
  isWanted(): boolean
}): Promise<SnapshotDownload> {
  const { disk, time, directory, cluster, openSnapshot, isWanted } = options
  const path = `${directory}/${namePrefix}${randomBytes(8).toString('hex')}.tmp`
  // Open the snapshot before the file, so that a failure leaves no file behind.
  const source = await openSnapshot()
  const file = await disk.open(path, { create: true }).catch((error: unknown) => {
    source.done()
    throw error
  })
  const writer = new EtcdWriter(cluster)
  let size = EtcdWriter.headSize
  const write = async (): Promise<void> => {
    const part = writer.take()
    await file.write(size, [part])
    size += part.length
  }
  try {
    let sliceStartMs = time.monotonicMs()
    const steps = writer.write(() => source.next())
    let step = steps.next()
    for (; step.done !== true; step = steps.next()) {
      if (writer.waitingBytes >= partBytes) await write()
      if (time.monotonicMs() - sliceStartMs < schedulerOf(time).bulkSliceMs) continue
      await time.yieldBulkTurn()
      if (!isWanted())
        throw new QuorateError('cancelled', 'the client does not wait for its snapshot any more')
      sliceStartMs = time.monotonicMs()
    }
    await write()
    await file.write(0, [step.value])
  } catch (error) {
    await file.close()
    await disk.remove(path)
    throw error
  } finally {
    source.done()
  }
  return {
    sizeBytes: size,
    async read(position, count) {
      const bytes = new Uint8Array(count)
      await file.read(position, bytes)
      return bytes
    },
    close() {
      file
        .close()
        .then(() => disk.remove(path))
        .catch(() => undefined)
    },
  }
}

/** `openDownload` for the keys of a node: those of `cut`, or else the present ones. */
export function downloadOf(
  { config, node, platform: { disk, time } }: WiredNode,
  isWanted: () => boolean,
  cut?: SnapshotSource,
): Promise<SnapshotDownload> {
  return openDownload({
    disk,
    time,
    directory: config.dataDirectory,
    cluster: { storageVersion, members: node.group.members() },
    openSnapshot: async () => cut ?? (await node.openSnapshot()),
    isWanted,
  })
}

/** Removes the files of downloads that a crash interrupted. Called before the first download. */
export async function removeOldDownloads(disk: Disk, directory: string): Promise<void> {
  for (const name of await disk.list(directory)) {
    if (name.startsWith(namePrefix)) await disk.remove(`${directory}/${name}`)
  }
}
