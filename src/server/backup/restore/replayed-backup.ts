/** Replays increments onto a base, so that the other commands see an ordinary backup. */
import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { appendFile, open } from 'node:fs/promises'
import type { Disk } from '../../../base/io/index.ts'
import { type Backup, EtcdWriter, storageVersion } from '../../../etcd/backup/index.ts'
import { encodeStateItems, type StateItem } from '../../../etcd/mvcc/index.ts'
import {
  beyondUnsavedTransactions,
  encodeRows,
  openTopicBackup,
  topicBackupStatus,
  writeDurably,
} from '../../../kafka/backup/index.ts'
import {
  describeKeys,
  formatFor,
  partPaths,
  readManifest,
  readRedis,
  removeOtherSaves,
  saveRedis,
  withBackup,
  writeManifest,
} from '../files/index.ts'
import {
  addRedisBase,
  hasData,
  offlineParts,
  partitionGroupsIn,
  Replay,
  replayedJobs,
  replayedKeys,
  replayedRedis,
  replayedTopics,
} from '../increments/index.ts'
import { FileSpool } from './file-spool.ts'
import { timeText } from './restore-time.ts'

const writeBytes = 1024 * 1024

/**
 * Replaces the base in the local `directory`, as a later save would. `addIncrements` returns when the last of them began. The
 * same increments give the same files on every machine. Errors: `data-damaged`, those of the disk and of `addIncrements`.
 */
export async function replayOnto(
  disk: Disk,
  directory: string,
  addIncrements: (replay: Replay) => Promise<number>,
): Promise<void> {
  const base = readManifest(directory)
  const number = base.number + 1
  const [old, paths] = [partPaths(directory, base.number), partPaths(directory, number)]
  const spoolPath = `${directory}/spool`
  for (const path of [spoolPath, paths.topics.directory]) await disk.makeDirectory(path)
  const replay = new Replay(new FileSpool(spoolPath))
  const { consistent } = base.parts
  addRedisBase(replay, {
    updates: readRedis(old.redis, base.parts.redis, 'read'),
    images: consistent && { summary: consistent, chunks: readRedis(old.consistent, consistent, 'read') },
  })
  const savedAt = timeText(await addIncrements(replay))

  await withBackup(old.keys, 'required', (backup) => writeKeys(paths.keys, replayedItems(replay, backup)))
  const keys = await withBackup(paths.keys, 'required', describeKeys)

  const { rows } = await openTopicBackup(disk, old.topics.directory, old.topics.list)
  const older = offlineParts(replay).filter(hasData)
  const replayed = beyondUnsavedTransactions(
    await replayedTopics(replay, rows, { disk, ...paths.topics }),
    partitionGroupsIn(older),
  )
  await writeDurably(disk, paths.topics.directory, paths.topics.list, encodeRows(replayed))
  const list = await openTopicBackup(disk, paths.topics.directory, paths.topics.list)
  const topics = {
    ...topicBackupStatus(list),
    checksum: list.checksum,
    directories: base.parts.topics.directories,
  }

  const redis = await saveRedis(replayedRedis(replay), disk, paths)
  const parts = { keys, topics, ...redis, ...(older.length > 0 && { older }) }
  await writeManifest(disk, directory, { ...base, format: formatFor(keys), number, savedAt, parts })
  await removeOtherSaves(disk, directory, number)
  await disk.removeTree(spoolPath)
}

function* replayedItems(replay: Replay, base: Backup): Iterable<StateItem> {
  yield* replayedKeys(replay, base)
  for (const row of replayedJobs(replay, base)) yield { kind: 'job', ...row }
}

/** Writes the items as the file that `etcdctl snapshot save` would write. */
async function writeKeys(path: string, items: Iterable<StateItem>): Promise<void> {
  const writer = new EtcdWriter({ storageVersion, members: [] })
  const chunks = encodeStateItems(items)
  const file = await open(path, 'w', 0o600)
  try {
    await file.writeFile(new Uint8Array(EtcdWriter.headSize))
    const steps = writer.write(() => chunks.next().value ?? undefined)
    let step = steps.next()
    for (; step.done !== true; step = steps.next())
      if (writer.waitingBytes >= writeBytes) await file.writeFile(writer.take())
    await file.writeFile(writer.take())
    await file.write(step.value, 0, step.value.length, 0)
  } finally {
    await file.close()
  }
  const hash = createHash('sha256')
  for await (const chunk of createReadStream(path)) hash.update(chunk)
  await appendFile(path, hash.digest())
}
