import { formatId, type NodeId, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'

/** The catalog entry that makes every member start the group. It is JSON, with the ids of the first `voters` in hex. */
export const groupEntryName = 'redis/group'
/** The number of the Raft group. It lies above the numbers of the partition groups, and below those of the local groups. */
export const redisGroupNumber = 0x4000_0000

/** Returns the voters with which the group was created, or undefined until a client has used a consistent database. */
export function firstVoters(catalog: Catalog): readonly NodeId[] | undefined {
  const entry = catalog.get(groupEntryName)
  if (entry === undefined) return undefined
  const { voters }: { readonly voters: readonly string[] } = JSON.parse(utf8Decode(entry.value) ?? '')
  return voters.map((id) => BigInt(`0x${id}`))
}

export function encodeGroupEntry(voters: readonly NodeId[]): Uint8Array {
  return utf8Encode(JSON.stringify({ voters: voters.map(formatId) }))
}

/** Writes the group's catalog entry, unless it exists. Errors: those of `Catalog.update`. */
export function createGroup(
  catalog: Catalog,
  voters: () => readonly NodeId[],
  timeoutMs: number,
): Promise<void> {
  return catalog.update(timeoutMs, () => {
    const change = { name: groupEntryName, value: encodeGroupEntry(voters()), expected: 0 }
    return { changes: catalog.get(groupEntryName) === undefined ? [change] : [], value: undefined }
  })
}
