/**
 * Adds checksums to the store of an older release, before the node serves. It copies the rows to a new store, verifies the copy,
 * and exchanges the two. In place, five more bytes for each row would split every full page and double the size of the store.
 *
 * 1. The old store is not changed. Until the copy has its name, a crash or a full disk costs only the time.
 * 2. The copy is compared with the content hash that the older release has kept. So a damaged row gets no lasting checksum.
 */
import { isQuorateError, QuorateError } from '../../../base/util/index.ts'
import { CheckedBackend, type StoreBackend, tableNames } from '../../tables/index.ts'
import type { NodeOptions } from '../contract/index.ts'
import { rowsAfter, type SliceLimits, storePaths } from './store-copy.ts'

type UpgradeOptions = Pick<
  NodeOptions<unknown>,
  'disk' | 'time' | 'logger' | 'dataDirectory' | 'openBackend' | 'createMachine'
>

/** The rows of one commit, which are also the work of one turn. */
const sliceLimits: SliceLimits = { rowsMax: 2_000, bytesMax: 2 * 1024 * 1024 }
const progressMs = 3_000

/**
 * Writes and verifies a copy of `old` with checksums. Returns false if the disk has no space for it. Error `data-damaged`: the
 * rows differ from those that were written.
 */
export async function copyWithChecksums(options: UpgradeOptions, old: StoreBackend): Promise<boolean> {
  const { disk, logger, dataDirectory } = options
  const { copy } = storePaths(dataDirectory)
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
      let changes = rowsAfter(old, table, undefined, sliceLimits)
      while (changes.length > 0) {
        await copy.commit([{ table, changes }])
        rows += changes.length
        await pause('copy')
        changes = rowsAfter(old, table, changes.at(-1)?.key, sliceLimits)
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
