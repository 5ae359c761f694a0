import { sleep, type Time } from '../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import type { PlacementTable } from '../../cluster/placement/index.ts'
import { type Shard, type ShardStart, SlotTable } from '../../redis/slots/index.ts'
import { slotCount } from '../../redis/structures/index.ts'
import type { RedisGroup } from '../service/index.ts'
import { storedShards } from './slots-entry.ts'

/** A shard in a backup. */
export interface SavedShard extends ShardStart {
  readonly chunkCount: number
  readonly keyCount: number
}

interface ShardImagesOptions {
  readonly catalog: Catalog
  readonly placements: PlacementTable
  readonly time: Time
  /** The groups of the shards to leave out. */
  readonly offline: readonly number[]
  groupOf(number: number): RedisGroup
}

const confirmMsMax = 10_000
const attemptCountMax = 3
const [splitWaitMsMax, pollMs] = [30_000, 100]

/**
 * Yields an image of each shard, one after the other, and returns the shards. If a shard splits before its image ends, the image
 * lacks the child's slots, so the catalog must confirm that there was no split. Otherwise the image is taken again, which is safe
 * because an image begins by clearing all that came before.
 * Errors: `cluster-unhealthy`, and those of `RedisGroup.image` and of a read barrier.
 */
export async function* shardImages(
  options: ShardImagesOptions,
): AsyncGenerator<Uint8Array, readonly SavedShard[], void> {
  const saved: SavedShard[] = []
  let [slot, chunkCount, attemptCount] = [0, 0, 0]
  while (slot < slotCount) {
    if (++attemptCount > attemptCountMax) throw unsettled()
    const { group, first, end } = await settledShard(options, slot)
    if (options.offline.includes(group)) {
      ;[slot, attemptCount] = [end, 0]
      continue
    }
    const image = options.groupOf(group).image()
    try {
      let step = await image.next()
      for (; step.done !== true; step = await image.next()) {
        chunkCount++
        yield step.value
      }
      if ((await settledShard(options, slot)).end !== end) continue
      saved.push({ group, first, chunkCount, keyCount: step.value[0] ?? 0 })
      ;[slot, chunkCount, attemptCount] = [end, 0, 0]
    } catch (error) {
      if (!isQuorateError(error, 'leader-changed', 'not-leader')) throw error
    } finally {
      await image.return([])
    }
  }
  return saved
}

async function settledShard(options: ShardImagesOptions, slot: number): Promise<Shard> {
  const shardIn = (shards: readonly ShardStart[]): Shard => new SlotTable(shards).at(slot)
  const wanted = (shards: readonly ShardStart[]): readonly ShardStart[] =>
    [shardIn(shards)].filter(({ group }) => !options.offline.includes(group))
  return shardIn(await settledShards(options, wanted))
}

/** All shards, at a moment when none of the `wanted` ones is splitting. Errors: `cluster-unhealthy`, those of a read barrier. */
export async function settledShards(
  { catalog, placements, time }: Omit<ShardImagesOptions, 'groupOf' | 'offline'>,
  wanted: (shards: readonly ShardStart[]) => readonly ShardStart[],
): Promise<readonly ShardStart[]> {
  for (
    const endMs = time.monotonicMs() + splitWaitMsMax;
    time.monotonicMs() < endMs;
    await sleep(time, pollMs)
  ) {
    await catalog.confirm(confirmMsMax)
    const shards = storedShards(catalog)
    if (wanted(shards).every(({ group }) => placements.pendingSplitOf(group) === undefined)) return shards
  }
  throw unsettled()
}

function unsettled(): QuorateError {
  return new QuorateError('cluster-unhealthy', 'a shard of the Redis data is splitting or moving: try again')
}
