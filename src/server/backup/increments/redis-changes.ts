import { QuorateError, utf8Encode } from '../../../base/util/index.ts'
import type { Catalog } from '../../../cluster/catalog/index.ts'
import type { ShardStart } from '../../../redis/slots/index.ts'
import type { UpdateFollower } from '../../../redis-leaderless/backup/index.ts'
import type { LogPosition } from '../../../redis-raft/log/index.ts'
import { groupEntryName } from '../../../redis-raft/service/index.ts'
import { type Databases, savedMode, savedRedisCatalog } from '../../redis/index.ts'
import { encodeJson, type Frames, frameOf } from './frames.ts'
import type { RowKind, RowSet } from './row-set.ts'

/** By the number of the group. */
export type RedisPositions = Readonly<Record<number, LogPosition>>

export interface RedisLayout {
  /** Database 0 is, so no updates count. */
  readonly isConsistent: boolean
  readonly hasDatabases: boolean
  readonly shards: readonly ShardStart[]
  readonly catalog: Readonly<Record<string, string>>
}

export interface RedisCounts {
  /** For each group, by database. */
  readonly keyCounts: Readonly<Record<number, readonly number[]>>
  readonly absentMembers: readonly string[]
}

interface RedisSources {
  readonly catalog: Catalog
  readonly databases: Pick<Databases, 'consistent' | 'sharded'>
  readonly follower: UpdateFollower
}

export const updateSeries = 'updates'
export const countsRow = 'redis-counts'
export const layoutRow: RowKind<string> = { prefix: 'redis-layout', nameOf: () => '', encode: utf8Encode }

export function effectSeries(group: number): string {
  return `effects/${group}`
}

/** The changes of all Redis data. Errors: `cluster-unhealthy`, and those of `RedisGroup.changes`. */
export async function* redisChanges(
  { catalog, databases: { consistent, sharded }, follower }: RedisSources,
  saved: RedisPositions | 'now',
  rows: RowSet,
): Frames<RedisPositions> {
  const mode = await savedMode(catalog)
  const shards = await sharded.settled()
  const layout: RedisLayout = {
    isConsistent: mode.isConsistent,
    hasDatabases: catalog.get(groupEntryName) !== undefined,
    shards: shards.map(({ group, first }) => ({ group: group.number, first })),
    catalog: savedRedisCatalog(catalog),
  }
  const groups = shards.map(({ group }) => group)
  if (layout.hasDatabases) {
    await consistent.start()
    groups.push(consistent.routes)
  }
  const positions: Record<number, LogPosition> = {}
  const keyCounts: Record<number, readonly number[]> = {}
  for (const group of groups) {
    const { number } = group
    const end = yield* seriesOf(
      effectSeries(number),
      group.changes(saved === 'now' ? saved : (saved[number] ?? 'start')),
    )
    positions[number] = end.position
    keyCounts[number] = end.keyCounts
  }
  if (shards.length > 0 && (await sharded.settled()).length !== shards.length)
    throw new QuorateError('cluster-unhealthy', 'a shard of the Redis data has split while it was read')
  // These come last, because they cannot be read again after a failure.
  const absentMembers = yield* updatesOf(follower, mode, saved === 'now')
  yield* rows.update(layoutRow, [JSON.stringify(layout)])
  yield frameOf('note', countsRow, encodeJson({ keyCounts, absentMembers } satisfies RedisCounts))
  return positions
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

/** An empty chunk restarts the series. */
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
