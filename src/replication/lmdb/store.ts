import { open as openPath, stat, truncate } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import type { Database, RangeOptions, RootDatabase } from 'lmdb'
import { confirmOwnership } from '../../base/platform/index.ts'
import { assert, type ErrorCode, isQuorateError, messageOf, QuorateError } from '../../base/util/index.ts'
import {
  type Batch,
  type KeyRange,
  keySizeMax,
  type Pair,
  rangeInSlices,
  type StoreBackend,
  type StoreSize,
  type TableChanges,
  type TableName,
  tableNames,
  type VisitPair,
} from '../tables/index.ts'
import { borrow, borrowedValues, copyOf } from './bytes.ts'
import {
  allocateLockFile,
  closeToOthers,
  createDataFile,
  dataFile,
  markFailed,
  prepareDataFile,
} from './file.ts'
import { loadLmdb } from './lazy.cjs'
import { commitOverheadBytes, isOutOfSpace, reserveSpace, tableWriteBytesMax } from './space.ts'

/**
 * The durable state store on LMDB. docs/internals/design/storage.md has the reasons and the faults of the library.
 *
 * - A store is one environment in its own directory, with one named database for each table. Keys and values are stored
 *   unchanged.
 * - `overlappingSync`: a commit writes its pages and a provisional root, syncs them, and then writes the synced root to a
 *   separate place with O_DSYNC. The promise of the commit resolves after that last write.
 * - `safeRestore`: every open starts from the synced root, also after a crash of only the process. So everything that a new open
 *   finds is durable, and pages that a failed sync left in the cache are never built upon.
 * - After a failed sync the cache can show what the disk does not have, and lmdb syncs once more when the process ends. So the
 *   failure is noted in the directory, and the next open rejects the store. The caller removes it and rebuilds it.
 * - No cursor stays open between calls: ranges are read in slices. So an abandoned iterator does not keep pages in use.
 * - Before a commit, disk space is reserved for everything that it can write (space.ts). So lmdb never finds the disk full.
 */
export interface LmdbStoreOptions {
  /** Address space that is reserved for the memory map at first. It grows as needed, and uses neither memory nor disk space. */
  readonly mapSizeBytes?: number
  /**
   * The store was closed in order and not opened since. Its pages are then not checked before lmdb reads them. Default: false.
   */
  readonly wasClosedCleanly?: boolean
}

const defaultMapSizeBytes = 16 * 1024 ** 3
/** Reader slots of the environment. One process with one read transaction needs two or three. */
const readersMax = 32

/** A named database for the format version of the store. */
const aboutTable = 'about'
const formatKey = Uint8Array.of(0x66)
/** Format 1 had a table of live keys, which nothing would ever empty. */
const formatVersion = 2

const bytesOnly = { encoding: 'binary', keyEncoding: 'binary' } as const

type Table = Database<Uint8Array, Uint8Array>
type Tables = Record<TableName, Table>

interface Databases {
  readonly tables: Tables
  readonly about: Table
}

/**
 * Opens the store in `directory`, or creates it. Errors: `disk-full`, `disk-failed`, `format-unsupported`, and `data-damaged`:
 * the content cannot be trusted, and the caller must remove the directory and rebuild the store.
 */
