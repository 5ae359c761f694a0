/** Puts the items of a snapshot into an empty state. */
import { freeMemory, QuorateError } from '../../base/util/index.ts'
import type { CatalogEntry } from '../../cluster/catalog/index.ts'
import type { Batch } from '../../replication/tables/index.ts'
import type { JobMachine } from '../jobs/index.ts'
import { decodeCatalogEntry } from './catalog.ts'
import type { KeySpace } from './key-space.ts'
import { decodeLease, type LeaseTable } from './lease-table.ts'
import type { RevisionGaps } from './revision-gaps.ts'
import { revisionOfKey, subOfKey } from './rows.ts'
import type { Sessions } from './sessions.ts'
import { skipMarkSize } from './skipped-revisions.ts'
import type { SnapshotRows } from './snapshot.ts'

export interface RestoredState {
  readonly keys: KeySpace
  readonly leases: LeaseTable
  readonly sessions: Sessions
  readonly jobs: JobMachine
  /** Receives the catalog's entries, because the catalog is replaced as a whole at the end. */
  readonly catalog: CatalogEntry[]
  readonly gaps: RevisionGaps
}

/** Returns the handlers that store the items of a snapshot. They throw `data-damaged` if a row comes twice. */
export function restoredRows({
  keys,
  leases,
  sessions,
  jobs,
  catalog,
  gaps,
}: RestoredState): Omit<SnapshotRows, 'head'> {
  const add = (table: 'leases' | 'sessions' | 'jobs', key: Uint8Array, value: Uint8Array): void => {
    if (keys.tables.get(table, key) !== undefined)
      throw new QuorateError('data-damaged', `a snapshot contains a row of ${table} twice`)
    keys.tables.put(table, key, value, undefined)
  }
  return {
    lease: (key, value) => {
      add('leases', key, value)
      leases.add(decodeLease(key, value))
    },
    session: (key, value) => {
      add('sessions', key, value)
      sessions.load(key, value)
    },
    catalog: (key, value) => {
      add('sessions', key, value)
      catalog.push(decodeCatalogEntry(key, value))
    },
    job: (key, value) => {
      add('jobs', key, value)
      jobs.restore(key, value)
    },
    revision: (key, value) => {
      const [revision, sub] = [revisionOfKey(key), subOfKey(key)]
      gaps.add(revision, sub, value.length === skipMarkSize)
      keys.restore(revision, sub, value)
    },
  }
}

/** Frees the large records of a committed batch. Otherwise the garbage collector would run for every 64 MiB of a snapshot. */
export function freeLargeRows(batch: Batch): void {
  for (const { value } of batch.find(({ table }) => table === 'revisions')?.changes ?? []) {
    // A small row shares the buffer of its slab.
    if (value !== undefined && value.length === value.buffer.byteLength) freeMemory(value)
  }
}
