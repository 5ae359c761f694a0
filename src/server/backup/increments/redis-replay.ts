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

/** Call it before the first increment. Updates merge and effects are blind writes, so those of increments simply follow. */
export function addRedisBase({ spool }: Replay, { updates, images }: RedisBase): void {
  for (const piece of updates) spool.append(updateSeries, piece)
  for (const { group, image } of images ? imagesIn(images.summary, images.chunks) : [])
    for (const chunk of image) spool.append(effectSeries(group), chunk)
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
  { spool }: Replay,
  { isConsistent, hasDatabases, shards }: RedisLayout,
  keyCounts: RedisCounts['keyCounts'],
): Generator<BackupMessage, ImageSummary | undefined, void> {
  if (!hasDatabases && shards.length === 0) return undefined
  const saved: SavedShard[] = []
  for (const { group, first } of shards) {
    let chunkCount = 0
    for (const image of spool.read(effectSeries(group))) {
      chunkCount++
      yield { ...nothing, image }
    }
    saved.push({ group, first, chunkCount, keyCount: keyCounts[group]?.[0] ?? 0 })
  }
  for (const image of spool.read(effectSeries(redisGroupNumber))) yield { ...nothing, image }
  return imageSummaryOf(saved, keyCounts[redisGroupNumber], isConsistent)
}
