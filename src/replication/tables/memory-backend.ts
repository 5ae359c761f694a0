import {
  assert,
  compareBytes,
  copyBytes,
  emptyBytes,
  QuorateError,
  type SeededRandom,
} from '../../base/util/index.ts'
import type { Batch, KeyRange, Pair, StoreBackend, TableName } from './contract.ts'
import { keySizeMax, tableNames } from './contract.ts'
import { OrderedEntries } from './overlay.ts'

export interface MemoryBackendOptions {
  /**
   * Decides when a commit, clear or close ends. Must call `finish` in a later turn and then resolve, or reject with the error
   * that `finish` threw. It may also never call it, as if the process had died.
   */
  readonly schedule: (finish: () => void) => Promise<void>
  /** Decides at a crash whether the commit in progress became durable. */
  readonly random: SeededRandom
  /** Called at the end of a commit. If it returns an error, the commit fails and has no effect. */
  readonly fault?: () => QuorateError | undefined
  /** The total size never shrinks while the backend is open, as that of LMDB. Default: false. */
  readonly keepsFreePages?: boolean
}

/** A backend in memory for simulation and tests. Its content lives as long as the object. */
export interface MemoryBackend extends StoreBackend {
  /**
   * Returns the backend as the next start finds it. A commit in progress is there completely or not at all, and never resolves.
   * This object cannot be used any more. Call it after `close`, too, to open the backend again.
   */
  crash(): MemoryBackend
}

type Tables = Record<TableName, OrderedEntries>
type Work = { readonly apply: () => void }

export function createMemoryBackend(options: MemoryBackendOptions): MemoryBackend {
  return openTables(options, {
    meta: new OrderedEntries(),
    links: new OrderedEntries(),
    history: new OrderedEntries(),
    revisions: new OrderedEntries(),
    leases: new OrderedEntries(),
    sessions: new OrderedEntries(),
    jobs: new OrderedEntries(),
  })
}

function openTables(options: MemoryBackendOptions, tables: Tables): MemoryBackend {
  const { schedule, random, fault, keepsFreePages = false } = options
  let state: 'open' | 'closed' | 'crashed' = 'open'
  let inProgress: Work | undefined
  let usedBytes = sizeOf(tables, tableNames)
  let jobBytes = sizeOf(tables, ['jobs'])
  let peakBytes = usedBytes
  let borrowed: Uint8Array = emptyBytes

  /** Overwrites the value that was borrowed last, so that a caller cannot rely on it after the next read. */
  const invalidateBorrowed = (): void => {
    borrowed.fill(0xff)
    borrowed = emptyBytes
  }
  const borrow = (value: Uint8Array): Uint8Array => {
    borrowed = copyBytes(value)
    return borrowed
  }

  const assertOpen = (): void => assert(state === 'open', () => `the store is ${state}`)

  const perform = (apply: () => void): Promise<void> => {
    assertOpen()
    assert(inProgress === undefined, 'one commit at a time')
    const work: Work = { apply }
    inProgress = work
    return schedule(() => {
      if (inProgress !== work)
        throw new QuorateError('stopped', 'the process crashed before the commit ended')
      inProgress = undefined
      const error = fault?.()
      if (error !== undefined) throw error
      apply()
      peakBytes = Math.max(peakBytes, usedBytes)
    })
  }

  return {
    get(table, key) {
      assertOpen()
      invalidateBorrowed()
      return tables[table].get(key)?.value
    },
    peek(table, key) {
      assertOpen()
      invalidateBorrowed()
      const value = tables[table].get(key)?.value
      return value === undefined ? undefined : borrow(value)
    },
    range(table, range) {
      assertOpen()
      invalidateBorrowed()
      return pairsOf(tables[table], range)
    },
    scan(table, range, visit) {
      assertOpen()
      invalidateBorrowed()
      for (const { key, value } of pairsOf(tables[table], range)) {
        const wantsMore = visit(key, borrow(value))
        invalidateBorrowed()
        if (!wantsMore) return false
      }
      return true
    },
    commit(batch) {
      assertOrdered(batch)
      return perform(() => {
        for (const { table, changes } of batch) {
          const bytesBefore = usedBytes
          for (const { key, value } of changes) {
            usedBytes -= entrySize(tables[table].get(key))
            if (value === undefined) tables[table].remove(key)
            else tables[table].set({ key, value: value.slice() })
            usedBytes += value === undefined ? 0 : key.length + value.length
          }
          if (table === 'jobs') jobBytes += usedBytes - bytesBefore
        }
      })
    },
    clear() {
      return perform(() => {
        for (const table of tableNames) tables[table].clear()
        usedBytes = 0
        jobBytes = 0
      })
    },
    sizeBytes: () => ({ total: keepsFreePages ? peakBytes : usedBytes, used: usedBytes, jobs: jobBytes }),
    close() {
      assertOpen()
      assert(inProgress === undefined, 'a store is closed between commits')
      state = 'closed'
      return schedule(() => undefined)
    },
    crash() {
      assert(state !== 'crashed', 'a store crashes once')
      state = 'crashed'
      if (inProgress !== undefined && random.chance(0.5)) inProgress.apply()
      inProgress = undefined
      return openTables(options, tables)
    },
  }
}

function* pairsOf(entries: OrderedEntries, range: KeyRange): IterableIterator<Pair> {
  const cursor = entries.cursor(range)
  for (let left = range.limit ?? Infinity; left > 0 && cursor.entry !== undefined; left--) {
    yield cursor.entry as Pair
    cursor.advance()
  }
}

function assertOrdered(batch: Batch): void {
  for (const { table, changes } of batch) {
    let previous: Uint8Array | undefined
    for (const { key } of changes) {
      assert(
        key.length > 0 && key.length <= keySizeMax,
        () => `a key has 1 to ${keySizeMax} bytes, not ${key.length}`,
      )
      assert(
        previous === undefined || compareBytes(previous, key) < 0,
        () => `the changes of ${table} are not in key order, each key once`,
      )
      previous = key
    }
  }
}

function sizeOf(tables: Tables, names: readonly TableName[]): number {
  let size = 0
  for (const table of names) {
    for (const entry of tables[table].toArray()) size += entrySize(entry)
  }
  return size
}

function entrySize(entry: { key: Uint8Array; value: Uint8Array | undefined } | undefined): number {
  return entry === undefined ? 0 : entry.key.length + (entry.value?.length ?? 0)
}
