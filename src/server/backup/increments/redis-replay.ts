import { emptyBytes } from '../../../base/util/index.ts'
import { redisGroupNumber } from '../../../redis-raft/service/index.ts'
import type { SavedShard } from '../../../redis-raft/sharded/index.ts'
import {
  type BackupMessage,
  type BackupSummary,
  type ImageSummary,
  imageSummaryOf,
  imagesIn,
} from '../../redis/index.ts'
import { replayedEffects } from './effect-replay.ts'
import { decodeJson } from './frames.ts'
import {
  countsRow,
  effectSeries,
  layoutRow,
  type RedisCounts,
  type RedisLayout,
  updateSeries,
} from './redis-changes.ts'
import type { Replay } from './replay.ts'

interface RedisBase {
  readonly updates: Iterable<Uint8Array>
  readonly images:
    | { readonly summary: ImageSummary; readonly chunks: IteratorObject<Uint8Array, void, void> }
    | undefined
}

const nothing: BackupMessage = { updates: emptyBytes, image: emptyBytes, summary: '' }

/** Puts the Redis data of the base into the replay. Call it before the first increment. */
export function addRedisBase(replay: Replay, { updates, images }: RedisBase): void {
  for (const piece of updates) replay.addBase(updateSeries, piece)
  for (const { group, image } of images ? imagesIn(images.summary, images.chunks) : [])
    for (const chunk of image) replay.addBase(effectSeries(group), chunk)
}

/** The Redis data at the end of a replay, as a node sends it for a backup. */
export function* replayedRedis(replay: Replay): Iterable<BackupMessage> {
  const layout = decodeJson<RedisLayout>(replay.row(layoutRow.prefix))
  const { keyCounts, absentMembers } = decodeJson<RedisCounts>(replay.row(countsRow))
  let isUncounted = false
  for (const updates of layout.isConsistent ? [] : replay.spool.read(updateSeries)) {
    isUncounted = true
    yield { ...nothing, updates }
  }
  const image = yield* replayedImages(replay, layout, keyCounts)
  const summary: BackupSummary = {
    keyCount: 0,
    isUncounted,
    absentMembers,
    catalog: layout.catalog,
    ...(image && { image }),
  }
  yield { ...nothing, summary: JSON.stringify(summary) }
}

function* replayedImages(
  replay: Replay,
  { isConsistent, hasDatabases, shards }: RedisLayout,
  keyCounts: RedisCounts['keyCounts'],
): Generator<BackupMessage, ImageSummary | undefined, void> {
  if (!hasDatabases && shards.length === 0) return undefined
  const saved: SavedShard[] = []
  for (const { group, first } of shards) {
    let chunkCount = 0
    for (const image of replayedEffects(replay, group)) {
      chunkCount++
      yield { ...nothing, image }
    }
    saved.push({ group, first, chunkCount, keyCount: keyCounts[group]?.[0] ?? 0 })
  }
  for (const image of replayedEffects(replay, redisGroupNumber)) yield { ...nothing, image }
  return imageSummaryOf(saved, keyCounts[redisGroupNumber], isConsistent)
}
