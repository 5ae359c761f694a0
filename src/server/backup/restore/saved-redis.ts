/** Reads one Redis database of a backup. */
import { mkdirSync } from 'node:fs'
import { present, QuorateError, utf8Encode } from '../../../base/util/index.ts'
import { databaseCount } from '../../../redis/commands/index.ts'
import { systemDatabase } from '../../../redis/dataset/index.ts'
import { slotCount } from '../../../redis/structures/index.ts'
import { imagesIn, redisGroupNumber } from '../../redis/index.ts'
import { decodeModeRecord, modeRecordName } from '../../redis-mode/index.ts'
import {
  offlineLines,
  partPaths,
  type RedisParts,
  type RedisPaths,
  readRedis,
  saveRedis,
} from '../files/index.ts'
import { addRedisBase, type OfflinePart, offlineParts, replayedRedis } from '../increments/index.ts'
import { type DatabaseSurvey, missingDatabaseText, type RedisDatabase } from '../part-plans/index.ts'
import {
  type Buckets,
  databaseOfImage,
  databaseOfUpdates,
  databasesIn,
  indexCommandsIn,
  type SavedDatabase,
  surveyDatabase,
} from '../parts/index.ts'
import { FileSpool } from './file-spool.ts'
import { fetchFile, replayPart, type SavedPart, type SavedState } from './saved-parts.ts'

interface RedisFiles {
  readonly parts: RedisParts
  readonly paths: RedisPaths
}

interface SavedRedis extends SavedPart {
  readonly database: SavedDatabase
  readonly saved: DatabaseSurvey
  /** The commands that create the search indexes of the database, and their aliases. */
  readonly indexCommands: readonly (readonly string[])[]
  readonly source: string
}

const bucketBytesDefault = 16 * 1024 * 1024

/** Sorts the database into files in `scratch`. Errors: `file-not-found`, which says what the backup has; `data-damaged`. */
export async function readSavedRedis(
  state: SavedState,
  wanted: RedisDatabase,
  scratch: string,
  bucketBytesMax: number = bucketBytesDefault,
): Promise<SavedRedis> {
  const { savedAt, older: all, ...files } = await redisFilesOf(state, wanted === 0)
  const { redis, consistent } = files.parts
  const directory = `${scratch}/buckets-${state.manifest.number}`
  mkdirSync(directory)
  const buckets = { spool: new FileSpool(directory), bytesMax: bucketBytesMax }
  const isAlwaysWritable = wanted === 0 && !isConsistent(files.parts)
  const database = isAlwaysWritable
    ? databaseOfUpdates(readRedis(files.paths.redis, redis, 'read'), redis.bytes, buckets)
    : consistentDatabase(files, wanted, buckets)
  const older = isAlwaysWritable
    ? []
    : all.filter((part) => (wanted === 'cluster' ? part.redisSlots : part.hasDatabases))
  const saved = surveyDatabase(database, Date.now())
  if (saved.keyCount === 0) {
    const others = databasesWithData(files, state).filter((each) => each !== wanted)
    const text = [missingDatabaseText(wanted, { savedAt, others }), ...offlineLines(older)].join('\n')
    throw new QuorateError('file-not-found', text)
  }
  const source = `${(isAlwaysWritable ? redis : consistent)?.sha256}-${wanted}`
  const indexCommands = isAlwaysWritable || wanted === 'cluster' ? [] : savedIndexes(files, wanted, directory)
  // `check` has nothing to do, because everything was just read.
  return { savedAt, older, database, saved, indexCommands, source, check: async () => undefined }
}

/** Returns local Redis files with the increments replayed. `hasUpdates`: also the file of the always-writable database. */
async function redisFilesOf(
  state: SavedState,
  hasUpdates: boolean,
): Promise<RedisFiles & { savedAt: string; older: readonly OfflinePart[] }> {
  const { manifest, directory, disk } = state
  const { redis, consistent } = manifest.parts
  const base = partPaths(directory, manifest.number)
  if (hasUpdates) await fetchFile(state, base.redis)
  if (consistent !== undefined) await fetchFile(state, base.consistent)
  const { replay, savedAt } = await replayPart(
    state,
    { kind: 'redis', hasUpdates },
    {
      begin: (begun) =>
        addRedisBase(begun, {
          updates: hasUpdates ? readRedis(base.redis, redis, 'read') : [],
          images: consistent && {
            summary: consistent,
            chunks: readRedis(base.consistent, consistent, 'read'),
          },
        }),
    },
  )
  if (replay === undefined) return { savedAt, older: [], parts: manifest.parts, paths: base }
  const paths = partPaths(directory, manifest.number + 1)
  return {
    savedAt,
    older: offlineParts(replay),
    parts: await saveRedis(replayedRedis(replay), disk, paths),
    paths,
  }
}

function savedIndexes(files: RedisFiles, database: number, directory: string): SavedRedis['indexCommands'] {
  mkdirSync(`${directory}/system`)
  const buckets = { spool: new FileSpool(`${directory}/system`), bytesMax: bucketBytesDefault }
  return indexCommandsIn(consistentDatabase(files, systemDatabase, buckets), database)
}

function isConsistent({ redis }: RedisParts): boolean {
  const record = redis.catalog?.[modeRecordName]
  return decodeModeRecord(record === undefined ? undefined : utf8Encode(record)).mode === 'consistent'
}

function consistentDatabase(files: RedisFiles, wanted: RedisDatabase, buckets: Buckets): SavedDatabase {
  const shards = (files.parts.consistent?.shards ?? []).toSorted((left, right) => left.first - right.first)
  const isWanted = (group: number): boolean => (group === redisGroupNumber) === (wanted !== 'cluster')
  const places = visitImages(files, isWanted, (image) =>
    databasesIn(image)(wanted === 'cluster' ? 0 : wanted),
  )
  const parts = visitImages(files, isWanted, (image, group) => {
    const at = shards.findIndex((shard) => shard.group === group)
    const slots =
      at === -1
        ? { first: 0, end: slotCount }
        : { first: shards[at]?.first ?? 0, end: shards[at + 1]?.first ?? slotCount }
    const place = present(places.get(group), 'the first reading has visited the same groups')
    return databaseOfImage(image, { ...place, ...slots }, buckets)
  })
  return function* (nowMs) {
    for (const part of parts.values()) yield* part(nowMs)
  }
}

/** Returns the result of `visit` for each wanted group. It reads the whole file, which is verified at its end. */
function visitImages<Result>(
  { parts: { consistent }, paths }: RedisFiles,
  isWanted: (group: number) => boolean,
  visit: (image: Iterable<Uint8Array>, group: number) => Result,
): ReadonlyMap<number, Result> {
  const results = new Map<number, Result>()
  if (consistent === undefined) return results
  for (const { group, image } of imagesIn(consistent, readRedis(paths.consistent, consistent, 'read'))) {
    if (isWanted(group)) results.set(group, visit(image, group))
    else for (const _ of image);
  }
  return results
}

function databasesWithData(files: RedisFiles, { manifest }: SavedState): readonly RedisDatabase[] {
  const { consistent } = files.parts
  const found = visitImages(files, (group) => group === redisGroupNumber, databasesIn).get(redisGroupNumber)
  const hasData = (number: number): boolean =>
    number === 0 && !isConsistent(files.parts)
      ? manifest.parts.redis.bytes > 0
      : (found?.(number).bytes ?? 0) > 0
  const numbers = Array.from({ length: databaseCount }, (_, number) => number).filter(hasData)
  return consistent?.shards?.some(({ keyCount }) => keyCount > 0) ? [...numbers, 'cluster'] : numbers
}
