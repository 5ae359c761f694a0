import { type DiskImage, MemoryDisk } from '../../base/platform/index.ts'
import { SeededRandom } from '../../base/util/index.ts'
import {
  createMemoryBackend,
  type MemoryBackend,
  type Pair,
  type TableName,
  tableNames,
} from '../../replication/tables/index.ts'
import { createEmbeddedEnvironment } from '../../sdk/embedded/index.ts'
import type { ServerEnvironment } from '../../server/main/index.ts'

/** All data of one node, as a power cut at one moment would leave it. */
export interface StorageImage {
  readonly disk: DiskImage
  readonly tables: ReadonlyMap<TableName, readonly Pair[]>
}

export type StorageParts = Pick<ServerEnvironment, 'disk' | 'lock' | 'openBackend'>

/** The disk and the store of one node. */
export interface Storage {
  readonly parts: StorageParts
  /** Undefined if the data is in a real directory. */
  image(): StorageImage | undefined
}

export function storageInDirectory(): Storage {
  const { disk, lock, openBackend } = createEmbeddedEnvironment(false)
  return { parts: { disk, lock, openBackend }, image: () => undefined }
}

/** Storage in memory, for one run of a node. */
export function storageInMemory(image?: StorageImage): Storage {
  const disk = new MemoryDisk(image?.disk)
  let backend: MemoryBackend | undefined
  let tables = image?.tables
  const openBackend = async (): Promise<MemoryBackend> => {
    const schedule = (finish: () => void): Promise<void> => Promise.resolve().then(finish)
    const opened = createMemoryBackend({ schedule, random: new SeededRandom(0) })
    if (tables !== undefined) await opened.commit([...tables].map(([table, changes]) => ({ table, changes })))
    // The node opens a second store only if it has refused the content of the first one.
    tables = undefined
    backend = opened
    const close = opened.close.bind(opened)
    opened.close = () => {
      const closing = close()
      // `crash` returns a readable copy of the closed store, so that `image` still works.
      backend = opened.crash()
      return closing
    }
    return opened
  }
  return {
    parts: { disk, lock: async () => ({ release: () => Promise.resolve() }), openBackend },
    image: () => ({
      disk: disk.image(),
      tables: backend === undefined ? (tables ?? new Map()) : tablesOf(backend),
    }),
  }
}

function tablesOf(backend: MemoryBackend): Map<TableName, readonly Pair[]> {
  return new Map(tableNames.map((table) => [table, [...backend.range(table, {})]]))
}
