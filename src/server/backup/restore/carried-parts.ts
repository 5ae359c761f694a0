/** A base copies the data of offline groups from the store. So each base is whole, and retention needs no exception. */
import { mkdir, rm } from 'node:fs/promises'
import {
  ByteQueue,
  concatBytes,
  emptyBytes,
  isQuorateError,
  present,
  QuorateError,
} from '../../../base/util/index.ts'
import {
  type BackupRow,
  encodeRows,
  LastRows,
  openTopicBackup,
  parseFileName,
  RowReader,
  readBatches,
} from '../../../kafka/backup/index.ts'
import { lastOffsetOf } from '../../../kafka/codec/index.ts'
import { redisGroupNumber } from '../../../redis-raft/service/index.ts'
import type { SavedShard } from '../../../redis-raft/sharded/index.ts'
import type { BackupSummary } from '../../redis/index.ts'
import { type ClusterSource, partPaths } from '../files/index.ts'
import {
  effectSeries,
  factSeries,
  groupsOf,
  hasData,
  isAmong,
  type OfflinePart,
  offlineParts,
  partitionGroupsIn,
  pendingSeries,
  Replay,
  recordSeries,
  replayedEffects,
  replayedTopics,
  type Spool,
} from '../increments/index.ts'
import type { BackupStore, StoredDirectory } from '../store/index.ts'
import { FileSpool } from './file-spool.ts'
import { readStateInStore, type SavedState } from './saved-parts.ts'

interface Carrying {
  readonly store: BackupStore
  readonly older: readonly OfflinePart[]
  /** A local directory. It needs room for the parts' Redis data, twice their records since the last base, and one increment. */
  readonly scratch: string
}

/** What the store has of the offline parts. */
interface SavedParts {
  readonly rows: readonly BackupRow[]
  /** Yields the batches of a partition, beginning with the file that contains `offset`. */
  batches(
    partition: string,
    offset: number,
  ): AsyncIterable<readonly Uint8Array[]> | Iterable<readonly Uint8Array[]>
  image(group: number): Iterable<Uint8Array>
}

const nothingSaved: SavedParts = { rows: [], batches: () => [], image: () => [] }
const sizeBytes = 4

/** Calls `save` with a source that also has the `older` parts. Errors: its own, those of the store, `conflict`. */
export async function withCarriedParts<Result>(
  source: ClusterSource,
  { store, older, scratch }: Carrying,
  save: (source: ClusterSource) => Promise<Result>,
): Promise<Result> {
  if (older.length === 0) return await save(source)
  const copied = older.filter((part) => hasData(part) && part.savedMs !== undefined)
  if (copied.length === 0) return await save(completed(source, older, nothingSaved))
  const directory = `${scratch}/older`
  await mkdir(directory, { mode: 0o700 })
  try {
    const { result } = await readStateInStore(store, { atMs: undefined, scratch: directory }, (state) =>
      savedParts(state, copied),
    )
    return await save(completed(source, older, result))
  } catch (error) {
    if (!isQuorateError(error, 'data-damaged')) throw error
    const remedy = 'Start the nodes of these groups, or keep this prefix and use a new one'
    throw new QuorateError(
      error.code,
      `${error.message}. A base needs it for the offline groups ${groupsOf(copied)}. ${remedy}`,
    )
  } finally {
    await rm(directory, { recursive: true, force: true })
  }
}

async function savedParts(
  { manifest, directory, disk, stored }: SavedState,
  older: readonly OfflinePart[],
): Promise<SavedParts> {
  const { backup, addIncrements, stored: files } = present(stored, 'the state is in a store').source
  const { topics } = partPaths(directory, manifest.number)
  for (const path of [`${directory}/spool`, topics.directory]) await disk.makeDirectory(path)
  const partitions = new Set(older.flatMap((part) => part.partitions ?? []))
  const redisGroups = older.filter((part) => part.partitions === undefined).map(({ group }) => group)
  const series = [
    ...redisGroups.map(effectSeries),
    ...[...partitions].flatMap((name) => [recordSeries(name), factSeries(name)]),
  ]
  const spool = spoolOf(new Set([pendingSeries, ...series]), new FileSpool(`${directory}/spool`))
  const replay = new Replay(spool)
  const { consistent } = manifest.parts
  if (consistent !== undefined && redisGroups.length > 0)
    await addImages(
      replay,
      piecesOf(files, partPaths(files.path, manifest.number).consistent),
      consistent.shards ?? [],
    )
  let { rows } = await openTopicBackup(disk, topics.directory, topics.list)
  // The increments are replayed only if the last base does not have all the parts as of the same time.
  if (!older.every((part) => isAmong(part, backup.older ?? []))) {
    await present(addIncrements, 'the backup is a base')(replay)
    if (!older.every((part) => isAmong(part, offlineParts(replay))))
      throw new QuorateError('conflict', 'an offline group has returned while the base began')
    rows = await replayedTopics(replay, rows, { disk, ...topics, isWanted: (name) => partitions.has(name) })
  }
  const filesOf = new Map(rows.filter((row) => row.kind === 'partition').map((row) => [row.name, row.files]))
  return {
    rows: rows.filter((row) => row.kind !== 'partition' || partitions.has(row.name)),
    async *batches(name, offset) {
      for (const file of filesOf.get(name) ?? [])
        if ((parseFileName(file.name)?.end ?? 0) > offset)
          yield* readBatches(disk, `${topics.directory}/${name}`, file)
    },
    image: (group) => replayedEffects(replay, group),
  }
}

