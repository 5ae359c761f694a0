import { ByteReader, ByteWriter, type NodeId, QuorateError } from '../../base/util/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import { readList, writeList } from '../../redis/codec/index.ts'

/** The catalog entry that makes every member start the group. Shape: `u8 version | list of u64 first voters`. */
export const groupEntryName = 'redis/group'
/** Above the groups of topics, and below the local ones. */
export const redisGroupNumber = 0x4000_0000
const version = 1

/** Undefined until a client has used a consistent database. Errors: `format-unsupported`. */
export function firstVoters(catalog: Catalog): readonly NodeId[] | undefined {
  const entry = catalog.get(groupEntryName)
  if (entry === undefined) return undefined
  const reader = new ByteReader(entry.value)
  if (reader.u8() !== version)
    throw new QuorateError('format-unsupported', 'the Redis group needs a newer build')
  return readList(reader, () => reader.u64())
}

/** Does nothing if the group exists. Errors: those of `Catalog.update`. */
export function createGroup(
  catalog: Catalog,
  voters: () => readonly NodeId[],
  timeoutMs: number,
): Promise<void> {
  return catalog.update(timeoutMs, () => {
    if (catalog.get(groupEntryName) !== undefined) return { changes: [], value: undefined }
    const writer = new ByteWriter()
    writer.u8(version)
    writeList(writer, voters(), (id) => writer.u64(id))
    return { changes: [{ name: groupEntryName, value: writer.view(), expected: 0 }], value: undefined }
  })
}
