/**
 * Returns the free pages of a store to the file system while the node serves. LMDB reuses free pages but never shrinks its file,
 * so the rows are copied to a new store, which then takes the place of the old one.
 *
 * 1. Slices of the copy and commits take turns. Reads never wait: they use the old store until the new one is open.
 * 2. Between two turns, the copy equals the store up to its _frontier_. So a commit repeats its changes up to there in the copy.
 * 3. A turn of the copy takes more rows than the commits have put beyond the frontier since its last turn. So the copy ends.
 * 4. Rows are verified as they are read. A damaged key could otherwise hide rows, and the copy would show no trace of that.
 * 5. Before the first rename, an error costs only the copy. After it, the node fails, and its next start finds a whole store.
 */
import { compareBytes, isQuorateError, messageOf, present, QuorateError } from '../../../base/util/index.ts'
import {
  type Batch,
  CheckedBackend,
  type KeyRange,
  type Pair,
  rangeInSlices,
  type StoreBackend,
  type StoreSize,
  storedValue,
  type TableName,
  tableNames,
  type VisitPair,
} from '../../tables/index.ts'
import { type NodeOptions, stoppedError } from '../contract/index.ts'
import { copyBytesMax } from './defragmentation-rules.ts'
import { adoptCopy, rowsAfter, type SliceLimits, storePaths } from './store-copy.ts'

export type DefragmentingOptions = Pick<
  NodeOptions<unknown>,
  'disk' | 'time' | 'logger' | 'dataDirectory' | 'openBackend'
>

interface Copy {
  readonly rows: StoreBackend
  /** The frontier: the copy has the tables before this one, and of this one the rows up to `lastKey`. */
  tableIndex: number
  lastKey: Uint8Array | undefined
  /** Rows that commits have put beyond the frontier since the last turn of the copy. */
  addedRows: number
  /** A commit could not be repeated in the copy. */
  failure: { readonly cause: unknown } | undefined
}

/** The work of one turn of the event loop. */
const sliceLimits: SliceLimits = { rowsMax: 1_000, bytesMax: 1024 * 1024 }
const ignore = (): void => undefined

export class DefragmentingBackend implements StoreBackend {
  /**
   * Called when the exchange of the stores has failed halfway. The store then takes no more commits, because its directory may
   * have another name.
   */
  onFailure: (error: QuorateError) => void = ignore
  readonly #options: DefragmentingOptions
  #rows: StoreBackend
  #copy: Copy | undefined
  /** Resolves when all turns that were requested have ended. */
  #turns: Promise<void> = Promise.resolve()
  /** Resolves when all defragmentations that were requested have ended. */
  #runs: Promise<void> = Promise.resolve()
  /** The defragmentation that has not begun yet. */
  #nextRun: Promise<void> | undefined
  #failure: QuorateError | undefined
  #isStopped = false

  constructor(rows: StoreBackend, options: DefragmentingOptions) {
    this.#rows = rows
    this.#options = options
  }

  get(table: TableName, key: Uint8Array): Uint8Array | undefined {
    return this.#rows.get(table, key)
  }

  peek(table: TableName, key: Uint8Array): Uint8Array | undefined {
    return this.#rows.peek(table, key)
  }

  range(table: TableName, range: KeyRange): IterableIterator<Pair> {
    return rangeInSlices(this, table, range)
  }

  scan(table: TableName, range: KeyRange, visit: VisitPair): boolean {
    return this.#rows.scan(table, range, visit)
  }

  sizeBytes(): StoreSize {
    return this.#rows.sizeBytes()
  }