function spoolOf(series: ReadonlySet<string>, spool: Spool): Spool {
  return {
    append: (name, chunk) => (series.has(name) ? spool.append(name, chunk) : undefined),
    clear: (name) => spool.clear(name),
    read: (name) => spool.read(name),
  }
}

/** Adds the Redis images of a base to the replay. The chunks of the shards come first, and those of the databases last. */
async function addImages(
  replay: Replay,
  chunks: AsyncIterable<Uint8Array>,
  shards: readonly SavedShard[],
): Promise<void> {
  const owners = shards.flatMap(({ group, chunkCount }) => new Array<number>(chunkCount).fill(group)).values()
  for await (const chunk of chunks)
    replay.addBase(effectSeries(owners.next().value ?? redisGroupNumber), chunk)
}

/** Streams a file of pieces, which the store verifies at its end. */
async function* piecesOf(files: StoredDirectory, path: string): AsyncGenerator<Uint8Array, void, void> {
  const waiting = new ByteQueue()
  let size: number | undefined
  for await (const chunk of files.read(path)) {
    waiting.push(chunk)
    while (waiting.length >= (size ?? sizeBytes)) {
      const bytes = waiting.take(size ?? sizeBytes)
      if (size !== undefined) yield bytes
      size = size === undefined ? Buffer.from(bytes).readUInt32LE() : undefined
    }
  }
}

function completed(source: ClusterSource, older: readonly OfflinePart[], saved: SavedParts): ClusterSource {
  const offline = groupsOf(partitionGroupsIn(older))
  const starts = new Map<string, number>()
  return {
    keys: () => source.keys(),
    async *open() {
      const reader = new RowReader()
      for await (const part of source.open(offline)) {
        reader.write(part)
        if (!reader.isComplete) continue
        const rows = new LastRows().complete(reader.rows, partitionGroupsIn(older), saved.rows)
        for (const row of rows)
          if (row.kind === 'partition' && offline.includes(row.eventGroup)) starts.set(row.name, row.start)
        yield* encodeRows(rows)
      }
    },
    async *read(partition, offset, end) {
      const start = starts.get(partition)
      if (start === undefined) return yield* source.read(partition, offset, end)
      for await (const batches of saved.batches(partition, offset)) {
        const wanted = batches.filter((batch) => lastOffsetOf(batch) >= offset)
        yield { batches: concatBytes(wanted), start, complete: false }
      }
      yield { batches: emptyBytes, start, complete: true }
    },
    redis: () => withImages(source.redis(groupsOf(older)), older, saved),
  }
}

/**
 * Adds the saved images of the offline parts to the Redis messages. Only a replay reads a base, so the order of its shards and
 * their key counts do not matter.
 */
async function* withImages(
  messages: ReturnType<ClusterSource['redis']>,
  older: readonly OfflinePart[],
  saved: SavedParts,
): ReturnType<ClusterSource['redis']> {
  const nothing = { updates: emptyBytes, image: emptyBytes, summary: '' }
  const shards: SavedShard[] = []
  for (const { group, redisSlots } of older) {
    if (redisSlots === undefined) continue
    let chunkCount = 0
    for (const image of saved.image(group)) {
      chunkCount++
      yield { ...nothing, image }
    }
    shards.push({ group, first: redisSlots[0], chunkCount, keyCount: 0 })
  }
  for await (const message of messages) {
    if (message.summary === '') {
      yield message
      continue
    }
    for (const image of saved.image(redisGroupNumber)) yield { ...nothing, image }
    const summary: BackupSummary = JSON.parse(message.summary)
    const image = summary.image && {
      keyCount: summary.image.keyCount,
      shards: [...shards, ...(summary.image.shards ?? [])],
    }
    yield { ...nothing, summary: JSON.stringify({ ...summary, image }) }
  }
}
