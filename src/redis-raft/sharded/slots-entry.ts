// The catalog entry with the slot table. Format: docs/internals/formats/catalog.md.
import { formatId, type NodeId, utf8Encode } from '../../base/util/index.ts'
import { type CatalogReads, idsOf, objectOf } from '../../cluster/catalog/index.ts'
import type { ShardStart } from '../../redis/slots/index.ts'

export const slotsEntryName = 'redis/slots'

export interface StoredShard extends ShardStart {
  /** The voters with which the shard was created. Empty for the child of a split. */
  readonly voters: readonly NodeId[]
}

/** Returns the shards in the catalog. There are none until a client has used the sharded database. */
export function storedShards(catalog: CatalogReads): readonly StoredShard[] {
  const entry = catalog.get(slotsEntryName)
  const shards = (entry === undefined ? [] : objectOf(entry.value).shards) as readonly StoredShard[]
  return shards.map((shard) => ({ ...shard, voters: idsOf(shard.voters) }))
}

export function encodeShards(shards: readonly StoredShard[]): Uint8Array {
  const stored = shards.map(({ group, first, voters }) => ({ group, first, voters: voters.map(formatId) }))
  return utf8Encode(JSON.stringify({ shards: stored }))
}