  commit(batch: Batch): Promise<void> {
    return this.#write(
      () => this.#rows.commit(batch),
      (copy) => commitUpToFrontier(copy, batch),
    )
  }

  clear(): Promise<void> {
    return this.#write(
      () => this.#rows.clear(),
      (copy) => copy.rows.clear(),
    )
  }

  /**
   * Resolves when the store has given up the pages that are free now. Calls during a defragmentation share the next one. Errors:
   * `disk-full` if the copy does not fit, `data-damaged`, `disk-failed`, `stopped`.
   */
  defragment(): Promise<void> {
    if (this.#nextRun !== undefined) return this.#nextRun
    const run = this.#runs.then(() => {
      this.#nextRun = undefined
      return this.#run()
    })
    this.#nextRun = run
    this.#runs = run.catch(ignore)
    return run
  }

  /** Ends a defragmentation after its current slice, and refuses further ones. */
  stop(): void {
    this.#isStopped = true
  }

  async close(): Promise<void> {
    this.stop()
    await this.#runs
    await this.#rows.close()
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    const turn = this.#turns.then(work)
    this.#turns = turn.catch(ignore)
    return turn
  }

  #write(inStore: () => Promise<void>, inCopy: (copy: Copy) => Promise<void>): Promise<void> {
    return this.#inTurn(async () => {
      if (this.#failure !== undefined) throw this.#failure
      await inStore()
      const copy = this.#copy
      if (copy === undefined || copy.failure !== undefined) return
      await inCopy(copy).catch((cause: unknown) => {
        copy.failure = { cause }
      })
    })
  }

  async #run(): Promise<void> {
    const { disk, time, logger, dataDirectory } = this.#options
    if (this.#isStopped) throw stoppedError()
    const { total, used } = this.sizeBytes()
    if (total <= used) return
    const startMs = time.monotonicMs()
    const { copy, former } = storePaths(dataDirectory)
    // The rows of an earlier copy are outdated.
    for (const path of [copy, former]) await disk.removeTree(path)
    const [neededBytes, freeBytes] = [copyBytesMax(used), await disk.freeBytes(dataDirectory)]
    if (freeBytes < neededBytes) {
      const text = `a copy of the store needs up to ${neededBytes} bytes, but only ${freeBytes} are free`
      throw new QuorateError('disk-full', `${text}: delete keys and compact, or free space on the disk`)
    }
    const old = this.#rows
    try {
      await this.#replaceWithCopy()
    } catch (error) {
      if (this.#failure === undefined) await this.#discardCopy()
      throw error
    }
    await old.close()
    await disk.removeTree(former)
    const ms = Math.round(time.monotonicMs() - startMs)
    logger.log('info', 'store-defragmented', { formerBytes: total, bytes: this.sizeBytes().total, ms })
  }

  async #replaceWithCopy(): Promise<void> {
    const { dataDirectory, openBackend } = this.#options
    const rows = await openBackend(storePaths(dataDirectory).copy, false)
    const copy: Copy = {
      rows,
      tableIndex: 0,
      lastKey: undefined,
      addedRows: 0,
      failure: undefined,
    }
    this.#copy = copy
    while (!isComplete(copy)) {
      await this.#inTurn(async () => {
        while (copy.addedRows > 0 && !isComplete(copy)) await this.#copySlice(copy)
        if (!isComplete(copy)) await this.#copySlice(copy)
      })
    }
    await this.#inTurn(() => this.#exchange(copy))
  }

  async #copySlice(copy: Copy): Promise<void> {
    await this.#options.time.yieldBulkTurn()
    this.#checkUsable(copy)
    const table = present(tableNames[copy.tableIndex], 'an incomplete copy has a next table')
    const reader = new CheckedBackend(this.#rows)
    const rows = rowsAfter(reader, table, copy.lastKey, sliceLimits)
    copy.lastKey = rows.at(-1)?.key
    copy.addedRows = Math.max(copy.addedRows - rows.length, 0)
    if (rows.length === 0) {
      copy.tableIndex++
      return
    }
    const stored = ({ key, value }: Pair): Pair => ({ key, value: storedValue(table, key, value) })
    try {
      await copy.rows.commit([{ table, changes: rows.map(stored) }])
    } catch (cause) {
      copy.failure = { cause }
      throw cause
    }
  }

  /**
   * Puts the copy in the place of the store. The old store stays open under its new name, and serves the reads until the copy is
   * open.
   */
  async #exchange(copy: Copy): Promise<void> {
    const { dataDirectory, openBackend } = this.#options
    const { store } = storePaths(dataDirectory)
    this.#checkUsable(copy)
    this.#copy = undefined
    await copy.rows.releaseReserve?.().catch(ignore)
    await copy.rows.close()
    try {
      await adoptCopy(this.#options)
      this.#rows = await openBackend(store, true)
    } catch (cause) {
      if (await this.#hasKeptItsName()) throw cause
      const text = `${store} could not be exchanged with its copy: ${messageOf(cause)}`
      this.#failure = new QuorateError('disk-failed', text, { cause })
      this.onFailure(this.#failure)
      throw this.#failure
    }
  }

  /**
   * Whether the first rename has failed, so that the store is untouched. Windows refuses to rename a directory with open files,
   * for example.
   */
  async #hasKeptItsName(): Promise<boolean> {
    const { disk, dataDirectory } = this.#options
    return await disk.exists(storePaths(dataDirectory).former).then(
      (isRenamed) => !isRenamed,
      () => false,
    )
  }

  #checkUsable(copy: Copy): void {
    if (this.#isStopped) throw stoppedError()
    if (copy.failure !== undefined) throw copy.failure.cause
  }

  /** Closes and removes the copy. What cannot be removed is left to the next defragmentation or start. */
  async #discardCopy(): Promise<void> {
    const { disk, dataDirectory } = this.#options
    const rows = this.#copy?.rows
    this.#copy = undefined
    // A commit may still be writing to the copy.
    await this.#turns
    try {
      await rows?.close()
      await disk.removeTree(storePaths(dataDirectory).copy)
    } catch (error) {
      if (!isQuorateError(error)) throw error
    }
  }
}

function isComplete({ tableIndex }: Copy): boolean {
  return tableIndex === tableNames.length
}

async function commitUpToFrontier(copy: Copy, batch: Batch): Promise<void> {
  const { tableIndex, lastKey } = copy
  const copied = batch.flatMap(({ table, changes }) => {
    const order = tableNames.indexOf(table) - tableIndex
    const isCopied = (key: Uint8Array): boolean =>
      order < 0 || (order === 0 && lastKey !== undefined && compareBytes(key, lastKey) <= 0)
    const beyond = changes.findIndex(({ key }) => !isCopied(key))
    const end = beyond === -1 ? changes.length : beyond
    copy.addedRows += changes.slice(end).filter(({ value }) => value !== undefined).length
    return end === 0 ? [] : [{ table, changes: changes.slice(0, end) }]
  })
  if (copied.length > 0) await copy.rows.commit(copied)
}
