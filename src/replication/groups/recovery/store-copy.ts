/**
 * A store is replaced by a copy of itself, for a migration and for a defragmentation. The copy is written to `store.new`. Two
 * renames exchange the two, and a start completes or undoes them, so a crash at any point leaves one whole store.
 */
import type { Disk } from '../../../base/io/index.ts'
import { compareBytes, emptyBytes, keyAfter, QuorateError } from '../../../base/util/index.ts'
import { keySizeMax, type Pair, type StoreReader, type TableName } from '../../tables/index.ts'

export interface StorePlace {
  readonly disk: Disk
  readonly dataDirectory: string
}

export interface SliceLimits {
  readonly rowsMax: number
  readonly bytesMax: number
}

export function storePaths(dataDirectory: string): { store: string; copy: string; former: string } {
  const store = `${dataDirectory}/store`
  return { store, copy: `${store}.new`, former: `${store}.old` }
}

/** Removes what an interrupted copy has left. Returns true if there was one. */
export async function undoInterruptedCopy({ disk, dataDirectory }: StorePlace): Promise<boolean> {
  const { store, copy, former } = storePaths(dataDirectory)
  const paths = (await disk.list(dataDirectory)).map((name) => `${dataDirectory}/${name}`)
  if (paths.includes(former) && !paths.includes(store))
    await renameDurably(disk, dataDirectory, former, store)
  const left = [copy, former].filter((path) => paths.includes(path))
  for (const path of left) await disk.removeTree(path)
  return left.length > 0
}

/** Gives the closed copy the name of the store. The caller removes the former store when it has closed it. */
export async function adoptCopy({ disk, dataDirectory }: StorePlace): Promise<void> {
  const { store, copy, former } = storePaths(dataDirectory)
  await renameDurably(disk, dataDirectory, store, former)
  await renameDurably(disk, dataDirectory, copy, store)
}

/** Returns the rows that follow the key `after`, or the first ones. Empty at the end of the table. Error: `data-damaged`. */
export function rowsAfter(
  reader: StoreReader,
  table: TableName,
  after: Uint8Array | undefined,
  { rowsMax, bytesMax }: SliceLimits,
): Pair[] {
  const rows: Pair[] = []
  let bytes = 0
  let last = after ?? emptyBytes
  for (const pair of reader.range(table, after === undefined ? {} : { first: keyAfter(after) })) {
    // A key that is out of order or too long is damaged. Continuing after it could repeat rows forever.
    if (compareBytes(last, pair.key) >= 0 || pair.key.length > keySizeMax)
      throw new QuorateError('data-damaged', `the table ${table} has a damaged key`)
    last = pair.key
    rows.push(pair)
    bytes += pair.key.length + pair.value.length
    if (rows.length >= rowsMax || bytes >= bytesMax) break
  }
  return rows
}

async function renameDurably(disk: Disk, directory: string, from: string, to: string): Promise<void> {
  await disk.rename(from, to)
  await disk.syncDirectory(directory)
}