export async function openLmdbStore(directory: string, options?: LmdbStoreOptions): Promise<StoreBackend> {
  try {
    // lmdb takes a relative path with an extension for a file name.
    const path = resolve(directory)
    if (!(await prepareDataFile(path, options?.wasClosedCleanly ?? false))) await createDataFile(path)
    await closeToOthers(path)
    await allocateLockFile(path)
    const environment = {
      path,
      noSubdir: false,
      ...bytesOnly,
      cache: false,
      overlappingSync: true,
      safeRestore: true,
      // A batch is one transaction anyway. Batching a whole turn would leave a rejected promise that no code can handle.
      eventTurnBatching: false,
      maxDbs: tableNames.length + 1,
      maxReaders: readersMax,
      mapSize: options?.mapSizeBytes ?? defaultMapSizeBytes,
    }
    const root = library().open<Uint8Array, Uint8Array>(environment)
    // Use one transaction. Otherwise each missing database would be created with a sync of its own.
    const { tables, about } = root.transactionSync(() => ({
      tables: Object.fromEntries(
        tableNames.map((table) => [table, root.openDB(table, borrowedValues)]),
      ) as Tables,
      about: root.openDB(aboutTable, bytesOnly),
    }))
    const found = about.getBinary(formatKey)?.[0]
    if (found === undefined) {
      // This is the first open, or the first one that did not crash. The file must be durable before the caller relies on it.
      await root.batch(() => void about.put(formatKey, Uint8Array.of(formatVersion)))
      await syncDirectory(path)
      await syncDirectory(dirname(path))
    } else if (found !== formatVersion) {
      throw new QuorateError(
        'format-unsupported',
        `the store in ${path} has the unknown format ${found}, this program reads ${formatVersion}`,
      )
    }
    const { size } = await stat(join(path, dataFile))
    return new LmdbStore(path, root, { tables, about }, size)
  } catch (error) {
    if (isQuorateError(error)) throw error
    throw await translate(error, `opening the store in ${directory}`)
  }
}

class LmdbStore implements StoreBackend {
  readonly #path: string
  readonly #root: RootDatabase<Uint8Array, Uint8Array>
  readonly #tables: Tables
  readonly #about: Table
  #fileBytes: number
  #isWriting = false
  /** The sizes that are reported during a commit, because the statistics of lmdb include new pages before they are durable. */
  #usedBytesBeforeWrite = { used: 0, jobs: 0 }
  /** The first failed write. It is final: after it, the content of the disk is unknown. */
  #failure: QuorateError | undefined

  constructor(
    path: string,
    root: RootDatabase<Uint8Array, Uint8Array>,
    databases: Databases,
    fileBytes: number,
  ) {
    this.#fileBytes = fileBytes
    this.#path = path
    this.#root = root
    this.#tables = databases.tables
    this.#about = databases.about
  }

  get(table: TableName, key: Uint8Array): Uint8Array | undefined {
    const value = this.peek(table, key)
    return value === undefined ? undefined : copyOf(value, 0, value.length)
  }

  peek(table: TableName, key: Uint8Array): Uint8Array | undefined {
    try {
      // lmdb reuses one buffer, whose memory is as large as the longest value so far. Only `length` is that of this value.
      const found = this.#tables[table].getBinaryFast(key)
      return found === undefined ? undefined : borrow(found, found.length)
    } catch (error) {
      throw failureOf(error, `reading from the store ${this.#path}`)
    }
  }

  range(table: TableName, range: KeyRange): IterableIterator<Pair> {
    return rangeInSlices(this, table, range)
  }

  scan(table: TableName, range: KeyRange, visit: VisitPair): boolean {
    if (range.end?.length === 0) return true
    const pairs = this.#openCursor(this.#tables[table], sliceOf(range))
    // Errors of the visitor are passed on unchanged: they are not failures of the store.
    const next = (): Pair | undefined => {
      try {
        const result = pairs.next()
        return result.done === true ? undefined : result.value
      } catch (error) {
        throw failureOf(error, `reading from the store ${this.#path}`)
      }
    }
    try {
      for (let pair = next(); pair !== undefined; pair = next()) {
        if (!visit(pair.key, pair.value)) return false
      }
    } finally {
      pairs.return?.()
    }
    this.#checkReadable()
    return true
  }

