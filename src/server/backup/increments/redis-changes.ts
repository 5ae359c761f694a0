import { QuorateError, utf8Encode } from '../../../base/util/index.ts'
import type { Catalog } from '../../../cluster/catalog/index.ts'
import type { ShardStart } from '../../../redis/slots/index.ts'
import type { UpdateFollower } from '../../../redis-leaderless/backup/index.ts'
import type { LogPosition } from '../../../redis-raft/log/index.ts'
import { groupEntryName, redisGroupNumber } from '../../../redis-raft/service/index.ts'
import { type Databases, savedMode, savedRedisCatalog } from '../../redis/index.ts'
import { encodeJson, type Frames, frameOf } from './frames.ts'
import { groupsOf, type OfflinePart, offlineShards } from './offline-parts.ts'
import type { RowKind, RowSet } from './row-set.ts'

/** Log positions by the number of the Redis group. */
export type RedisPositions = Readonly<Record<number, LogPosition>>

export interface RedisLayout {
  /** Whether database 0 is consistent. Then the updates of the always-writable database are ignored. */
  readonly isConsistent: boolean
  readonly hasDatabases: boolean
  readonly shards: readonly ShardStart[]
  readonly catalog: Readonly<Record<string, string>>
}

export interface RedisCounts {
  /** The number of keys by group, and within it by database. */
  readonly keyCounts: Readonly<Record<number, readonly number[]>>
  readonly absentMembers: readonly string[]
}

interface RedisSources {
  readonly catalog: Catalog
  readonly databases: Pick<Databases, 'consistent' | 'sharded'>
  readonly follower: UpdateFollower
}

/** What the backup has of the Redis groups. */
export interface SavedGroups {
  readonly positions: RedisPositions
  readonly keyCounts: RedisCounts['keyCounts']
}

interface RedisRequest {
  /** What the backup has so far. With `now`, no data is read, and only the present positions are returned. */
  readonly saved: SavedGroups | 'now'
  readonly offline: readonly number[]
  /** The groups of the last increment. */
  readonly known: ReadonlySet<number>
}

export const updateSeries = 'updates'
export const countsRow = 'redis-counts'
export const layoutRow: RowKind<string> = { prefix: 'redis-layout', nameOf: () => '', encode: utf8Encode }

export function effectSeries(group: number): string {
  return `effects/${group}`
}

/**
 * The changes of all Redis data, except that of the returned `older` parts. Errors: `cluster-unhealthy`, and those of
 * `RedisGroup.changes`.
 */
export async function* redisChanges(
  { catalog, databases: { consistent, sharded }, follower }: RedisSources,
  { saved, offline, known }: RedisRequest,
  rows: RowSet,
): Frames<SavedGroups & { readonly older: readonly OfflinePart[] }> {
  const mode = await savedMode(catalog)
  const isOffline = (group: number): boolean => offline.includes(group)
  const shards = await sharded.settled(isOffline)
  const starts = shards.map(({ group, first }) => ({ group: group.number, first }))
  const older = offlineShards(starts, offline, known)
  const children = older.flatMap((part) => part.children ?? [])
  const layout: RedisLayout = {
    isConsistent: mode.isConsistent,
    hasDatabases: catalog.get(groupEntryName) !== undefined,
    shards: starts.filter(({ group }) => !children.includes(group)),
    catalog: savedRedisCatalog(catalog),
  }
  const groups = shards.map(({ group }) => group)
  if (layout.hasDatabases) {
    await consistent.start()
    groups.push(consistent.routes)
    if (isOffline(redisGroupNumber)) older.push({ group: redisGroupNumber, hasDatabases: true })
  }
  const positions: Record<number, LogPosition> = {}
  const keyCounts: Record<number, readonly number[]> = {}
  const skipped = groupsOf(older)
  for (const group of groups) {
    const { number } = group
    if (skipped.includes(number)) {
      const [position, counts] = saved === 'now' ? [] : [saved.positions[number], saved.keyCounts[number]]
      if (position !== undefined) positions[number] = position
      keyCounts[number] = counts ?? []
      continue
    }
    const end = yield* seriesOf(
      effectSeries(number),
      group.changes(saved === 'now' ? saved : (saved.positions[number] ?? 'start')),
    )
    positions[number] = end.position
    keyCounts[number] = end.keyCounts
  }
  if (shards.length > 0 && (await sharded.settled(isOffline)).length !== shards.length)
    throw new QuorateError('cluster-unhealthy', 'a shard of the Redis data has split while it was read')
  // The always-writable updates come last, because they cannot be read again after a failure.
  const absentMembers = yield* updatesOf(follower, mode, saved === 'now')
  yield* rows.update(layoutRow, [JSON.stringify(layout)])
  yield frameOf('note', countsRow, encodeJson({ keyCounts, absentMembers } satisfies RedisCounts))
  return { positions, keyCounts, older }
}

async function* updatesOf(
  follower: UpdateFollower,
  mode: Awaited<ReturnType<typeof savedMode>>,
  skipsData: boolean,
): Frames<readonly string[]> {
  if (mode.isConsistent) {
    follower.close()
    return []
  }
  try {
    const absentMembers = yield* seriesOf(updateSeries, follower.read(skipsData))
    await mode.confirm()
    return absentMembers
  } catch (error) {
    follower.close()
    throw error
  }
}

/** Turns chunks into frames of the series `name`. An empty chunk restarts the series. */
async function* seriesOf<Result>(
  name: string,
  chunks: AsyncIterator<Uint8Array, Result, void>,
): Frames<Result> {
  try {
    for (;;) {
      const { done, value } = await chunks.next()
      if (done) return value
      yield frameOf(value.length === 0 ? 'restart' : 'append', name, value)
    }
  } finally {
    await chunks.return?.()
  }
}
