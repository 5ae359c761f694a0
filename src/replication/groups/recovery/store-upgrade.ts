/**
 * Adds checksums to the store of an older release, before the node serves. It copies the rows to a new store, verifies the copy,
 * and exchanges the two. In place, five more bytes for each row would split every full page and double the size of the store.
 *
 * 1. The old store is not changed. Until the copy has its name, a crash or a full disk costs only the time.
 * 2. The copy is compared with the content hash that the older release has kept. So a damaged row gets no lasting checksum.
 */
import type { Disk } from '../../../base/io/index.ts'
import { compareBytes, emptyBytes, isQuorateError, QuorateError } from '../../../base/util/index.ts'
import {
  CheckedBackend,
  keySizeMax,
  type Pair,
  type StoreBackend,
  type TableName,
  tableNames,
} from '../../tables/index.ts'
import type { NodeOptions } from '../contract/index.ts'

export type UpgradeOptions = Pick<
  NodeOptions<unknown>,
  'disk' | 'time' | 'logger' | 'dataDirectory' | 'openBackend' | 'createMachine'
>

/** The rows of one commit, which are also the work of one turn. */
const batchRowsMax = 2_000
const batchBytesMax = 2 * 1024 * 1024
const progressMs = 3_000

/** Removes what an interrupted upgrade has left. Returns true if there was one. */
export async function undoInterruptedUpgrade({ disk, dataDirectory }: UpgradeOptions): Promise<boolean> {
  const { store, copy, former } = pathsIn(dataDirectory)
  const paths = (await disk.list(dataDirectory)).map((name) => `${dataDirectory}/${name}`)
  if (paths.includes(former) && !paths.includes(store))
    await renameDurably(disk, dataDirectory, former, store)
  const left = [copy, former].filter((path) => paths.includes(path))
  for (const path of left) await disk.removeTree(path)
  return left.length > 0
}

/**
 * Writes and verifies a copy of `old` with checksums. Returns false if the disk has no space for it. Error `data-damaged`: the
 * rows differ from those that were written.
 */
export async function copyWithChecksums(options: UpgradeOptions, old: StoreBackend): Promise<boolean> {
  const { disk, logger, dataDirectory } = options
  const { copy } = pathsIn(dataDirectory)
  const neededBytes = old.sizeBytes().used
  try {
    // A copy that must fail would take the last space from other programs.
    if ((await disk.freeBytes(dataDirectory)) < neededBytes)
      throw new QuorateError('disk-full', 'the disk has less free space than the store uses')
    await writeCopy(options, old, copy)
    return true
  } catch (error) {
    await disk.removeTree(copy)
    if (!isQuorateError(error, 'disk-full')) throw error
    logger.log('warn', 'store-unchecked', { neededBytes, cause: error.message })
    return false
  }
}

/** Puts the copy in the place of the store. Both must be closed. */
export async function adoptCopy({ disk, dataDirectory }: UpgradeOptions): Promise<void> {
  const { store, copy, former } = pathsIn(dataDirectory)
  await renameDurably(disk, dataDirectory, store, former)
  await renameDurably(disk, dataDirectory, copy, store)
  await disk.removeTree(former)
}

async function writeCopy(options: UpgradeOptions, old: StoreBackend, path: string): Promise<void> {
  const { time, logger } = options
  const copy = new CheckedBackend(await options.openBackend(path, false))
  let rows = 0
  let loggedMs = time.monotonicMs()
  const pause = async (step: string): Promise<void> => {
    await time.yieldTurn()
    if (time.monotonicMs() - loggedMs < progressMs) return
    loggedMs = time.monotonicMs()
    logger.log('info', 'store-upgrading', { step, rows })
  }
  try {
    for (const table of tableNames) {
      for (const changes of batchesOf(old, table)) {
        await copy.commit([{ table, changes }])
        rows += changes.length
        await pause('copy')
      }
    }
    const slices = options.createMachine(copy).scrub()
    let slice = slices.next()
    for (; slice.done !== true; slice = slices.next()) await pause('verify')
    if (!slice.value) throw new QuorateError('data-damaged', 'the rows differ from those that were written')
  } finally {
    await copy.close()
  }
}

function* batchesOf(old: StoreBackend, table: TableName): Generator<Pair[], void, void> {
  let batch: Pair[] = []
  let bytes = 0
  let last = emptyBytes
  for (const pair of old.range(table, {})) {
    // After such a key, the range could repeat rows forever.
    if (compareBytes(last, pair.key) >= 0 || pair.key.length > keySizeMax)
      throw new QuorateError('data-damaged', `the table ${table} has a damaged key`)
    last = pair.key
    batch.push(pair)
    bytes += pair.key.length + pair.value.length
    if (batch.length < batchRowsMax && bytes < batchBytesMax) continue
    yield batch
    batch = []
    bytes = 0
  }
  if (batch.length > 0) yield batch
}

async function renameDurably(disk: Disk, directory: string, from: string, to: string): Promise<void> {
  await disk.rename(from, to)
  await disk.syncDirectory(directory)
}

function pathsIn(dataDirectory: string): { store: string; copy: string; former: string } {
  const store = `${dataDirectory}/store`
  return { store, copy: `${store}.new`, former: `${store}.old` }
}