  async commit(batch: Batch): Promise<void> {
    let needed = 0
    // Check everything before the first operation. An error in the middle would commit half of the batch.
    for (const { table, changes } of batch) {
      for (const { key } of changes) {
        assert(
          key.length > 0 && key.length <= keySizeMax,
          () => `a key has 1 to ${keySizeMax} bytes, not ${key.length}`,
        )
      }
      needed += this.#tableWriteBytesMax(table, changes)
    }
    await this.#write('commit', needed, () => {
      for (const { table, changes } of batch) {
        const database = this.#tables[table]
        for (const { key, value } of changes) {
          if (value === undefined) void database.remove(key)
          else void database.put(key, value)
        }
      }
    })
  }

  async clear(): Promise<void> {
    await this.#write('clear', 0, () => {
      for (const table of tableNames) void this.#tables[table].clearAsync()
    })
  }

  sizeBytes(): StoreSize {
    const { pageSize, lastPageNumber } = statisticsOf(this.#root)
    return {
      total: Math.max(this.#fileBytes, (lastPageNumber + 1) * pageSize),
      ...(this.#isWriting ? this.#usedBytesBeforeWrite : this.#usedBytes()),
    }
  }

  async releaseReserve(): Promise<void> {
    assert(!this.#isWriting, 'a reserve is released between commits')
    const { lastPageNumber, pageSize } = statisticsOf(this.#root)
    this.#fileBytes = (lastPageNumber + 1) * pageSize
    await truncate(join(this.#path, dataFile), this.#fileBytes)
  }

  async close(): Promise<void> {
    assert(!this.#isWriting, 'a store is closed between commits')
    // After a failed write, `close` would wait forever for a sync. The end of the process closes the environment.
    if (this.#failure === undefined) await this.#root.close()
  }

  #usedBytes(): Omit<StoreSize, 'total'> {
    const { root, free, pageSize } = statisticsOf(this.#root)
    let usedPages = metaPages + pagesOf(root) + pagesOf(free)
    for (const table of tableNames) usedPages += pagesOf(statisticsOf(this.#tables[table]))
    return { used: usedPages * pageSize, jobs: pagesOf(statisticsOf(this.#tables.jobs)) * pageSize }
  }

  #openCursor(database: Table, slice: Slice): Iterator<Pair, unknown> {
    try {
      return database.getRange(rangeOptions(slice))[Symbol.iterator]()
    } catch (error) {
      throw failureOf(error, `reading from the store ${this.#path}`)
    }
  }

  /**
   * After lmdb failed to write a root, a range returns nothing instead of an error, even before the commit is known to have
   * failed. A read of a single value does fail. So one is read after each slice while a commit is in progress.
   */
  #checkReadable(): void {
    if (this.#failure !== undefined) throw this.#failure
    try {
      if (this.#isWriting) this.#about.getBinary(formatKey)
    } catch (error) {
      throw failureOf(error, `reading from the store ${this.#path}`)
    }
  }

  /** Runs one transaction. Resolves when it is durable. */
  async #write(what: string, neededBytes: number, operations: () => void): Promise<void> {
    assert(!this.#isWriting, 'one commit at a time')
    if (this.#failure !== undefined) throw this.#failure
    this.#isWriting = true
    try {
      this.#usedBytesBeforeWrite = this.#usedBytes()
      await confirmOwnership(this.#path)
      await this.#reserveSpace(neededBytes)
      await this.#root.batch(operations)
      // Wait for `flushed` only after the commit has succeeded. After a failed one it never settles.
      await this.#root.flushed
      // lmdb does not report a failed write of the synced root, but every read fails after it.
      this.#about.getBinary(formatKey)
    } catch (error) {
      if (isQuorateError(error, 'disk-full', 'data-locked')) throw error
      const cause = await causeOf(error)
      this.#failure = new QuorateError('disk-failed', describe(`${what} in the store ${this.#path}`, cause), {
        cause,
      })
      await markFailed(this.#path, this.#failure.message)
      throw this.#failure
    } finally {
      this.#isWriting = false
    }
  }

  #tableWriteBytesMax(table: TableName, changes: TableChanges['changes']): number {
    const statistics = statisticsOf(this.#tables[table])
    const { treeDepth: depth, treeBranchPageCount: branches, treeLeafPageCount: leaves } = statistics
    return tableWriteBytesMax({ depth, branches, leaves }, changes, statistics.pageSize)
  }

  /**
   * Reserves space after the last page. Free pages inside the file do not count: lmdb may not reuse them while a reader or the
   * last sync needs them.
   */
  async #reserveSpace(neededBytes: number): Promise<void> {
    const { lastPageNumber, pageSize } = statisticsOf(this.#root)
    const pages = lastPageNumber + 1
    const bytes = neededBytes + commitOverheadBytes(pages)
    await reserveSpace(join(this.#path, dataFile), pages * pageSize, bytes)
    this.#fileBytes = Math.max(this.#fileBytes, pages * pageSize + bytes)
  }
}

// ---- ranges --------------------------------------------------------------------------------------------------------

type Bound = { readonly key: Uint8Array; readonly isInclusive: boolean }
type Slice = { start: Bound | undefined; end: Bound | undefined; isReverse: boolean; limit: number }

const smallestKey = Uint8Array.of(0)

/**
 * Converts the first key of a range to a bound for lmdb. A key that is too long for lmdb is cut to the largest size, and then
 * excluded, because the cut key sorts before it.
 */
function lowerBound(key: Uint8Array | undefined): Bound {
  // Always return a bound. Without one lmdb omits the key \0 from a reverse range.
  if (key === undefined || key.length === 0) return { key: smallestKey, isInclusive: true }
  return key.length <= keySizeMax
    ? { key, isInclusive: true }
    : { key: key.subarray(0, keySizeMax), isInclusive: false }
}

function upperBound(key: Uint8Array): Bound {
  return key.length <= keySizeMax
    ? { key, isInclusive: false }
    : { key: key.subarray(0, keySizeMax), isInclusive: true }
}

/** Converts a range to the bounds for lmdb. Its `end` must not be the empty key. */
function sliceOf({ first, end, reverse, limit = Number.POSITIVE_INFINITY }: KeyRange): Slice {
  const lower = lowerBound(first)
  const upper = end === undefined ? undefined : upperBound(end)
  return reverse === true
    ? { start: upper, end: lower, isReverse: true, limit }
    : { start: lower, end: upper, isReverse: false, limit }
}

function rangeOptions({ start, end, isReverse, limit }: Slice): RangeOptions {
  const options: RangeOptions = { reverse: isReverse, limit }
  if (start !== undefined) {
    options.start = start.key
    options.exclusiveStart = !start.isInclusive
  }
  if (end !== undefined) {
    options.end = end.key
    options.inclusiveEnd = end.isInclusive
  }
  return options
}

// ---- sizes ---------------------------------------------------------------------------------------------------------

type TreeStatistics = {
  treeDepth: number
  treeBranchPageCount: number
  treeLeafPageCount: number
  overflowPages: number
}
type Statistics = TreeStatistics & {
  root: TreeStatistics
  free: TreeStatistics
  pageSize: number
  lastPageNumber: number
}

/** The roots are in pages 0 and 1. */
const metaPages = 2

function statisticsOf(database: Table): Statistics {
  return database.getStats() as Statistics
}

function pagesOf(tree: TreeStatistics): number {
  return tree.treeBranchPageCount + tree.treeLeafPageCount + tree.overflowPages
}

// ---- errors --------------------------------------------------------------------------------------------------------

/** MDB_INVALID, MDB_CORRUPTED, MDB_PAGE_NOTFOUND, MDB_VERSION_MISMATCH: the file is not, or no longer, a store. */
const damaged: readonly unknown[] = [-30793, -30796, -30797, -30794]

async function translate(error: unknown, what: string): Promise<QuorateError> {
  return failureOf(await causeOf(error), what)
}

function failureOf(cause: unknown, what: string): QuorateError {
  const number = cause instanceof Error && 'code' in cause ? cause.code : undefined
  const code: ErrorCode = isOutOfSpace(cause)
    ? 'disk-full'
    : damaged.includes(number)
      ? 'data-damaged'
      : 'disk-failed'
  return new QuorateError(code, describe(what, cause), { cause })
}

function describe(what: string, cause: unknown): string {
  return `${what} failed: ${cause instanceof Error ? cause.message : String(cause)}`
}

/** Returns the real cause of an error. That of an asynchronous commit is in its promise `commitError`, which rejects. */
async function causeOf(error: unknown): Promise<unknown> {
  if (!(error instanceof Error) || !('commitError' in error)) return error
  try {
    await error.commitError
    return error
  } catch (reason) {
    return reason
  }
}

async function syncDirectory(path: string): Promise<void> {
  const handle = await openPath(path, 'r')
  try {
    await handle.sync()
  } finally {
    await handle.close()
  }
}

function library(): ReturnType<typeof loadLmdb> {
  try {
    return loadLmdb()
  } catch (cause) {
    const [reason] = messageOf(cause).split('\n')
    throw new Error(`lmdb has no build that runs here (${process.platform} ${process.arch}): ${reason}`, {
      cause,
    })
  }
}
