import { emptyBytes, type NodeId, QuorateError, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import { settingsName } from '../../redis/admin-state/index.ts'
import type { BackupPart, RedisSummary } from '../../redis-leaderless/backup/index.ts'
import { restoredSnapshot } from '../../redis-raft/log/index.ts'
import {
  type ConsistentRedis,
  encodeGroupEntry,
  groupEntryName,
  redisGroupNumber,
} from '../../redis-raft/service/index.ts'
import {
  encodeShards,
  type SavedShard,
  type ShardedRedis,
  slotsEntryName,
} from '../../redis-raft/sharded/index.ts'
import { modeRecordName } from '../redis-mode/index.ts'
import { readRecord, recordMsMax } from './mode-calls.ts'

export interface ImageSummary {
  /** The keys in the consistent databases and in the shards, when their images ended. */
  readonly keyCount: number
  /** The shards, whose images come first, in this order. */
  readonly shards?: readonly SavedShard[]
  /** No image of the unsharded databases follows. */
  readonly hasOnlyShards?: boolean
}

/** The last message of a backup, and a part of its manifest. */
export interface BackupSummary extends RedisSummary {
  /** The catalog entries with the mode and the settings. Absent in the backups of older releases. */
  readonly catalog?: Readonly<Record<string, string>>
  readonly image?: ImageSummary
  /** `keyCount` lacks the always-writable keys. After increments, only a merge of all updates could count them. */
  readonly isUncounted?: boolean
}

export interface BackupMessage extends BackupPart {
  readonly image: Uint8Array
}

interface BackupSources {
  readonly catalog: Catalog
  readonly consistent: ConsistentRedis
  readonly sharded: ShardedRedis
  collect(): AsyncIterable<BackupPart>
}

const savedEntries = [modeRecordName, settingsName]
const nothing: BackupMessage = { updates: emptyBytes, image: emptyBytes, summary: '' }

/**
 * Yields the always-writable data of the cluster, and then images of the shards and of the consistent databases, unless their
 * groups are `offline`. Errors: `cluster-unhealthy`, `unimplemented` if images are needed but not accepted, those of a read
 * barrier.
 */
export async function* backUpRedis(
  { catalog, consistent, sharded, collect }: BackupSources,
  acceptsImage: boolean,
  offline: readonly number[],
): AsyncGenerator<BackupMessage, void, void> {
  const { isConsistent, confirm } = await savedMode(catalog)
  const hasDatabases = catalog.get(groupEntryName) !== undefined
  const hasShards = catalog.get(slotsEntryName) !== undefined
  if ((hasDatabases || hasShards) && !acceptsImage)
    throw new QuorateError('unimplemented', 'consistent Redis databases need a newer quorate command')
  let summary: BackupSummary = { keyCount: 0, absentMembers: [] }
  if (!isConsistent) {
    for await (const part of collect()) {
      if (part.summary === '') yield { ...nothing, ...part }
      else summary = JSON.parse(part.summary)
    }
    await confirm()
  }
  summary = { ...summary, catalog: savedRedisCatalog(catalog) }
  const images = async function* (): AsyncGenerator<Uint8Array, void, void> {
    const shards = hasShards ? yield* sharded.images(offline) : []
    await consistent.start()
    const counts =
      hasDatabases && !offline.includes(redisGroupNumber) ? yield* consistent.routes.image() : undefined
    summary = { ...summary, image: imageSummaryOf(shards, counts, isConsistent) }
  }
  if (hasDatabases || hasShards) for await (const image of images()) yield { ...nothing, image }
  yield { ...nothing, summary: JSON.stringify(summary) }
}

/** `counts` has the number of keys in each unsharded database, if these exist. */
export function imageSummaryOf(
  shards: readonly SavedShard[],
  counts: readonly number[] | undefined,
  isConsistent: boolean,
): ImageSummary {
  const all = [...(counts?.slice(isConsistent ? 0 : 1) ?? []), ...shards.map((shard) => shard.keyCount)]
  const keyCount = all.reduce((sum, count) => sum + count, 0)
  return { keyCount, ...(shards.length > 0 && { shards, hasOnlyShards: counts === undefined }) }
}

/** Returns the mode of database 0. A conversion drops the always-writable data, so call `confirm` after reading that data. */
export async function savedMode(
  catalog: Catalog,
): Promise<{ readonly isConsistent: boolean; confirm(): Promise<void> }> {
  const read = () => catalog.update(recordMsMax, () => ({ changes: [], value: readRecord(catalog) }))
  const { record, version } = await read()
  return {
    isConsistent: record.mode === 'consistent',
    async confirm() {
      if (record.isConverting === true || (await read()).version !== version)
        throw new QuorateError('cluster-unhealthy', 'Redis database 0 is being converted: try again')
    },
  }
}

export function savedRedisCatalog(catalog: Catalog): Readonly<Record<string, string>> {
  const entries = savedEntries.flatMap((name) => catalog.get(name) ?? [])
  return Object.fromEntries(entries.map(({ name, value }) => [name, utf8Decode(value) ?? '']))
}

/** The first snapshots of the groups in a new cluster. They must be read in their order. */
export function restoredImages(
  summary: ImageSummary,
  chunks: IteratorObject<Uint8Array, void, void>,
): readonly {
  readonly group: number
  readonly index: number
  readonly term: number
  readonly chunks: Iterable<Uint8Array>
}[] {
  const position = { index: 1, term: 1 }
  return imagesIn(summary, chunks).map(({ group, image }) => ({
    group,
    ...position,
    chunks: restoredSnapshot(position, image),
  }))
}

/** Divides the chunks of a backup among their groups. They must be read in their order. */
export function imagesIn(
  { shards = [], hasOnlyShards }: ImageSummary,
  chunks: IteratorObject<Uint8Array, void, void>,
): readonly { readonly group: number; readonly image: Iterable<Uint8Array> }[] {
  const saved = hasOnlyShards ? shards : [...shards, { group: redisGroupNumber, chunkCount: 0 }]
  // The last one reads to the end, where the reader verifies all chunks.
  return saved.map(({ group, chunkCount }, at) => ({
    group,
    image: at === saved.length - 1 ? chunks : nextOf(chunks, chunkCount),
  }))
}

/** Yields the next `count` chunks. Unlike `take`, it leaves the iterator open. */
function* nextOf(chunks: Iterator<Uint8Array, void, void>, count: number): Iterable<Uint8Array> {
  for (let left = count; left > 0; left--) {
    const { done, value } = chunks.next()
    if (done) throw new QuorateError('data-damaged', 'the backup lacks a part of a Redis shard')
    yield value
  }
}

/** The catalog entries of a new cluster. Its groups start on all voters. */
export function restoredRedisCatalog(
  saved: Readonly<Record<string, string>>,
  image: ImageSummary | undefined,
  voters: readonly NodeId[],
): readonly { readonly name: string; readonly value: Uint8Array }[] {
  const entries = Object.entries(saved).map(([name, text]) => ({ name, value: utf8Encode(text) }))
  if (image?.shards !== undefined)
    entries.push({
      name: slotsEntryName,
      value: encodeShards(image.shards.map((shard) => ({ ...shard, voters }))),
    })
  if (image !== undefined && image.hasOnlyShards !== true)
    entries.push({ name: groupEntryName, value: encodeGroupEntry(voters) })
  return entries
}
